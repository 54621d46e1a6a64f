import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "hosts behind jump hosts", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveJumpTests {
  /// A link cache that shares jump host connections in the same way as `SSHShellProvider`.
  private actor LinkCache {
    let keyStore = KeyStore()
    private(set) var links: [SSHSettings: HostLink] = [:]

    func link(_ settings: SSHSettings) -> HostLink {
      if let link = links[settings] { return link }
      let link = HostLink(
        settings, keyStore: keyStore, limiter: ConnectionLimiter(),
        jumpHosts: { await self.link($0) },
        report: { _ in })
      links[settings] = link
      return link
    }

    func close() async { for link in links.values { await link.close() } }
  }

  private func settings(_ server: SSHServer, _ name: String) throws -> SSHSettings {
    try SSHSettings(server.host(name), local: server.local, policy: .strict)
  }

  @Test("all targets share one connection to each jump host")
  func sharedJumpConnections() async throws {
    let (first, second, end) = (try SSHServer(), try SSHServer(), try SSHServer())
    let jumpHosts = LinkCache()
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<15 {
        var target = try settings(end, "end-\(number)")
        target.jumps = [try settings(first, "first"), try settings(second, "second")]
        let link = await jumpHosts.link(target)
        group.addTask {
          let result = try await link.run(
            RemoteRequest(command: "echo \(number)", limit: .seconds(30)))
          #expect(result.output.text == "\(number)\n")
        }
      }
      try await group.waitForAll()
    }
    #expect(first.log.components(separatedBy: "Accepted publickey").count == 2)
    #expect(second.log.components(separatedBy: "Accepted publickey").count == 2)
    #expect(end.log.components(separatedBy: "Accepted publickey").count == 16)
    await jumpHosts.close()
  }

  @Test("transfers large input and output through a jump host unchanged")
  func bigStreams() async throws {
    let (first, end) = (try SSHServer(), try SSHServer())
    let jumpHosts = LinkCache()
    var target = try settings(end, "end")
    target.jumps = [try settings(first, "first")]
    let bytes = (0..<4_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) % 64 + 32 }
    let result = try await jumpHosts.link(target).run(
      RemoteRequest(command: "cat", input: .bytes(bytes), limit: .seconds(60)))
    #expect(Array(result.output.text.utf8) == bytes)
    await jumpHosts.close()
  }

  @Test("names the failing jump host in the error")
  func jumpHostFailures() async throws {
    let (first, end) = (try SSHServer(), try SSHServer())
    let closed = try SSHServer(config: ["AllowTcpForwarding no"])
    var target = try settings(end, "end")
    let jumpHosts = LinkCache()
    func failure() async throws -> Diagnostic {
      let link = await jumpHosts.link(target)
      let error = await #expect(throws: SSHError.self) { _ = try await link.liveSession() }
      return try #require(error).diagnostic(target)
    }
    target.jumps = [try settings(closed, "closed")]
    #expect(
      try await failure().summary
        == "through jump host closed: \(target.jumps[0].target) refused forwarding to"
        + " [127.0.0.1]:\(end.port)")
    target.jumps = [try settings(first, "first")]
    end.stop()
    #expect(try await failure().summary.hasPrefix("through jump host first: "))
    first.stop()
    target.jumps[0].connectTimeout = .seconds(9)
    let error = try await failure()
    #expect(
      error.summary == "through jump host first: cannot connect to \(target.jumps[0].target)")
    #expect(error.reason == "127.0.0.1: connection refused")
    await jumpHosts.close()
  }

  @Test("reconnects after the jump host connection is lost")
  func lostJumpHost() async throws {
    let (first, end) = (try SSHServer(), try SSHServer())
    let jumpHosts = LinkCache()
    var target = try settings(end, "end")
    target.jumps = [try settings(first, "first")]
    let link = await jumpHosts.link(target)
    let jumpLink = try await jumpHosts.link(settings(first, "first"))
    #expect(
      try await link.run(RemoteRequest(command: "echo 1", limit: .seconds(20))).output.text == "1\n"
    )
    _ = try? await jumpLink.run(
      RemoteRequest(
        command: "p=$PPID; while [ \"$(cat /proc/$p/comm)\" != sshd ]; do"
          + " p=$(cut -d' ' -f4 /proc/$p/stat); done; kill -9 $p; sleep 5", limit: .seconds(20)))
    let again = RemoteRequest(command: "echo 2", effect: .query, limit: .seconds(20))
    #expect(try await link.run(again).output.text == "2\n")
    await jumpHosts.close()
  }
}

@Suite(
  "hosts behind a ProxyCommand", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveProxyTests {
  private func link(_ server: SSHServer, _ command: String) throws -> HostLink {
    var settings = try SSHSettings(server.host(), local: server.local, policy: .strict)
    settings.proxyCommand = command
    return HostLink(settings, keyStore: KeyStore(), limiter: ConnectionLimiter()) { _ in }
  }

  /// Writes a script that relays stdin and stdout to a port until either side closes.
  private func proxyScript(_ folder: ScratchFolder, to port: Int) throws -> String {
    try folder.write(
      """
      import os, select, socket
      far = socket.create_connection(("127.0.0.1", \(port)))
      while True:
          for end in select.select([0, far], [], [])[0]:
              data = os.read(0, 65536) if end == 0 else far.recv(65536)
              if not data:
                  raise SystemExit
              far.sendall(data) if end == 0 else os.write(1, data)

      """, to: "carrier.py")
  }

  @Test("runs commands through the proxy, and stops the proxy when the connection closes")
  func runsThroughProxy() async throws {
    let server = try SSHServer()
    let folder = try ScratchFolder()
    let path = try proxyScript(folder, to: server.port)
    let link = try link(server, "python3 \(path)")
    let result = try await link.run(RemoteRequest(command: "echo in", limit: .seconds(20)))
    #expect(result.output.text == "in\n")
    // The brackets prevent the pattern from matching the search command itself.
    let search = folder.file("[c]arrier.py")
    #expect(try runLocally("/usr/bin/pgrep", "-f", search) != "")
    await link.close()
    #expect(try await eventually { try runLocally("/usr/bin/pgrep", "-f", search).isEmpty })
  }

  @Test("reports the output of a failed ProxyCommand")
  func failingProxy() async throws {
    let server = try SSHServer()
    let link = try link(server, "sh -c 'echo no way to the gate >&2; exit 3'")
    let error = await #expect(throws: SSHError.self) { _ = try await link.liveSession() }
    #expect(
      error
        == .proxyFailed(
          command: "sh -c 'echo no way to the gate >&2; exit 3'", status: 3,
          lines: ["no way to the gate"]))
    await link.close()
  }
}
