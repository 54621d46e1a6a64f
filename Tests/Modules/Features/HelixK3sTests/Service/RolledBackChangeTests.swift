@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("unattended plans after a rollback")
struct RolledBackChangeTests {
  @Test(
    "deferring a restart also defers its hooks and drain",
    arguments: ["hooks-around-agents", "hooks-around-an-upgrade", "ssh-upgrade-drained"])
  func defersHooks(_ name: String) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    let desired = try fixture.cluster.desired(hosts: fixture.cluster.hosts.map(\.name))
    var observation = try fixture.observation()
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    let restarts = try planCluster(fixture.cluster, observation).graph.steps
      .filter { $0.id.name == "restart" }
    #expect(restarts.count > 1)
    for restart in restarts {
      let next = try Planner.plan(
        desired, observation: recordingRollback(restart, in: observation),
        fingerprints: PlainFingerprints(), approval: .unattended)
      let deferred = next.deferred.map(\.address).filter { $0.kind == K3sService.kind }
      #expect(deferred.contains(restart.id.address))
      let hosts = Set(deferred.map(\.host))
      let kinds = [BeforeHook.kind, AfterHook.kind, K3sDrain.kind, K3sUncordon.kind]
      let orphans = next.pendingChanges.map(\.address).filter {
        hosts.contains($0.host) && kinds.contains($0.kind)
      }
      #expect(orphans == [])
    }
  }

  /// Adds the record that the restart script writes on its host after a rollback.
  private func recordingRollback(_ restart: Step, in observation: Observation) throws -> Observation
  {
    let script = restart.instructions.compactMap(\.script).joined()
    let digest = try #require(script.firstMatch(of: /\ndigest=(\w+)\n/)).1
    let host = try #require(restart.host)
    guard case .answered(var answers)? = observation.hosts[host] else {
      throw Diagnostic("\(host) has no answers")
    }
    let state = try #require(answers["k3s-state"]).output
    answers["k3s-state"] = FactAnswer(status: 0, output: state + "taken-back \(digest)\n")
    var observation = observation
    observation.hosts[host] = .answered(answers)
    return observation
  }
}
