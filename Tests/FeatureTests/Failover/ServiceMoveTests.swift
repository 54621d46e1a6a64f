import HelixModel
import TestSupport
import Testing

@testable import HelixFailover

@Suite("ECS services beside the cluster")
struct ServiceMoveTests {
  /// An ECS target and its DNS record, with operators who crash and overtake each other between steps.
  private actor Target {
    struct Crash: Error {}

    private var random: SeededGenerator
    private var state = ECSState()
    private(set) var hasTraffic = false
    private(set) var story: [String] = []
    private(set) var isBroken = false
    private var runs = 0
    private var isNested = false
    private var isCalm = false

    init(seed: Int) { random = SeededGenerator(seed: UInt64(seed)) }

    var isRunning: Bool { state.tasks > 0 }
    var mayServe: Bool { state.mayServe }

    func calm() { isCalm = true }

    private func happens(_ percent: Int) -> Bool {
      !isCalm && Int.random(in: 0..<100, using: &random) < percent
    }

    func run(_ command: FailoverNotice.ServiceCommand? = nil) async {
      let commands: [FailoverNotice.ServiceCommand] = [.failover, .failback, .drill]
      let command = command ?? commands[Int.random(in: 0..<3, using: &random)]
      runs += 1
      try? await ServiceMove(Run(target: self, claim: "\(command.rawValue) \(runs)")).run(command)
    }

    func step(_ title: String, by claim: String) async throws {
      if !isNested, happens(20) {
        isNested = true
        await run()
        isNested = false
      }
      if happens(10) { throw Crash() }
      guard title == "claim" ? !(claim.hasPrefix("drill") && state.mayServe) : state.use == claim
      else { throw Crash() }
      story.append("\(claim): \(title)")
      switch title {
      case "claim": state.use = claim
      case "start": state.sizes = ["page": 1]
      case "stop": (state.sizes, state.use) = ([:], nil)
      case "to services", "to cluster": hasTraffic = title == "to services"
      default: break
      }
      if hasTraffic, !isRunning { isBroken = true }
    }
  }

  private struct Run: TargetServices {
    let target: Target
    let claim: String

    func mayServe() async throws -> Bool { await target.mayServe }
    func claim(for command: FailoverNotice.ServiceCommand) async throws {
      try await target.step("claim", by: claim)
    }
    func start() async throws { try await target.step("start", by: claim) }
    func check() async throws { try await target.step("check", by: claim) }
    func switchToServices() async throws { try await target.step("to services", by: claim) }
    func switchToCluster() async throws { try await target.step("to cluster", by: claim) }
    func stop(passedDrill: Bool) async throws { try await target.step("stop", by: claim) }
  }

  @Test(
    "no order of operators and crashes leaves traffic at stopped services",
    arguments: 0..<tries(400))
  func anyOrder(_ seed: Int) async {
    let target = Target(seed: seed)
    for _ in 0..<8 { await target.run() }
    await target.calm()
    var states: [[Bool]] = []
    for command in [FailoverNotice.ServiceCommand.failover, .drill, .failback, .drill] {
      await target.run(command)
      states.append([await target.isRunning, await target.hasTraffic])
    }
    let (isBroken, story) = (await target.isBroken, await target.story)
    #expect(!isBroken, "\(story.joined(separator: "\n"))")
    #expect(states == [[true, true], [true, true], [false, false], [false, false]])
  }
}
