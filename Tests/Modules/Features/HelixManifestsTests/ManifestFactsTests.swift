@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("reading manifests on one server")
struct ManifestFactsTests {
  private func cluster(first profile: String) throws -> K3sCaseCluster {
    var cluster = try K3sCaseCluster(
      "server master-1 \(profile)\nserver master-2 server\nserver master-3 server")
    cluster.objects = [try WaitCase.manifest("v1 ConfigMap")]
    return cluster
  }

  /// Returns only the manifests role, so that no object waits for a server's changes.
  private func desired(_ cluster: K3sCaseCluster) throws -> DesiredState {
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-2"], location: cluster.placeholderLocation)
    let resources = try ManifestsRole.resources(for: call, inventory: cluster.inventory)
    return DesiredState(stages: [Stage(title: "objects", items: [Stage.Item(resources: resources)])]
    )
  }

  @Test(
    "asks only the first running server",
    arguments: [("server", "master-1"), ("silent", "master-2"), ("stopped-server", "master-2")])
  func oneServer(profile: String, expected: String) throws {
    let cluster = try cluster(first: profile)
    let observation = try cluster.observation { _, _ in nil }
    for id: FactID in ["object:configmap/shop/web", "applied-objects", "phases"] {
      let asked = observation.hosts.keys.filter { observation.answer(id, on: $0) != nil }
      #expect(asked == [HostName(expected)])
    }
    let plan = try Planner.plan(
      desired(cluster), observation: observation, fingerprints: PlainFingerprints())
    #expect(plan.graph.steps.map(\.host?.rawValue) == [expected, expected])
  }

  @Test("a server that is too slow stays reachable, and the error names the facts")
  func slowServer() throws {
    var cluster = try cluster(first: "server")
    let desired = try desired(cluster)
    cluster.objects = nil
    var observation = try cluster.observation { _, _ in nil }
    #expect(observation.answer("phases", on: "master-1") == nil)
    let requests = desired.followUpFacts(observation, fingerprints: PlainFingerprints())
    observation.addFollowUp(
      Observation(hosts: ["master-1": .unreachable(Diagnostic("timed out"))]), to: requests)
    #expect(observation.unreachableReason(of: "master-1") == nil)
    let plan = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprints())
    #expect(
      plan.refusals.map(\.summary) == [
        "failed to read facts (applied-objects, phases, object): timed out"
      ])
  }

  @Test("a dry run that times out defers its objects without a bisection")
  func timeout() throws {
    let kubectl = try FakeKubectl { root in
      "#!/bin/sh\necho call >>\(root)/calls\ncase $* in *--dry-run*) echo Warning: a >&2; exit 124 ;; esac"
    }
    var cluster = try cluster(first: "server")
    cluster.objects?.append(try WaitCase.manifest("v1 Service"))
    let objects: [ClusterObject] = try desired(cluster).resources.compactMap {
      $0 as? ClusterObject
    }
    let message = "kubectl timed out after 60 s"
    let answers = try kubectl.ask(objects.map(LiveObject.fact))
    #expect(Set(answers) == [.refused(live: nil, message: message)])
    #expect(kubectl.calls.count == 3)
    let failure = ApplyFailure(object: objects[0], live: nil, message: message, server: "master-1")
    guard case .deferred = failure.outcome else { throw Diagnostic("not deferred") }
  }
}
