import Glibc
import HelixSystem
import Synchronization

/// An address that a socket can be connected to.
struct SocketAddress: Hashable, Sendable {
  let bytes: [UInt8]
  /// The numeric form of the address.
  let text: String
  let family: Int32

  /// Resolves a name to addresses, in the system's order of preference.
  ///
  /// Blocks in `getaddrinfo`, unless `flags` contains `AI_NUMERICHOST`.
  static func resolve(
    _ name: String, port: Int, family: AddressFamily, flags: Int32 = 0
  ) -> Result<[SocketAddress], any Error> {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    hints.ai_flags = AI_NUMERICSERV | flags
    switch family {
    case .any: hints.ai_family = AF_UNSPEC
    case .v4: hints.ai_family = AF_INET
    case .v6: hints.ai_family = AF_INET6
    }
    var list: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(name, String(port), &hints, &list)
    guard code == 0 else {
      let reason = String(cString: gai_strerror(code)).lowercased()
      return .failure(SSHError.unresolvedHostname(reason: reason))
    }
    defer { freeaddrinfo(list) }
    var addresses: [SocketAddress] = []
    var next = list
    while let entry = next {
      addresses.append(SocketAddress(entry.pointee))
      next = entry.pointee.ai_next
    }
    return .success(addresses)
  }

  private init(_ entry: addrinfo) {
    bytes = Array(UnsafeRawBufferPointer(start: entry.ai_addr, count: Int(entry.ai_addrlen)))
    family = entry.ai_family
    var digits = [CChar](repeating: 0, count: Int(NI_MAXHOST))
    getnameinfo(
      entry.ai_addr, entry.ai_addrlen, &digits, socklen_t(digits.count), nil, 0, NI_NUMERICHOST)
    text = String(decoding: digits.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
  }

  /// Interleaves addresses by family, starting with the system's preferred family.
  static func interleavedByFamily(_ addresses: [SocketAddress]) -> [SocketAddress] {
    guard let preferredFamily = addresses.first?.family else { return [] }
    var first = addresses.filter { $0.family == preferredFamily }[...]
    var second = addresses.filter { $0.family != preferredFamily }[...]
    var ordered: [SocketAddress] = []
    while let next = first.popFirst() {
      ordered.append(next)
      if let other = second.popFirst() { ordered.append(other) }
    }
    return ordered + second
  }

  /// Calls `connect` on a non-blocking socket and returns its result.
  fileprivate func connect(_ descriptor: Int32) -> Int32 {
    bytes.withUnsafeBytes { bytes in
      Glibc.connect(
        descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
        socklen_t(bytes.count))
    }
  }
}

/// Connects sockets without blocking.
struct Dialer: Sendable {
  let loop: EventLoop

  /// Resolves the host's address within the connect timeout.
  func resolve(_ settings: SSHSettings) async throws -> [SocketAddress] {
    let (name, port, family) = (settings.address, settings.port, settings.family)
    if case .success(let digits) = SocketAddress.resolve(
      name, port: port, family: family, flags: AI_NUMERICHOST)
    {
      return digits
    }
    let (answer, limit) = (Promise<[SocketAddress]>(), settings.connectTimeout)
    // The lookup cannot be cancelled: after a timeout its result is discarded.
    Task {
      answer.settle(await blocking { SocketAddress.resolve(name, port: port, family: family) })
    }
    return try await answer.value(
      within: limit, on: loop, otherwise: .failure(SSHError.timedOut(.resolve, after: limit)))
  }

  /// An event during concurrent connection attempts.
  private enum DialEvent: Sendable {
    case connected(Int32, SocketAddress)
    case refused(Int, SSHError.Attempt)
    case attemptDelayElapsed
  }

  /// The delay before the next address is tried in parallel (RFC 8305, section 5).
  private static let attemptDelay = Duration.milliseconds(250)

  /// Returns a non-blocking socket connected to the first address that accepts the connection.
  ///
  /// Attempts are staggered, so an unresponsive address delays the next attempt by at most `attemptDelay`.
  func dial(
    _ addresses: [SocketAddress], limit: Duration
  ) async throws -> (descriptor: Int32, address: SocketAddress) {
    try await withThrowingTaskGroup(of: DialEvent.self) { group in
      var waiting = Array(SocketAddress.interleavedByFamily(addresses).enumerated())[...]
      var activeAttempts = 0
      var attempts: [(index: Int, attempt: SSHError.Attempt)] = []
      func startNextAttempt() {
        guard let (index, address) = waiting.popFirst() else { return }
        activeAttempts += 1
        group.addTask { try await attemptConnection(address, index, limit) }
        guard !waiting.isEmpty else { return }
        group.addTask {
          try await Task.sleep(for: Self.attemptDelay)
          return .attemptDelayElapsed
        }
      }
      startNextAttempt()
      while activeAttempts > 0, let call = try await group.next() {
        switch call {
        case .connected(let descriptor, let address):
          group.cancelAll()
          await Self.closeUnusedSockets(&group)
          return (descriptor, address)
        case .refused(let index, let attempt):
          activeAttempts -= 1
          attempts.append((index, attempt))
          startNextAttempt()
        case .attemptDelayElapsed: startNextAttempt()
        }
      }
      group.cancelAll()
      throw SSHError.unreachable(attempts.sorted { $0.index < $1.index }.map(\.attempt))
    }
  }

  /// Closes the extra sockets if more than one connection attempt succeeded.
  private static func closeUnusedSockets(_ group: inout ThrowingTaskGroup<DialEvent, any Error>)
    async
  {
    while let call = await group.nextResult() {
      if case .success(.connected(let descriptor, _)) = call { close(descriptor) }
    }
  }

  private func attemptConnection(_ address: SocketAddress, _ index: Int, _ limit: Duration)
    async throws
    -> DialEvent
  {
    do {
      return .connected(try await dial(address, limit: limit), address)
    } catch SSHError.timedOut(_, let limit) {
      let reason = "timed out after \(formatted(limit))"
      return .refused(index, .init(address: address.text, reason: reason))
    } catch let failure as SystemError {
      return .refused(index, .init(address: address.text, reason: failure.reason))
    }
  }

  private func dial(_ address: SocketAddress, limit: Duration) async throws -> Int32 {
    let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    let descriptor = socket(address.family, Int32(type), 0)
    guard descriptor >= 0 else { throw SystemError.current }
    var yes: Int32 = 1
    setsockopt(
      descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &yes, socklen_t(MemoryLayout<Int32>.size))
    guard address.connect(descriptor) != 0, errno != EISCONN else { return descriptor }
    guard errno == EINPROGRESS else {
      defer { close(descriptor) }
      throw SystemError.current
    }
    do {
      try await waitUntilConnected(descriptor, limit: limit)
      return descriptor
    } catch {
      close(descriptor)
      throw error
    }
  }

  /// Waits for a connection attempt to succeed or fail.
  private func waitUntilConnected(_ descriptor: Int32, limit: Duration) async throws {
    let answer = Promise<Void>()
    let watch = Mutex<EventLoop.WatchID?>(nil)
    loop.execute {
      let id = loop.watch(descriptor) { readiness in
        guard !readiness.isDisjoint(with: [.writable, .hangup]) else { return }
        answer.settle(Self.connectResult(of: descriptor))
      }
      watch.withLock { $0 = id }
    }
    var failure: (any Error)?
    do {
      try await answer.value(
        within: limit, on: loop, otherwise: .failure(SSHError.timedOut(.dial, after: limit)))
    } catch {
      failure = error
    }
    // The loop's thread must stop watching before the descriptor is closed or reused.
    await withCheckedContinuation { continuation in
      loop.execute {
        if let id = watch.withLock({ $0 }) { loop.unwatch(descriptor, id) }
        continuation.resume()
      }
    }
    if let failure { throw failure }
  }

  private static func connectResult(of descriptor: Int32) -> Result<Void, any Error> {
    var code: Int32 = 0
    var size = socklen_t(MemoryLayout<Int32>.size)
    getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size)
    return code == 0 ? .success(()) : .failure(SystemError(code: code))
  }
}

/// Formats a duration for messages.
func formatted(_ duration: Duration) -> String {
  let (seconds, attoseconds) = duration.components
  let tenths = attoseconds / 100_000_000_000_000_000
  return tenths == 0 ? "\(seconds) s" : "\(seconds).\(tenths) s"
}
