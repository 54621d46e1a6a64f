import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("simulated runs")
struct SimulationTests {
  @Test(
    "random runs never violate a safety rule",
    arguments: 0..<tries(20))
  func invariants(batch: Int) {
    for number in 0..<1000 {
      let seed = UInt64(batch * 1000 + number)
      var random = SplitMix64(seed: seed)
      let setup = RandomSetup.make(&random)
      var simulation = Simulation(
        setup, parallelism: random.number(1...16), seed: seed)
      let result = simulation.run()
      guard result.violations.isEmpty else {
        Issue.record("seed \(seed): \(result.violations.joined(separator: "; "))")
        return
      }
    }
  }

  @Test(
    "without faults, an accepted plan never fails for lack of quorum",
    arguments: 0..<tries(5))
  func acceptedPlansKeepQuorum(batch: Int) throws {
    var (passed, refused) = (0, 0)
    for number in 0..<1000 {
      let seed = UInt64(batch * 1000 + number)
      var random = SplitMix64(seed: seed)
      let setup = RandomSetup.make(&random, timeoutSeconds: 600)
      // Skip clusters without quorum, where the health of the members is unknown.
      let cluster = SimulatedCluster(setup)
      guard cluster.voterCount == 0 || cluster.runningVoterCount >= cluster.majority else {
        continue
      }
      var votes = QuorumTracker(servers: try #require(setup.quorum).servers)
      votes.record(cluster.etcdStatuses(at: 0), at: .zero)
      let refusals = Set(QuorumForecast(setup.graph, votes: votes).refusals.map(\.step.id))
      if refusals.isEmpty { passed += 1 } else { refused += 1 }
      var simulation = Simulation(
        setup, parallelism: random.number(1...16), seed: seed, faults: [])
      let result = simulation.run()
      let isDone = result.outcomes.allSatisfy { $0.outcome == .done }
      let isRefused = result.outcomes.allSatisfy {
        $0.outcome != .done || !refusals.contains($0.step.id)
      }
      guard result.violations.isEmpty, isDone || !refusals.isEmpty,
        isRefused || !setup.hasOnlyHardDependencies
      else {
        let ends = result.outcomes.map { "\($0.step.id) \($0.outcome.name)" }.joined(
          separator: ", ")
        Issue.record("seed \(seed), refused \(refusals.sorted()): \(ends)")
        return
      }
    }
    #expect(passed > 500 && refused > 20, "\(passed) passed, \(refused) refused")
  }

  @Test("the same seed produces the same simulated run", arguments: 0..<50)
  func sameSeed(seed: UInt64) {
    let simulate = {
      var random = SplitMix64(seed: seed)
      let setup = RandomSetup.make(&random)
      var simulation = Simulation(setup, parallelism: 4, seed: seed, isTracing: true)
      return (setup.graph.steps.isEmpty, simulation.run().trace)
    }
    let (hasNothingToDo, trace) = simulate()
    #expect(hasNothingToDo || !trace.isEmpty)
    #expect(simulate().1 == trace)
  }

  @Test("restarts no further servers after a step leaves a member down")
  func brokenVoter() throws {
    let steps = (1...3).map { number in
      Step(
        StepID(ResourceAddress(host: HostName("server-\(number)"), kind: "test"), "restart"),
        title: "restart \(number)", host: HostName("server-\(number)"), instructions: [],
        quorumCost: .voter(HostName("server-\(number)")))
    }
    let quorum = QuorumCheck(
      servers: steps.map { .init(host: $0.host ?? "", node: $0.host?.rawValue ?? "") }, script: "")
    let setup = SimulationSetup(try StepGraph(steps), quorum: quorum, additions: [])
    var simulation = Simulation(
      setup, parallelism: 10, seed: 7, faults: [SimulatedFault(.broken, step: steps[0].id)],
      isTracing: true)
    let result = simulation.run()
    #expect(result.violations == [])
    #expect(result.outcomes.map(\.outcome.name) == ["failed", "failed", "failed"])
    #expect(result.fewestVoters?.up == 2)
    #expect(result.trace.contains { $0.text.contains("quorum requires 2") })
  }
}

extension SimulationSetup {
  /// Whether all dependencies use `after` rather than `follows`.
  ///
  /// With `follows`, a step could run after a refused step and recover a member.
  fileprivate var hasOnlyHardDependencies: Bool {
    graph.steps.allSatisfy { $0.follows.isEmpty }
  }
}
