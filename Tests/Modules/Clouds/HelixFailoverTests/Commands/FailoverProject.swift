import Foundation
@testable import HelixClusterRecord
import TestSupport
import Testing

/// A project with two failover targets, a bucket in moto, and a primary site that refuses connections.
///
/// helix-infra runs under the IAM policy printed by `failover policy`. See Tests/Support/Doubles/AWS/policy.py.
struct FailoverProject {
  static let recordAddress = "s3://backups/helix-infra/home/record.json"
  static let policyVariable = "STRICT_AWS_POLICY"

  let folder: ScratchFolder
  let moto: Moto
  let environment: [String: String]
  var now: Int { Int(Date().timeIntervalSince1970) }

  init() throws {
    folder = try ScratchFolder()
    moto = try Moto()
    var environment = Moto.environment(home: folder.path, moto)
    environment[Self.policyVariable] = folder.file("policy.json")
    self.environment = environment
    try writeInventory()
    _ = try aws("s3", "mb", "s3://backups")
  }

  func writeInventory() throws {
    _ = try folder.write(
      "all: { hosts: { master-1: { ansible_host: 127.0.0.1, ansible_port: 1 } } }",
      to: "inventory/hosts.yaml")
    _ = try folder.write(
      """
      cluster: home
      k3s:
        version: v1.29.1+k3s2
        servers: all
        token: { secret: k3s-token }
        artifacts: { folder: artifacts }
        server-config: { etcd-s3: true, etcd-s3-bucket: backups, etcd-s3-folder: home }
      """, to: "inventory/cluster.yaml")
    _ = try folder.write(
      """
      region: eu-central-1
      authorized-keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJFzgips94nJNoR4Q me"]
      allow: [203.0.113.0/24]
      targets:
        frankfurt: { platform: ec2, snapshot-bucket: backups }
        dublin: { platform: ec2, snapshot-bucket: backups }
      """, to: "inventory/aws.yaml")
    _ = try folder.write(
      "- { hosts: all, roles: [helix.infra.k3s] }", to: "playbooks/site.yaml")
    try FileManager.default.createDirectory(
      atPath: folder.file("secrets"), withIntermediateDirectories: true)
    _ = try folder.write("a-token", to: "secrets/k3s-token")
    try writePolicy()
  }

  /// Regenerates the IAM policy from the current inventory.
  func writePolicy() throws {
    let printed = try helix.require("failover", "policy")
    try folder.write(printed.output, to: "policy.json")
  }

  /// Runs the aws CLI without enforcing the IAM policy.
  @discardableResult
  func aws(_ words: String...) throws -> String {
    var environment = self.environment
    environment[Self.policyVariable] = nil
    let result = try run(
      "/usr/bin/env", ["aws"] + words, in: URL(filePath: folder.path), environment: environment)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  var helix: HelixCommand { helixCommand([helixInfra]) }

  /// Returns a command whose runs fail the test if the IAM policy denies a request.
  func helixCommand(_ command: [String]) -> HelixCommand {
    HelixCommand(command, in: URL(filePath: folder.path), environment: environment) {
      [folder] _, _ in
      let denied = folder.text(of: "policy.json.denied")
      #expect(denied.isEmpty, "the policy does not allow: \(denied)")
    }
  }

  /// Uploads a snapshot with a k3s-style name and the given age; the default hash matches the project's token.
  @discardableResult
  func uploadSnapshot(_ folder: String, hoursAgo: Int, tokenHash: String? = "1f6076e3a47b") throws
    -> String
  {
    let name = "etcd-snapshot-x-\(now - hoursAgo * 3600)"
    let file = try self.folder.write("snapshot", to: "snapshot")
    let metadata = tokenHash.map { #"{"k3s-token-hash": "\#($0)"}"# } ?? "{}"
    try aws(
      "s3api", "put-object", "--bucket", "backups", "--key", "\(folder)/\(name)", "--body", file,
      "--metadata", metadata)
    return name
  }

  /// Uploads a new cluster record, after applying `edit` to it.
  func write(_ edit: (inout ClusterRecord) -> Void) throws {
    var record = ClusterRecord(cluster: "home")
    edit(&record)
    let file = try folder.write(
      String(decoding: try JSONEncoder().encode(record), as: UTF8.self), to: "record.json")
    _ = try aws("s3", "cp", file, Self.recordAddress)
  }

  /// Returns the cluster record in the bucket.
  func record() throws -> ClusterRecord {
    try JSONDecoder().decode(
      ClusterRecord.self, from: Data(try aws("s3", "cp", Self.recordAddress, "-").utf8))
  }
}

extension Trait where Self == ConditionTrait {
  static var needsMoto: Self {
    .enabled(
      if: ProcessInfo.processInfo.environment["HELIX_ORACLES"] != nil,
      "moto is installed with the other $HELIX_ORACLES")
  }
}
