import Foundation
import TestSupport
import Testing

/// The state that a released version leaves at AWS and in the project; see Tests/Released/0.1-5d12ef04/failover.
extension FailoverLab {
  private static func released(_ name: String) throws -> String {
    try text(of: "Tests/Released/0.1-5d12ef04/failover/active/\(name)")
  }

  /// Returns a released file with the matches of `pattern` in one of this project's files, such as its keys.
  private func released(_ name: String, taking pattern: Regex<Substring>, from path: String) throws
    -> String
  {
    let current = try String(contentsOf: workingCopy.folder.appending(path: path), encoding: .utf8)
    let recorded = try Self.released(name)
    let old: [String] = recorded.matches(of: pattern).map { String($0.output) }
    let new: [String] = current.matches(of: pattern).map { String($0.output) }
    try #require(!old.isEmpty && old.count == new.count, "\(current)")
    return zip(old, new).reduce(recorded) { $0.replacingOccurrences(of: $1.0, with: $1.1) }
  }

  /// Deploys the released stack, and attaches the released IAM policy, which allows no disk snapshots.
  func useReleasedStackAndPolicy() throws {
    let policy = try released("policy.json", taking: #/hostedzone/\w+/#, from: "policy.json")
    try workingCopy.write(policy, to: "policy.json")
    let stack = try released(
      "stack.yaml", taking: #/ssh-ed25519 [^"]+/#, from: "inventory/aws.yaml")
    try workingCopy.write(stack.trimmingCharacters(in: .newlines), to: "stack.yaml")
    try aws(
      "cloudformation", "deploy", "--stack-name", "helix-helix-pilot-light", "--template-file",
      "stack.yaml", "--capabilities", "CAPABILITY_NAMED_IAM", "--tags", "helix-cluster=helix")
  }

  /// Removes the instance tag that released versions do not set.
  func useReleasedTags() throws {
    let instances = try aws(
      "ec2", "describe-instances", "--query", "Reservations[].Instances[].InstanceId", "--output",
      "text")
    for id in instances.split(whereSeparator: \.isWhitespace) {
      try aws("ec2", "delete-tags", "--resources", "\(id)", "--tags", "Key=helix-settings")
    }
  }

  /// Replaces the hosts file and the cluster record of the active target.
  func useReleasedHostsFileAndRecord() throws {
    let hosts = try released(
      "hosts-pilot-light.yaml", taking: #/host_key: .+/#, from: Self.hostsFile)
    try workingCopy.write(hosts, to: Self.hostsFile)
    func fields(_ text: String) throws -> [String: Any] {
      let object = try JSONSerialization.jsonObject(with: Data(text.utf8))
      return try #require(object as? [String: Any])
    }
    let address = "s3://backups/helix-infra/helix/record.json"
    let current = try fields(aws("s3", "cp", address, "-"))
    var record = try fields(Self.released("record.json"))
    for key in ["number", "snapshot"] { record[key] = current[key] }
    try JSONSerialization.data(withJSONObject: record, options: [.prettyPrinted, .sortedKeys])
      .write(to: workingCopy.folder.appending(path: "record.json"))
    try aws("s3", "cp", "record.json", address)
  }

  /// Expects that the target's nodes have the k3s configuration that the released version wrote.
  func expectReleasedK3sConfig() throws {
    // `Tests/Lab/example` adds settings for the official k3s.
    guard !Lab.isOfficialK3s else { return }
    for (host, role) in [("worker-3", "server"), ("worker-4", "agent")] {
      let installed = try lab.shell(host, "grep -v '^#' /etc/rancher/k3s/config.yaml").output
      // A new file marks its secrets. Plans compare values, so the released spelling causes no restart.
      let marked: String = try Self.released("config-\(role).yaml").replacingOccurrences(
        of: "'not-looked-at'", with: #""not-looked-at" # secret"#)
      let recorded = marked.split(separator: "\n").filter { !$0.hasPrefix("#") }
      #expect(installed.split(separator: "\n") == recorded)
    }
  }
}
