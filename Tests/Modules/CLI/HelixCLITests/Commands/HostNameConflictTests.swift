import Foundation
import TestSupport
import Testing

@Suite(
  "inventory hosts with reserved names, such as aws or cluster", .timeLimit(.minutes(3)),
  .enabled(if: PersistentConnectionsFixture.isAvailable, "sshd is not installed"))
struct HostNameConflictTests {
  /// Runs `body` in a project that has the given files and one host.
  private func withHost(
    _ name: String, files: [String: String], _ body: (PersistentConnectionsFixture) throws -> Void
  ) throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    try fixture.waitUntilListening()
    let hosts: URL = fixture.folder.appending(path: "inventory/hosts.yaml")
    try String(contentsOf: hosts, encoding: .utf8).replacingOccurrences(of: "web-1", with: name)
      .write(to: hosts, atomically: true, encoding: .utf8)
    for (path, text) in files {
      try text.write(to: fixture.folder.appending(path: path), atomically: true, encoding: .utf8)
    }
    try body(fixture)
  }

  @Test(
    "a saved plan works for a host with a reserved name",
    arguments: ["aws", "linode", "cluster", "ansible-playbook"])
  func savedPlan(name: String) throws {
    let play = "- { hosts: all, tasks: [{ copy: { content: a, dest: /tmp/helix-\(UUID()) } }] }"
    try withHost(name, files: ["playbooks/site.yaml": play]) { fixture in
      let planned = try fixture.helix("plan", "--out", "next.plan")
      #expect(planned.output.contains("Plan: 1 to create"), "\(planned.all)")
      let applied = try fixture.helix("apply", "next.plan")
      #expect(applied.errors.contains("cannot prompt for approval"), "\(applied.all)")
      #expect(applied.errors.contains("fix: use --auto-approve, or run"), "\(applied.all)")
    }
  }

  @Test("refuses to run Ansible on a host named ansible-playbook")
  func delegatedPlay() throws {
    let play = "- { hosts: all, tasks: [{ command: id }] }"
    try withHost("ansible-playbook", files: ["playbooks/site.yaml": play]) { fixture in
      let result = try fixture.helix("plan")
      #expect(result.errors.contains("error: the host name \"ansible-playbook\" conflicts"))
    }
  }

  @Test("warns about a host named aws, and refuses only the commands that call AWS")
  func configuredCloud() throws {
    let files: [String: String] = [
      "inventory/cluster.yaml":
        "cluster: home\nk3s: { version: v1.29.1+k3s2, servers: all, token: { secret: t } }",
      "inventory/aws.yaml": """
      version: 2
      account: "123456789012"
      region: eu-central-1
      targets:
        standby: { platform: eks, version: "1.35", instance-type: t3.large, agents: 2, velero-bucket: backups }
      """,
      "playbooks/site.yaml": "- { hosts: all, roles: [helix.infra.aws_failover] }",
    ]
    try withHost("aws", files: files) { fixture in
      // Reject logins, so that a regression cannot run a real aws CLI through sshd.
      try FileManager.default.removeItem(at: fixture.folder.appending(path: "user.pub"))
      let validated = try fixture.helix("validate")
      #expect(validated.status == 0, "\(validated.all)")
      #expect(validated.errors.contains("warning: the host name \"aws\" conflicts"))
      for result in [try fixture.helix("plan"), try fixture.helix("failover", "status")] {
        #expect(result.errors.contains("error: the host name \"aws\" conflicts"), "\(result.all)")
      }
    }
  }
}
