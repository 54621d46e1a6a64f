import Foundation
@testable import HelixClusterRecord
import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("cluster failover and failback")
struct ClusterMoveTests {
  @Test(
    "random commands, crashes and outages leave one site serving and a copy of every volume",
    arguments: 0..<tries(2000))
  func randomSequence(_ seed: Int) async throws {
    let simulation = MoveSimulation(
      seed: UInt64(seed), enforcesConditions: seed % 4 != 0, restoresVolumes: seed % 3 != 0,
      eks: seed % 3 == 2 ? "b" : nil,
      claims: seed % 7 < 4 ? [.local, .replicated] : [.local, .replicated, .excluded],
      deniesDiskSnapshots: seed % 5 < 3, hasHook: seed % 11 < 5)
    for _ in 0..<10 { await simulation.runRandomCommand() }
    // Once the faults stop, a move to any site must succeed from any state.
    await simulation.disableFaults()
    try await simulation.repairIfFaulty()
    let home = SiteName.home
    // A repair may have dropped a pending restore from the cluster record. Run one extra move, which only adds it back.
    if await simulation.awaitsRestore(at: simulation.record?.place ?? home) {
      try? await simulation.move(to: simulation.record?.place ?? home)
    }
    for destination in [await simulation.record?.place ?? home] + (seed % 3 == 2 ? [home] : []) + [
      "a", home, "b", home,
    ] {
      let hasMoved = (try? await simulation.move(to: destination)) != nil
      let (serving, run) = (await simulation.servingSites, await simulation.record?.run)
      guard hasMoved, serving == [destination], run == nil else {
        Issue.record("\(await simulation.trace.joined(separator: "\n"))")
        return
      }
    }
    let (problems, trace) = (await simulation.problems, await simulation.trace)
    #expect(problems.isEmpty, "\(trace.joined(separator: "\n"))")
  }

  @Test(
    "lets only one of two concurrent runs lock the cluster record", arguments: [true, false])
  func onlyOneRunAcquiresLock(enforcesConditions: Bool) async throws {
    let simulation = MoveSimulation(seed: 1, enforcesConditions: enforcesConditions)
    await simulation.disableFaults()
    let seen = StoredRecord(ClusterRecord(cluster: "home"), version: nil)
    let first = try await HeldRecord(
      taking: seen, for: .named("1"), simulation, clock: InstantClock()
    ) {
      $0.destination = "a"
    }
    await #expect(throws: Diagnostic.self) {
      _ = try await HeldRecord(taking: seen, for: .named("2"), simulation, clock: InstantClock()) {
        _ in
      }
    }
    #expect(await simulation.record == first.record)
    #expect(await first.record.number == InstantClock().wallTime / 1000 + 1)
  }

  @Test(
    "keeps the active site running if the destination is not ready",
    arguments: ["prepare a", "install at a", "verify at a"])
  func unreadyDestination(failing step: String) async throws {
    let simulation = MoveSimulation(seed: 1)
    await simulation.disableFaults(failing: step)
    await #expect(throws: MoveSimulation.Refusal.self) { try await simulation.move(to: "a") }
    #expect(await simulation.servingSites == [SiteName.home])
    #expect(await simulation.record?.stage == .serving)
  }

  @Test(
    "preserves the source site's data if the final backup or the restore fails",
    arguments: ["ask home for a backup", "pause a", "replace claims at a", "restore volumes at a"])
  func failedRestore(failing step: String) async throws {
    let home = SiteName.home
    let simulation = MoveSimulation(seed: 1, restoresVolumes: true)
    await simulation.disableFaults(failing: step)
    await #expect(throws: MoveSimulation.Refusal.self) { try await simulation.move(to: "a") }
    let record = try #require(await simulation.record)
    let isPending = !step.hasSuffix("backup")
    #expect(record.isRestorePending == isPending)
    #expect(record.stage == .serving && record.place == (isPending ? "a" : home))
    try await simulation.move(to: home)
    #expect(await simulation.trace.allSatisfy { !$0.contains("replace claims at home") })
    #expect(await simulation.sites[home]?.volumes.isServing == true)
    #expect(await simulation.record?.restore == nil)
    #expect(await simulation.problems == [])
  }

  @Test("a failback keeps the target's disks until the volumes are restored at the primary site")
  func failedFailback() async throws {
    let simulation = MoveSimulation(seed: 1, restoresVolumes: true)
    await simulation.disableFaults(failing: "restore volumes at home")
    try await simulation.move(to: "a")
    await #expect(throws: MoveSimulation.Refusal.self) { try await simulation.move(to: .home) }
    #expect(await simulation.sites["a"]?.volumes.data != nil)
    #expect(
      await simulation.record?.restore?.backup
        == simulation.backups.last { $0.name.hasPrefix("f") }?.name)
    try await simulation.move(to: "a")
    #expect(await simulation.trace.count { $0.contains("replace claims at a") } == 1)
    #expect(await simulation.servingSites == ["a"])
    #expect(await simulation.problems == [])
  }

  @Test(
    "a failover terminates machines left over from a drill, but keeps other targets' data"
  )
  func leftoverDrill() async throws {
    let simulation = MoveSimulation(seed: 1, restoresVolumes: true)
    for step in [
      "terminate b", "switch traffic to a", "restore volumes at home", "prepare b",
    ] {
      await simulation.disableFaults(failing: step)
      await #expect(throws: MoveSimulation.Refusal.self) {
        switch step {
        case "terminate b":
          await simulation.save(at: .home)
          try await simulation.drill(at: "b")
        case "prepare b": try await simulation.move(to: "b", backup: "b1")
        default:
          try await simulation.move(to: SiteName(String(step.split(separator: " ").last ?? "")))
        }
      }
    }
    #expect(await simulation.record?.drill == nil)
    #expect(await simulation.trace.count { $0.hasSuffix(" terminate b") } == 3)
    #expect(await simulation.sites["a"]?.volumes.data != nil)
    #expect(await simulation.record?.restore == ClusterRecord.Restore(backup: "b1", source: "a"))
    #expect(await simulation.problems == [])
  }

  @Test("encodes site names as plain strings, including in dictionary keys")
  func recordEncoding() throws {
    let stored =
      #"{"cluster":"c","destination":"a","drill":"b","former":"home","number":1,"passedDrills":{"b":7},"#
      + #""place":"a","restore":{"source":"home"},"stage":"serving","target":"a","version":2}"#
    let record = try JSONDecoder().decode(ClusterRecord.self, from: Data(stored.utf8))
    #expect(record.former == .home && record.passedDrills?["b"] == 7)
    let encoder = JSONEncoder()
    encoder.outputFormatting = .sortedKeys
    #expect(String(decoding: try encoder.encode(record), as: UTF8.self) == stored)
  }

  @Test(
    "rejects a cluster record that is outdated, or omits a failover target that has machines")
  func verifiesRecordAgainstEvidence() {
    var record = ClusterRecord(cluster: "c")
    record.number = 5
    func recordFault(_ stored: ClusterRecord?, seen: Int?, machines: [SiteName] = [])
      -> RecordFault?
    {
      let evidence = RecordEvidence(generations: [seen], targetsWithMachines: machines)
      guard case .failure(let fault) = evidence.verify(stored, initial: .init(cluster: "c"))
      else { return nil }
      return fault
    }
    #expect(recordFault(nil, seen: nil) == nil)
    #expect(recordFault(nil, seen: 0) == .missing)
    #expect(recordFault(nil, seen: nil, machines: ["a"]) == .missing)
    #expect(recordFault(record, seen: 5) == nil)
    #expect(recordFault(record, seen: 6) == .outdated(generation: 5, seen: 6))
    record.drill = "a"
    #expect(recordFault(record, seen: nil, machines: ["a", "b"]) == .unexplainedMachines(["b"]))
    record.destination = "b"
    #expect(recordFault(record, seen: nil, machines: ["a", "b"]) == nil)
  }

  @Test("a run that has lost the lock cannot start a step or change the cluster record")
  func stopsAfterLockTakeover() async throws {
    let simulation = MoveSimulation(seed: 1)
    await simulation.disableFaults()
    let clock = InstantClock()
    let seen = StoredRecord(ClusterRecord(cluster: "home"), version: nil)
    let first = try await HeldRecord(taking: seen, for: .named("1"), simulation, clock: clock) {
      _ in
    }
    try await first.check()
    let now = try #require(try await simulation.read())
    let second = try await HeldRecord(taking: now, for: .named("2"), simulation, clock: clock) {
      _ in
    }
    await #expect(throws: Diagnostic.self) { try await first.check() }
    await #expect(throws: Diagnostic.self) { try await first.change { $0.place = "a" } }
    await first.release()
    try await second.check()
    #expect(await simulation.record?.run?.id == "2")
  }
}
