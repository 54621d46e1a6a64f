import Foundation
import TestSupport
import Testing

@Suite("validate with an EC2 target")
struct TargetValidationTests {
  @Test(
    "reports a mistake in aws.yaml, and fails only for an error",
    arguments: [
      ("hook: ./absent", #"warning: the hook "./absent" is missing"#),
      ("hook: ./playbooks", #"warning: the hook "./playbooks" is a directory"#),
      ("prepare: playbooks", #"error: the preparation playbook "playbooks" is a directory"#),
      ("k3s: { server-config: { disable: [treafik] } }", #"warning: "treafik" in the"#),
      ("k3s: { config: { protect-kernel-defaults: true } }", "error: nothing sets the kernel"),
      ("k3s: { config: { node-name: a } }", "error: a failover target cannot override"),
      ("agents: 2, k3s: { config: { debug: true } }", "error: k3s.servers and k3s.agents"),
    ])
  func mistakes(setting: String, message: String) throws {
    let folder = try ScratchFolder()
    try folder.write(
      "servers: { hosts: { a: { ansible_host: 127.0.0.1 } } }", to: "inventory/hosts.yaml")
    try folder.write(
      "{ cluster: home, k3s: { version: v1.31.12+k3s1, servers: servers, token: { secret: token } } }",
      to: "inventory/cluster.yaml")
    try folder.write(
      "{ region: eu-central-1, targets: { pilot: { platform: ec2, snapshot-bucket: backups, \(setting) } } }",
      to: "inventory/aws.yaml")
    try folder.write("- { hosts: all, roles: [helix.infra.k3s] }", to: "playbooks/site.yaml")
    let result = try run(
      helixInfra, ["validate"], in: URL(filePath: folder.path),
      environment: Moto.environment(home: folder.path))
    let lines: [String] = result.errors.components(separatedBy: "\n").filter {
      $0.hasPrefix("inventory/aws.yaml:1:") && $0.contains(message)
    }
    let status: Int32 = message.hasPrefix("error") ? 64 : 0
    #expect(lines.count == 1 && result.status == status, "\(result.all)")
  }
}
