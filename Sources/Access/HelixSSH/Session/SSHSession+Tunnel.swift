private import CLibSSH2
import Glibc

/// A direct-tcpip channel that is bridged to one end of a local socket pair.
///
/// Confined to the session's actor. The caller owns the other end, and can use it as an ordinary connection on any
/// event loop.
private final class Tunnel {
  static let chunkSize = 32 * 1024

  let channel: OpaquePointer
  let descriptor: Int32
  var watch: EventLoop.WatchID?
  /// Data from the channel that has not been written to the local socket yet.
  var inbound: ArraySlice<UInt8> = []
  /// Data from the local socket that has not been written to the channel yet.
  var outbound: ArraySlice<UInt8> = []
  /// Whether the local socket has reached EOF or failed.
  var isLocalClosed = false
  /// The channel's libssh2 error code, often caused by a lost connection.
  var failure: Int32?

  init(channel: OpaquePointer, descriptor: Int32) {
    self.channel = channel
    self.descriptor = descriptor
  }

  /// Records a libssh2 result if it is an error other than EAGAIN.
  func recordError(_ code: Int) {
    if code < 0, code != Int(LIBSSH2_ERROR_EAGAIN) { failure = Int32(truncatingIfNeeded: code) }
  }
}

extension SSHSession {
  /// Opens a tunnel through this host to another host; the caller must close the returned descriptor.
  func tunnel(to host: String, port: Int) async throws -> Int32 {
    if let failure { throw failure }
    var ends: [Int32] = [-1, -1]
    let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    guard socketpair(AF_UNIX, Int32(type), 0, &ends) == 0 else { throw SSHError.unreachable([]) }
    let (near, far) = (ends[0], ends[1])
    activeOperations += 1
    do throws(SSHError) {
      let channel = try await openTunnel(to: host, port: port)
      Task { await relayTraffic(Tunnel(channel: channel.pointer, descriptor: far)) }
      return near
    } catch {
      activeOperations -= 1
      Glibc.close(near)
      Glibc.close(far)
      throw error
    }
  }

  /// A `Sendable` wrapper for a channel pointer.
  // @unchecked: created and used only on the session's actor.
  private struct ChannelPointer: @unchecked Sendable {
    let pointer: OpaquePointer
  }

  private func openTunnel(to host: String, port: Int) async throws(SSHError) -> ChannelPointer {
    let target = KnownHosts.name(host: host, port: port)
    return try await serialized { () async throws(SSHError) in
      try await pollUntilDone("open a tunnel") { handle throws(SSHError) -> Step<ChannelPointer> in
        let channel = libssh2_channel_direct_tcpip_ex(handle, host, Int32(port), "127.0.0.1", 22)
        if let channel { return .done(ChannelPointer(pointer: channel)) }
        switch libssh2_session_last_errno(handle) {
        case LIBSSH2_ERROR_EAGAIN: return .wouldBlock
        case LIBSSH2_ERROR_CHANNEL_FAILURE:
          throw .tunnelRefused(to: target, detail: lastErrorMessage())
        case let code: return .failed(code)
        }
      }
    }
  }

  /// Forwards data in both directions until either side closes.
  private func relayTraffic(_ tunnel: Tunnel) async {
    tunnel.watch = loop.watch(tunnel.descriptor) { _ in self.assumeIsolated { $0.wakeAll() } }
    try? await pollUntilDone("forward data to the next host") { _ throws(SSHError) -> Step<Void> in
      while true {
        let hasSent = forwardOutbound(tunnel)
        let hasReceived = forwardInbound(tunnel)
        if let failure = tunnel.failure { return .failed(failure) }
        if hasSent || hasReceived { continue }
        if tunnel.isLocalClosed, tunnel.outbound.isEmpty { return .done(()) }
        let isRemoteClosed = libssh2_channel_eof(tunnel.channel) == 1
        return isRemoteClosed && tunnel.inbound.isEmpty ? .done(()) : .wouldBlock
      }
    }
    if let watch = tunnel.watch { loop.unwatch(tunnel.descriptor, watch) }
    Glibc.close(tunnel.descriptor)
    // Ignore errors, because freeing the session also frees its channels.
    try? await pollCall("close a tunnel") { _ in libssh2_channel_close(tunnel.channel) }
    try? await pollCall("free a tunnel") { _ in libssh2_channel_free(tunnel.channel) }
    activeOperations -= 1
  }

  /// Forwards data from the local socket to the channel; returns whether any bytes were written.
  private func forwardOutbound(_ tunnel: Tunnel) -> Bool {
    if tunnel.outbound.isEmpty, !tunnel.isLocalClosed {
      var count = 0
      let bytes = [UInt8](unsafeUninitializedCapacity: Tunnel.chunkSize) { buffer, filled in
        count = recv(tunnel.descriptor, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT))
        filled = max(0, count)
      }
      if count == 0 || count < 0 && errno != EAGAIN && errno != EINTR {
        tunnel.isLocalClosed = true
      }
      tunnel.outbound = bytes[...]
    }
    guard !tunnel.outbound.isEmpty, transport.unsentByteCount < Transport.sendBufferLimit else {
      return false
    }
    let written = tunnel.outbound.withUnsafeBufferPointer { buffer in
      buffer.withMemoryRebound(to: CChar.self) {
        libssh2_channel_write_ex(tunnel.channel, 0, $0.baseAddress, $0.count)
      }
    }
    guard written > 0 else {
      tunnel.recordError(written)
      return false
    }
    tunnel.outbound = tunnel.outbound.dropFirst(written)
    return true
  }

  /// Forwards data from the channel to the local socket; returns whether any bytes were written.
  private func forwardInbound(_ tunnel: Tunnel) -> Bool {
    if tunnel.inbound.isEmpty {
      let count = read(tunnel.channel, stream: 0) { tunnel.inbound = Array($0)[...] }
      guard count > 0 else {
        tunnel.recordError(Int(count))
        return false
      }
    }
    let sent = tunnel.inbound.withUnsafeBytes { bytes in
      Glibc.send(
        tunnel.descriptor, bytes.baseAddress, bytes.count,
        Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT))
    }
    guard sent > 0 else {
      if sent < 0, errno != EAGAIN, errno != EINTR { tunnel.isLocalClosed = true }
      return false
    }
    tunnel.inbound = tunnel.inbound.dropFirst(sent)
    return true
  }
}
