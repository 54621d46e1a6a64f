package import HelixModel
package import HelixPlan

/// The lock of a cluster: one run at a time changes it, wherever that run was started.
///
/// It is held on a majority of the cluster's servers, so that no two runs can have it, and no server
/// has to be up for it. docs/design/locking.md describes the protocol.
package struct ClusterLock: Sendable {
  /// Why a run may not begin.
  package enum AcquireError: Error {
    /// Another run holds the lock.
    case taken(Diagnostic)
    /// Too few servers answer.
    case unreachable([Diagnostic])
  }

  let service: LockService
  /// The hosts that the run was given with `--lost`.
  private let lost: [String]

  /// How often numbers are chosen anew because another run was quicker.
  private static let attempts = 5

  /// The lock on these servers, taken in the name of a run; `others` are further hosts on which the
  /// run may do something, of which `agents` belong to the cluster.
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

  /// Takes the lock, which is then renewed until it is given back.
  ///
  /// A task that is cancelled over it leaves nothing taken.
  ///
  /// - Throws: an `AcquireError` when it cannot be had.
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

  /// Nil when somebody was quicker with the same number.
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
      // All begin with the same server, so that of many who come at once one wins, and not none.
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
  /// How far a run has come with taking the lock.
  private struct Claim {
    let number: Int
    /// Runs that are known to have ended.
    let over: [String]
    /// Where it was asked for: an answer that is lost may have been a yes.
    var asked: [HostName] = []
    /// When it was asked of each server that gave it.
    var granted: [HostName: Duration] = [:]
    /// Where another run holds it.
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

  /// Gives back what was taken in vain.
  ///
  /// - Throws: who holds the lock, or what is wrong with the servers.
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
