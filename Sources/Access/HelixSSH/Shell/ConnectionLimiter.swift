/// Limits the number of connections that have not logged in yet, to protect sshd and this machine.
///
/// sshd drops connections at random once it reaches `MaxStartups` (ten by default), and many hosts may share one
/// address. The total limit bounds memory, because a session allocates most of its memory during the handshake.
actor ConnectionLimiter {
  /// A permit for one handshake, which the holder must release with `releasePermit`.
  struct Permit: Sendable {
    fileprivate let address: String
    fileprivate let number: Int
  }

  private let addressLimit: Int
  private let totalLimit: Int
  /// The time after which a handshake stops counting toward the total limit.
  ///
  /// Without this timeout, hosts that accept a connection but never respond could block all other hosts.
  private let handshakeTimeout: Duration

  private var permitCountByAddress: [String: Int] = [:]
  /// The permits that count toward the total limit.
  private var countedPermits: Set<Int> = []
  private var nextNumber = 0
  private var queue: [(address: String, entry: CheckedContinuation<Permit, Never>)] = []
  private var isTimeoutScheduled = false

  init(limit: Int = 10, total: Int = 64, handshakeTimeout: Duration = .seconds(2)) {
    addressLimit = limit
    totalLimit = total
    self.handshakeTimeout = handshakeTimeout
  }

  /// Waits for a permit to connect to an address.
  func acquirePermit(_ address: String) async -> Permit {
    if let permit = issuePermit(at: address) { return permit }
    return await withCheckedContinuation { entry in
      queue.append((address, entry))
      admitWaiters()
    }
  }

  /// Releases a permit and admits waiting connections.
  func releasePermit(_ permit: Permit) {
    countedPermits.remove(permit.number)
    let left = permitCountByAddress[permit.address, default: 1] - 1
    permitCountByAddress[permit.address] = left == 0 ? nil : left
    admitWaiters()
  }

  private var isBelowTotalLimit: Bool { countedPermits.count < totalLimit }

  private func issuePermit(at address: String) -> Permit? {
    guard isBelowTotalLimit, permitCountByAddress[address, default: 0] < addressLimit else {
      return nil
    }
    permitCountByAddress[address, default: 0] += 1
    nextNumber += 1
    let number = nextNumber
    countedPermits.insert(number)
    return Permit(address: address, number: number)
  }

  /// Admits waiting connections up to the limits, in FIFO order for each address.
  private func admitWaiters() {
    var waiting: [(address: String, entry: CheckedContinuation<Permit, Never>)] = []
    for (address, entry) in queue {
      if let permit = issuePermit(at: address) {
        entry.resume(returning: permit)
      } else {
        waiting.append((address, entry))
      }
    }
    queue = waiting
    if !queue.isEmpty, !isBelowTotalLimit { scheduleHandshakeTimeout() }
  }

  /// Stops counting the current handshakes toward the total limit after `handshakeTimeout`.
  private func scheduleHandshakeTimeout() {
    guard !isTimeoutScheduled else { return }
    isTimeoutScheduled = true
    let pending = countedPermits
    Task {
      try? await Task.sleep(for: handshakeTimeout)
      isTimeoutScheduled = false
      countedPermits.subtract(pending)
      admitWaiters()
    }
  }
}
