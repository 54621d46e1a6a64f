import Foundation
import TestSupport
import Testing

/// A two-node cluster with a failover target named pilot-light.
///
/// moto simulates AWS, and the target's EC2 instances boot on the lab machines worker-3 and worker-4.
struct FailoverLab {
  static let hostsFile = "inventory/hosts-pilot-light.yaml"

  let lab: Lab
  let workingCopy: WorkingCopy
  /// Additional environment variables for Tests/Support/Doubles/AWS/aws.
  var environment = ["LAB_SPARE": "worker-3 worker-4"]
  private let moto: Moto
  private var policyFile: URL { workingCopy.folder.appending(path: "policy.json") }

  init(_ makeProject: (Lab) throws -> WorkingCopy = { try WorkingCopy($0) }) throws {
    lab = try Lab.acquire()
    workingCopy = try makeProject(lab)
    moto = try Moto(lab)
    try? FileManager.default.removeItem(at: lab.folder.appending(path: "cloud"))
    try workingCopy.copySnapshotsToS3()
    try workingCopy.writeInventory(servers: 1, agents: 1)
  }

  /// Starts a program with moto as its AWS endpoint.
  ///
  /// helix-infra is restricted to the IAM policy printed by `failover policy`.
  func start(_ program: String, _ arguments: [String]) throws -> RunningProcess {
    var environment = moto.environment.merging(environment) { $1 }
    environment["PATH"] =
      "\(repository.path)/Tests/Support/Doubles/AWS:\(environment["PATH"] ?? "")"
    environment["LAB_FOLDER"] = lab.folder.path
    environment["LAB_NAME"] = lab.name
    if program == helixInfra { environment["STRICT_AWS_POLICY"] = policyFile.path }
    return try workingCopy.start(
      "/usr/bin/env", environment.map { "\($0.key)=\($0.value)" } + [program] + arguments)
  }

  /// Removes an action from the operator's IAM policy.
  func deny(_ action: String) throws {
    let policy = try String(contentsOf: policyFile, encoding: .utf8)
    try #require(policy.contains("\"\(action)\""))
    try workingCopy.write(
      policy.replacing("\"\(action)\"", with: "\"sts:GetCallerIdentity\""),
      to: policyFile.lastPathComponent)
  }

  func expectNoDeniedRequest() {
    #expect((try? String(contentsOfFile: policyFile.path + ".denied", encoding: .utf8)) == nil)
  }

  @discardableResult
  func aws(_ arguments: String...) throws -> String {
    let result = try start("aws", arguments).finish()
    try #require(result.status == 0, "\(result.all)")
    return result.output.trimmingCharacters(in: .newlines)
  }

  @discardableResult
  func failover(_ arguments: String..., status: Int32 = 0) throws -> ProcessResult {
    let result = try start(helixInfra, ["failover"] + arguments).finish()
    try #require(result.status == status, "\(result.all)")
    return result
  }

  /// Creates the bucket and DNS zone, and writes aws.yaml with additional settings for the target.
  func declareTarget(_ settings: [String], name: String = "pilot-light", platform: String = "ec2")
    throws
  {
    try aws("s3", "mb", "s3://backups")
    let zone = try aws(
      "route53", "create-hosted-zone", "--name", "example.org", "--caller-reference", "one",
      "--query", "HostedZone.Id", "--output", "text")
    let key = try String(
      contentsOf: lab.folder.appending(path: "id_ed25519.pub"), encoding: .utf8
    ).trimmingCharacters(in: .newlines)
    try workingCopy.write(
      """
      account: "123456789012"
      region: eu-central-1
      authorized-keys: ["\(key)"]
      allow: [10.77.0.0/24]
      targets:
        \(name):
          platform: \(platform)
          agents: 1
          snapshot-bucket: backups
          rpo: 1h
          dns: { zone: \(zone), name: app.example.org, home: [203.0.113.7] }
          \(settings.joined(separator: "\n    "))
      """, to: "inventory/aws.yaml")
    try workingCopy.write(try failover("policy").output, to: policyFile.lastPathComponent)
  }

  /// Runs the schedules that are due after some time, and returns their results.
  func runSchedules(afterMinutes minutes: Int) throws -> String {
    let result = try start("run-schedules", ["\(minutes * 60)"]).finish()
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  /// The number of EBS snapshots that helix-infra has taken.
  var diskSnapshotCount: Int? {
    get throws {
      Int(
        try aws(
          "ec2", "describe-snapshots", "--filters", "Name=tag:helix-cluster,Values=helix",
          "--query", "length(Snapshots)"))
    }
  }

  /// The query that selects the networks that may reach port 443.
  static let httpsSourcesQuery =
    "SecurityGroups[].IpPermissions[?ToPort==`443`][].IpRanges[].CidrIp"

  func httpsSources() throws -> String {
    try aws(
      "ec2", "describe-security-groups", "--query", Self.httpsSourcesQuery, "--output", "text")
  }

  /// The addresses in the DNS record.
  var dnsRecord: String {
    get throws {
      let zone = try aws(
        "route53", "list-hosted-zones", "--query", "HostedZones[0].Id", "--output", "text")
      return try aws(
        "route53", "list-resource-record-sets", "--hosted-zone-id", zone, "--query",
        "ResourceRecordSets[?Type=='A'].ResourceRecords[].Value", "--output", "text")
    }
  }

  @discardableResult
  func kubectl(_ host: String, _ command: String) throws -> String {
    let result = try lab.shell(host, "k3s kubectl \(command)")
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }
}
