import HelixCluster
import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

extension RealObjectsTests {
  private static func configMap(named name: String, field: String = "data") -> String {
    manifest("v1 ConfigMap", name, #""\#(field)":{"a":"1"}"#)
  }

  /// Plans the whole role, with one phase that is named after the test's namespace.
  private func planRole(_ manifests: [String], on api: RealAPI) throws -> Plan {
    var cluster = try K3sCaseCluster(
      "server master-1 server\nphase \(api.namespace) \(manifests.count)")
    cluster.objects = try manifests.map { try api.object($0).manifest }
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    return try api.plan(ManifestsRole.resources(for: call, inventory: cluster.inventory))
  }

  /// Deletes the records of objects and phases, which all tests of the suite share, and forgets the calls so far.
  private func resetRecord(on api: RealAPI) throws {
    let deletion =
      "-n kube-system delete configmap \(AppliedObjects.name) helix-infra-phases --ignore-not-found"
    try api.perform(
      .run(script: renderScript("\(ScriptLibrary.kubectl)\nhelix_kubectl \(deletion)")))
    _ = try takeCalls(of: api)
  }

  private func takeCalls(of api: RealAPI) throws -> [String] {
    let calls = api.server.calls
    try api.server.host.write("", to: "calls")
    return calls
  }

  @Test(
    "100 objects take 3 kubectl calls to plan, and at most 9 more to apply", .long,
    arguments: RealAPI.versions)
  func kubectlCallCounts(version: String) async throws {
    let api = try RealAPI(version)
    try resetRecord(on: api)
    defer { try? resetRecord(on: api) }
    let manifests = (0..<50).flatMap {
      [
        Self.configMap(named: "map-\($0)"),
        Self.workload("Deployment", "web-\($0)", spec: #""replicas":0,"#),
      ]
    }
    let plan = try planRole(manifests, on: api)
    #expect(try takeCalls(of: api).count == 3)

    let summary = await api.execute(plan) {
      _ = try pollBlocking {
        let reasons = try api.kubectl("get deployments -o 'jsonpath={..reason}'")
        return words(of: reasons).count { $0 == "NewReplicaSetAvailable" } == 50
      }
    }
    #expect(summary.verdict == .done, "\(summary.failures)")
    let applying = try takeCalls(of: api)
    #expect(applying.count <= 9)
    #expect(applying.count { $0.contains("--validate=false") } == 2)

    let next = try planRole(manifests, on: api)
    #expect(next.pendingChanges.isEmpty && next.deferred.isEmpty)
    #expect(try takeCalls(of: api).count == 3)

    try api.kubectl("delete configmap map-1")
    let pruning = try planRole([manifests[0]], on: api)
    #expect(pruning.counts[.delete] == 98)
    #expect(pruning.graph.steps.map(\.after.count).reduce(0, +) < 200)
    #expect(pruning.changes.flatMap(\.usedFacts).allSatisfy { $0.summary.count < 200 })
    // The backups are listed only if another test has left a volume.
    #expect(try takeCalls(of: api).count { !$0.contains("velero") } == 5)
  }

  @Test(
    "a batch deletes only what helix-infra still manages, and tracks an object until it is gone",
    .long, arguments: RealAPI.versions)
  func removalInBatch(version: String) async throws {
    let api = try RealAPI(version)
    try resetRecord(on: api)
    defer { try? resetRecord(on: api) }
    let manifests = (["kept", "adopted", "held"] + (0..<20).map { "map-\($0)" }).map {
      Self.configMap(named: $0)
    }
    // This has the name of an object that is gone before the batch runs.
    let account = Self.manifest("v1 ServiceAccount", "map-0", #""secrets":[]"#)
    try #require(await api.execute(try planRole(manifests + [account], on: api)).verdict == .done)
    let pruning = try planRole([manifests[0]], on: api)
    try api.kubectl("delete configmap adopted map-0")
    try api.kubectl("apply --server-side --field-manager=other -f -", input: manifests[1])
    try api.kubectl(#"patch configmap held -p '{"metadata":{"finalizers":["a.example/b"]}}'"#)
    let tracked = { @Sendable () throws -> Int in
      let record = "get --raw /api/v1/namespaces/kube-system/configmaps/\(AppliedObjects.name)"
      return try api.kubectl(record).ranges(of: "v1 ConfigMap").count
    }
    _ = try takeCalls(of: api)

    let summary = await api.execute(pruning) {
      guard try tracked() == 2 else { return }
      try api.kubectl(#"patch configmap held -p '{"metadata":{"finalizers":null}}'"#)
    }
    #expect(summary.verdict == .done, "\(summary.failures)")
    #expect(try takeCalls(of: api).count { $0.contains(" delete ") } == 1)
    #expect(try tracked() == 1)
    #expect(
      try api.kubectl("get configmaps -o 'jsonpath={.items[*].metadata.name}'") == "adopted kept")
  }

  @Test(
    "a misspelt field fails only its object, and the error names the file",
    arguments: RealAPI.versions)
  func misspeltFieldInBatch(version: String) async throws {
    let api = try RealAPI(version)
    let manifests = try [Self.configMap(named: "bad", field: "dta"), Self.configMap(named: "good")]
      .map {
        try api.object($0).manifest
      }
    let objects = { (manifests: [ManifestObject]) -> [any Resource] in
      manifests.map {
        ClusterObject(api: api.api, manifest: $0, phase: ManifestPhase(objects: manifests))
      }
    }
    let deferred = try api.plan(objects(manifests)).deferred
    #expect(deferred.map(\.address) == [ClusterObject.address(of: manifests[0])])
    #expect("\(deferred.map(\.status))".contains(".dta"))

    // Without a server, the plan has no dry run.
    var cluster = try K3sCaseCluster("server master-1 fresh")
    cluster.objects = manifests
    var plan = try planCluster(cluster, cluster.observation { _, _ in nil })
    var steps = plan.graph.steps.filter { $0.id.address.kind == ClusterObject.kind }
    for index in steps.indices { (steps[index].after, steps[index].follows) = ([], []) }
    (plan.graph, plan.quorum) = (try StepGraph(steps), nil)
    let summary = await api.execute(plan)
    #expect(summary.counts == ["done": 1, "failed": 1])
    let failure = try #require(summary.failures.first?.diagnostic)
    #expect(failure.summary.contains("ConfigMap \(api.namespace)/bad"))
    #expect(failure.summary.contains(manifests[0].location.file))
    try expectEmptyPlan(objects([manifests[1]]), on: api)
  }

  @Test(
    "a batch does not change an unread object that was handed over or applied by kubectl", .long,
    arguments: RealAPI.versions)
  func unreadObjectsInBatch(version: String) throws {
    let api = try RealAPI(version)
    func apply(_ name: String) throws {
      let part = ObjectBatch.apply(
        try api.object(Self.configMap(named: name)), isUnknown: true, replacing: [])
      try api.perform(.feed(StdinScript("", script: part.script, input: TemplateText(part.input))))
    }
    let handedOver = try api.object(Self.configMap(named: "handed-over")).manifest
    try api.perform(PhaseRecord.markReady(api.namespace, leaving: [handedOver]))
    try api.kubectl("apply -f -", input: Self.configMap(named: "manual"))
    try apply("new")
    #expect(throws: Diagnostic.self) { try apply("handed-over") }
    #expect(throws: Diagnostic.self) { try apply("manual") }
    #expect(api.server.calls.count { $0.contains(" apply ") } == 1)
  }
}
