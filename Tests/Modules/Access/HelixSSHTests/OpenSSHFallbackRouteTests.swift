import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "jump hosts and proxies with OpenSSH", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct OpenSSHFallbackRouteTests {
  @Test(
    "verifies and authenticates each jump host on the route",
    .timeLimit(.minutes(1)))
  func jumps() async throws {
    let (first, second) = (try SSHServer(), try SSHServer())
    let end = try SSHServer(config: ["Ciphers chacha20-poly1305@openssh.com"])
    var settings = try SSHSettings(
      end.host("end", transport: .ssh), local: end.local, policy: .strict)
    let jumpHosts = [
      try SSHSettings(first.host("first"), local: first.local, policy: .strict),
      try SSHSettings(second.host("second"), local: second.local, policy: .strict),
    ]
    settings.jumps = jumpHosts
    let session = OpenSSHSession(settings, loop: .next())
    _ = try await session.logIn(KeyStore())
    let request = RemoteRequest(command: "echo through", limit: .seconds(30))
    #expect(try await session.run(request) {}.output.text == "through\n")
    await session.close()
    #expect(first.log.contains("Accepted publickey"))
    #expect(second.log.contains("Accepted publickey"))

    func failure() async throws -> Diagnostic {
      let session = OpenSSHSession(settings, loop: .next())
      let error = await #expect(throws: SSHError.self) { _ = try await session.logIn(KeyStore()) }
      await session.close()
      return try #require(error).diagnostic(settings)
    }
    settings.jumps[1].userKnownHostsFiles = [try first.folder.write("", to: "empty")]
    let unknown = try await failure()
    #expect(
      unknown.summary
        == "through jump host second: the host key of [127.0.0.1]:\(second.port) is unknown")
    #expect(
      unknown.reason?.contains(HostKey(line: second.publicKey()).fingerprint) == true)
    settings.jumps = jumpHosts
    settings.jumps[1].port = end.port
    settings.port = 1
    let refused = try await failure()
    #expect(refused.summary.hasPrefix("through jump host "))
    let unauthorizedKey = try makeKey(in: first.folder, "stranger")
    settings.jumps[0] = try SSHSettings(
      first.host("first", key: unauthorizedKey, options: ["IdentitiesOnly=yes"]),
      local: first.local,
      policy: .strict)
    #expect(try await failure().summary.hasPrefix("through jump host first: "))
    #expect(try await failure().summary.hasSuffix("refused the login"))
  }

  @Test("tunnels through a jump host that requires OpenSSH")
  func bastion() async throws {
    let bastion = try SSHServer(config: ["Ciphers aes128-ctr", "MACs umac-128-etm@openssh.com"])
    let end = try SSHServer()
    var settings = try SSHSettings(end.host("end"), local: end.local, policy: .strict)
    settings.jumps = [try SSHSettings(bastion.host("gate"), local: bastion.local, policy: .strict)]
    let keyStore = KeyStore()
    let jumpLink = HostLink(
      settings.jumps[0], keyStore: keyStore, limiter: ConnectionLimiter(), report: { _ in })
    let link = HostLink(
      settings, keyStore: keyStore, limiter: ConnectionLimiter(), jumpHosts: { _ in jumpLink },
      report: { _ in })
    let bytes = (0..<4_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) % 64 + 32 }
    let result = try await link.run(
      RemoteRequest(command: "cat", input: .bytes(bytes), limit: .seconds(60)))
    #expect(Array(result.output.text.utf8) == bytes)
    settings.port = 1
    let unreachable = HostLink(
      settings, keyStore: keyStore, limiter: ConnectionLimiter(), jumpHosts: { _ in jumpLink },
      report: { _ in })
    let error = await #expect(throws: SSHError.self) { _ = try await unreachable.liveSession() }
    #expect(
      error?.diagnostic(settings).summary.contains("refused forwarding to [127.0.0.1]:1") == true
    )
    await link.close()
    await jumpLink.close()
  }

  @Test("reports a failing ProxyCommand with its output")
  func proxyCommand() async throws {
    let server = try SSHServer()
    var settings = try SSHSettings(
      server.host(transport: .ssh), local: server.local, policy: .strict)
    settings.proxyCommand = "sh -c 'echo \"a 100% wrong way\" >&2; exit 3'"
    let lost = OpenSSHSession(settings, loop: .next())
    let error = await #expect(throws: SSHError.self) { _ = try await lost.logIn(KeyStore()) }
    await lost.close()
    guard case .proxyFailed(let command, _, let lines) = error else {
      Issue.record("\(String(describing: error))")
      return
    }
    #expect(command == settings.proxyCommand)
    #expect(lines.contains("a 100% wrong way"))
  }
}
