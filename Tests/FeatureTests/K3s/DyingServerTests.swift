import HelixModel
import HelixPlan
import HelixRun
import Testing

/// Real plans, and a server that goes away at each of their steps.
@Suite("a server fails during a run")
struct DyingServerTests {
  struct Death: CustomTestStringConvertible, Sendable {
    let plan: String
    let kind: SimulatedFault.Kind
    var testDescription: String { "\(kind.rawValue) in \(plan)" }
  }

  static let deaths = [
    "config-change-one-by-one", "upgrade", "ssh-upgrade-drained",
  ].flatMap { plan in
    [SimulatedFault.Kind.voterDies, .reboot, .lost].map { Death(plan: plan, kind: $0) }
  }

  @Test(
    "no voter is stopped while another is down, and a run that cannot go on says why",
    arguments: deaths)
  func everyPoint(death: Death) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == death.plan })
    let setup = SimulationSetup(try planCluster(fixture.cluster, fixture.observation()))
    let servers = fixture.cluster.hosts.filter(\.isServer).map(\.name)
    var (ended, stopped, refused) = (0, 0, 0)
    for step in setup.graph.steps {
      for host in servers {
        for seed in 1...3 as ClosedRange<UInt64> {
          var simulation = Simulation(
            setup, parallelism: 10, seed: seed,
            faults: [SimulatedFault(death.kind, host: host, step: step.id)])
          let result = simulation.run()
          #expect(result.violations == [], "\(host) at \(step.id), seed \(seed)")
          if result.ends.allSatisfy({ $0.outcome == .done }) { ended += 1 } else { stopped += 1 }
          for case (_, .failed(let why)) in result.ends
          where why.reason?.contains("quorum") ?? false {
            refused += 1
          }
        }
      }
    }
    // One that comes back, after a few minutes at most, is waited for; one that is gone is not.
    #expect(ended > 0, "\(stopped) stopped")
    #expect(death.kind == .reboot || refused > 0, "\(ended) ended, \(stopped) stopped")
  }
}
