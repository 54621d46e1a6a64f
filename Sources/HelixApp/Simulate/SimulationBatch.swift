import Foundation
package import HelixPlan
package import HelixRun

/// Many simulated runs of one plan, and what they come to.
package struct SimulationBatch {
  let setup: SimulationSetup
  /// Nil when every run draws its own.
  let faults: [SimulatedFault]?
  let parallelism: Int
  let seed: UInt64
  let runs: Int

  package init(
    setup: SimulationSetup, faults: [SimulatedFault]?, parallelism: Int, seed: UInt64, runs: Int
  ) {
    self.setup = setup
    self.faults = faults
    self.parallelism = parallelism
    self.seed = seed
    self.runs = runs
  }

  /// The whole of it; the story is the first run's that went wrong, or the one where the fewest
  /// voters were up.
  package var report: SimulationReport {
    var report = SimulationReport(runs: runs, seed: seed, steps: setup.graph.steps.count)
    var storySeed = seed
    var fewest = 1
    for number in 0..<runs {
      let seed = seed &+ UInt64(number)
      let result = play(seed, isTracing: false)
      if let voters = result.fewestVoters, voters.up - voters.of < fewest {
        fewest = voters.up - voters.of
        report.fewestVoters = .init(up: voters.up, of: voters.of)
        if report.violations.isEmpty { storySeed = seed }
      }
      let verdict = RunSummary.Verdict(of: result.ends.map(\.outcome))
      report.outcomes[verdict.rawValue, default: 0] += 1
      guard !result.violations.isEmpty else { continue }
      if report.violations.isEmpty { storySeed = seed }
      report.violations += result.violations.prefix(1).map { .init(seed: seed, text: $0) }
    }
    report.tell(play(storySeed, isTracing: true), seed: storySeed)
    return report
  }

  private func play(_ seed: UInt64, isTracing: Bool) -> Simulation.Result {
    var simulation = Simulation(
      setup, parallelism: parallelism, seed: seed, faults: faults, isTracing: isTracing)
    return simulation.run()
  }
}

/// What `simulate --json` prints.
package struct SimulationReport: Codable {
  package struct Voters: Codable {
    package var up: Int
    package var of: Int
  }

  package struct Violation: Codable {
    package var seed: UInt64
    package var text: String
  }

  package struct Moment: Codable {
    package var seconds: Double
    package var text: String
  }

  package struct End: Codable {
    package var step: StepID
    var title: String
    package var outcome: String
    package var reason: String?
  }

  /// One run described from beginning to end.
  package struct Story: Codable {
    package var seed: UInt64
    package var moments: [Moment] = []
    package var ends: [End] = []
  }

  var format = "helix-infra/simulation"
  package var runs: Int
  var seed: UInt64
  package var steps: Int
  /// How many runs ended in each way.
  package var outcomes: [String: Int] = [:]
  package var fewestVoters: Voters?
  package var violations: [Violation] = []
  package var story: Story

  init(runs: Int, seed: UInt64, steps: Int) {
    self.runs = runs
    self.seed = seed
    self.steps = steps
    story = Story(seed: seed)
  }

  mutating func tell(_ result: Simulation.Result, seed: UInt64) {
    story = Story(
      seed: seed,
      moments: result.story.map {
        Moment(seconds: Double($0.milliseconds) / 1000, text: $0.text)
      },
      ends: result.ends.map { step, outcome in
        End(
          step: step.id, title: step.title, outcome: outcome.name, reason: outcome.whyLeftUndone)
      })
  }
}

extension StepOutcome {
  fileprivate var whyLeftUndone: String? {
    switch self {
    case .failed(let why): why.reason ?? why.summary
    case .skipped(let blame): "\(blame) failed"
    case .done, .interrupted, .notBegun: nil
    }
  }
}
