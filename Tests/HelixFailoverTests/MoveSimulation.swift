import HelixModel
import HelixPlan
import Synchronization
import TestSupport

@testable import HelixFailover
@testable import HelixRun

extension RunIdentity {
  static func named(_ id: String) -> RunIdentity {
    RunIdentity(id: id, user: "u", host: "h", pid: 1, command: "failover", started: "")
  }
}

/// A simulation of three sites, their bucket and concurrent operators.
actor MoveSimulation: ClusterRecordStore {
  struct SimulatedSite {
    var hasMachines = false
    /// Whether the machines are stopped; they keep their data.
    var isPaused = false
    var isOn = true
    /// Whether operators can reach the site; this is independent of the site's access to S3.
    var isReachable = true
    var canReadRecord = true
    var isRunning = false
    var isDrillCopy = false
    /// Whether the site has served since its machines were created.
    var hasServed = false
    var hasPassedChecks = false
    /// The time of the last write to the site's data.
    var data: Int?
    /// The highest generation of the record that the site's servers have seen.
    var generation: Int?
    /// Whether the servers are marked as moved.
    var isFenced = false
    /// Whether k3s is installed.
    var hasK3s = false
    var verifiedSnapshots: Set<String> = []
    var volumes = Volumes()
  }

  /// The run was killed, and could not release the record.
  struct Crash: Error {}
  struct Refusal: Error {}

  private(set) var record: ClusterRecord?
  private var version = 0
  /// All records written so far.
  ///
  /// The last record is authoritative, even if it was deleted from the bucket.
  private(set) var history: [ClusterRecord] = []
  /// The generation markers in the bucket.
  private var markers: [Int] = []
  private let enforcesConditions: Bool
  private var failingStep: String?
  var sites = [
    SiteName.home: SimulatedSite(hasMachines: true), "a": SimulatedSite(), "b": SimulatedSite(),
  ]
  private var snapshots: [ClusterRecord.Snapshot] = []
  /// The backups of volumes, the oldest first.
  var backups: [Backup] = []
  let restoresVolumes: Bool
  /// The target that is an EKS cluster, if any.
  let eks: SiteName?
  private(set) var time = 1
  private var random: SeededGenerator
  private var nestingDepth = 0
  private var areFaultsDisabled = false
  private var runs = 0
  private var activeRuns: Set<String> = []
  private(set) var problems: [String] = []
  private(set) var trace: [String] = []
  private let clock = Clock()

  /// A clock whose sleeps return immediately, and whose wall time advances with the simulation.
  private final class Clock: RunClock {
    private let instantClock = InstantClock()
    let seconds = Atomic<Int64>(0)

    var now: Duration { instantClock.now }
    var wallTime: Int64 { instantClock.wallTime + seconds.load(ordering: .relaxed) * 1000 }
    func sleep(for duration: Duration) async throws { try await instantClock.sleep(for: duration) }
  }

  init(
    seed: UInt64, enforcesConditions: Bool = true, restoresVolumes: Bool = false,
    eks: SiteName? = nil
  ) {
    self.eks = eks
    self.restoresVolumes = restoresVolumes
    self.enforcesConditions = enforcesConditions
    random = SeededGenerator(seed: seed)
    sites[.home]?.isRunning = true
    sites[.home]?.hasServed = true
    sites[.home]?.hasPassedChecks = true
    sites[.home]?.data = 1
    sites[.home]?.volumes.data = 1
    backups = [Backup(name: "b1", data: 1)]
  }

  func chance(percent: Int) -> Bool {
    !areFaultsDisabled && Int.random(in: 0..<100, using: &random) < percent
  }

  private func log(_ message: String) { trace.append("\(time) \(message)") }

  func recordViolation(_ message: String) {
    log("VIOLATION: \(message)")
    problems.append(message)
  }

  // MARK: - Record store

  func read() async throws -> StoredRecord? {
    record.map { StoredRecord($0, version: "\(version)") }
  }

  func currentVersion() -> String? { record.map { _ in "\(version)" } }

  func write(_ new: ClusterRecord, over seen: String?) async throws -> String? {
    guard seen == currentVersion() || !enforcesConditions else { return nil }
    if seen != currentVersion() {
      recordViolation("a record is overwritten by a run that has not seen it")
    }
    if let last = history.last, new.number <= last.number {
      recordViolation("the generation did not increase")
    }
    record = new
    version += 1
    history.append(new)
    markers.append(new.number)
    clock.seconds.add(2, ordering: .relaxed)
    log("record \(new.number): \(new.place) \(new.stage), to \(new.destination ?? "-")")
    // Simulates a lost response: the write succeeded, but its retry fails the condition.
    return chance(percent: 5) ? nil : "\(version)"
  }

  /// Whether the bucket has lost the latest record.
  private var isRecordDamaged: Bool { record != history.last }

  /// Simulates a user who deletes the record or restores an earlier version.
  private func damageRecord() {
    guard !history.isEmpty else { return }
    // Exclude versions written by active runs. Restoring such a version would hide a takeover from its run.
    let versions = history.filter { !activeRuns.contains($0.run?.id ?? "") }
    record = chance(percent: 50) ? nil : versions.randomElement(using: &random)
    version += 1
    // Delete the markers only if a reachable server has the latest generation. Otherwise, the damage would be
    // undetectable.
    if chance(percent: 50), generationsOfServers.contains(history.last?.number) { markers = [] }
    log("the bucket now has \(record.map { "record \($0.number)" } ?? "no record")")
    tick()
  }

  private var generationsOfServers: [Int?] {
    sites.values.filter { $0.isOn && $0.isReachable && !$0.isPaused }.map(\.generation)
  }

  private var evidence: RecordEvidence {
    RecordEvidence(
      generations: markers + generationsOfServers,
      targetsWithMachines: ["a", "b"].filter { sites[$0]?.hasMachines == true })
  }

  /// Simulates the site check script; SiteCheckTests runs the real script.
  private func readRecord(_ site: inout SimulatedSite, at name: SiteName) {
    guard site.canReadRecord, let record, record.number >= site.generation ?? 0 else { return }
    site.generation = record.number
    site.isFenced = record.place != name || record.stage != .serving
    if site.isFenced { site.isRunning = false }
  }

  // MARK: - Background events

  /// Advances time: servers read the record, and running sites write data.
  private func tick() {
    time += 1
    let home = SiteName.home
    for (name, var site) in sites
    where name == home ? site.isOn : site.isRunning && !site.isDrillCopy && name != eks {
      readRecord(&site, at: name)
      sites[name] = site
    }
    for (name, site) in sites.sorted(by: { $0.key < $1.key }) where site.isRunning {
      sites[name]?.data = time
      // Simulates the scheduled snapshots of k3s.
      if !site.isDrillCopy, site.canReadRecord, name != eks, time % 5 == 0 { save(at: name) }
      if restoresVolumes { runWorkloads(at: name) }
    }
    let all = servingSites.filter {
      $0 != home || sites[home]?.canReadRecord == true && !isRecordDamaged
    }
    // Allow two running sites while a failed failback is aborted, because the EKS nodes start before the primary site
    // is stopped.
    let isReturning =
      eks != nil && history.last?.restore?.source == eks && history.last?.place == home
    if all.count > 1, !isReturning { recordViolation("several sites are serving: \(all)") }
  }

  var servingSites: [SiteName] {
    sites.filter { $0.value.isRunning && !$0.value.isDrillCopy }.keys.sorted()
  }

  private func randomizePrimarySite() {
    let home = SiteName.home
    // If the record is damaged and the markers are gone, leave the site unchanged. Its servers may hold the only
    // evidence of the damage.
    guard var site = sites[home], !isRecordDamaged || !markers.isEmpty else { return }
    site.isReachable = Bool.random(using: &random)
    site.canReadRecord = Bool.random(using: &random)
    if site.isOn {
      site.isOn = chance(percent: 50)
      site.isRunning = site.isRunning && site.isOn
    } else {
      boot(&site)
    }
    sites[home] = site
    log("home is \(site.isOn ? "on" : "off"), \(site.isRunning ? "running" : "stopped")")
    tick()
  }

  /// Boots the primary site, and starts k3s unless the servers are fenced.
  private func boot(_ site: inout SimulatedSite) {
    site.isOn = true
    readRecord(&site, at: .home)
    site.isRunning = !site.isFenced
  }

  /// Disables random faults and concurrent operators; only the named step fails afterwards.
  func disableFaults(failing step: String? = nil) {
    areFaultsDisabled = true
    failingStep = step
    guard var home = sites[.home] else { return }
    home.isReachable = true
    home.canReadRecord = true
    if !home.isOn { boot(&home) }
    sites[.home] = home
    log("faults are disabled")
    tick()
  }

  // MARK: - Operator commands

  func runRandomCommand() async {
    if chance(percent: 30) { randomizePrimarySite() }
    if chance(percent: 15) { damageRecord() }
    if chance(percent: 50) { try? await repairIfFaulty() }
    let sites = [SiteName.home, "a", "b"]
    let site = sites[Int.random(in: 0..<3, using: &random)]
    try? await chance(percent: 25) && site != .home ? drill(at: site) : move(to: site)
  }

  func state(of name: SiteName) -> ClusterRecord.SiteState {
    guard let site = sites[name] else { return .gone }
    if name == eks {
      return !site.hasMachines ? .gone : site.isPaused || site.isDrillCopy ? .down : .running
    }
    if !site.hasMachines || site.data == nil { return .gone }
    return site.isOn && site.isReachable && site.isRunning && !site.isDrillCopy ? .running : .down
  }

  /// The verified record, or nil if a command would refuse the record as faulty.
  private var trustedRecord: StoredRecord? {
    let verified = try? evidence.verify(record, initial: ClusterRecord(cluster: "c")).get()
    return verified.map { StoredRecord($0, version: currentVersion()) }
  }

  /// Acquires the record; another operator may run a command during the approval prompt.
  private func acquire(
    _ seen: StoredRecord, _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws -> HeldRecord {
    await interleave()
    guard trustedRecord != nil else { throw Refusal() }
    runs += 1
    return try await HeldRecord(taking: seen, for: .named("\(runs)"), self, clock: clock, edit)
  }

  private func interleave() async {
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
    try await finish(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).completeRepair(
        stopping: others, target: "a")
    }
  }

  func move(to destination: SiteName, backup: String? = nil) async throws {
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
    if current.place == eks, destination == home, !current.isRestorePending {
      guard active == .running || current.stage == .moving else { return }
      origin = current.originAfterEKS(active, homeHasData: sites[home]?.data != nil)
    }
    guard let origin else { return }
    let held = try await acquire(seen) { $0.destination = destination }
    log("run \(runs) moves the cluster to \(destination) from \(origin)")
    try await finish(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).run(
        to: destination, from: origin, backup: backup)
    }
  }

  func drill(at target: SiteName) async throws {
    guard let seen = trustedRecord else { return }
    if isRecordDamaged { recordViolation("a drill trusts a damaged record") }
    let current = seen.record
    guard current.allowsDrill,
      let newest = snapshots.filter({ $0.from == current.place.rawValue }).max(by: {
        $0.saved < $1.saved
      })
    else { return }
    let held = try await acquire(seen) { $0.drill = target }
    log("run \(runs) starts a drill at \(target)")
    try await finish(held) {
      try await ClusterMove(Phases(simulation: self, held: held), held).drill(newest, at: target)
    }
  }

  private func finish(_ held: HeldRecord, _ work: () async throws -> Void) async throws {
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
    await interleave()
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

  // MARK: - Effects of steps

  func prepare(_ name: SiteName) throws {
    guard name != eks else { return try startEKS(name) }
    guard name != .home else {
      guard let home = sites[name], home.isOn, home.isReachable else { throw Refusal() }
      return
    }
    sites[name]?.hasMachines = true
    guard sites[name]?.isPaused == true else { return }
    sites[name]?.isPaused = false
    // Restarted servers read the record before k3s starts.
    guard var site = sites[name] else { return }
    readRecord(&site, at: name)
    site.isRunning = !site.isFenced && site.data != nil
    sites[name] = site
  }

  @discardableResult
  func save(at name: SiteName) -> ClusterRecord.Snapshot {
    let snapshot = ClusterRecord.Snapshot(
      name: "s\(time)", folder: name.rawValue, saved: time, from: name.rawValue)
    snapshots.append(snapshot)
    return snapshot
  }

  func install(at name: SiteName) throws {
    guard !chance(percent: 10) else { throw Refusal() }
    sites[name]?.hasK3s = true
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at name: SiteName) throws {
    guard !chance(percent: 10) else { throw Refusal() }
    sites[name]?.verifiedSnapshots.insert(snapshot.name)
  }

  func stop(_ name: SiteName, generation: Int) {
    // The AWS API can always stop a target, but the primary site must be reachable.
    guard name != .home || sites[name]?.isReachable == true else { return }
    sites[name]?.isRunning = false
    if name == .home {
      sites[name]?.isFenced = true
      sites[name]?.generation = generation
    }
    let isPaused = name != .home && sites[name]?.hasMachines == true
    sites[name]?.isPaused = isPaused
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at name: SiteName, isCopy: Bool) throws {
    try prepare(name)
    // Check only the active site. A stale primary site is allowed to be running, because the restore stops it.
    if sites[name]?.isRunning == true, history.last?.place == name {
      recordViolation("\(name) is serving, but is overwritten with \(snapshot.name)")
    }
    if !isCopy {
      if sites[name]?.hasK3s != true
        || sites[name]?.verifiedSnapshots.contains(snapshot.name) != true
      {
        recordViolation("\(name) has not proved that it can restore \(snapshot.name)")
      }
      guard let record = history.last, record.stage == .moving, record.snapshot == snapshot else {
        return recordViolation("\(snapshot.name) was not chosen")
      }
      let former = sites[record.place]
      if former?.isRunning == true, former?.canReadRecord == true, former?.isReachable == true,
        !isRecordDamaged
      {
        recordViolation("\(record.place) still serves")
      }
    }
    sites[name]?.data = snapshot.saved
    sites[name]?.isDrillCopy = isCopy
    sites[name]?.isRunning = isCopy
    sites[name]?.hasPassedChecks = false
    sites[name]?.volumes.replaceEtcd(isCopy: isCopy)
  }

  func start(_ name: SiteName, generation: Int) throws {
    try prepare(name)
    // The random failure simulates a setting that prevents k3s from starting.
    guard sites[name]?.data != nil, !chance(percent: 10) else { throw Refusal() }
    if sites[name]?.isDrillCopy == true { recordViolation("a drill's copy is serving") }
    sites[name]?.isRunning = true
    sites[name]?.hasServed = true
    sites[name]?.isFenced = false
    sites[name]?.generation = generation
  }

  func check(_ name: SiteName) throws {
    guard sites[name]?.isRunning == true else { throw Refusal() }
    if restoresVolumes, sites[name]?.volumes.isServing != true {
      recordViolation("traffic goes to \(name), whose workloads do not run with their data")
    }
    sites[name]?.hasPassedChecks = true
  }

  func terminateMachines(except name: SiteName) {
    terminate(["a", "b"].filter { $0 != name }, activeSite: name)
  }

  func terminate(_ targets: [SiteName], activeSite name: SiteName) {
    for other in targets {
      if sites[other]?.hasServed == true, sites[name]?.hasPassedChecks != true {
        recordViolation(
          "the machines of \(other) are terminated, and \(name) has not passed its checks")
      }
      if restoresVolumes, sites[other]?.volumes.data != nil, sites[name]?.volumes.data == nil {
        recordViolation("the disks of \(other) are deleted, and \(name) does not have the volumes")
      }
      sites[other] = SimulatedSite()
    }
  }
}

/// A clock whose sleeps return immediately.
final class InstantClock: RunClock {
  private let elapsed = Mutex(Duration.zero)
  let wallTime: Int64 = 1_795_239_932_120

  var now: Duration { elapsed.withLock { $0 } }

  func sleep(for duration: Duration) async throws {
    try Task.checkCancellation()
    elapsed.withLock { $0 += duration }
  }
}
