import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

/// Tests hosts that are named in the inventory but configured in ~/.ssh/config.
@Suite(
  "hosts defined in ssh_config", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"),
  .timeLimit(.minutes(1)))
struct LiveConfigTests {
  private let place = SourceLocation(file: "hosts.yaml", line: 3, column: 7)

  private func host(_ name: String, _ connection: Connection? = nil) -> HelixModel.Host {
    HelixModel.Host(
      name: "n1", connection: connection ?? Connection(address: name), groups: [],
      variables: Mapping(), location: place)
  }

  private func writeSSHConfig(_ server: SSHServer, _ lines: [String]) throws {
    try runLocally("/bin/mkdir", "-p", "-m", "700", server.folder.file(".ssh"))
    let known = try server.knownHosts()
    let all = [
      "Host there", "HostName \(server.address)", "Port \(server.port)",
      "UserKnownHostsFile \(known)",
    ]
    try server.folder.write((lines + all).joined(separator: "\n") + "\n", to: ".ssh/config")
  }

  private func runEchoCommand(_ server: SSHServer, _ host: HelixModel.Host) async throws -> String {
    let provider = SSHShellProvider(local: server.local)
    do {
      let shell = try await provider.shell(to: host)
      let result = try await shell.run(Command("echo reached", become: .never))
      await provider.closeAll()
      return result.output
    } catch {
      await provider.closeAll()
      throw error
    }
  }

  @Test("connects with the key, port and known_hosts file from ssh_config")
  func connectsUsingConfig() async throws {
    let server = try SSHServer()
    try writeSSHConfig(server, ["IdentityFile \(server.userKey)"])
    #expect(try await runEchoCommand(server, host("there")) == "reached\n")
    let error = await #expect(throws: Diagnostic.self) {
      try await runEchoCommand(server, host("elsewhere.invalid"))
    }
    #expect(error?.summary == "cannot resolve \"elsewhere.invalid\"")
  }

  @Test("a missing key file is an error in the inventory, but is ignored in ssh_config")
  func missingKeys() async throws {
    let server = try SSHServer()
    try writeSSHConfig(server, ["IdentityFile ~/nowhere", "IdentityFile \(server.userKey)"])
    #expect(try await runEchoCommand(server, host("there")) == "reached\n")
    let named = Connection(address: "there", privateKeyFile: server.folder.file("nowhere"))
    let error = await #expect(throws: Diagnostic.self) {
      try await runEchoCommand(server, host("there", named))
    }
    #expect(error?.summary == "the private key \(server.folder.file("nowhere")) does not exist")
  }

  @Test("offers only the algorithms that ssh_config allows")
  func algorithms() async throws {
    let server = try SSHServer(config: ["Ciphers aes128-ctr"])
    try writeSSHConfig(server, ["IdentityFile \(server.userKey)", "Ciphers aes256-ctr,aes192-ctr"])
    var settings = try SSHSettings(host("there"), local: server.local, policy: .strict)
    settings.transport = .libssh2
    let link = HostLink(
      settings, keyStore: KeyStore(), limiter: ConnectionLimiter(),
      jumpHosts: { _ in throw SSHError.closed }, report: { _ in })
    let error = await #expect(throws: SSHError.self) { try await link.liveSession() }
    guard case .noCommonAlgorithm(let mismatch)? = error else {
      Issue.record("unexpected error: \(String(describing: error))")
      return
    }
    #expect(mismatch.clientAlgorithms == ["aes256-ctr", "aes192-ctr"])
    #expect(mismatch.serverAlgorithms == ["aes128-ctr"])
    try writeSSHConfig(server, ["IdentityFile \(server.userKey)", "Ciphers ^aes128-*"])
    #expect(try await runEchoCommand(server, host("there")) == "reached\n")
  }

  @Test("an invalid configuration is reported before any connection is opened")
  func invalidConfig() async throws {
    let server = try SSHServer()
    try writeSSHConfig(server, ["Prot 22"])
    let error = await #expect(throws: Diagnostics.self) {
      try await runEchoCommand(server, host("there"))
    }
    #expect(error?.all.map(\.summary) == ["unknown ssh option \"Prot\""])
  }
}
