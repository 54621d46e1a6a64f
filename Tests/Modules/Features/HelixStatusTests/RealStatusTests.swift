import Foundation
import HelixCluster
@testable import HelixK3s
@testable import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixStatus
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite(
  "status facts on a real API server", .serialized, RealAPI.required,
  .long)
struct RealStatusTests {
  @Test(
    "reads nodes, pods, UpgradePlans, Flux's objects and k3s's charts", arguments: RealAPI.versions)
  func readsClusterObjects(version: String) throws {
    let api = try RealAPI(version)
    #expect(try api.server.ask(ClusterAPIFacts.fact).conditions != nil)
    try populate(api)
    defer { _ = try? api.kubectl("delete node status-server status-agent") }
    try expectNodes(on: api)
    try expectObjects(on: api)
    try expectUpgradeWait(on: api)
    try breakResourceType(on: api)
    defer { _ = try? api.kubectl("delete crd buckets.source.toolkit.fluxcd.io --wait=false") }
    try expectObjects(on: api)
  }

  private func expectNodes(on api: RealAPI) throws {
    let marks = LiveLabelsAndTaints.fact(["status-agent": LabelsAndTaints()])
    let before = api.server.calls.count
    let answers = try api.server.ask(
      [NodeList.fact.request, marks.request].map { request in
        Fact(
          request.id.rawValue, command: request.program, batchScript: request.batchScript,
          redaction: request.redaction, parse: { $0 }, summary: \.output)
      })
    #expect(api.server.calls.count == before + 1)
    let nodes = try #require(try NodeList.fact.parse(answers[0])).nodes
    #expect(nodes["status-server"]?.isVoter == true && nodes["status-agent"]?.isCordoned == true)
    #expect(try marks.parse(answers[1])?["status-agent"]?.managedEntries.labels == ["zone": "a"])
  }

  private func expectObjects(on api: RealAPI) throws {
    let messages = try api.server.ask(ClusterAPIFacts.fact)
    let agent = try #require(messages.conditions?["status-agent"])
    #expect(agent.isCordoned && agent.message == "no network")
    #expect(agent.planHashes == [UpgradePlanObject.agentPlanName: "abc"])
    #expect(messages.conditions?["status-server"]?.isServer == true)
    #expect(
      messages.conditions?["status-server"]?.flannelAddresses.first == IPAddress("192.0.2.10"))
    #expect(messages.plans.filter { $0.namespace == api.namespace }.map(\.hash) == ["abc"])
    #expect(
      messages.pods?.pods.filter { $0.namespace == api.namespace }.map(\.reason)
        == ["CrashLoopBackOff"])
    let report = try #require(
      ComponentCauses(messages.components.filter { $0.namespace == api.namespace }).report)
    #expect(report.total == 7 && report.ready == 2)
    #expect(
      report.causes.map { "\($0.kind) \($0.name) \($0.state) \($0.holdsUp): \($0.message)" }
        .sorted() == [
          "FluxInstance flux suspended 0: done",
          "HelmChart blog failed 1: denied",
          "HelmChart shop working 0: its installer was restarted 4 times",
          "HelmRelease shop failed 0: invalid: values",
        ])
  }

  private func expectUpgradeWait(on api: RealAPI) throws {
    let wait = UpgradeScripts(plan: try upgradePlan()).untilDone("status-agent")
    let script = wait.script.replacing(ControllerObjects.namespace, with: api.namespace)
    let done = try api.server.perform(script, stopping: false)
    #expect(done.status == 0 && done.output.contains("label abc, cordoned=true"), "\(done.all)")
    try api.kubectl("annotate node status-agent helix.infra/before-upgrade=open")
    #expect(try api.server.perform(script, stopping: false).status == 1)
  }

  private func populate(_ api: RealAPI) throws {
    try api.createCRD("HelmRepository", "helmrepositories", "source.toolkit.fluxcd.io")
    try api.createCRD("HelmChart", "helmcharts", "source.toolkit.fluxcd.io")
    try api.createCRD("HelmRelease", "helmreleases", "helm.toolkit.fluxcd.io", ["v2"])
    try api.createCRD("HelmChart", "helmcharts", "helm.cattle.io")
    try api.createCRD("FluxInstance", "fluxinstances", "fluxcd.controlplane.io")
    try api.createCRD("Plan", "plans", "upgrade.cattle.io")
    let file = fixtureDirectory(of: "HelixStatusTests").appending(
      path: "status-objects/objects.yaml")
    let objects = try String(contentsOf: file, encoding: .utf8)
      .replacing("NAMESPACE", with: api.namespace)
      .replacing("PLAN", with: UpgradePlanObject.agentPlanName)
    try api.kubectl("create -f -", input: objects)
    let status = """
      {"status":{"phase":"Running","containerStatuses":[{"name":"helm","restartCount":4,\
      "state":{"waiting":{"reason":"CrashLoopBackOff"}},\
      "lastState":{"terminated":{"exitCode":1,"finishedAt":"2025-01-01T00:00:00Z"}}}]}}
      """
    try api.kubectl("patch pod installer --subresource=status --type=merge -p '\(status)'")
  }

  /// Makes list requests for Buckets fail by configuring an unreachable conversion webhook.
  private func breakResourceType(on api: RealAPI) throws {
    let type = "buckets.source.toolkit.fluxcd.io"
    try api.createCRD("Bucket", "buckets", "source.toolkit.fluxcd.io", ["v1beta2", "v1"])
    try api.kubectl(
      "create -f -",
      input: "apiVersion: source.toolkit.fluxcd.io/v1beta2\nkind: Bucket\nmetadata: {name: a}")
    let conversion = """
      {"spec":{"conversion":{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],\
      "clientConfig":{"url":"https://127.0.0.1:1"}}}}}
      """
    try api.kubectl("patch crd \(type) --type=merge -p '\(conversion)'")
    try #require(
      try pollBlocking { try api.attempt("kubectl get \(type)").errors.contains("webhook") })
  }

  private func upgradePlan() throws -> UpgradePlanObject {
    let location = HelixModel.SourceLocation(file: "inventory/cluster.yaml", line: 1, column: 1)
    return UpgradePlanObject(
      role: .agent, target: .release(try #require(K3sVersion("v1.29.4+k3s1"))),
      spec: UpgradeSpec.PlanSpec(location: location), registry: nil, release: nil, taints: [])
  }
}
