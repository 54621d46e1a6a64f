import Foundation
import HelixApp
import TestSupport
import Testing

@testable import HelixCLI
@testable import HelixFailover

@Suite(
  "unknown host keys on the command line", .timeLimit(.minutes(3)),
  .enabled(if: PersistentConnectionsFixture.isAvailable, "sshd is not installed"))
struct UnknownHostKeysTests {
  private static let files: [String: String] = [
    "known_hosts": "",
    "playbooks/site.yaml": "- hosts: all\n  roles: [helix.infra.k3s]\n",
    "inventory/cluster.yaml": """
    cluster: unknown-keys
    k3s:
      version: v1.29.1+k3s2
      servers: web-1
      agents: web-2
      endpoint: 127.0.0.1
      token: { secret: k3s-token }

    """,
  ]

  /// Runs `body` in a project with one server and one agent.
  ///
  /// Both hosts reject all logins.
  private func withCluster(_ body: (PersistentConnectionsFixture) throws -> Void) throws {
    let server = try PersistentConnectionsFixture()
    let agent = try PersistentConnectionsFixture(address: "127.0.0.2")
    defer { for fixture in [server, agent] { try? fixture.tearDown() } }
    var hosts = "all:\n  hosts:\n"
    for (number, fixture) in [(1, server), (2, agent)] {
      try fixture.waitUntilListening()
      try FileManager.default.removeItem(at: fixture.folder.appending(path: "user.pub"))
      hosts += """
            web-\(number):
              ansible_host: 127.0.0.\(number)
              ansible_port: \(fixture.port)
              ansible_ssh_private_key_file: user
              ansible_ssh_common_args: -o UserKnownHostsFile=known_hosts

        """
    }
    for (name, text) in Self.files.merging(["inventory/hosts.yaml": hosts], uniquingKeysWith: +) {
      try text.write(to: server.folder.appending(path: name), atomically: true, encoding: .utf8)
    }
    try body(server)
  }

  private func apply(
    _ flags: [String], in fixture: PersistentConnectionsFixture
  ) throws -> (result: ProcessResult, storedKeys: Int) {
    let terminal = repository.appending(
      path: "Tests/Modules/CLI/HelixCLITests/Fixtures/answer_prompt.py")
    let result = try RunningProcess(
      "/usr/bin/python3", [terminal.path, "yes", helixInfra, "apply", "--color=never"] + flags,
      in: fixture.folder, environment: ["PATH": "/usr/bin:/bin", "HOME": fixture.folder.path]
    ).finish()
    let known = try String(
      contentsOf: fixture.folder.appending(path: "known_hosts"), encoding: .utf8)
    return (result, known.ranges(of: /ssh-ed25519/).count)
  }

  @Test("failover lists unknown host keys only for the hosts it contacts")
  func failoverQuery() async throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    try fixture.waitUntilListening()
    let project = try ScratchFolder()
    for (name, text) in Self.files { try project.write(text, to: name) }
    try project.write(
      """
      all:
        vars:
          ansible_port: \(fixture.port)
          ansible_ssh_common_args: -o UserKnownHostsFile=\(project.file("known_hosts"))
        hosts: { web-1: { ansible_host: 127.0.0.1 }, web-2: { ansible_host: 127.0.0.2 } }
      """, to: "inventory/hosts.yaml")
    try await confirmation(expectedCount: 1) { listed in
      var settings = try ApplyOptions.parse(["--auto-approve"]).settings()
      settings.connection.warn = { _ in listed() }
      let site = try Site(project.file("inventory"), settings)
      _ = try await site.queryAWS([])
      #expect(try await site.isAPIReady() == false)
    }
  }

  @Test(
    "apply lists all unknown host keys together and prompts only in interactive runs"
  )
  func listAndPrompt() throws {
    try withCluster { fixture in
      let list = /2 host keys are unknown\n(  web-\d \S+ +ED25519 SHA256:\S{43}\n){2}/
      for flags in [["--auto-approve"], ["--json"], []] {
        let (result, storedKeys) = try apply(flags, in: fixture)
        #expect(result.status == 4 && result.output.ranges(of: list).count == 1, "\(result.all)")
        #expect(storedKeys == (flags.isEmpty ? 2 : 0))
        #expect(result.output.contains("refused the login") == flags.isEmpty, "\(result.all)")
        #expect(!result.output.contains(/snapshot|--lost|the host key of/), "\(result.all)")
      }
      try Data().write(to: fixture.folder.appending(path: "known_hosts"))
      let simulated = try fixture.helix("simulate")
      #expect(simulated.errors.ranges(of: list).count == 1, "\(simulated.all)")
      #expect(simulated.status == 4 && simulated.output.isEmpty, "\(simulated.all)")
      #expect(simulated.errors.contains("cannot simulate a refused plan"), "\(simulated.all)")
    }
  }
}
