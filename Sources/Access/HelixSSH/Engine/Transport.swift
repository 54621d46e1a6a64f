private import CLibSSH2
import Glibc

/// Buffered I/O between libssh2 and a socket.
///
/// After a partial send, libssh2 1.10 fails every other call until the same call is repeated. This class therefore
/// reports each send as complete and buffers the unsent bytes. It is confined to one session's actor and event loop.
final class Transport {
  /// The send buffer's high-water mark.
  ///
  /// Above this size, callers should stop writing channel data.
  static let sendBufferLimit = 256 * 1024
  /// The maximum number of bytes to receive between calls to `beginStep`, so that other work on the loop can run.
  private static let readBudget = 1024 * 1024
  private static let readAheadSize = 4096

  let descriptor: Int32
  private(set) var greeting = PeerGreeting()
  /// The server's disconnect message.
  private(set) var disconnectMessage: String?
  private(set) var lastReceiveTime = ContinuousClock.now
  /// The `errno` of the socket failure, or 0.
  private(set) var failure: Int32 = 0
  /// Whether data was received in the current step (see `beginStep`).
  private(set) var hasReceivedData = false
  /// The number of bytes received since the last call to `markConsumed`.
  private(set) var unconsumedBytes = 0

  private var isReadable = true
  private(set) var isHungUp = false
  /// Whether the transport is shut down.
  ///
  /// After the shutdown, all reads and writes fail.
  private var isShutDown = false
  /// Whether the socket supports `TCP_QUICKACK`.
  ///
  /// False for proxy commands and tunnels, which use Unix sockets.
  private var supportsQuickAck = true
  private var remainingReadBudget = Transport.readBudget
  /// Whether the socket was drained in the current step.
  private var isDrained = false
  private var sendBuffer: [UInt8] = []
  private var sendBufferStart = 0
  /// The read-ahead buffer, needed because libssh2 reads the banner one byte at a time.
  private var readAhead: [UInt8] = []
  private var readAheadStart = 0

  init(descriptor: Int32) { self.descriptor = descriptor }

  /// Installs the I/O callbacks on a libssh2 session, which must not outlive this object.
  func attach(to session: OpaquePointer) {
    helix_set_transport(
      session, Unmanaged.passUnretained(self).toOpaque(),
      { descriptor, bytes, count, _, context in
        guard let bytes, let transport = Transport.fromContext(context, descriptor) else {
          return -Int(EBADF)
        }
        return transport.send(UnsafeRawBufferPointer(start: bytes, count: count))
      },
      { descriptor, bytes, count, _, context in
        guard let bytes, let transport = Transport.fromContext(context, descriptor) else {
          return -Int(EBADF)
        }
        return transport.receive(UnsafeMutableRawBufferPointer(start: bytes, count: count))
      },
      { _, _, message, count, _, _, context in
        guard let message, count > 0, let transport = Transport.fromContext(context, nil) else {
          return
        }
        let bytes = UnsafeRawBufferPointer(start: message, count: Int(count))
        transport.disconnectMessage = printable(bytes)
      })
  }

  private static func fromContext(
    _ context: UnsafeMutablePointer<UnsafeMutableRawPointer?>?, _ descriptor: Int32?
  ) -> Transport? {
    guard let object = context?.pointee else { return nil }
    let transport = Unmanaged<Transport>.fromOpaque(object).takeUnretainedValue()
    guard descriptor == nil || descriptor == transport.descriptor else { return nil }
    return transport
  }
}

// MARK: - Session interface

extension Transport {
  var unsentByteCount: Int { sendBuffer.count - sendBufferStart }

  /// Whether unread data remains after the current step.
  ///
  /// Edge-triggered epoll does not report this data again.
  var hasUnreadData: Bool {
    hasReceivedData && !isDrained && (isReadable || readAheadStart < readAhead.count)
  }

  /// Discards the peer's algorithm lists after the key exchange.
  func finishKeyExchange() { greeting.offer = nil }

  /// Resets the read budget and flags before a step.
  ///
  /// A step is a synchronous series of libssh2 calls.
  func beginStep() {
    remainingReadBudget = Self.readBudget
    hasReceivedData = false
    isDrained = false
  }

  /// Records that an operation consumed the received data.
  func markConsumed() { unconsumedBytes = 0 }

  /// Handles a readiness event for the socket.
  func handleReadiness(_ readiness: EventLoop.Readiness) {
    if readiness.contains(.readable) {
      isReadable = true
      lastReceiveTime = .now
    }
    if readiness.contains(.hangup) {
      isReadable = true
      isHungUp = true
    }
    flush()
  }

  /// Sends as much buffered data as the socket accepts.
  func flush() {
    guard !isShutDown else { return }
    let sent = sendBuffer.withUnsafeBytes { bytes in
      sendNow(UnsafeRawBufferPointer(rebasing: bytes[sendBufferStart...]))
    }
    sendBufferStart += sent
    if unsentByteCount == 0 {
      sendBuffer.removeAll(keepingCapacity: sendBuffer.capacity <= Self.sendBufferLimit)
      sendBufferStart = 0
    } else if sendBufferStart > Self.sendBufferLimit {
      sendBuffer.removeFirst(sendBufferStart)
      sendBufferStart = 0
    }
  }

  /// Disables all I/O, so that freeing the libssh2 session cannot block.
  func shutDown() {
    isShutDown = true
    sendBuffer = []
    sendBufferStart = 0
    readAhead = []
    readAheadStart = 0
  }
}

// MARK: - libssh2 callbacks

extension Transport {
  private func send(_ bytes: UnsafeRawBufferPointer) -> Int {
    guard !isShutDown else { return -Int(EPIPE) }
    guard failure == 0 else { return -Int(failure) }
    // Write directly to the socket if nothing is buffered.
    let sent = unsentByteCount == 0 ? sendNow(bytes) : 0
    if sent < bytes.count {
      sendBuffer.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[sent...]))
    }
    return failure == 0 ? bytes.count : -Int(failure)
  }

  /// Sends without blocking and returns the number of bytes sent.
  private func sendNow(_ bytes: UnsafeRawBufferPointer) -> Int {
    var sent = 0
    while sent < bytes.count, failure == 0 {
      let count = Glibc.send(
        descriptor, bytes.baseAddress.map { $0 + sent }, bytes.count - sent,
        Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT))
      if count > 0 {
        sent += count
      } else if errno == EAGAIN {
        break
      } else if errno != EINTR {
        failure = errno
      }
    }
    return sent
  }

  private func receive(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
    guard !isShutDown else { return -Int(ECONNRESET) }
    if greeting.isNotSSH { return -Int(EPROTO) }
    if readAheadStart < readAhead.count { return copyFromReadAhead(buffer) }
    guard remainingReadBudget > 0 else { return -Int(EAGAIN) }
    guard isReadable else {
      isDrained = true
      return -Int(EAGAIN)
    }
    guard buffer.count < Self.readAheadSize else { return read(into: buffer) }
    let filled = fillReadAhead()
    return filled > 0 ? copyFromReadAhead(buffer) : filled
  }

  private func copyFromReadAhead(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
    let count = min(buffer.count, readAhead.count - readAheadStart)
    readAhead.withUnsafeBytes { bytes in
      buffer.copyMemory(
        from: UnsafeRawBufferPointer(rebasing: bytes[readAheadStart..<readAheadStart + count]))
    }
    readAheadStart += count
    if readAheadStart == readAhead.count {
      readAhead = []
      readAheadStart = 0
    }
    return count
  }

  private func fillReadAhead() -> Int {
    var filled = 0
    readAhead = [UInt8](unsafeUninitializedCapacity: Self.readAheadSize) { bytes, count in
      filled = read(into: UnsafeMutableRawBufferPointer(bytes))
      count = max(0, filled)
    }
    readAheadStart = 0
    return filled
  }

  /// Sets `TCP_QUICKACK` to avoid delayed ACKs of up to 40 ms.
  ///
  /// Without a terminal, sshd keeps Nagle's algorithm enabled and delays each small packet until the previous packet is
  /// acknowledged. This delay occurs several times per login. The kernel resets `TCP_QUICKACK`, so the option must be
  /// set repeatedly.
  private func enableQuickAck() {
    guard supportsQuickAck else { return }
    var isQuick: Int32 = 1
    supportsQuickAck =
      setsockopt(
        descriptor, Int32(IPPROTO_TCP), TCP_QUICKACK, &isQuick, socklen_t(MemoryLayout<Int32>.size))
      == 0
  }

  /// Calls `recv`, and returns a failure as a negative `errno`, as libssh2 expects.
  private func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
    while true {
      let count = recv(descriptor, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT))
      if count < 0 {
        if errno == EINTR { continue }
        let code = errno
        if code == EAGAIN {
          isReadable = false
          isDrained = true
        } else {
          failure = code
        }
        return -Int(code)
      }
      // A short read means that the socket is drained, so wait for the next event. After a hangup there are no more
      // events, so keep reading until EOF.
      if count < buffer.count, !isHungUp { isReadable = false }
      if count < buffer.count { enableQuickAck() }
      remainingReadBudget -= count
      unconsumedBytes += count
      hasReceivedData = true
      greeting.parse(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
      return count
    }
  }
}
