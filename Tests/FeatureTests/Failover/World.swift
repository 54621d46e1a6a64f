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

/// Three places, their bucket, and people who work on them at the same time.
actor World: ClusterRecordStore {
  struct Place {
    var hasMachines = false
    /// Its machines are stopped, and boot again with what they have.
    var isPaused = false
    var isOn = true
    /// Whether operators reach it; home may be cut off from them, from S3, or both.
    var isReachable = true
    var reads = true
    var runs = false
    var isCopy = false
    /// Whether it has served since its machines began.
    var hasServed = false
    var hasPassed = false
    /// When the data that it has was last written to.
    var data: Int?
    /// The highest generation of the record that its servers have seen.
    var generation: Int?
    /// Whether its servers are marked as moved.
    var isMarked = false
    /// Whether k3s is installed, and the snapshots that were checked there.
    var hasK3s = false
    var verified: Set<String> = []
    var volumes = Volumes()
  }

  /// The run was cut off, and could say nothing any more.
  struct Crash: Error {}
  struct Refusal: Error {}

  private(set) var record: ClusterRecord?
  private var version = 0
  /// Every record that a run has written; the last one is the truth, whatever the bucket holds.
  private(set) var history: [ClusterRecord] = []
  /// The generation markers in the bucket.
  private var markers: [Int] = []
  private let enforcesConditions: Bool
  private var failingStep: String?
  var places = [ClusterRecord.home: Place(hasMachines: true), "a": Place(), "b": Place()]
  private var snapshots: [ClusterRecord.Snapshot] = []
  /// The backups of volumes, the oldest first.
  var backups: [Backup] = []
  let restoresVolumes: Bool
  /// The target that is an EKS cluster, if any.
  let eks: String?
  private(set) var time = 1
  private var random: SeededGenerator
  private var depth = 0
  private var isCalm = false
  private var runs = 0
  private var activeRuns: Set<String> = []
  private(set) var problems: [String] = []
  private(set) var story: [String] = []
  private let clock = Clock()

  /// Sleeps end at once, and the wall clock advances with the world.
  private final class Clock: RunClock {
    private let eager = InstantClock()
    let seconds = Atomic<Int64>(0)

    var now: Duration { eager.now }
    var wallTime: Int64 { eager.wallTime + seconds.load(ordering: .relaxed) * 1000 }
    func sleep(for duration: Duration) async throws { try await eager.sleep(for: duration) }
  }

  init(
    seed: UInt64, enforcesConditions: Bool = true, restoresVolumes: Bool = false, eks: String? = nil
  ) {
    self.eks = eks
    self.restoresVolumes = restoresVolumes
    self.enforcesConditions = enforcesConditions
    random = SeededGenerator(seed: seed)
    places[ClusterRecord.home]?.runs = true
    places[ClusterRecord.home]?.hasServed = true
    places[ClusterRecord.home]?.hasPassed = true
    places[ClusterRecord.home]?.data = 1
    places[ClusterRecord.home]?.volumes.data = 1
    backups = [Backup(name: "b1", data: 1)]
  }

  func happens(_ percent: Int) -> Bool {
    !isCalm && Int.random(in: 0..<100, using: &random) < percent
  }

  private func tell(_ what: String) { story.append("\(time) \(what)") }

  func forbid(_ what: String) {
    tell("WRONG: \(what)")
    problems.append(what)
  }

  // MARK: - The bucket

  func read() async throws -> StoredRecord? {
    record.map { StoredRecord($0, version: "\(version)") }
  }

  func currentVersion() -> String? { record.map { _ in "\(version)" } }

  func write(_ new: ClusterRecord, over seen: String?) async throws -> String? {
    guard seen == currentVersion() || !enforcesConditions else { return nil }
    if seen != currentVersion() { forbid("a record is overwritten by a run that has not seen it") }
    if let last = history.last, new.number <= last.number { forbid("the generation fell") }
    record = new
    version += 1
    history.append(new)
    markers.append(new.number)
    clock.seconds.add(2, ordering: .relaxed)
    tell("record \(new.number): \(new.place) \(new.stage), to \(new.destination ?? "-")")
    // A write that is repeated because its answer was lost finds its own.
    return happens(5) ? nil : "\(version)"
  }

  /// Whether the bucket has lost the latest record.
  private var isDamaged: Bool { record != history.last }

  /// A user deletes the record, or restores one of its earlier versions.
  private func damageRecord() {
    guard !history.isEmpty else { return }
    // A run that was taken over and has not noticed yet cannot tell its own version from a copy of it.
    let versions = history.filter { !activeRuns.contains($0.run?.id ?? "") }
    record = happens(50) ? nil : versions.randomElement(using: &random)
    version += 1
    // The markers may go too. That can be detected only if some server that knows better answers.
    if happens(50), generationsOfServers.contains(history.last?.number) { markers = [] }
    tell("the bucket now has \(record.map { "record \($0.number)" } ?? "no record")")
    tick()
  }

  private var generationsOfServers: [Int?] {
    places.values.filter { $0.isOn && $0.isReachable && !$0.isPaused }.map(\.generation)
  }

  private var evidence: RecordEvidence {
    RecordEvidence(
      generations: markers + generationsOfServers,
      targetsWithMachines: ["a", "b"].filter { places[$0]?.hasMachines == true })
  }

  /// What the script on the servers does with the record; SiteCheckTests runs the script itself.
  private func readRecord(_ place: inout Place, at name: String) {
    guard place.reads, let record, record.number >= place.generation ?? 0 else { return }
    place.generation = record.number
    place.isMarked = record.place != name || record.stage != .serving
    if place.isMarked { place.runs = false }
  }

  // MARK: - What happens by itself

  /// Time passes: who runs writes, and servers find out where the cluster is.
  private func tick() {
    time += 1
    let home = ClusterRecord.home
    for (name, var place) in places
    where name == home ? place.isOn : place.runs && !place.isCopy && name != eks {
      readRecord(&place, at: name)
      places[name] = place
    }
    for (name, place) in places.sorted(by: { $0.key < $1.key }) where place.runs {
      places[name]?.data = time
      // As k3s does by its schedule.
      if !place.isCopy, place.reads, name != eks, time % 5 == 0 { save(at: name) }
      if restoresVolumes { runWorkloads(at: name) }
    }
    let all = serving.filter { $0 != home || places[home]?.reads == true && !isDamaged }
    // EKS starts its nodes again before a primary site whose restore has failed is stopped.
    let isReturning =
      eks != nil && history.last?.restore?.source == eks && history.last?.place == home
    if all.count > 1, !isReturning { forbid("\(all) serve") }
  }

  var serving: [String] {
    places.filter { $0.value.runs && !$0.value.isCopy }.keys.sorted()
  }

  private func changeHome() {
    let home = ClusterRecord.home
    // Without markers, the servers may be the only evidence of the damage.
    guard var place = places[home], !isDamaged || !markers.isEmpty else { return }
    place.isReachable = Bool.random(using: &random)
    place.reads = Bool.random(using: &random)
    if place.isOn {
      place.isOn = happens(50)
      place.runs = place.runs && place.isOn
    } else {
      boot(&place)
    }
    places[home] = place
    tell("home is \(place.isOn ? "on" : "off"), \(place.runs ? "runs" : "stands still")")
    tick()
  }

  /// k3s starts at home, unless its servers know that the cluster has moved.
  private func boot(_ place: inout Place) {
    place.isOn = true
    readRecord(&place, at: ClusterRecord.home)
    place.runs = !place.isMarked
  }

  /// From now on everything but the named step works, and nobody else acts.
  func calm(failing step: String? = nil) {
    isCalm = true
    failingStep = step
    guard var home = places[ClusterRecord.home] else { return }
    home.isReachable = true
    home.reads = true
    if !home.isOn { boot(&home) }
    places[ClusterRecord.home] = home
    tell("all is calm")
    tick()
  }

  // MARK: - What people do

  func somebodyActs() async {
    if happens(30) { changeHome() }
    if happens(15) { damageRecord() }
    if happens(50) { try? await repairIfFaulty() }
    let places = [ClusterRecord.home, "a", "b"]
    let place = places[Int.random(in: 0..<3, using: &random)]
    try? await happens(25) && place != ClusterRecord.home ? drill(at: place) : bring(to: place)
  }

  func state(of name: String) -> ClusterRecord.SiteState {
    guard let place = places[name] else { return .gone }
    if name == eks {
      return !place.hasMachines ? .gone : place.isPaused || place.isCopy ? .down : .running
    }
    if !place.hasMachines || place.data == nil { return .gone }
    return place.isOn && place.isReachable && place.runs && !place.isCopy ? .running : .down
  }

  /// The record as an operator reads it; nil if the command is refused.
  private var trusted: StoredRecord? {
    let verified = try? evidence.verify(record, initial: ClusterRecord(cluster: "c")).get()
    return verified.map { StoredRecord($0, version: currentVersion()) }
  }

  /// Others may act while the operator thinks about the approval.
  private func take(
    _ seen: StoredRecord, _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws -> HeldRecord {
    await interleave()
    guard trusted != nil else { throw Refusal() }
    runs += 1
    return try await HeldRecord(taking: seen, for: .named("\(runs)"), self, clock: clock, edit)
  }

  private func interleave() async {
    guard depth == 0, happens(12) else { return }
    depth += 1
    await somebodyActs()
    depth -= 1
  }

  /// `--place`, by an operator who knows which site was active last.
  func repairIfFaulty() async throws {
    guard trusted == nil else { return }
    let site = history.last?.place ?? ClusterRecord.home
    let repaired = evidence.repairedRecord(of: "c", site: site, state: state(of: site), target: "a")
    let others = serving.filter { $0 != site }
    let seen = StoredRecord(repaired, version: currentVersion())
    runs += 1
    let held = try await HeldRecord(taking: seen, for: .named("\(runs)"), self, clock: clock) { _ in
    }
    tell("run \(runs) repairs the record for \(site)")
    try await finish(held) {
      try await ClusterMove(Hands(world: self, held: held), held).completeRepair(
        stopping: others, target: "a")
    }
  }

  func bring(to destination: String, backup: String? = nil) async throws {
    guard let seen = trusted else { return }
    if isDamaged { forbid("a move trusts a damaged record") }
    let present = seen.record
    let newest = snapshots.filter { $0.from == present.place }.max { $0.saved < $1.saved }
    let fallbackHasData = present.fallbackSite.map { places[$0]?.data != nil } ?? false
    let (home, active) = (ClusterRecord.home, state(of: present.place))
    var origin = present.origin(
      for: destination, active, newest: newest, fallbackHasData: fallbackHasData)
    // As in `Failover.originAfterEKS`.
    let away = Set([present.place, present.restore?.source, destination]).subtracting([home, nil])
    if let eks, away.count > 1, away.contains(eks) { return }
    if present.place == eks, destination == home, !present.isRestorePending {
      guard active == .running || present.stage == .moving else { return }
      origin = present.originAfterEKS(active, homeHasData: places[home]?.data != nil)
    }
    guard let origin else { return }
    let held = try await take(seen) { $0.destination = destination }
    tell("run \(runs) brings it to \(destination) from \(origin)")
    try await finish(held) {
      try await ClusterMove(Hands(world: self, held: held), held).run(
        to: destination, from: origin, backup: backup)
    }
  }

  func drill(at target: String) async throws {
    guard let seen = trusted else { return }
    if isDamaged { forbid("a drill trusts a damaged record") }
    let present = seen.record
    guard present.allowsDrill,
      let newest = snapshots.filter({ $0.from == present.place }).max(by: { $0.saved < $1.saved })
    else { return }
    let held = try await take(seen) { $0.drill = target }
    tell("run \(runs) rehearses at \(target)")
    try await finish(held) {
      try await ClusterMove(Hands(world: self, held: held), held).drill(newest, at: target)
    }
  }

  private func finish(_ held: HeldRecord, _ work: () async throws -> Void) async throws {
    let run = await held.record.run?.id ?? ""
    activeRuns.insert(run)
    defer { activeRuns.remove(run) }
    do {
      try await work()
    } catch let crash as Crash {
      tell("cut off")
      throw crash
    } catch {
      tell("failed: \(error)")
      await held.release()
      throw error
    }
  }

  /// A step of a run: others may act before it, and the run may be cut off before or behind it.
  func step(
    _ held: HeldRecord, _ what: String, _ act: @Sendable (isolated World) throws -> Void
  ) async throws {
    await interleave()
    if happens(5) { changeHome() }
    if happens(5) { throw Crash() }
    try await held.check()
    tell(what)
    if isDamaged { forbid("a step begins although the record is damaged") }
    if what == failingStep { throw Refusal() }
    try act(self)
    tick()
    if happens(2) { damageRecord() }
    if happens(5) { throw Crash() }
  }

  // MARK: - What steps do

  func prepare(_ name: String) throws {
    guard name != eks else { return try startEKS(name) }
    guard name != ClusterRecord.home else {
      guard let home = places[name], home.isOn, home.isReachable else { throw Refusal() }
      return
    }
    places[name]?.hasMachines = true
    guard places[name]?.isPaused == true else { return }
    places[name]?.isPaused = false
    // They read the record, too.
    guard var place = places[name] else { return }
    readRecord(&place, at: name)
    place.runs = !place.isMarked && place.data != nil
    places[name] = place
  }

  @discardableResult
  func save(at name: String) -> ClusterRecord.Snapshot {
    let snapshot = ClusterRecord.Snapshot(name: "s\(time)", folder: name, saved: time, from: name)
    snapshots.append(snapshot)
    return snapshot
  }

  func install(at name: String) throws {
    guard !happens(10) else { throw Refusal() }
    places[name]?.hasK3s = true
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at name: String) throws {
    guard !happens(10) else { throw Refusal() }
    places[name]?.verified.insert(snapshot.name)
  }

  func stop(_ name: String, generation: Int) {
    // At AWS machines are stopped by its API; hosts at home only where they are reached.
    guard name != ClusterRecord.home || places[name]?.isReachable == true else { return }
    places[name]?.runs = false
    if name == ClusterRecord.home {
      places[name]?.isMarked = true
      places[name]?.generation = generation
    }
    let isPaused = name != ClusterRecord.home && places[name]?.hasMachines == true
    places[name]?.isPaused = isPaused
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at name: String, isCopy: Bool) throws {
    try prepare(name)
    // A home that could not read the record may run what it had; it is stopped for this.
    if places[name]?.runs == true, history.last?.place == name {
      forbid("\(name) serves, and gets \(snapshot.name)")
    }
    if !isCopy {
      if places[name]?.hasK3s != true || places[name]?.verified.contains(snapshot.name) != true {
        forbid("\(name) has not proved that it can restore \(snapshot.name)")
      }
      guard let record = history.last, record.stage == .moving, record.snapshot == snapshot else {
        return forbid("\(snapshot.name) was not chosen")
      }
      let former = places[record.place]
      if former?.runs == true, former?.reads == true, former?.isReachable == true, !isDamaged {
        forbid("\(record.place) still serves")
      }
    }
    places[name]?.data = snapshot.saved
    places[name]?.isCopy = isCopy
    places[name]?.runs = isCopy
    places[name]?.hasPassed = false
    places[name]?.volumes.replaceEtcd(isCopy: isCopy)
  }

  func start(_ name: String, generation: Int) throws {
    try prepare(name)
    // A setting may keep k3s from starting there.
    guard places[name]?.data != nil, !happens(10) else { throw Refusal() }
    if places[name]?.isCopy == true { forbid("a copy serves") }
    places[name]?.runs = true
    places[name]?.hasServed = true
    places[name]?.isMarked = false
    places[name]?.generation = generation
  }

  func check(_ name: String) throws {
    guard places[name]?.runs == true else { throw Refusal() }
    if restoresVolumes, places[name]?.volumes.isServing != true {
      forbid("traffic goes to \(name), whose workloads do not run with their data")
    }
    places[name]?.hasPassed = true
  }

  func terminateMachines(except name: String) {
    terminate(["a", "b"].filter { $0 != name }, activeSite: name)
  }

  func terminate(_ targets: [String], activeSite name: String) {
    for other in targets {
      if places[other]?.hasServed == true, places[name]?.hasPassed != true {
        forbid("the machines of \(other) are ended, and \(name) has not passed its checks")
      }
      if restoresVolumes, places[other]?.volumes.data != nil, places[name]?.volumes.data == nil {
        forbid("the disks of \(other) are deleted, and \(name) does not have the volumes")
      }
      places[other] = Place()
    }
  }
}

/// A clock on which a sleep ends at once.
final class InstantClock: RunClock {
  private let elapsed = Mutex(Duration.zero)
  let wallTime: Int64 = 1_795_239_932_120

  var now: Duration { elapsed.withLock { $0 } }

  func sleep(for duration: Duration) async throws {
    try Task.checkCancellation()
    elapsed.withLock { $0 += duration }
  }
}
