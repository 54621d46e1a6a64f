@testable import HelixClusterRecord
import HelixModel
import HelixPlan
import TestSupport

@testable import HelixFailover
@testable import HelixRun

/// The commands that operators run.
extension MoveSimulation {
  func runRandomCommand() async {
    if chance(percent: 30) { randomizePrimarySite() }
    if chance(percent: 15) { damageRecord() }
    if chance(percent: 50) { try? await repairIfFaulty() }
    let sites = [SiteName.home, "a", "b"]
    let site = sites[Int.random(in: 0..<3, using: &random)]
    if site != .home, chance(percent: 25) {
      try? await drill(at: site)
    } else {
      try? await move(to: site, discardsTarget: chance(percent: 25))
    }
  }

  func state(of name: SiteName) -> ClusterRecord.SiteState {
    guard let site = sites[name] else { return .gone }
    if name == eks {
      return !site.hasMachines
        ? .gone : site.areMachinesStopped || site.isDrillCopy ? .down : .running
    }
    if !site.hasMachines || site.data == nil { return .gone }
    return site.isPoweredOn && site.isReachable && site.isRunning && !site.isDrillCopy
      ? .running : .down
  }

  /// The verified cluster record, or nil if a command would refuse it as faulty.
  private var trustedRecord: StoredRecord? {
    let verified = try? evidence.verify(record, initial: ClusterRecord(cluster: "c")).get()
    return verified.map { StoredRecord($0, version: currentVersion()) }
  }

  /// Acquires the cluster record; another operator may run a command during the approval prompt.
  private func acquire(
    _ seen: StoredRecord, _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws -> HeldRecord {
    await maybeRunConcurrentCommand()
    guard trustedRecord != nil else { throw Refusal() }
    runs += 1
    return try await HeldRecord(taking: seen, for: .named("\(runs)"), self, clock: clock, edit)
  }

  private func maybeRunConcurrentCommand() async {
    guard nestingDepth == 0, chance(percent: 12) else { return }
    nestingDepth += 1
    await runRandomCommand()
    nestingDepth -= 1
  }

  /// Simulates a `--place` repair that selects the last active site.
  func repairIfFaulty() async throws {
    guard trustedRecord == nil else { return }
    let site = history.last?.place ?? .home
    let repaired = evidence.repairedRecord(of: "c", site: site, state: state(of: site), target: "a")
    let others = servingSites.filter { $0 != site }
    let seen = StoredRecord(repaired, version: currentVersion())
    runs += 1
    let held = try await HeldRecord(taking: seen, for: .named("\(runs)"), self, clock: clock) { _ in
    }
    log("run \(runs) repairs the record for \(site)")
    try await runAndRelease(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).completeRepair(
        stopping: others, target: "a")
    }
  }

  func move(
    to destination: SiteName, backup: String? = nil, discardsTarget: Bool = false,
    snapshot: ClusterRecord.Snapshot? = nil
  ) async throws {
    guard let seen = trustedRecord else { return }
    if isRecordDamaged { recordViolation("a move trusts a damaged record") }
    let current = seen.record
    let newest = snapshots.filter { $0.from == current.place.rawValue }.max { $0.saved < $1.saved }
    let fallbackHasData = current.fallbackSite.map { sites[$0]?.data != nil } ?? false
    let (home, active) = (SiteName.home, state(of: current.place))
    var origin = current.origin(
      for: destination, active, newest: newest, fallbackHasData: fallbackHasData)
    // Mirrors `Failover.originAfterEKS`.
    let away = Set([current.place, current.restore?.source, destination]).subtracting([home, nil])
    if let eks, away.count > 1, away.contains(eks) { return }
    if let snapshot {
      origin = .snapshot(snapshot)
    } else if destination == home, current.discardsTarget(isRequested: discardsTarget) {
      origin = .beforeFailover
    } else if current.place == eks, destination == home, !current.isRestorePending {
      guard active == .running || current.stage == .moving else { return }
      origin = current.originAfterEKS(active, homeHasData: sites[home]?.data != nil)
    }
    guard let origin else { return }
    let sitesInvolved: [SiteName] = [destination, current.place]
    let target: SiteName? = sitesInvolved.first { $0 != home } ?? current.target
    let held = try await acquire(seen) {
      $0.destination = destination
      $0.target = target
    }
    log("run \(runs) moves the cluster to \(destination) from \(origin)")
    try await runAndRelease(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).run(
        to: destination, from: origin, backup: backup)
    }
  }

  func drill(at target: SiteName) async throws {
    guard let seen = trustedRecord else { return }
    if isRecordDamaged { recordViolation("a drill trusts a damaged record") }
    let current = seen.record
    guard current.allowsDrill, !current.targetsWithKeptMachines.contains(target),
      let newest = snapshots.filter({ $0.from == current.place.rawValue }).max(by: {
        $0.saved < $1.saved
      })
    else { return }
    let held = try await acquire(seen) { $0.beginDrill(at: target) }
    log("run \(runs) starts a drill at \(target)")
    try await runAndRelease(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).drill(newest, at: target)
    }
  }

  private func runAndRelease(_ held: HeldRecord, _ work: () async throws -> Void) async throws {
    let run = await held.record.run?.id ?? ""
    activeRuns.insert(run)
    defer { activeRuns.remove(run) }
    do {
      try await work()
    } catch let crash as Crash {
      log("crashed")
      throw crash
    } catch {
      log("failed: \(error)")
      await held.release()
      throw error
    }
  }

  /// Runs one step; another operator may act first, and the run may crash before or after the step.
  func step(
    _ held: HeldRecord, _ message: String, _ act: @Sendable (isolated MoveSimulation) throws -> Void
  ) async throws {
    await maybeRunConcurrentCommand()
    if chance(percent: 5) { randomizePrimarySite() }
    if chance(percent: 5) { throw Crash() }
    try await held.check()
    log(message)
    if isRecordDamaged { recordViolation("a step begins although the record is damaged") }
    if message == failingStep { throw Refusal() }
    try act(self)
    tick()
    if chance(percent: 2) { damageRecord() }
    if chance(percent: 5) { throw Crash() }
  }
}
