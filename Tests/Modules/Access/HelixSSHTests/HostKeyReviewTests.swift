import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "the review of unknown host keys", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct HostKeyReviewTests {
  private struct Outcome {
    /// The fingerprints shown in each prompt.
    var prompts: [[String]]
    var unconfirmedHosts: [HostName]
    /// The errors from logging in after the review.
    var errors: [Diagnostic]
  }

  private let server: SSHServer
  private let file: String

  init() throws {
    server = try SSHServer()
    file = server.folder.file("reviewed")
  }

  private var knownHostsContents: String { server.folder.text(of: "reviewed") }

  private func knownHostsEntry(_ server: SSHServer) -> String {
    "[127.0.0.1]:\(server.port) \(server.publicKey())\n"
  }

  private func fingerprint(_ server: SSHServer) -> String {
    HostKey(line: server.publicKey()).label
  }

  private func review(
    _ hosts: [HelixModel.Host], answer: @Sendable () -> Bool = { true }
  ) async throws -> Outcome {
    let provider = SSHShellProvider(local: server.local)
    let prompts = Lock<[[String]]>([])
    let remaining = try await provider.reviewHostKeys(of: hosts) { keys in
      prompts.withLock { $0.append(keys.map(\.fingerprint)) }
      return answer()
    }
    var errors: [Diagnostic] = []
    for host in hosts {
      do { _ = try await provider.shell(to: host) } catch { errors += Diagnostics(of: error).all }
    }
    await provider.closeAll()
    return Outcome(
      prompts: prompts.withLock { $0 }, unconfirmedHosts: remaining.map(\.host), errors: errors)
  }

  @Test(
    "lists all unknown keys in one prompt and stores them when confirmed",
    arguments: TransportChoice.both)
  func acceptedKeys(transport: TransportChoice) async throws {
    let other = try SSHServer()
    let outcome = try await review([
      server.host("a", knownHosts: file, transport: transport), other.host("b", knownHosts: file),
    ])
    #expect(outcome.prompts == [[fingerprint(server), fingerprint(other)]])
    #expect(outcome.unconfirmedHosts.isEmpty && outcome.errors.isEmpty, "\(outcome)")
    #expect(knownHostsContents == knownHostsEntry(server) + knownHostsEntry(other))
  }

  @Test(
    "if the user declines a host key, the key is not stored and no credentials are sent",
    arguments: TransportChoice.both
  )
  func declinedKey(transport: TransportChoice) async throws {
    let outcome = try await review([server.host(knownHosts: file, transport: transport)]) { false }
    #expect(outcome.unconfirmedHosts == ["h1"] && knownHostsContents.isEmpty)
    #expect(outcome.errors.map { $0.isReported && $0.isAccessDenied } == [true])
    #expect(!server.log.contains("publickey"))
  }

  @Test("stores the confirmed key without contacting the host again")
  func storesKeyWithoutReconnecting() async throws {
    _ = try await review([server.host(knownHosts: file, transport: .ssh)]) {
      server.stop()
      return true
    }
    #expect(knownHostsContents == knownHostsEntry(server))
  }

  @Test(
    "reports an unknown key without prompting when SSH options disable prompts",
    arguments: ["StrictHostKeyChecking=yes", "BatchMode=yes"])
  func promptsDisabled(option: String) async throws {
    let outcome = try await review([server.host(knownHosts: file, options: [option])])
    #expect(
      outcome.prompts.isEmpty && outcome.unconfirmedHosts == ["h1"] && knownHostsContents.isEmpty)
  }

  @Test("never prompts to accept a changed or revoked key", arguments: TransportChoice.both)
  func changedOrRevokedKey(transport: TransportChoice) async throws {
    let changed = "[127.0.0.1]:\(server.port) \(server.folder.text(of: "user.pub"))"
    for known in [changed, "@revoked " + knownHostsEntry(server)] {
      try server.folder.write(known, to: "reviewed")
      let outcome = try await review([server.host(knownHosts: file, transport: transport)])
      #expect(
        outcome.prompts.isEmpty && outcome.unconfirmedHosts.isEmpty && knownHostsContents == known)
      #expect(outcome.errors.map { !$0.isReported && $0.isAccessDenied } == [true])
    }
  }

  @Test("does not connect to a host whose key is already known")
  func knownHostNotContacted() async throws {
    let events = EventLog()
    let provider = SSHShellProvider(local: server.local, report: events.add)
    let remaining = try await provider.reviewHostKeys(of: [server.host()]) { _ in true }
    #expect(remaining.isEmpty && events.all.isEmpty)
  }

  @Test(
    "confirms a jump host's key before the keys of the hosts behind it",
    arguments: cases([TransportChoice.auto], long: [.ssh]))
  func jumpHost(transport: TransportChoice) async throws {
    let bastion = try SSHServer()
    try server.folder.write(
      """
      Host gate
        HostName 127.0.0.1
        Port \(bastion.port)
        IdentityFile \(bastion.userKey)
        UserKnownHostsFile \(file)

      """, to: ".ssh/config")
    let outcome = try await review(
      ["a", "b"].map {
        try server.host($0, knownHosts: file, options: ["ProxyJump=gate"], transport: transport)
      })
    #expect(
      outcome.prompts == [[fingerprint(bastion)], [fingerprint(server), fingerprint(server)]])
    #expect(outcome.errors.isEmpty, "\(outcome)")
    #expect(knownHostsContents == knownHostsEntry(bastion) + knownHostsEntry(server))
  }

  @Test("reports access denied for login failures but not for connection failures")
  func accessDenied() {
    let settings = SSHSettings(host: "a", address: "192.0.2.1", port: 22, user: "ops")
    let logins: [SSHError] = [
      .keyFile(.missing(path: "id")), .disconnected(.logIn, serverMessage: nil),
      .jumpHost(settings, .loginRefused(LoginAttempts())),
    ]
    for error in logins { #expect(error.diagnostic(settings).isAccessDenied) }
    let down = SSHError.jumpHost(settings, .tunnelRefused(to: "b", detail: "no route to host"))
    #expect(!down.diagnostic(settings).isAccessDenied)
  }

  @Test("every untrusted host key or certificate is a permanent failure, unlike a refused login")
  func untrustedHost() {
    let settings = SSHSettings(host: "a", address: "192.0.2.1", port: 22, user: "ops")
    let untrusted: [SSHError] = [
      .hostKey(.onlyUnsupported(name: "a", known: [])), .openSSH(.certificate(reason: "expired")),
      .jumpHost(settings, .openSSH(.changedKey(nil, known: []))),
    ]
    for error in untrusted { #expect(error.diagnostic(settings).hostFailure == .untrustedKey) }
    #expect(
      SSHError.loginRefused(LoginAttempts()).diagnostic(settings).hostFailure == .accessDenied)
  }
}
