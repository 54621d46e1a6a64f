@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

extension RealObjectsTests {
  private static func settings(_ kind: String, _ name: String, keys: [String]) -> String {
    let data = keys.map { #""\#($0)":"YQ==""# }.joined(separator: ",")
    return manifest("v1 \(kind)", name, #""data":{\#(data)}"#)
  }

  /// Applies a manifest as Flux does (fluxcd/pkg ssa/manager_apply.go).
  ///
  /// Flux also takes over the entries of kubectl and `before-first-apply`, which these objects must not need.
  private func applyAsFlux(_ json: String, on api: RealAPI) throws {
    try api.kubectl(
      "apply --server-side --force-conflicts --field-manager=kustomize-controller -f -", input: json
    )
  }

  /// Returns the objects and the gate of a `once` phase that is named after the test's namespace.
  private func oncePhase(
    _ manifests: [String], checks: [ReadyCheck] = [], on api: RealAPI
  ) throws -> [any Resource] {
    var phase = ManifestPhase(
      name: api.namespace, objects: try manifests.map { try api.object($0).manifest })
    phase.isAppliedOnce = true
    phase.checks = checks
    let objects = phase.objects.map { ClusterObject(api: api.api, manifest: $0, phase: phase) }
    var resources: [any Resource] = objects
    resources.append(
      PhaseGate(api: api.api, phase: phase, objects: objects, after: [], location: nil))
    return resources
  }

  @Test("a field that Flux deletes after the handover is gone", .long, arguments: RealAPI.versions)
  func handoverReleasesFields(version: String) throws {
    let api = try RealAPI(version)
    let full = Self.settings("ConfigMap", "settings", keys: ["KEEP", "OLD"])
    let phase = try oncePhase([full], on: api)
    try converge(phase, on: api)
    let read = { try api.kubectl("get configmap settings -o jsonpath={.data}") }
    #expect(try read() == #"{"KEEP":"YQ==","OLD":"YQ=="}"#)
    try applyAsFlux(full, on: api)
    try applyAsFlux(Self.settings("ConfigMap", "settings", keys: ["KEEP"]), on: api)
    #expect(try read() == #"{"KEEP":"YQ=="}"#)
    try expectEmptyPlan(phase, on: api)
  }

  @Test(
    "releases the objects of a phase that has already ended", .long, arguments: RealAPI.versions)
  func handoverOnExistingCluster(version: String) throws {
    let api = try RealAPI(version)
    let kinds = ["ConfigMap", "Secret"]
    let existing = kinds.map { Self.settings($0, "settings", keys: ["KEEP", "OLD"]) }
    for json in existing {
      try api.kubectl("apply --server-side --field-manager=helix-infra -f -", input: json)
      try applyAsFlux(json, on: api)
    }
    let deleted = ["v1 ConfigMap", "gone.example.org/v1 Gone"].map {
      Self.manifest($0, "deleted", #""data":{}"#)
    }
    let objects = try (existing + deleted).map { try api.object($0).manifest }
    let record = AppliedObjectsConfigMap(api: api.api, objects: objects, prune: true, location: nil)
    try converge([record], on: api)
    try api.perform(PhaseRecord.markReady(api.namespace, leaving: objects))

    let plan = try converge([record], on: api)
    #expect(plan.pendingChanges.map(\.address.description) == ["cluster/handover"])
    for kind in kinds {
      try applyAsFlux(Self.settings(kind, "settings", keys: ["KEEP"]), on: api)
      #expect(try api.kubectl("get \(kind) settings -o jsonpath={.data}") == #"{"KEEP":"YQ=="}"#)
    }
  }

  @Test(
    "resumes an interrupted bootstrap, and keeps Flux's values", .long, arguments: RealAPI.versions)
  func handoverResumes(version: String) throws {
    let api = try RealAPI(version)
    let controller = { (fields: String) in
      Self.workload("Deployment", "controller", container: fields)
    }
    let synced = ReadyCheck.answer(
      path: "/api/v1/namespaces/\(api.namespace)/configmaps/synced", text: "synced")
    let phase = try oncePhase(
      [controller(#""args":["a"],"workingDir":"/old","#)], checks: [synced], on: api)
    // The first run ends before the gate passes.
    try api.apply(api.plan([phase[0]]))
    try applyAsFlux(controller(#""args":["a","b"],"workingDir":"/old","#), on: api)
    try api.kubectl("create configmap synced")

    let plan = try converge(phase, on: api)
    #expect(plan.pendingChanges.map(\.address) == [PhaseGate.address(api.namespace)])
    let read = { try api.kubectl("get deployment controller -o 'jsonpath={..args}{..workingDir}'") }
    #expect(try read() == #"["a","b"]/old"#)
    try applyAsFlux(controller(#""args":["a","b"],"#), on: api)
    #expect(try read() == #"["a","b"]"#)
  }

  @Test("skips handed-over objects after `once` is removed", .long, arguments: RealAPI.versions)
  func handoverOutlivesSetting(version: String) throws {
    let api = try RealAPI(version)
    let manifests = try ["handed-over", "managed"].map {
      try api.object(Self.settings("ConfigMap", $0, keys: ["A"])).manifest
    }
    try api.perform(PhaseRecord.markReady(api.namespace, leaving: [manifests[0]]))
    let phase = ManifestPhase(name: api.namespace, objects: manifests)
    // Without their phase, the objects rely only on the host's answer.
    let objects = ManifestsRole.applicableObjects(of: phase).map {
      ClusterObject(api: api.api, manifest: $0)
    }
    #expect(try api.plan(objects).pendingChanges.map(\.address) == [objects[1].address])
  }

  @Test("a chart's update first gives its config the policy abort", arguments: RealAPI.versions)
  func configBeforeChart(version: String) throws {
    let api = try RealAPI(version)
    try api.createCRD("HelmChart", "helmcharts", "helm.cattle.io")
    try api.createCRD("HelmChartConfig", "helmchartconfigs", "helm.cattle.io")
    func json(_ kind: String, _ spec: String) -> String {
      Self.manifest("helm.cattle.io/v1 \(kind)", "db", #""spec":{\#(spec)}"#)
    }
    try api.kubectl("create -f -", input: json("HelmChart", #""chart":"db","version":"1""#))
    try api.kubectl("create -f -", input: json("HelmChartConfig", #""failurePolicy":"reinstall""#))
    var chart = try api.object(json("HelmChart", #""chart":"db","version":"2""#))
    chart.configManifest = HelmFailurePolicy.addingDefault(
      to: try api.object(json("HelmChartConfig", "")).manifest, among: [])
    let plan = try api.plan([chart])
    #expect(
      plan.pendingChanges.flatMap(\.fields).contains(
        FieldChange("HelmChartConfig spec.failurePolicy", before: "reinstall", after: "abort")))

    try api.perform(try #require(plan.graph.steps.first?.instructions.first))
    let state = try api.kubectl(
      "get helmchartconfig/db helmchart/db -o 'jsonpath={.items[0].spec.failurePolicy} {.items[1].spec.version}'"
    )
    #expect(state == "abort 1")
  }

  @Test(
    "a failed release is retried only after its Job has stopped", .long,
    arguments: RealAPI.versions, ["nothing", "version", "label, without a wait"])
  func retriesFailedRelease(version: String, changed: String) throws {
    let api = try RealAPI(version)
    try api.createCRD("HelmChart", "helmcharts", "helm.cattle.io")
    func chart(changing part: String) throws -> ClusterObject {
      let label = #","labels":{"a":"b"},"annotations":{"helix.infra/wait":"false"}"#
      return try api.object(
        Self.manifest(
          "helm.cattle.io/v1 HelmChart", "db",
          #""spec":{"chart":"db","version":"\#(part == "version" ? 2 : 1)"}"#,
          metadata: part.hasPrefix("label") ? label : ""))
    }
    func performChanges(of chart: ClusterObject, afterEach: () throws -> Void = {}) throws {
      for instruction in try #require(try api.plan([chart]).graph.steps.first).instructions {
        if case .wait = instruction { return }
        try api.perform(instruction)
        try afterEach()
      }
    }
    try performChanges(of: chart(changing: "nothing"))
    let pod = #"{"restartPolicy":"OnFailure","containers":[{"name":"helm","image":"helm:1"}]}"#
    try api.kubectl(
      "create -f -",
      input: Self.manifest(
        "batch/v1 Job", "helm-install-db", #""spec":{"template":{"spec":\#(pod)}}"#))
    for (number, status) in [(1, "deployed"), (2, "failed")] {
      try api.kubectl("create secret generic v\(number)")
      try api.kubectl(
        "label secret v\(number) owner=helm name=db version=\(number) status=\(status)")
    }
    try #require(try pollBlocking { try !api.kubectl("get pods -o name").isEmpty })

    try performChanges(of: chart(changing: changed)) {
      let remaining = try api.kubectl("get pods,secrets -o name")
      #expect(remaining == "secret/v1\n")
    }
    // helm-controller replaces the Job of changed content, and creates a missing one.
    let jobs = try api.kubectl("get jobs -o 'jsonpath={.items[*].spec.suspend}'")
    #expect(jobs == (changed == "version" ? "true" : ""))
  }

  @Test(
    "a readiness check needs no Job for a chart that was handed over", .long,
    arguments: RealAPI.versions)
  func handedOverChart(version: String) throws {
    let api = try RealAPI(version)
    try api.createCRD("HelmChart", "helmcharts", "helm.cattle.io")
    let json = Self.manifest("helm.cattle.io/v1 HelmChart", "cilium", #""spec":{"chart":"cilium"}"#)
    try api.kubectl("create -f -", input: json)
    let chart = try api.object(json).manifest
    func isReady(_ rollout: ObjectRollout?) throws -> Bool {
      guard case .wait(let wait) = rollout?.instructions("it", within: 10).first else {
        throw Diagnostic("no wait")
      }
      return try api.server.perform(wait.script, stopping: false).status == 0
    }
    let check = ObjectRollout(type: "helmchart", namespace: api.namespace, name: "cilium")
    #expect(try !isReady(check))
    try api.perform(PhaseRecord.markReady(api.namespace, leaving: [chart]))
    #expect(try isReady(check))
    #expect(try !isReady(ObjectRollout(of: chart)), "an applied chart would not be installed")

    try api.kubectl("create deployment operator --image=operator")
    try api.kubectl("annotate deployment operator meta.helm.sh/release-name=cilium")
    #expect(try !isReady(check))
  }
}
