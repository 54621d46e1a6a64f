import HelixModel
import HelixPlan
import HelixRun
@testable import ResourceTestSupport
import Testing

/// Simulates a server failure at each step of real plans.
@Suite("server failures during a run")
struct SimulatedServerFailureTests {
  struct FailureCase: CustomTestStringConvertible, Sendable {
    let plan: String
    let kind: SimulatedFault.Kind
    var testDescription: String { "\(kind.rawValue) in \(plan)" }
  }

  static let failures = [
    "config-change-rolling-restart", "upgrade", "ssh-upgrade-drained",
  ].flatMap { plan in
    [SimulatedFault.Kind.voterDies, .reboot, .lost].map { FailureCase(plan: plan, kind: $0) }
  }

  @Test(
    "never stops a voting member while another voting member is down",
    arguments: failures)
  func failureAtEveryStep(failure: FailureCase) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == failure.plan })
    let setup = SimulationSetup(try planCluster(fixture.cluster, fixture.observation()))
    let servers = fixture.cluster.hosts.filter(\.isServer).map(\.name)
    var (completed, stopped, refused) = (0, 0, 0)
    for step in setup.graph.steps {
      for host in servers {
        for seed in 1...3 as ClosedRange<UInt64> {
          var simulation = Simulation(
            setup, parallelism: 10, seed: seed,
            faults: [SimulatedFault(failure.kind, host: host, step: step.id)])
          let result = simulation.run()
          #expect(result.violations == [], "\(host) at \(step.id), seed \(seed)")
          if result.outcomes.allSatisfy({ $0.outcome == .done }) {
            completed += 1
          } else {
            stopped += 1
          }
          for case (_, .failed(let diagnostic)) in result.outcomes
          where diagnostic.reason?.contains("quorum") ?? false {
            refused += 1
          }
        }
      }
    }
    // A run waits a few minutes for a rebooting server, but stops if the server stays down.
    #expect(completed > 0, "\(stopped) stopped")
    #expect(failure.kind == .reboot || refused > 0, "\(completed) completed, \(stopped) stopped")
  }
}
