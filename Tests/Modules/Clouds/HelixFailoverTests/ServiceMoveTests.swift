@testable import HelixAWS
import HelixModel
import TestSupport
import Testing

@testable import HelixFailover

@Suite("failover of ECS services")
struct ServiceMoveTests {
  /// A simulated ECS target and its DNS record, where runs crash or interleave between steps.
  private actor Target {
    struct Crash: Error {}

    private var random: SeededGenerator
    private var state = ECSState()
    private(set) var hasTraffic = false
    private(set) var trace: [String] = []
    private(set) var hasRoutedToStoppedServices = false
    private var hasDeadline = false
    private var runs = 0
    private var isNested = false
    private var areFaultsDisabled = false

    init(seed: Int) { random = SeededGenerator(seed: UInt64(seed)) }

    var isRunning: Bool { state.totalTaskCount > 0 }
    var mayServe: Bool { state.mayServe }

    func disableFaults() { areFaultsDisabled = true }

    private func chance(percent: Int) -> Bool {
      !areFaultsDisabled && Int.random(in: 0..<100, using: &random) < percent
    }

    func run(_ command: FailoverNotice.ServiceCommand? = nil) async {
      let commands: [FailoverNotice.ServiceCommand] = [.failover, .failback, .drill]
      let command = command ?? commands[Int.random(in: 0..<3, using: &random)]
      runs += 1
      try? await ServiceMove(Run(target: self, claim: "\(command.rawValue) \(runs)")).run(command)
    }

    func step(_ title: String, by claim: String) async throws {
      if !isNested, chance(percent: 20) {
        isNested = true
        await run()
        isNested = false
      }
      if hasDeadline, chance(percent: 20) { state.desiredTaskCounts = [:] }
      if chance(percent: 10) { throw Crash() }
      guard title == "claim" ? !(claim.hasPrefix("drill") && state.mayServe) : state.usage == claim
      else { throw Crash() }
      trace.append("\(claim): \(title)")
      switch title {
      case "claim": state.usage = claim
      case "start": state.desiredTaskCounts = ["page": 1]
      case "set deadline", "remove deadline": hasDeadline = title == "set deadline"
      case "stop": (state.desiredTaskCounts, state.usage, hasDeadline) = ([:], nil, false)
      case "to services", "to cluster": hasTraffic = title == "to services"
      default: break
      }
      if hasTraffic, !isRunning || hasDeadline { hasRoutedToStoppedServices = true }
    }
  }

  private struct Run: TargetServices {
    let target: Target
    let claim: String

    func mayServe() async throws -> Bool { await target.mayServe }
    func claim(for command: FailoverNotice.ServiceCommand) async throws {
      try await target.step("claim", by: claim)
    }
    func setDeadline() async throws { try await target.step("set deadline", by: claim) }
    func removeDeadline() async throws { try await target.step("remove deadline", by: claim) }
    func start() async throws { try await target.step("start", by: claim) }
    func check() async throws { try await target.step("check", by: claim) }
    func switchToServices() async throws { try await target.step("to services", by: claim) }
    func switchToCluster() async throws { try await target.step("to cluster", by: claim) }
    func stop(passedDrill: Bool) async throws { try await target.step("stop", by: claim) }
  }

  @Test(
    "never routes traffic to stopped services after random commands and crashes",
    arguments: 0..<tries(400))
  func randomSequence(_ seed: Int) async {
    let target = Target(seed: seed)
    for _ in 0..<8 { await target.run() }
    await target.disableFaults()
    var states: [[Bool]] = []
    for command in [FailoverNotice.ServiceCommand.failover, .drill, .failback, .drill] {
      await target.run(command)
      states.append([await target.isRunning, await target.hasTraffic])
    }
    let (isBroken, trace) = (await target.hasRoutedToStoppedServices, await target.trace)
    #expect(!isBroken, "\(trace.joined(separator: "\n"))")
    #expect(states == [[true, true], [true, true], [false, false], [false, false]])
  }
}
