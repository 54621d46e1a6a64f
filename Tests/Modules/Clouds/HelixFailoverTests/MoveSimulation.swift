@testable import HelixClusterRecord
import HelixModel
import HelixPlan
import Synchronization
import TestSupport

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
    /// Stopped machines keep their data.
    var areMachinesStopped = false
    var isPoweredOn = true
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
    /// The highest generation of the cluster record that the site's servers have seen.
    var generation: Int?
    /// Whether the servers refuse to start k3s because another site is active.
    var isFenced = false
    var hasK3s = false
    /// Whether the site has restored data that no hook has adapted to it.
    var needsHook = false
    var verifiedSnapshots: Set<String> = []
    var volumes = Volumes()
    var disks = Disks()
  }

  /// The run was killed, and could not release the cluster record.
  struct Crash: Error {}
  struct Refusal: Error {}

  private(set) var record: ClusterRecord?
  var version = 0
  /// All records written so far.
  ///
  /// The last record is authoritative, even if it was deleted from the bucket.
  private(set) var history: [ClusterRecord] = []
  /// The generation markers in the bucket.
  private var markers: [Int] = []
  private let enforcesConditions: Bool
  var failingStep: String?
  var sites = [
    SiteName.home: SimulatedSite(hasMachines: true), "a": SimulatedSite(), "b": SimulatedSite(),
  ]
  var snapshots: [ClusterRecord.Snapshot] = []
  /// The backups of volumes, the oldest first.
  var backups: [Backup] = []
  let restoresVolumes: Bool
  let hasHook: Bool
  /// The target that is an EKS cluster, if any.
  let eks: SiteName?
  let claims: Set<Claim>
  let deniesDiskSnapshots: Bool
  let skipsChecks: Bool
  /// The targets whose disks were snapshotted, in order.
  var diskSnapshots: [SiteName] = []
  var pool = Pool()
  private(set) var time = 1
  var random: SeededGenerator
  var nestingDepth = 0
  private var areFaultsDisabled = false
  var runs = 0
  var activeRuns: Set<String> = []
  private(set) var problems: [String] = []
  private(set) var trace: [String] = []
  let clock = Clock()

  /// A clock whose sleeps return immediately, and whose wall time advances with the simulation.
  final class Clock: RunClock {
    private let instantClock = InstantClock()
    let seconds = Atomic<Int64>(0)

    var now: Duration { instantClock.now }
    var wallTime: Int64 { instantClock.wallTime + seconds.load(ordering: .relaxed) * 1000 }
    func sleep(for duration: Duration) async throws { try await instantClock.sleep(for: duration) }
  }

  init(
    seed: UInt64, enforcesConditions: Bool = true, restoresVolumes: Bool = false,
    eks: SiteName? = nil, claims: Set<Claim> = [.local], deniesDiskSnapshots: Bool = false,
    hasHook: Bool = false, skipsChecks: Bool = false
  ) {
    self.hasHook = hasHook
    self.skipsChecks = skipsChecks
    self.claims = claims
    self.deniesDiskSnapshots = deniesDiskSnapshots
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

  func log(_ message: String) { trace.append("\(time) \(message)") }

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
  var isRecordDamaged: Bool { record != history.last }

  /// Simulates a user who deletes the cluster record or restores an earlier version.
  func damageRecord() {
    guard !history.isEmpty else { return }
    // Exclude record versions written by runs that are still active. If such a version were restored, its run could not
    // detect that another run had taken over the lock.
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
    sites.values.filter { $0.isPoweredOn && $0.isReachable && !$0.areMachinesStopped }.map(
      \.generation)
  }

  var evidence: RecordEvidence {
    RecordEvidence(
      generations: markers + generationsOfServers,
      targetsWithMachines: ["a", "b"].filter { sites[$0]?.hasMachines == true })
  }

  /// Simulates the site check script; SiteCheckTests runs the real script.
  func readRecord(_ site: inout SimulatedSite, at name: SiteName) {
    guard site.canReadRecord, let record, record.number >= site.generation ?? 0 else { return }
    site.generation = record.number
    site.isFenced = record.place != name || record.stage != .serving
    if site.isFenced { site.isRunning = false }
  }

  // MARK: - Background events

  /// Advances time: servers read the cluster record, and running sites write data.
  func tick() {
    time += 1
    let home = SiteName.home
    for (name, var site) in sites
    where name == home ? site.isPoweredOn : site.isRunning && !site.isDrillCopy && name != eks {
      readRecord(&site, at: name)
      sites[name] = site
    }
    for (name, site) in sites.sorted(by: { $0.key < $1.key }) where site.isRunning {
      sites[name]?.data = time
      // Simulates the scheduled snapshots of k3s.
      if !site.isDrillCopy, site.canReadRecord, name != eks, time % 5 == 0 { save(at: name) }
      if restoresVolumes { runWorkloads(at: name) }
      writeToDisks(at: name)
    }
    let all = servingSites.filter {
      $0 != home || sites[home]?.canReadRecord == true && !isRecordDamaged
    }
    if all.count > 1 { recordViolation("several sites are serving: \(all)") }
  }

  var servingSites: [SiteName] {
    sites.filter { $0.value.isRunning && !$0.value.isDrillCopy }.keys.sorted()
  }

  func randomizePrimarySite() {
    let home = SiteName.home
    // If the cluster record is damaged and the markers are gone, leave the site unchanged. Its servers may hold the
    // only evidence of the damage.
    guard var site = sites[home], !isRecordDamaged || !markers.isEmpty else { return }
    site.isReachable = Bool.random(using: &random)
    site.canReadRecord = Bool.random(using: &random)
    if site.isPoweredOn {
      site.isPoweredOn = chance(percent: 50)
      site.isRunning = site.isRunning && site.isPoweredOn
    } else {
      boot(&site)
    }
    sites[home] = site
    log("home is \(site.isPoweredOn ? "on" : "off"), \(site.isRunning ? "running" : "stopped")")
    tick()
  }

  /// Boots the primary site, and starts k3s unless the servers are fenced.
  private func boot(_ site: inout SimulatedSite) {
    site.isPoweredOn = true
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
    if !home.isPoweredOn { boot(&home) }
    sites[.home] = home
    log("faults are disabled")
    tick()
  }
}
