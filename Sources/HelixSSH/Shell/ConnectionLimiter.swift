/// Limits the connections that have not logged in yet, for sshd and for this machine.
///
/// sshd starts to drop connections at random from its `MaxStartups`, by default ten; behind one
/// address there may be many hosts of ours. The limit over all addresses bounds memory: most of
/// what a session ever needs, it needs for its handshake.
actor ConnectionLimiter {
  /// Allows one handshake; the holder must return it with `leave`.
  struct Permit: Sendable {
    fileprivate let address: String
    fileprivate let number: Int
  }

  private let addressLimit: Int
  private let totalLimit: Int
  /// A handshake that takes longer does not count any more, so that hosts which accept a
  /// connection and then say nothing cannot hold up the others.
  private let handshakeTimeout: Duration

  private var atAddress: [String: Int] = [:]
  /// Permits that count toward the limit over all.
  private var counted: Set<Int> = []
  private var nextNumber = 0
  private var queue: [(address: String, entry: CheckedContinuation<Permit, Never>)] = []
  private var isWatching = false

  init(limit: Int = 10, total: Int = 64, handshakeTimeout: Duration = .seconds(2)) {
    addressLimit = limit
    totalLimit = total
    self.handshakeTimeout = handshakeTimeout
  }

  /// Waits for a permit at an address.
  func enter(_ address: String) async -> Permit {
    if let permit = issuePermit(at: address) { return permit }
    return await withCheckedContinuation { entry in
      queue.append((address, entry))
      admit()
    }
  }

  /// Returns a permit, and admits waiting connections.
  func leave(_ permit: Permit) {
    counted.remove(permit.number)
    let left = atAddress[permit.address, default: 1] - 1
    atAddress[permit.address] = left == 0 ? nil : left
    admit()
  }

  private var hasRoom: Bool { counted.count < totalLimit }

  private func issuePermit(at address: String) -> Permit? {
    guard hasRoom, atAddress[address, default: 0] < addressLimit else { return nil }
    atAddress[address, default: 0] += 1
    nextNumber += 1
    let number = nextNumber
    counted.insert(number)
    return Permit(address: address, number: number)
  }

  /// Lets in who can go, first come first served at each address.
  private func admit() {
    var waiting: [(address: String, entry: CheckedContinuation<Permit, Never>)] = []
    for (address, entry) in queue {
      if let permit = issuePermit(at: address) {
        entry.resume(returning: permit)
      } else {
        waiting.append((address, entry))
      }
    }
    queue = waiting
    if !queue.isEmpty, !hasRoom { watchForStallers() }
  }

  /// After a while, what is still shaking hands counts no more.
  private func watchForStallers() {
    guard !isWatching else { return }
    isWatching = true
    let stalling = counted
    Task {
      try? await Task.sleep(for: handshakeTimeout)
      isWatching = false
      counted.subtract(stalling)
      admit()
    }
  }
}
