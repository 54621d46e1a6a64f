import Foundation
import HelixModel
import TestSupport

@testable import HelixSSH

/// A TCP proxy that counts the bytes sent to a server, and can throttle or drop connections.
final class ThrottlingRelay: Sendable {
  /// The limits for one connection.
  struct Limits: Sendable {
    /// The number of bytes to forward to the server before dropping the connection.
    var cutAfter = Int.max
    /// The rate limit toward the server, in bytes per second.
    var rate = Double.infinity
  }

  private let counts = Lock<[Int]>([])
  private let listener: Listener
  var port: Int { listener.port }

  /// - Parameters:
  ///   - server: The server to forward connections to.
  ///   - limits: Returns the limits for a connection, given its zero-based index.
  /// - Throws: A `Diagnostic` when no port is free.
  init(to server: SSHServer, _ limits: @escaping @Sendable (Int) -> Limits) throws {
    let (address, port, counts) = (server.address, server.port, counts)
    listener = try Listener { peer in
      guard let far = try? connectedSocket(to: address, port: port) else { return }
      let number = counts.withLock { counts in
        counts.append(0)
        return counts.count - 1
      }
      Self.relay(between: peer, far, limits(number)) { count in
        counts.withLock { $0[number] += count }
      }
      // Close the server side gracefully, so that all forwarded data is delivered.
      shutdown(peer, Int32(SHUT_RDWR))
      shutdown(far, Int32(SHUT_WR))
      var rest = [UInt8](repeating: 0, count: 4096)
      while recv(far, &rest, rest.count, 0) > 0 {}
      close(far)
    }
  }

  /// The number of bytes sent to the server on each connection.
  var bytesSent: [Int] { counts.withLock { $0 } }

  func stop() { listener.stop() }

  /// Returns an inventory host that connects to the server through the relay.
  func host(_ server: SSHServer, _ name: String = "h1") throws -> HelixModel.Host {
    let known = try server.folder.write(
      "[\(server.address)]:\(port) \(server.publicKey())\n", to: "known-\(port)")
    var host = try server.host(name, knownHosts: known)
    host.connection.port = port
    return host
  }

  private static func relay(
    between peer: Int32, _ far: Int32, _ limits: Limits, _ count: (Int) -> Void
  ) {
    var left = limits.cutAfter
    var buffer = [UInt8](repeating: 0, count: 32 * 1024)
    while left > 0 {
      var ends = [
        pollfd(fd: peer, events: Int16(POLLIN), revents: 0),
        pollfd(fd: far, events: Int16(POLLIN), revents: 0),
      ]
      guard poll(&ends, 2, 60_000) > 0 else { return }
      for (from, to) in [(0, far), (1, peer)] where ends[from].revents != 0 {
        let room = from == 0 ? min(left, buffer.count) : buffer.count
        let got = recv(ends[from].fd, &buffer, room, 0)
        guard got > 0, sendAll(buffer, got, to: to) else { return }
        guard from == 0 else { continue }
        left -= got
        count(got)
        if limits.rate.isFinite { usleep(UInt32(Double(got) / limits.rate * 1e6)) }
      }
    }
  }

  private static func sendAll(_ bytes: [UInt8], _ count: Int, to end: Int32) -> Bool {
    var sent = 0
    while sent < count {
      let got = bytes.withUnsafeBytes { bytes in
        send(end, bytes.baseAddress.map { $0 + sent }, count - sent, Int32(MSG_NOSIGNAL))
      }
      guard got > 0 else { return false }
      sent += got
    }
    return true
  }
}
