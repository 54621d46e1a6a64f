import Foundation
import HelixModel
import Synchronization
import TestSupport
import Testing

@testable import HelixSSH

@Suite("broken, unresponsive and non-SSH peers", .timeLimit(.minutes(2)))
struct BrokenPeerTests {
  private func requireLoginError(_ settings: SSHSettings) async throws -> SSHError {
    let link = peerLink(settings)
    let error = await #expect(throws: SSHError.self) { _ = try await link.liveSession() }
    return try #require(error)
  }

  @Test("a web server is not mistaken for an ssh server")
  func webServer() async throws {
    let listener = try Listener {
      sendText("HTTP/1.1 400 Bad Request\r\nServer: x\r\n\r\n", to: $0)
    }
    defer { listener.stop() }
    #expect(
      try await requireLoginError(peerSettings(port: listener.port))
        == .notSSH(serverMessage: "HTTP/1.1 400 Bad Request")
    )
  }

  @Test("a peer that sends endless data is disconnected")
  func endlessData() async throws {
    let listener = try Listener { peer in
      for _ in 0..<100_000 where sendText("\u{1B}[2Jblah blah\n", to: peer) {}
    }
    defer { listener.stop() }
    #expect(
      try await requireLoginError(peerSettings(port: listener.port))
        == .notSSH(serverMessage: "\u{FFFD}[2Jblah blah")
    )
  }

  @Test("times out in the banner stage when the peer sends nothing")
  func bannerTimeout() async throws {
    let listener = try Listener { waitForDisconnect(of: $0) }
    defer { listener.stop() }
    let limit = Duration.milliseconds(400)
    #expect(
      try await requireLoginError(peerSettings(port: listener.port, login: limit))
        == .timedOut(.greet, after: limit))
  }

  @Test("times out in the key exchange stage when the peer stalls after its banner")
  func keyExchangeTimeout() async throws {
    let listener = try Listener { peer in
      sendText("SSH-2.0-Test_1.0\r\n", to: peer)
      waitForDisconnect(of: peer)
    }
    defer { listener.stop() }
    let limit = Duration.milliseconds(400)
    #expect(
      try await requireLoginError(peerSettings(port: listener.port, login: limit))
        == .timedOut(.exchangeKeys, after: limit))
  }

  @Test("reports a disconnect when the peer hangs up immediately")
  func hangUp() async throws {
    let listener = try Listener { _ in }
    defer { listener.stop() }
    #expect(
      try await requireLoginError(peerSettings(port: listener.port))
        == .disconnected(.greet, serverMessage: nil))
  }

  @Test(
    "fails cleanly when the peer sends garbage instead of packets",
    arguments: [0, 1, 5, 100, 20_000])
  func garbagePackets(count: Int) async throws {
    let listener = try Listener { peer in
      sendText("SSH-2.0-Test_1.0\r\n", to: peer)
      sendText(String(repeating: "\u{7F}x\u{0}", count: count), to: peer)
    }
    defer { listener.stop() }
    _ = try await requireLoginError(peerSettings(port: listener.port, login: .seconds(5)))
  }

  @Test("connections to 64 unresponsive peers time out concurrently")
  func concurrentTimeouts() async throws {
    let open = ConnectionCounter()
    let listener = try Listener { peer in open.trackConnection { waitForDisconnect(of: peer) } }
    defer { listener.stop() }
    let settings = try peerSettings(port: listener.port, login: .seconds(5))
    await withTaskGroup(of: Void.self) { group in
      for _ in 0..<64 {
        group.addTask { await #expect(throws: SSHError.self) { try await attemptLogin(settings) } }
      }
    }
    #expect(open.peak > 32)
  }

  private func attemptLogin(_ settings: SSHSettings) async throws {
    _ = try await peerLink(settings).liveSession()
  }

  @Test("after a login is cancelled, closing the host's connection also closes the pending socket")
  func cancelledConnection() async throws {
    let open = ConnectionCounter()
    let listener = try Listener { peer in open.trackConnection { waitForDisconnect(of: peer) } }
    defer { listener.stop() }
    let link = peerLink(try peerSettings(port: listener.port, login: .seconds(3600)))
    let task = Task { _ = try await link.liveSession() }
    #expect(await eventually { open.currentCount > 0 })
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    await link.close()
    #expect(await eventually { open.currentCount == 0 })
    #expect(open.peak == 1)
  }

  @Test("failed connections do not leak descriptors")
  func noDescriptorLeak() async throws {
    let listener = try Listener { sendText("hello\n", to: $0) }
    defer { listener.stop() }
    let port = listener.port
    try await concurrently(0..<20) { _ in _ = try await requireLoginError(peerSettings(port: port))
    }
    let ends = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").filter { name in
      guard let number = Int32(name) else { return false }
      return peerPort(of: number) == port
    }
    #expect(ends.isEmpty)
  }
}

/// Returns the remote port of a socket.
private func peerPort(of descriptor: Int32) -> Int? {
  var address = sockaddr_in()
  var size = socklen_t(MemoryLayout<sockaddr_in>.size)
  let code = withUnsafeMutablePointer(to: &address) { pointer in
    pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getpeername(descriptor, $0, &size) }
  }
  return code == 0 ? Int(in_port_t(bigEndian: address.sin_port)) : nil
}

/// Sends text; returns false if the peer has disconnected.
@discardableResult
func sendText(_ text: String, to peer: Int32) -> Bool {
  let bytes = Array(text.utf8)
  return send(peer, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count
}

/// Reads until the peer disconnects.
func waitForDisconnect(of peer: Int32) {
  var buffer = [UInt8](repeating: 0, count: 4096)
  while recv(peer, &buffer, buffer.count, 0) > 0 {}
}

/// Tracks the current and peak number of open connections.
private final class ConnectionCounter: Sendable {
  private let counts = Mutex((now: 0, peak: 0))

  var currentCount: Int { counts.withLock { $0.now } }
  var peak: Int { counts.withLock { $0.peak } }

  func trackConnection(_ work: () -> Void) {
    counts.withLock { counts in
      counts.now += 1
      counts.peak = max(counts.peak, counts.now)
    }
    work()
    counts.withLock { $0.now -= 1 }
  }
}
