import Testing

@testable import HelixFailover

@Suite("the power of pool machines in a failover and failback")
struct MovePoolTests {
  private let simulation = MoveSimulation(seed: 1, restoresVolumes: true, eks: "b")

  @Test("machines stop after the restore at EKS, and start while the primary site is paused")
  func roundTrip() async throws {
    await simulation.disableFaults()
    try await simulation.move(to: "b")
    try await simulation.move(to: .home)
    let expected: [String] = [
      "restore volumes at b", "power off the pool", "switch traffic to b", "pause home",
      "power on the pool", "join home", "restore volumes at home",
    ]
    let trace: [String] = await simulation.trace
    let steps: [String] = trace.compactMap { line in expected.first { line.hasSuffix($0) } }
    #expect(steps == expected)
    #expect(await simulation.pool.keepsNodes)
    #expect(await simulation.problems == [])
  }

  @Test("a resumed failback starts the machines", arguments: [false, true])
  func resumedFailback(discardsTarget: Bool) async throws {
    await simulation.disableFaults(failing: "start home")
    try await simulation.move(to: "b")
    await #expect(throws: MoveSimulation.Refusal.self) {
      try await simulation.move(to: .home, discardsTarget: discardsTarget)
    }
    #expect(await simulation.pool.isPoweredOn == false)
    await simulation.disableFaults()
    try await simulation.move(to: .home)
    let pool = await simulation.pool
    #expect(pool.isPoweredOn && pool.keepsNodes)
  }

  @Test("a failover to EC2 and its failback power no machine off or on")
  func ec2() async throws {
    await simulation.disableFaults()
    try await simulation.move(to: "a")
    try await simulation.move(to: .home)
    let trace: [String] = await simulation.trace
    #expect(trace.allSatisfy { !$0.hasSuffix("the pool") })
    #expect(await simulation.pool.keepsNodes == false)
  }

  @Test("a failback that discards an EC2 target starts the machines")
  func discardedTarget() async throws {
    await simulation.disableFaults()
    try await simulation.move(to: "a")
    await simulation.stopPool()
    try await simulation.move(to: .home, discardsTarget: true)
    #expect(await simulation.pool.isPoweredOn)
  }
}
