@testable import HelixClusterRecord
import Testing

@Suite("the data that a move leaves on disks")
struct MoveDataLossTests {
  private func newSimulation(
    _ claims: Set<MoveSimulation.Claim> = [.local], deniesDiskSnapshots: Bool = false,
    eks: SiteName? = nil
  ) async -> MoveSimulation {
    let simulation = MoveSimulation(
      seed: 1, restoresVolumes: true, eks: eks, claims: claims,
      deniesDiskSnapshots: deniesDiskSnapshots)
    await simulation.disableFaults()
    return simulation
  }

  private func interrupt(
    _ simulation: MoveSimulation, at step: String, _ command: () async throws -> Void
  ) async {
    await simulation.disableFaults(failing: step)
    await #expect(throws: MoveSimulation.Refusal.self) { try await command() }
    await simulation.disableFaults()
  }

  @Test(
    "takes snapshots of a target's disks only if the target has served production")
  func snapshotsServedDisks() async throws {
    let simulation = await newSimulation([.local, .excluded])
    await simulation.save(at: .home)
    try await simulation.drill(at: "b")
    await interrupt(simulation, at: "restore volumes at b") { try await simulation.move(to: "b") }
    for site in [SiteName.home, "a", .home] { try await simulation.move(to: site) }
    #expect(await simulation.diskSnapshots == ["a"])
    #expect(await simulation.evidence.targetsWithMachines == [])
    #expect(await simulation.problems == [])
  }

  @Test(
    "when AWS denies snapshots, deletes the disks only if the final backup covers every claim",
    arguments: [MoveSimulation.Claim.replicated, .excluded])
  func deniedSnapshots(claim: MoveSimulation.Claim) async throws {
    let simulation = await newSimulation([.local, claim], deniesDiskSnapshots: true)
    let kept: [SiteName] = claim == .excluded ? ["a"] : []
    for site in ["a", SiteName.home] { try await simulation.move(to: site) }
    #expect(await simulation.record?.targetsWithKeptMachines == kept)
    // Kept disks survive a drill elsewhere, and do not block the next failover.
    try await simulation.drill(at: "b")
    #expect(await simulation.record?.passedDrills?["b"] != nil)
    #expect(await simulation.evidence.targetsWithMachines == kept)
    try await simulation.move(to: "a")
    #expect(await simulation.servingSites == ["a"])
    #expect(await simulation.problems == [])
  }

  @Test(
    "a failback with --skip-checks never deletes disks without snapshots", arguments: [true, false])
  func skippedChecks(isDenied: Bool) async throws {
    let simulation = MoveSimulation(
      seed: 1, restoresVolumes: true, deniesDiskSnapshots: isDenied, skipsChecks: true)
    await simulation.disableFaults()
    for site in ["a", SiteName.home] { try await simulation.move(to: site) }
    let kept: [SiteName] = isDenied ? ["a"] : []
    #expect(await simulation.evidence.targetsWithMachines == kept)
    #expect(await simulation.record?.targetsWithKeptMachines == kept)
  }

  @Test("the simulation detects the deletion of a volume's only copy")
  func detectsLoss() async throws {
    let simulation = await newSimulation([.local, .excluded], deniesDiskSnapshots: true)
    for site in ["a", SiteName.home] { try await simulation.move(to: site) }
    await simulation.terminate("a", activeSite: .home)
    #expect(
      await simulation.problems == ["the only copy of a volume is deleted with the disks of a"])
  }

  @Test("the resume command repeats --snapshot, which excludes --discard-target")
  func resumeWithSnapshot() {
    var record = ClusterRecord(cluster: "helix")
    record.destination = .home
    record.target = "a"
    record.snapshot = ClusterRecord.Snapshot(name: "old-1", folder: "", saved: 1, from: "home")
    #expect(record.resumeCommand?.line == "helix-infra failover back a")
    record.requestedSnapshot = "daily-2"
    record.primaryData = .selected
    #expect(record.resumeCommand?.line == "helix-infra failover back a --snapshot daily-2")
    record.requestedBackup = "weekly-1"
    #expect(record.resumeCommand?.line.hasSuffix("--snapshot daily-2 --backup weekly-1") == true)
  }

  @Test(
    "a resumed failback remembers --discard-target and keeps the primary site's volumes",
    arguments: [nil, "a"] as [SiteName?])
  func discardTarget(eks: SiteName?) async throws {
    let simulation = await newSimulation(eks: eks)
    await interrupt(simulation, at: "switch traffic to a") { try await simulation.move(to: "a") }
    await interrupt(simulation, at: "stop a") {
      try await simulation.move(to: .home, discardsTarget: true)
    }
    #expect(await simulation.record?.resumeCommand?.line.hasSuffix(" --discard-target") == true)
    try await simulation.move(to: .home)
    #expect(await simulation.trace.allSatisfy { !$0.contains("replace claims at home") })
    #expect(await simulation.servingSites == [SiteName.home])
    #expect(await simulation.diskSnapshots == ["a"])
    #expect(
      await simulation.trace.drop { !$0.hasSuffix("after the failback") }.contains {
        $0.hasSuffix("disks of a")
      })
    #expect(await simulation.problems == [])
  }

  @Test(
    "--discard-target has no effect after an early abort or once the primary site is overwritten"
  )
  func discardIsNotRemembered() async throws {
    let simulation = await newSimulation()
    try await simulation.move(to: "a")
    await interrupt(simulation, at: "prepare home") {
      try await simulation.move(to: .home, discardsTarget: true)
    }
    #expect(await simulation.record?.discardsTarget(isRequested: false) == false)
    await interrupt(simulation, at: "pause home") { try await simulation.move(to: .home) }
    try await simulation.move(to: "a")
    #expect(await simulation.record?.discardsTarget(isRequested: true) == false)
  }

  @Test(
    "a --snapshot restore that is interrupted before etcd is replaced keeps the site's volumes"
  )
  func interruptedSnapshot() async throws {
    let simulation = await newSimulation()
    try await simulation.move(to: "a")
    let snapshot = await simulation.save(at: "a")
    await interrupt(simulation, at: "restore \(snapshot.name) at a") {
      try await simulation.move(to: "a", snapshot: snapshot)
    }
    try await simulation.move(to: "a")
    #expect(await simulation.trace.count { $0.contains("replace claims at a") } == 1)
    #expect(await simulation.problems == [])
    #expect(await simulation.record?.hasRestoredSnapshot(at: "a") == false)
    try await simulation.move(to: "a", snapshot: snapshot)
    #expect(await simulation.record?.hasRestoredSnapshot(at: "a") == true)
  }

  @Test("the primary site keeps running if the user declines the data loss of a failover to EKS")
  func declinedBackup() async {
    let simulation = await newSimulation(eks: "a")
    await interrupt(simulation, at: "approve the loss at a") { try await simulation.move(to: "a") }
    #expect(await simulation.servingSites == [SiteName.home])
  }
}
