import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixFailover
@testable import HelixRun

@Suite("one cluster, one place")
struct ClusterMoveTests {
  @Test(
    "after any order of operators, crashes and outages, one site serves, and has the volumes",
    arguments: 0..<tries(2000))
  func anyOrder(_ seed: Int) async throws {
    let world = World(
      seed: UInt64(seed), enforcesConditions: seed % 4 != 0, restoresVolumes: seed % 3 != 0,
      eks: seed % 3 == 2 ? "b" : nil)
    for _ in 0..<6 { await world.somebodyActs() }
    // Whoever goes on after that brings it where it is wanted, from whatever was left.
    await world.calm()
    try await world.repairIfFaulty()
    let home = ClusterRecord.home
    // If a repair has dropped a pending restore, the first run only records it again.
    if await world.awaitsRestore(at: world.record?.place ?? home) {
      try? await world.bring(to: world.record?.place ?? home)
    }
    for destination in [await world.record?.place ?? home] + (seed % 3 == 2 ? [home] : []) + [
      "a", home, "b", home,
    ] {
      let hasMoved = (try? await world.bring(to: destination)) != nil
      let (serving, run) = (await world.serving, await world.record?.run)
      guard hasMoved, serving == [destination], run == nil else {
        Issue.record("\(await world.story.joined(separator: "\n"))")
        return
      }
    }
    let (problems, story) = (await world.problems, await world.story)
    #expect(problems.isEmpty, "\(story.joined(separator: "\n"))")
  }

  @Test(
    "of two who have seen the same record, one moves the cluster", arguments: [true, false])
  func oneWriter(enforcesConditions: Bool) async throws {
    let world = World(seed: 1, enforcesConditions: enforcesConditions)
    await world.calm()
    let seen = StoredRecord(ClusterRecord(cluster: "home"), version: nil)
    let first = try await HeldRecord(taking: seen, for: .named("1"), world, clock: InstantClock()) {
      $0.destination = "a"
    }
    await #expect(throws: Diagnostic.self) {
      _ = try await HeldRecord(taking: seen, for: .named("2"), world, clock: InstantClock()) { _ in
      }
    }
    #expect(await world.record == first.record)
    #expect(await first.record.number == InstantClock().wallTime / 1000 + 1)
  }

  @Test(
    "stops nothing unless the destination can take over",
    arguments: ["prepare a", "install at a", "verify at a"])
  func unfitDestination(failing step: String) async throws {
    let world = World(seed: 1)
    await world.calm(failing: step)
    await #expect(throws: World.Refusal.self) { try await world.bring(to: "a") }
    #expect(await world.serving == [ClusterRecord.home])
    #expect(await world.record?.stage == .serving)
  }

  @Test(
    "stops nothing if the final backup fails, and keeps the source's data after a failed restore",
    arguments: ["ask home for a backup", "pause a", "replace claims at a", "restore volumes at a"])
  func failedRestore(failing step: String) async throws {
    let home = ClusterRecord.home
    let world = World(seed: 1, restoresVolumes: true)
    await world.calm(failing: step)
    await #expect(throws: World.Refusal.self) { try await world.bring(to: "a") }
    let record = try #require(await world.record)
    let isPending = !step.hasSuffix("backup")
    #expect(record.isRestorePending == isPending && record.version == (isPending ? 2 : 1))
    #expect(record.stage == .serving && record.place == (isPending ? "a" : home))
    try await world.bring(to: home)
    #expect(await world.story.allSatisfy { !$0.contains("replace claims at home") })
    #expect(await world.places[home]?.volumes.isServing == true)
    #expect(await world.record?.version == 1)
    #expect(await world.problems == [])
  }

  @Test("keeps the disks at the target until the volumes are restored at the primary site")
  func failedFailback() async throws {
    let world = World(seed: 1, restoresVolumes: true)
    await world.calm(failing: "restore volumes at home")
    try await world.bring(to: "a")
    await #expect(throws: World.Refusal.self) { try await world.bring(to: ClusterRecord.home) }
    #expect(await world.places["a"]?.volumes.data != nil)
    #expect(
      await world.record?.restore?.backup == world.backups.last { $0.name.hasPrefix("f") }?.name)
    try await world.bring(to: "a")
    #expect(await world.story.count { $0.contains("replace claims at a") } == 1)
    #expect(await world.serving == ["a"])
    #expect(await world.problems == [])
  }

  @Test(
    "deletes only the copy of an unfinished drill before a move, and records the approved backup")
  func leftoverDrill() async throws {
    let world = World(seed: 1, restoresVolumes: true)
    for step in ["end all but home", "send users to a", "restore volumes at home", "prepare b"] {
      await world.calm(failing: step)
      await #expect(throws: World.Refusal.self) {
        switch step {
        case "end all but home":
          await world.save(at: ClusterRecord.home)
          try await world.drill(at: "b")
        case "prepare b": try await world.bring(to: "b", backup: "b1")
        default: try await world.bring(to: String(step.split(separator: " ").last ?? ""))
        }
      }
    }
    #expect(await world.story.contains { $0.hasSuffix(" end b") })
    #expect(await world.places["a"]?.volumes.data != nil)
    #expect(await world.record?.restore == ClusterRecord.Restore(backup: "b1", source: "a"))
    #expect(await world.problems == [])
  }

  @Test("trusts a record only if its generation is current and it explains all machines")
  func evidence() {
    var record = ClusterRecord(cluster: "c")
    record.number = 5
    func fault(_ stored: ClusterRecord?, seen: Int?, machines: [String] = []) -> RecordFault? {
      let evidence = RecordEvidence(generations: [seen], targetsWithMachines: machines)
      guard case .failure(let fault) = evidence.verify(stored, initial: .init(cluster: "c"))
      else { return nil }
      return fault
    }
    #expect(fault(nil, seen: nil) == nil)
    #expect(fault(nil, seen: 0) == .missing)
    #expect(fault(nil, seen: nil, machines: ["a"]) == .missing)
    #expect(fault(record, seen: 5) == nil)
    #expect(fault(record, seen: 6) == .outdated(generation: 5, seen: 6))
    record.drill = "a"
    #expect(fault(record, seen: nil, machines: ["a", "b"]) == .unexplainedMachines(["b"]))
    record.destination = "b"
    #expect(fault(record, seen: nil, machines: ["a", "b"]) == nil)
  }

  @Test("a run whose record was taken over begins no step, and changes nothing of it")
  func takenOver() async throws {
    let world = World(seed: 1)
    await world.calm()
    let clock = InstantClock()
    let seen = StoredRecord(ClusterRecord(cluster: "home"), version: nil)
    let first = try await HeldRecord(taking: seen, for: .named("1"), world, clock: clock) { _ in }
    try await first.check()
    let now = try #require(try await world.read())
    let second = try await HeldRecord(taking: now, for: .named("2"), world, clock: clock) { _ in }
    await #expect(throws: Diagnostic.self) { try await first.check() }
    await #expect(throws: Diagnostic.self) { try await first.change { $0.place = "a" } }
    await first.release()
    try await second.check()
    #expect(await world.record?.run?.id == "2")
  }
}
