import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "isolation of slow hosts", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct SlowHostTests {
  @Test("a hundred unresponsive hosts do not delay a healthy host")
  func manyUnresponsiveHosts() async throws {
    let server = try SSHServer()
    let (connected, ended) = (Lock(0), Lock(0))
    let dead = try (2...101).map { number in
      try Listener(on: "127.0.0.\(number)") { peer in
        connected.withLock { $0 += 1 }
        waitForDisconnect(of: peer)
      }
    }
    defer { for listener in dead { listener.stop() } }
    let provider = SSHShellProvider(local: server.local)
    let waits = try dead.enumerated().map { index, listener in
      let host = try unresponsiveHost("dead-\(index)", "127.0.0.\(index + 2)", listener.port)
      return Task {
        defer { ended.withLock { $0 += 1 } }
        _ = try await provider.shell(to: host)
      }
    }
    #expect(await eventually { connected.withLock { $0 } == 100 })
    let shell = try await provider.shell(to: server.host())
    #expect(try await shell.run(Command("echo in", become: .never)).output == "in\n")
    #expect(ended.withLock { $0 } == 0)
    for wait in waits { wait.cancel() }
    await provider.closeAll()
  }

  private func unresponsiveHost(_ name: String, _ address: String, _ port: Int) throws
    -> HelixModel.Host
  {
    HelixModel.Host(
      name: HostName(name), connection: Connection(address: address, port: port), groups: [],
      variables: Mapping(), location: SourceLocation(file: "hosts.yaml", line: 1, column: 1))
  }

  @Test(
    "hosts that flood their connections do not delay a healthy host",
    .enabled(if: HostileServer.isAvailable, "python3 with cryptography is not installed"),
    arguments: cases(["crumb-flood"], long: ["noise-flood", "window-ignored"]))
  func floodingHosts(_ scenario: String) async throws {
    let server = try SSHServer()
    let ended = Lock(0)
    // Use one flooding host per event loop, so that the healthy host shares a loop with a flooding host.
    let hostile = try HostileServer()
    let links = try (0..<min(4, max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))))).map { _ in
      peerLink(try hostile.settings(scenario))
    }
    for link in links { _ = try await link.liveSession() }
    let floods = links.map { link in
      Task {
        defer { ended.withLock { $0 += 1 } }
        _ = try await link.run(RemoteRequest(command: "true", limit: .seconds(100)))
      }
    }
    let good = peerLink(try server.settings(through: server.port))
    for number in 0..<5 {
      let result = try await good.run(RemoteRequest(command: "echo \(number)", limit: .seconds(60)))
      #expect(result.output.text == "\(number)\n")
    }
    #expect(ended.withLock { $0 } == 0)
    for flood in floods { flood.cancel() }
    for link in links { await link.close() }
    await good.close()
  }
}
