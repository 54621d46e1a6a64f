package import HelixModel
package import HelixPlan

/// A lock that a run holds: renewed in the background until it is released or lost.
package actor HeldLock {
  /// What the run shows before everything it does.
  package nonisolated let fence: Fence
  /// Runs of this machine that died with the lock in their hands.
  package nonisolated let staleHolders: [LockHolder]
  /// Why the run must not go on; nil as long as it may.
  package private(set) var loss: Diagnostic?

  private nonisolated let service: LockService
  /// When each server was asked for what it then granted.
  private var proven: [HostName: Duration]
  /// Who holds a server's copy instead; nil inside when it was taken away for nobody.
  private var lostTo: [HostName: LockHolder?] = [:]
  /// When the run was last seen to go on.
  private var lastHeartbeat: Duration
  /// The time for which it stood still, until a renewal has made that good.
  private var pause: Range<Duration>?
  private var renewals: Task<Void, Never>?
  private var lossHandlers: [@Sendable () -> Void] = []

  private static let interval: Duration = .seconds(10)
  /// A renewal counts here for less long than there: nobody else can have the lock by then.
  private static let limit: Duration = .seconds(LockService.timeToLive - 5)
  /// A run without a sign of life for so long was asleep with its machine, or stopped.
  private static let longestHeartbeatGap: Duration = .seconds(25)

  init(
    _ service: LockService, number: Int, granted: [HostName: Duration], staleHolders: [LockHolder]
  ) {
    self.service = service
    fence = service.fence(number)
    proven = granted
    lastHeartbeat = service.clock.now
    var seen: Set<String> = []
    self.staleHolders = staleHolders.filter { seen.insert($0.run.id).inserted }
  }

  /// Calls `act` as soon as the lock is lost, which may be now.
  package func onLoss(_ act: @escaping @Sendable () -> Void) {
    if loss != nil { act() } else { lossHandlers.append(act) }
  }

  /// Asks once more, at once, if some step was refused by a fence.
  ///
  /// The next renewal would tell why only after the run has ended. After a pause it asks who has the
  /// lock by now.
  package func recheck(after failures: [Diagnostic]) async {
    if pause != nil, loss != nil { return await findSuccessor() }
    guard loss == nil, failures.contains(where: { $0.evidence?.status == Fence.refused }) else {
      return
    }
    await withTaskGroup { group in
      for server in service.servers { group.addTask { await self.renew(on: server) } }
    }
  }

  func beginRenewing() {
    renewals =
      renewals
      ?? Task {
        await withTaskGroup { group in
          for server in service.servers { group.addTask { await self.keepRenewing(on: server) } }
          group.addTask { await self.watchTime() }
        }
      }
  }

  /// Stops the renewals, releases every copy, and warns about those that may remain.
  package func release() async {
    renewals?.cancel()
    await renewals?.value
    let held = proven.keys.sorted()
    let live = proven.filter { service.clock.now - $0.value < Self.limit }
    proven = [:]
    guard !held.isEmpty else { return }
    let remaining = await service.release(fence.number, on: held, wasHeld: true)
      .filter { live[$0] != nil }
    if loss == nil, !remaining.isEmpty { service.warn(service.notReleased(on: remaining)) }
  }
}

extension HeldLock {
  /// Each server for itself: one that hangs must not hold up the others.
  private nonisolated func keepRenewing(on server: HostName) async {
    while !Task.isCancelled {
      await renew(on: server)
      do { try await service.clock.sleep(for: Self.interval) } catch { return }
    }
  }

  private nonisolated func renew(on server: HostName) async {
    let script = LockScripts.renew(number: fence.number, run: service.run)
    let asked = service.clock.now
    let answer = try? await withTimeout(LockService.patience, clock: service.clock) { [service] in
      try await service.ask(server, script)
    }
    await note(answer, of: server, asked: asked)
  }

  private func note(_ answer: ServerLock?, of server: HostName, asked: Duration) {
    guard !Task.isCancelled else { return }
    if let answer {
      if answer.verdict == .renewed {
        proven[server] = asked
        lostTo[server] = nil
        if loss == nil, let pause, asked >= pause.upperBound { self.pause = nil }
      } else {
        proven[server] = nil
        lostTo.updateValue(answer.holder, forKey: server)
      }
    }
    checkMajority()
  }

  /// Notices when the time of a majority is over, also while servers hang and tell nothing to judge by.
  private func watchTime() async {
    while loss == nil, let end {
      let rest = max(.zero, end - service.clock.now)
      do { try await service.clock.sleep(for: min(Self.interval, rest)) } catch { return }
      checkMajority()
    }
  }

  /// Notes that the run goes on, and whether it stood still until now.
  private func recordHeartbeat(at now: Duration) {
    if now - lastHeartbeat > Self.longestHeartbeatGap { pause = lastHeartbeat..<now }
    lastHeartbeat = now
  }

  /// Names the run that came while this one stood still, if there is one.
  private func findSuccessor() async {
    let lockState = try? await withTimeout(LockService.patience, clock: service.clock) {
      [service] in
      try await service.readState()
    }
    guard let lockState else { return }
    let others = service.servers.filter { server in
      lockState.locks[server]?.state == .live
        && lockState.locks[server]?.holder?.run.id != service.run.id
    }
    guard let holder = others.first.flatMap({ lockState.locks[$0]?.holder }) else { return }
    loss = service.lost(kept: [], to: holder, taken: others)
  }

  /// When the lock is lost unless a server renews it until then; nil when no majority has it.
  private var end: Duration? {
    let newest = proven.values.sorted(by: >)
    return newest.count < service.majority ? nil : newest[service.majority - 1] + Self.limit
  }

  /// Whether a majority still stands behind the run.
  private func checkMajority() {
    guard loss == nil, !Task.isCancelled else { return }
    let now = service.clock.now
    recordHeartbeat(at: now)
    let ours = service.servers.filter { server in
      proven[server].map { now - $0 < Self.limit } ?? false
    }
    guard ours.count < service.majority else { return }
    loss = service.lost(
      kept: ours, to: lostTo.values.compactMap(\.self).first, taken: lostTo.keys.sorted(),
      after: pause.map { $0.upperBound - $0.lowerBound })
    for act in lossHandlers { act() }
    lossHandlers = []
  }
}
