import Foundation
import HelixModel

@testable import HelixSSH

/// A TCP proxy that counts traffic and injects faults.
///
/// One thread polls all sockets. A connection closes when either side closes it or the relay stops.
final class FaultRelay: Sendable {
  enum Direction: String, Sendable { case toServer, toClient }

  /// A fault to inject into a connection.
  enum Fault: Sendable {
    case none
    /// Closes the connection after the given number of bytes.
    case cut(Direction, after: Int)
    /// Discards data in one direction after the given number of bytes, but keeps the connection open.
    case stall(Direction, after: Int)
    /// Flips one bit of the byte at the given offset.
    case corrupt(Direction, at: Int)
    /// Adds latency in both directions.
    case delay(Duration)
    /// Delivers the server's data one byte at a time.
    case trickle(every: Duration)
  }

  /// Traffic totals for all connections.
  struct Traffic: Sendable {
    var connections = 0
    var toServer = 0
    var toClient = 0
    /// The number of round trips, counted whenever server data follows client data.
    var roundTrips = 0
    /// The first bytes from the server, including its unencrypted banner and key exchange.
    var handshakeBytes: [UInt8] = []
    fileprivate var isAwaitingReply = false

    fileprivate mutating func recordToServer(_ bytes: ArraySlice<UInt8>) {
      toServer += bytes.count
      isAwaitingReply = true
    }

    fileprivate mutating func recordToClient(_ bytes: ArraySlice<UInt8>) {
      toClient += bytes.count
      if handshakeBytes.count < 8192 { handshakeBytes += bytes }
      if isAwaitingReply { roundTrips += 1 }
      isAwaitingReply = false
    }
  }

  let port: Int
  private let listener: Int32
  private let isStopped = Lock(false)
  private let trafficTotals = Lock(Traffic())

  /// - Parameters:
  ///   - address: The server's address.
  ///   - port: The server's port.
  ///   - fault: The fault to inject into every connection.
  /// - Throws: A `Diagnostic` when no port is free.
  init(to address: String, port: Int, _ fault: Fault = .none) throws {
    let listener = try Listener()
    self.listener = listener.descriptor
    self.port = listener.port
    let work = FaultRelayWorker(listener: listener, server: (address, port), fault)
    Thread.detachNewThread { [isStopped, trafficTotals] in
      work.run(until: { isStopped.withLock { $0 } }, trafficTotals)
    }
  }

  deinit { stop() }

  var traffic: Traffic { trafficTotals.withLock { $0 } }

  /// Asks the relay thread to close all connections and exit.
  func stop() { isStopped.withLock { $0 = true } }
}

/// One direction of a connection, with its queued data and delivery times.
private struct RelayStream {
  private static let bufferLimit = 1024 * 1024

  let direction: FaultRelay.Direction
  let source: Int32
  let target: Int32
  var queue: [(due: ContinuousClock.Instant, bytes: ArraySlice<UInt8>)] = []
  var receivedByteCount = 0
  var hasEnded = false

  var mayRead: Bool { !hasEnded && queue.reduce(0) { $0 + $1.bytes.count } < Self.bufferLimit }

  func isDue(_ now: ContinuousClock.Instant) -> Bool { queue.first.map { $0.due <= now } ?? false }

  /// Applies the fault to received data; returns false if the connection must close.
  mutating func accept(_ bytes: [UInt8], _ fault: FaultRelay.Fault, now: ContinuousClock.Instant)
    -> Bool
  {
    var bytes = bytes[...]
    let start = receivedByteCount
    receivedByteCount += bytes.count
    switch fault {
    case .stall(direction, let limit):
      bytes = bytes.prefix(max(0, limit - start))
    case .cut(direction, let limit) where receivedByteCount >= limit:
      queue.append((now, bytes.prefix(limit - start)))
      return false
    case .corrupt(direction, let offset) where start <= offset && offset < receivedByteCount:
      bytes[offset - start] ^= 0x10
    case .delay(let delay):
      queue.append((now + delay, bytes))
      return true
    case .trickle(let pause) where direction == .toClient:
      for byte in bytes { queue.append((max(now, queue.last?.due ?? now) + pause, [byte])) }
      return true
    default: break
    }
    if !bytes.isEmpty { queue.append((now, bytes)) }
    return true
  }

  /// Sends the data that is due; returns false if this direction is closed.
  mutating func sendDueData(now: ContinuousClock.Instant, _ note: (ArraySlice<UInt8>) -> Void)
    -> Bool
  {
    while isDue(now), let bytes = queue.first?.bytes {
      let sent = bytes.withUnsafeBytes {
        send(target, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT))
      }
      guard sent >= 0 else { return errno == EAGAIN || errno == EINTR }
      note(bytes.prefix(sent))
      queue[0].bytes = bytes.dropFirst(sent)
      if queue[0].bytes.isEmpty { queue.removeFirst() }
    }
    return !(hasEnded && queue.isEmpty)
  }
}

/// The state and poll loop of the relay thread.
// @unchecked: after initialization, only the relay thread uses the instance.
private final class FaultRelayWorker: @unchecked Sendable {
  private let listener: Listener
  private let server: (address: String, port: Int)
  private let fault: FaultRelay.Fault
  private var streamPairs: [[RelayStream]] = []
  private var buffer = [UInt8](repeating: 0, count: 64 * 1024)

  init(listener: Listener, server: (String, Int), _ fault: FaultRelay.Fault) {
    self.listener = listener
    self.server = server
    self.fault = fault
  }

  func run(until isStopped: () -> Bool, _ tally: Lock<FaultRelay.Traffic>) {
    while !isStopped() {
      waitForEvents()
      acceptConnection(tally)
      let now = ContinuousClock.now
      streamPairs = streamPairs.compactMap { serve($0, now, tally) }
    }
    for pair in streamPairs { closeSockets(pair) }
    listener.stop()
  }

  /// Polls the sockets with a short timeout, so that a stop request is detected promptly.
  private func waitForEvents() {
    let now = ContinuousClock.now
    var ends = [pollfd(fd: listener.descriptor, events: Int16(POLLIN), revents: 0)]
    var pause = Duration.milliseconds(50)
    for lane in streamPairs.joined() {
      if lane.mayRead { ends.append(pollfd(fd: lane.source, events: Int16(POLLIN), revents: 0)) }
      if lane.isDue(now) {
        ends.append(pollfd(fd: lane.target, events: Int16(POLLOUT), revents: 0))
      } else if let due = lane.queue.first?.due {
        pause = min(pause, due - now)
      }
    }
    let milliseconds = pause.components.attoseconds / 1_000_000_000_000_000 + 1
    poll(&ends, nfds_t(ends.count), Int32(milliseconds))
  }

  private func acceptConnection(_ tally: Lock<FaultRelay.Traffic>) {
    var listening = pollfd(fd: listener.descriptor, events: Int16(POLLIN), revents: 0)
    guard poll(&listening, 1, 0) > 0 else { return }
    let client = accept(listener.descriptor, nil, nil)
    guard client >= 0 else { return }
    guard let far = try? connectedSocket(to: server.address, port: server.port) else {
      close(client)
      return
    }
    tally.withLock { $0.connections += 1 }
    streamPairs.append([
      RelayStream(direction: .toServer, source: client, target: far),
      RelayStream(direction: .toClient, source: far, target: client),
    ])
  }

  /// Forwards a connection's data; returns nil if the connection has closed.
  private func serve(
    _ pair: [RelayStream], _ now: ContinuousClock.Instant, _ tally: Lock<FaultRelay.Traffic>
  ) -> [RelayStream]? {
    var pair = pair
    var isOpen = true
    for index in pair.indices {
      isOpen = read(&pair[index], now) && isOpen
      let direction = pair[index].direction
      let passed = pair[index].sendDueData(now: now) { bytes in
        tally.withLock {
          direction == .toServer ? $0.recordToServer(bytes) : $0.recordToClient(bytes)
        }
      }
      isOpen = passed && isOpen
    }
    if isOpen { return pair }
    closeSockets(pair)
    return nil
  }

  /// Reads the available data; returns false if the connection must close.
  private func read(_ lane: inout RelayStream, _ now: ContinuousClock.Instant) -> Bool {
    guard lane.mayRead else { return true }
    let count = recv(lane.source, &buffer, buffer.count, Int32(MSG_DONTWAIT))
    if count > 0 { return lane.accept(Array(buffer[..<count]), fault, now: now) }
    if count < 0, errno == EAGAIN || errno == EINTR { return true }
    lane.hasEnded = true
    return true
  }

  private func closeSockets(_ pair: [RelayStream]) {
    for lane in pair {
      // Shut down explicitly, because a child process may have inherited the descriptor.
      shutdown(lane.source, Int32(SHUT_RDWR))
      close(lane.source)
    }
  }
}
