import HelixModel
import Testing

@testable import HelixSSH

@Suite("the choice between libssh2 and the system's ssh")
struct TransportSwitchTests {
  private func settings(_ change: (inout SSHSettings) -> Void) throws -> SSHSettings {
    let host = HelixModel.Host(
      name: "h", connection: Connection(address: "192.0.2.1"), groups: [], variables: Mapping(),
      location: SourceLocation(file: "hosts.yaml", line: 1, column: 1))
    let local = LocalUser(name: "me", home: "/nonexistent", agentSocket: nil)
    var settings = try SSHSettings(host, local: local, policy: .strict)
    change(&settings)
    return settings
  }

  @Test("an explicit transport overrides the automatic choice")
  func initialTransport() throws {
    #expect(try TransportSwitch(settings { _ in }) == .libssh2)
    #expect(try TransportSwitch(settings { $0.transport = .ssh }) == .openSSH(nil))
    #expect(
      try TransportSwitch(settings { $0.openSSHReasons = ["a", "b"] }) == .openSSH("a; b"))
    #expect(
      try TransportSwitch(
        settings {
          $0.openSSHReasons = ["a"]
          $0.transport = .libssh2
        }) == .libssh2)
  }

  @Test("the auto transport falls back to OpenSSH only for libssh2 limitations")
  func fallbackReason() throws {
    let mismatch = SSHError.noCommonAlgorithm(
      AlgorithmMismatch(purpose: "cipher", serverAlgorithms: ["a"], clientAlgorithms: ["b"]))
    #expect(
      try TransportSwitch.reason(for: mismatch, settings { _ in })
        == "libssh2 has no cipher algorithm in common with the host")
    #expect(try TransportSwitch.reason(for: mismatch, settings { $0.transport = .libssh2 }) == nil)
    #expect(
      try TransportSwitch.reason(for: mismatch, settings { $0.password = SecretValue("x") }) == nil)
    let ticket = SSHError.loginRefused(
      LoginAttempts(allowedMethods: ["publickey", "gssapi-with-mic"]))
    #expect(
      try TransportSwitch.reason(for: ticket, settings { $0.gssapiAuthentication = true })
        == "libssh2 does not support the Kerberos login that the host accepts")
    #expect(try TransportSwitch.reason(for: ticket, settings { _ in }) == nil)
    let changed = SSHError.hostKey(.changed(HostKey(blob: []), name: "h", known: []))
    for error in [changed, .closed, .unreachable([]), .timedOut(.logIn, after: .seconds(1))] {
      #expect(try TransportSwitch.reason(for: error, settings { _ in }) == nil)
    }
  }
}
