package import HelixModel
package import HelixPlan

/// An acquired cluster lock, renewed in the background until it is released or lost.
package actor HeldLock {
  /// The fencing token that the run sends with every change.
  package nonisolated let fence: Fence
  /// The previous lock holders on this machine that exited without releasing the lock.
  package nonisolated let staleHolders: [LockHolder]
  /// The reason the lock was lost; nil while it is held.
  package private(set) var lossReason: Diagnostic?

  private nonisolated let service: LockService
  /// The request time of the last successful acquisition or renewal on each server.
  private var lastRenewalTimes: [HostName: Duration]
  /// The new holder on each server where the lock was lost; the value is nil if the lock was only removed.
  private var newHolders: [HostName: LockHolder?] = [:]
  /// The error of the last renewal, for each server on which it failed.
  private var renewalErrors: [HostName: Diagnostic] = [:]
  /// The last time at which this process was known to be running.
  private var lastHeartbeat: Duration
  /// The period during which this process was suspended; cleared by the next successful renewal.
  private var suspendedInterval: Range<Duration>?
  private var renewalTask: Task<Void, Never>?
  private var lossHandlers: [@Sendable () -> Void] = []

  private static let renewalInterval: Duration = .seconds(10)
  /// The time for which this process treats a renewal as valid.
  ///
  /// It is shorter than the TTL, so the lease ends before another run can acquire the lock.
  private static let leaseDuration: Duration = .seconds(LockService.timeToLive - 5)
  /// The longest normal gap between heartbeats.
  ///
  /// A longer gap means that the machine was asleep or the process was stopped.
  private static let maxHeartbeatGap: Duration = .seconds(25)

  init(
    _ service: LockService, number: Int, granted: [HostName: Duration], staleHolders: [LockHolder]
  ) {
    self.service = service
    fence = service.fence(number)
    lastRenewalTimes = granted
    lastHeartbeat = service.clock.now
    var seen: Set<String> = []
    self.staleHolders = staleHolders.filter { seen.insert($0.run.id).inserted }
  }

  /// Calls `handler` when the lock is lost, or immediately if it is already lost.
  package func onLoss(_ handler: @escaping @Sendable () -> Void) {
    if lossReason != nil { handler() } else { lossHandlers.append(handler) }
  }

  /// Renews the lock immediately if a host rejected the run's fencing token, to find out how the lock was lost.
  ///
  /// The next scheduled renewal would come after the run has ended. If the lock was lost during a suspension, this
  /// looks up the current holder instead.
  package func recheck(after failures: [Diagnostic]) async {
    if suspendedInterval != nil, lossReason != nil { return await checkForNewHolder() }
    guard lossReason == nil,
      failures.contains(where: { $0.evidence?.status == Fence.rejectedStatus })
    else {
      return
    }
    await renew(on: service.servers)
  }

  /// Renews the acquired copies, which fences off older runs, and then renews all copies in the background.
  ///
  /// Waiting for the first renewal takes one round trip. A concurrent query would need three for a second shell.
  func beginRenewing() async {
    let acquired: [HostName] = Array(lastRenewalTimes.keys)
    await renew(on: acquired)
    renewalTask = Task {
      await withTaskGroup { group in
        for server in service.servers {
          group.addTask {
            if !acquired.contains(server) { await self.renew(on: server) }
            await self.keepRenewing(on: server)
          }
        }
        group.addTask { await self.watchExpiry() }
      }
    }
  }

  /// Stops the renewals and releases the lock, with a warning if a server does not confirm the release.
  package func release() async {
    renewalTask?.cancel()
    await renewalTask?.value
    let held = lastRenewalTimes.keys.sorted()
    let live = lastRenewalTimes.filter { service.clock.now - $0.value < Self.leaseDuration }
    lastRenewalTimes = [:]
    guard !held.isEmpty else { return }
    let remaining = await service.release(fence.number, on: held, wasHeld: true)
      .filter { live[$0] != nil }
    if lossReason == nil, !remaining.isEmpty {
      service.warn(service.unreleasedLockWarning(on: remaining))
    }
  }
}

extension HeldLock {
  /// Renews the lock on one server periodically.
  ///
  /// Each server has a separate task, so that an unresponsive server does not delay other renewals. The interval
  /// counts from the request, so that a slow renewal leaves time for another one before the lease ends.
  private nonisolated func keepRenewing(on server: HostName) async {
    var due: Duration = service.clock.now + Self.renewalInterval
    while !Task.isCancelled {
      do { try await service.clock.sleep(for: max(.zero, due - service.clock.now)) } catch {
        return
      }
      due = service.clock.now + Self.renewalInterval
      await renew(on: server)
    }
  }

  private func renew(on servers: [HostName]) async {
    await withTaskGroup { group in
      for server in servers { group.addTask { await self.renew(on: server) } }
    }
  }

  private nonisolated func renew(on server: HostName) async {
    let script = LockScripts.renew(number: fence.number, run: service.run)
    let requestedAt = service.clock.now
    let answer: Result<ServerLock, any Error> = await service.answer(of: server, to: script).value
    await recordRenewal(answer, of: server, requestedAt: requestedAt)
  }

  private func recordRenewal(
    _ answer: Result<ServerLock, any Error>, of server: HostName, requestedAt: Duration
  ) {
    guard !Task.isCancelled else { return }
    renewalErrors[server] = nil
    switch answer {
    case .success(let lock) where lock.verdict == .renewed:
      lastRenewalTimes[server] = requestedAt
      newHolders[server] = nil
      if lossReason == nil, let suspendedInterval, requestedAt >= suspendedInterval.upperBound {
        self.suspendedInterval = nil
      }
    case .success(let lock):
      lastRenewalTimes[server] = nil
      newHolders.updateValue(lock.holder, forKey: server)
    case .failure(let error):
      renewalErrors[server] = service.shells.connectionError(of: server, error)
    }
    checkMajority()
  }

  /// Detects the expiry of the lock, even while renewals hang without a result.
  private func watchExpiry() async {
    while lossReason == nil, let leaseExpiryTime {
      let rest = max(.zero, leaseExpiryTime - service.clock.now)
      do { try await service.clock.sleep(for: min(Self.renewalInterval, rest)) } catch { return }
      checkMajority()
    }
  }

  /// Records a heartbeat, and detects a suspension since the previous one.
  private func recordHeartbeat(at now: Duration) {
    if now - lastHeartbeat > Self.maxHeartbeatGap { suspendedInterval = lastHeartbeat..<now }
    lastHeartbeat = now
  }

  /// Updates `lossReason` if another run acquired the lock while this process was suspended.
  private func checkForNewHolder() async {
    let lockState = try? await withTimeout(LockService.scriptTimeout, clock: service.clock) {
      [service] in
      try await service.readState()
    }
    guard let lockState else { return }
    let others = service.servers.filter { server in
      lockState.locks[server]?.state == .live
        && lockState.locks[server]?.holder?.run.id != service.run.id
    }
    guard let holder = others.first.flatMap({ lockState.locks[$0]?.holder }) else { return }
    lossReason = service.lossDiagnostic(kept: [], to: holder, taken: others)
  }

  /// The time at which the lock expires unless it is renewed; nil if no majority is held.
  private var leaseExpiryTime: Duration? {
    let newest = lastRenewalTimes.values.sorted(by: >)
    return newest.count < service.majority ? nil : newest[service.majority - 1] + Self.leaseDuration
  }

  /// Marks the lock as lost if the run no longer holds it on a majority of the servers.
  private func checkMajority() {
    guard lossReason == nil, !Task.isCancelled else { return }
    let now = service.clock.now
    recordHeartbeat(at: now)
    let ours = service.servers.filter { server in
      lastRenewalTimes[server].map { now - $0 < Self.leaseDuration } ?? false
    }
    guard ours.count < service.majority else { return }
    lossReason = service.lossDiagnostic(
      kept: ours, to: newHolders.values.compactMap(\.self).first, taken: newHolders.keys.sorted(),
      after: suspendedInterval.map { $0.upperBound - $0.lowerBound }, errors: renewalErrors)
    for handler in lossHandlers { handler() }
    lossHandlers = []
  }
}
