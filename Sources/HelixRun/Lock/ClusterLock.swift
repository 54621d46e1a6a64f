package import HelixModel
package import HelixPlan

/// A distributed lock that lets only one run at a time change a cluster.
///
/// Each server stores a copy, and a run must hold a majority of the copies. This excludes other runs without
/// depending on any single server. docs/design/locking.md describes the protocol.
package struct ClusterLock: Sendable {
  /// The reason the lock could not be acquired.
  package enum AcquireError: Error {
    /// Another run holds the lock.
    case taken(Diagnostic)
    /// Fewer than a majority of the servers are available.
    case unreachable([Diagnostic])
  }

  let service: LockService
  /// The hosts passed with `--lost`.
  private let lost: [String]

  /// The maximum number of attempts when concurrent runs take the chosen run number first.
  private static let attempts = 5

  /// Creates the lock for a run; `others` are the other hosts it may change, of which `agents` belong to the cluster.
  package init(
    cluster: String, servers: [HostName], agents: [HostName], others: [HostName],
    lost: [String] = [], shells: HostShells, run: RunIdentity, clock: any RunClock = SystemClock(),
    warn: @escaping @Sendable (Diagnostic) -> Void = { _ in }
  ) {
    let first = Set(servers)
    service = LockService(
      cluster: cluster, servers: servers, others: others.filter { !first.contains($0) },
      members: first.union(agents), shells: shells, run: run, clock: clock, warn: warn)
    self.lost = lost
  }

  /// Acquires the lock and renews it in the background until it is released.
  ///
  /// If the task is cancelled, the copies acquired so far are released.
  ///
  /// - Throws: An `AcquireError` if the lock is held or too few servers are available.
  package func acquire() async throws -> HeldLock {
    for _ in 1..<Self.attempts {
      if let held = try await attempt() { return held }
    }
    guard let held = try await attempt() else {
      throw AcquireError.taken(
        Diagnostic(
          "other runs are competing for the lock on cluster \(service.cluster)",
          remedy: "run the command again"))
    }
    return held
  }

  /// Tries once to acquire the lock; returns nil if another run took the run number first.
  private func attempt() async throws -> HeldLock? {
    let lockState = try await service.readState()
    let present = service.servers.filter { lockState.locks[$0] != nil }
    guard present.count >= service.majority else {
      throw service.unreachable(lockState, lost: lost)
    }
    let living = present.compactMap { server in
      lockState.locks[server].flatMap { $0.state == .live ? $0.holder : nil }
    }
    let gone = living.filter(\.isGone)
    if let holder = living.first(where: { !gone.contains($0) }) {
      throw service.taken(by: holder, lockState)
    }
    var claim = Claim(
      number: lockState.highest + 1, over: Array(Set(gone.map(\.run.id))).sorted())
    do {
      // Every run tries the same server first, so that concurrent runs cannot split the copies and all fail.
      var rest = present[...]
      while claim.granted.isEmpty, claim.isUndisputed, let first = rest.popFirst() {
        try await acquire(&claim, on: [first])
      }
      guard claim.isUndisputed else { return try await withdraw(claim, lockState) }
      try await acquire(&claim, on: Array(rest))
    } catch {
      await release(claim)
      throw error
    }
    guard claim.granted.count >= service.majority else {
      return try await withdraw(claim, lockState)
    }
    let held = HeldLock(service, number: claim.number, granted: claim.granted, staleHolders: gone)
    await held.beginRenewing()
    return held
  }
}

extension ClusterLock {
  /// The progress of one attempt to acquire the lock.
  private struct Claim {
    let number: Int
    /// The IDs of runs whose processes have exited, so that their copies can be overridden.
    let over: [String]
    /// The servers that were sent a request; a server may have granted it even if the response was lost.
    var asked: [HostName] = []
    /// The request time for each server that granted its copy.
    var granted: [HostName: Duration] = [:]
    /// Another run that holds a copy, if any.
    var holder: LockHolder?
    var isOutnumbered = false
    var faults: [Diagnostic] = []

    var isUndisputed: Bool { holder == nil && !isOutnumbered }
  }

  private func acquire(_ claim: inout Claim, on servers: [HostName]) async throws {
    let asked = service.clock.now
    claim.asked += servers
    let script = LockScripts.take(number: claim.number, run: service.run, over: claim.over)
    for (server, answer) in await service.askAll(servers, script).sorted(by: { $0.key < $1.key }) {
      switch answer {
      case .success(let lock) where lock.verdict == .granted: claim.granted[server] = asked
      case .success(let lock) where lock.verdict == .outnumbered: claim.isOutnumbered = true
      case .success(let lock): claim.holder = claim.holder ?? lock.holder
      case .failure(let error):
        claim.faults.append(service.shells.connectionError(of: server, error))
      }
    }
    try Task.checkCancellation()
  }

  /// Releases the copies of a failed attempt; returns nil if the attempt can be retried.
  ///
  /// - Throws: An `AcquireError` with the current holder or the servers' errors.
  private func withdraw(_ claim: Claim, _ lockState: LockState) async throws -> HeldLock? {
    await release(claim)
    if let holder = claim.holder { throw service.taken(by: holder, lockState) }
    guard claim.isOutnumbered else { throw service.serversFailed(claim.faults) }
    return nil
  }

  private func release(_ claim: Claim) async {
    await service.release(claim.number, on: claim.asked, wasHeld: false)
  }
}

extension LockService {
  /// Releases copies, even if the task was cancelled; a copy on an unreachable server expires.
  ///
  /// - Returns: The servers that did not confirm the release.
  @discardableResult
  func release(_ number: Int, on servers: [HostName], wasHeld: Bool) async -> [HostName] {
    guard !servers.isEmpty else { return [] }
    let script = LockScripts.release(number: number, run: run, wasHeld: wasHeld)
    let asking = Task { await askAll(servers, script) }
    let timer = Task {
      guard (try? await clock.sleep(for: .seconds(5))) != nil else { return }
      asking.cancel()
    }
    let answers = await asking.value
    timer.cancel()
    await timer.value
    return servers.filter { (try? answers[$0]?.get()) == nil }
  }
}
