import Foundation
@testable import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("plans for phases with Flux objects")
struct FluxPhaseTests {
  private func object(_ identity: String, _ body: String = "{}") throws -> ManifestObject {
    var object = try #require(AppliedObjects.object(identity))
    object.body = try #require(try JSONReader.read(body).mapping)
    return object
  }

  private func oncePhase(_ objects: [ManifestObject]) -> ManifestPhase {
    var phase = ManifestPhase(name: "flux", objects: objects)
    phase.isAppliedOnce = true
    return phase
  }

  /// Plans the role; `answers` has the outputs of facts that differ from those of an empty cluster.
  private func makePlan(_ phases: [ManifestPhase], _ answers: [String: String] = [:]) throws -> Plan
  {
    var cluster = try K3sCaseCluster("server master-1 server")
    cluster.objects = phases.flatMap(\.objects)
    let all = ["applied-objects": "", "phases": "", "object": "absent"].merging(answers) { $1 }
    let observation = try cluster.observation { _, fact in all["\(fact)"].map { "\($0)\nwhole\n" } }
    var inventory = cluster.inventory
    inventory.cluster?.manifests?.phases = phases
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    let item = Stage.Item(resources: try ManifestsRole.resources(for: call, inventory: inventory))
    return try Planner.plan(
      DesiredState(stages: [Stage(title: "objects", items: [item])]), observation: observation,
      fingerprints: PlainFingerprints())
  }

  private func timeouts(in plan: Plan) -> Set<Int> {
    Set(
      plan.graph.steps.flatMap(\.instructions).compactMap { instruction -> Int? in
        if case .wait(let wait) = instruction { wait.timeout } else { nil }
      })
  }

  @Test(
    "only awaits the objects that Flux has applied in an unfinished once phase",
    arguments: ["Apply", "Update"], [true, false])
  func appliedByFlux(operation: String, isOnce: Bool) throws {
    var secret = try object("v1 Secret a git")
    secret.secret = SecretManifest(namespace: "a", name: "git", data: [], location: secret.location)
    var phase = oncePhase([secret, try object("apps/v1 Deployment a controller")])
    phase.isAppliedOnce = isOnce
    let managers =
      #"[{"manager":"helix-infra","operation":"Apply"},"#
      + #"{"manager":"kustomize-controller","operation":"\#(operation)"}]"#
    let plan = try makePlan(
      [phase],
      [
        "secret": "type Opaque\nmanagers \(managers)",
        "object": "live\n{\"metadata\":{\"managedFields\":\(managers)}}\nrefused\nconflict",
      ])
    let isResumed = isOnce && operation == "Apply"
    let skipped = plan.changes.filter { $0.reason == "object was handed over to Flux" }
    #expect(skipped.count == (isResumed ? 2 : 0))
    #expect(timeouts(in: plan).contains(phase.timeout) == isResumed)
  }

  @Test("releases a handed-over object once, even if it has left the manifests")
  func release() throws {
    let key = "configmap__a__b"
    let applied = "entry \(key) v1 ConfigMap a b\nstale \(key) ours"
    let first = try makePlan([], ["applied-objects": applied, "phases": "left \(key)"])
    #expect(
      first.pendingChanges.map(\.fields) == [
        [FieldChange("released object", after: "ConfigMap a/b")]
      ])
    let next = try makePlan(
      [], ["applied-objects": applied, "phases": "left \(key)\nreleased \(key)"])
    #expect(next.pendingChanges.isEmpty)
  }

  @Test("does not read an object that was handed over")
  func skipsQuery() throws {
    var cluster = try K3sCaseCluster("server master-1 server\nphase flux 1 once")
    cluster.objects = [try object("v1 ConfigMap a b")]
    let resources = Array(try cluster.desired(hosts: ["master-1"]).resources)
    let facts = resources.compactMap { $0 as? ClusterObject }.map(LiveObject.fact)
    let kubectl = try FakeKubectl()
    try kubectl.answer(
      "states", #"record helix-infra-phases {"left.1":"configmap__a__b","ready.flux":"flux"}"#)
    #expect(try kubectl.ask(facts) == [.same(unfinished: nil)])
    #expect(kubectl.calls.count == 1)
  }

  @Test("applies a Flux object after its source and its dependencies, and tolerates a cycle")
  func order() throws {
    let type = "kustomize.toolkit.fluxcd.io/v1 Kustomization"
    let source = #""sourceRef":{"kind":"GitRepository","name":"repo","namespace":"b"}"#
    let objects = [
      try object("\(type) a apps", #"{"spec":{\#(source),"dependsOn":[{"name":"infra"}]}}"#),
      try object("\(type) a infra", #"{"spec":{\#(source),"dependsOn":[{"name":"apps"}]}}"#),
      try object(
        "helm.toolkit.fluxcd.io/v2 HelmRelease a web", #"{"spec":{"chart":{"spec":{\#(source)}}}}"#),
      try object("source.toolkit.fluxcd.io/v1 GitRepository b repo"),
    ]
    let order = ApplyOrder(objects)
    #expect(order.objects.map(\.name) == ["repo", "infra", "apps", "web"])
    let (infra, repo) = (
      ClusterObject.address(of: objects[1]), ClusterObject.address(of: objects[3])
    )
    #expect(objects.map(order.prerequisites) == [[repo, infra], [repo], [repo], []])
  }

  @Test("applies a GitRepository after those that it includes")
  func includeOrder() throws {
    let type = "source.toolkit.fluxcd.io/v1 GitRepository"
    let objects = [
      try object("\(type) a apps", #"{"spec":{"include":[{"repository":{"name":"base"}}]}}"#),
      try object("\(type) a base"),
    ]
    #expect(ApplyOrder(objects).objects.map(\.name) == ["base", "apps"])
  }

  private func planRelease(
    from old: String = #"{"releaseName":"pg"}"#, to new: String = "{}", _ volumes: [ListedVolume]
  ) throws -> Plan {
    let type = "helm.toolkit.fluxcd.io/v2 HelmRelease"
    let (live, after) = (WaitCase.json(type, spec: old), WaitCase.json(type, spec: new))
    return try makePlan(
      [ManifestPhase(name: "apps", objects: [try WaitCase.manifest(type, spec: new)])],
      ["object": "live\n\(live)\nafter\n\(after)", "release-volumes": ListedVolume.answer(volumes)])
  }

  @Test("names the claims that a renamed release leaves behind")
  func strandedClaims() throws {
    let plan = try planRelease([
      ListedVolume("shop/data-pg-0", owners: [.instance: "pg"]),
      ListedVolume("blog/other", owners: [.instance: "pg"]),
    ])
    let disruption = plan.changes.compactMap(\.disruption).joined()
    #expect(disruption.contains("can strand the data of claim shop/data-pg-0"))
    #expect(!disruption.contains("blog/other"))
  }

  @Test("a saved plan depends on the reclaim policies of a release's claims, not on other claims")
  func savedReinstall() throws {
    func facts(_ policy: String, _ others: ListedVolume...) throws -> [String] {
      let volume = ListedVolume("shop/data", [.reclaimPolicy: policy], owners: [.release: "pg"])
      return try planRelease([volume] + others).changes.flatMap(\.usedFacts).map(\.summary)
    }
    #expect(try facts("Retain") != facts("Delete"))
    #expect(try facts("Retain") == facts("Retain", ListedVolume("shop/other")))
  }

  @Test(
    "names the claims of a release that Flux would uninstall",
    arguments: [
      ("web", #""targetNamespace":"shop""#, true), ("web", #""releaseName":"site""#, true),
      ("web", #""storageNamespace":"flux""#, true), ("other", #""interval":"1h""#, true),
      ("web", #""targetNamespace":"blog","releaseName":"web""#, true),
      ("web", #""targetNamespace":"shop","storageNamespace":"shop","releaseName":"web""#, false),
      ("other", #""upgrade":{"chartNameChangeStrategy":"InPlaceUpdate"}"#, false),
      ("web", #""interval":"1h""#, false),
    ])
  func reinstall(chart: String, fields: String, isUninstalled: Bool) throws {
    let plan = try planRelease(
      from: #"{"chart":{"spec":{"chart":"web"}}}"#,
      to: #"{"chart":{"spec":{"chart":"\#(chart)"}},\#(fields)}"#,
      [ListedVolume("shop/data", owners: [.release: "web"]), ListedVolume("shop/other")])
    let disruption = plan.changes.compactMap(\.disruption).joined()
    #expect(disruption.contains("uninstall") == isUninstalled)
    #expect(disruption.contains("can delete the data of claim shop/data") == isUninstalled)
    #expect(!disruption.contains("shop/other"))
  }

  @Test(
    "shows what flux-operator deletes with a pruned object",
    arguments: [("ResourceSet", "every object"), ("FluxInstance", "uninstall Flux")])
  func prunedOperatorObject(kind: String, effect: String) throws {
    let identity = "fluxcd.controlplane.io/v1 \(kind) a b"
    let key = AppliedObjects.key(of: try object(identity))
    let plan = try makePlan([], ["applied-objects": "entry \(key) \(identity)\nstale \(key) ours"])
    let removal = try #require(plan.changes.first { $0.action == .delete })
    #expect(removal.disruption?.contains(effect) == true)
  }

  @Test("a timeout of five minutes overrides that of the phase")
  func timeout() throws {
    let body = #"{"metadata":{"annotations":{"helix.infra/timeout":"5m"}}}"#
    var phase = oncePhase([try object("apps/v1 Deployment a web", body)])
    phase.timeout = 20
    let plan = try makePlan([phase])
    #expect(timeouts(in: plan) == [300])
    #expect(try #require(plan.graph.steps.last).timeout > 300)
  }

  @Test("does not treat Flux's HelmChart as that of k3s")
  func fluxChart() throws {
    let chart = try object("source.toolkit.fluxcd.io/v1 HelmChart a web", #"{"spec":{}}"#)
    let plan = try makePlan([oncePhase([chart])], ["helm-releases": "release a/web deployed"])
    #expect(
      plan.changes.first { $0.address == ClusterObject.address(of: chart) }?.action == .create)
    let kubectl = try FakeKubectl()
    _ = try kubectl.perform(try #require(PhaseRecord.markReady("flux", leaving: [chart]).script))
    #expect(!kubectl.calls.isEmpty && !kubectl.calls.contains { $0.contains("helm.cattle.io") })
  }

  @Test(
    "a failed build defers only its phase, and nothing is pruned or untracked",
    arguments: [true, false], [true, false])
  func failedBuild(isOnce: Bool, isReady: Bool) throws {
    var phase = oncePhase([try object("v1 ConfigMap a sibling")])
    phase.isAppliedOnce = isOnce
    phase.unbuilt = [
      UnbuiltKustomization(
        directory: "m",
        error: Diagnostic("offline", reason: "git fetch https://me:hunter2@example.org/base"),
        secrets: [])
    ]
    let later = ManifestPhase(name: "apps", objects: [try object("example.org/v1 Till - later")])
    let applied = """
      entry configmap__a__built v1 ConfigMap a built
      stale configmap__a__built ours
      entry job.batch__a__once batch/v1 Job a once
      stale job.batch__a__once gone
      """
    let phases = "done job.batch__a__once 1" + (isReady ? "\nready flux" : "")
    let plan = try makePlan([phase, later], ["applied-objects": applied, "phases": phases])
    let expected = isReady ? ["cluster/object:till.example.org/later", "cluster/phase:apps"] : []
    #expect(plan.pendingChanges.map(\.address.description) == expected)
    let isSkipped = isOnce && isReady
    #expect(
      plan.deferred.first?.address.description == (isSkipped ? nil : "cluster/kustomization:m"))
    #expect(plan.warnings.contains { $0.summary.hasPrefix("offline") } == isSkipped)
    #expect(!String(decoding: try JSONEncoder().encode(plan), as: UTF8.self).contains("hunter2"))
  }
}
