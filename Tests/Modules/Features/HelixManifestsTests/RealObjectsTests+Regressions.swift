import Foundation
@testable import HelixApp
@testable import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

// MARK: - Adoption

extension RealObjectsTests {
  @Test(
    "adopting and updating an object keeps the fields that its manifest omits",
    arguments: RealAPI.versions, cases(["apply"], long: ["create", "create --save-config"]))
  func adoption(version: String, command: String) throws {
    let api = try RealAPI(version)
    let manifest = { (data: String) in Self.manifest("v1 ConfigMap", "web", #""data":{\#(data)}"#) }
    try api.kubectl("\(command) -f -", input: manifest(#""a":"1","b":"1","precious":"1""#))
    try api.apply(api.plan([api.object(manifest(#""a":"1","b":"1""#))]))
    try api.apply(api.plan([api.object(manifest(#""a":"2""#))]))
    #expect(
      try api.kubectl("get configmap web -o jsonpath={.data}") == #"{"a":"2","precious":"1"}"#)
  }

  @Test(
    "completes a partial adoption by removing kubectl as a field manager",
    arguments: RealAPI.versions)
  func interruptedAdoption(version: String) throws {
    let api = try RealAPI(version)
    let both = Self.workload("StatefulSet", "db", container: #""args":["a"],"#)
    let reduced = try api.object(Self.workload("StatefulSet", "db"))
    try api.kubectl("create -f -", input: both)
    try api.kubectl("apply --server-side --field-manager=helix-infra -f -", input: both)
    #expect(try api.plan([reduced]).deferred.count == 1)

    let plan = try api.plan([api.object(both)])
    #expect(plan.pendingChanges.flatMap(\.fields).map(\.name) == ["managed by"])
    try api.apply(plan)
    #expect(try api.kubectl("get statefulset db -o jsonpath={.metadata.generation}") == "1")

    // A field that only kubectl owns does not cause a change.
    try api.kubectl("label statefulset db tier=manual")
    #expect(
      Self.changedFields(in: try api.plan([reduced])).joined().map(\.name)
        == ["spec.template.spec.containers[app].args"])
  }

  @Test(
    "does not modify an object when it resumes waiting for the rollout", .long,
    arguments: RealAPI.versions)
  func unfinishedRollout(version: String) throws {
    let api = try RealAPI(version)
    let object = try api.object(Self.workload("StatefulSet", "db"))
    try api.apply(api.plan([object]))
    try api.kubectl(
      "apply -f -", input: Self.workload("StatefulSet", "db", spec: #""replicas":2,"#))
    let before = try api.kubectl("get statefulset db -o json")
    let plan = try api.plan([object])
    try #require(plan.pendingChanges.map { $0.fields.map(\.name) } == [["rollout"]])
    try api.apply(plan)
    #expect(try api.kubectl("get statefulset db -o json") == before)
  }

  @Test(
    "a workload can switch from RollingUpdate to another strategy", .long,
    arguments: RealAPI.versions)
  func strategy(version: String) throws {
    let api = try RealAPI(version)
    let before = [Self.workload("Deployment", "web"), Self.workload("StatefulSet", "db")]
    try api.kubectl(
      "apply --server-side --field-manager=helix-infra -f -", input: before.joined())
    let after = [
      Self.workload("Deployment", "web", spec: #""replicas":2,"strategy":{"type":"Recreate"},"#),
      Self.workload("StatefulSet", "db", spec: #""updateStrategy":{"type":"OnDelete"},"#),
    ]
    let plan = try converge(after.map(api.object), on: api)
    #expect(
      plan.pendingChanges.flatMap(\.fields).map(\.name) == [
        "spec.replicas", "spec.strategy.rollingUpdate.maxSurge",
        "spec.strategy.rollingUpdate.maxUnavailable", "spec.strategy.type",
        "spec.updateStrategy.rollingUpdate.partition", "spec.updateStrategy.type",
      ])
  }

  @Test(
    "adopts a manually installed upgrade controller without overwriting its CRD",
    .long,
    arguments: RealAPI.versions)
  func upgradeController(version: String) throws {
    let api = try RealAPI(version)
    let cluster = try K3sCaseCluster("server master-1 server\nupgrade controller")
    let call = RoleCall(
      role: SystemUpgradeRole.role.name, hosts: ["master-1"], earlier: [:], given: [],
      location: cluster.placeholderLocation)
    let resources = try Catalogue.core.resources(for: call, inventory: cluster.inventory).filter {
      $0.address.kind == ClusterObject.kind
    }
    let definition = try #require(resources.first)
    let creation = try api.plan([definition])
    try api.apply(creation)

    // The controller updates the CRD at every start (rancher/wrangler pkg/crd/crd.go, `ensureCRD`).
    let schema = "/spec/versions/0/schema/openAPIV3Schema/description"
    try api.kubectl(
      "patch crd \(UpgradePlanCRD.name) --field-manager=system-upgrade-controller --type=json"
        + #" -p '[{"op":"add","path":"\#(schema)","value":"upstream"}]'"#)
    try expectEmptyPlan([definition], on: api)
    try api.apply(creation)
    #expect(try api.kubectl("get crd \(UpgradePlanCRD.name) -o json").contains("upstream"))

    // The manifests of v0.13.4 and v0.14.2 have no strategy, so the API sets RollingUpdate.
    let deployment = try #require(resources.last as? ClusterObject)
    let upstream = deployment.json.replacingOccurrences(of: #""type": "Recreate""#, with: "")
    try api.kubectl("create namespace \(ControllerObjects.namespace)")
    let installed = try api.server.perform(
      renderScript(
        "\(ScriptLibrary.kubectl)\nprintf %s \(shellQuoted(upstream)) | helix_kubectl apply -f -"))
    try #require(installed.status == 0, "\(installed.all)")
    try converge([ClusterObject(api: api.api, manifest: deployment.manifest)], on: api)
  }
}

// MARK: - Objects that controllers change

extension RealObjectsTests {
  /// Returns a Job manifest; by default it has zero completions, so it completes immediately without a pod.
  private static func job(_ spec: String = #""completions":0"#, image: String = "app:1") -> String {
    manifest(
      "batch/v1 Job", "migrate",
      #""spec":{\#(spec),"ttlSecondsAfterFinished":0,"template":{"spec":{"#
        + #""restartPolicy":"Never","containers":[{"name":"app","image":"\#(image)"}]}}}"#)
  }

  @Test(
    "reruns a completed Job with a TTL if its pod template changes", .long,
    arguments: RealAPI.versions
  )
  func jobWithTTL(version: String) throws {
    let api = try RealAPI(version)
    let job = try api.object(Self.job())
    let plan = try api.plan([job])
    try api.apply(plan)
    #expect(try pollBlocking { try api.kubectl("get jobs -o name").isEmpty })
    let phase = ManifestPhase(name: api.namespace, objects: [job.manifest])
    let gate = PhaseGate(api: api.api, phase: phase, objects: [job], after: [], location: nil)
    let second = try api.plan([job, gate])
    try #require(second.pendingChanges.map(\.address) == [gate.address])
    try api.apply(second)

    // Reapplying simulates a plan that was made while the Job still existed, or while no server was running.
    let applies = api.server.calls.count { $0.contains(" apply ") }
    try api.apply(plan)
    #expect(api.server.calls.count { $0.contains(" apply ") } == applies)

    let changed = try api.plan([api.object(Self.job(image: "app:2"))])
    #expect(changed.pendingChanges.map(\.action) == [.create])

    // The Job also runs again after it is removed from the manifests and added back.
    let record = AppliedObjectsConfigMap(api: api.api, objects: [], prune: true, location: nil)
    try api.apply(api.plan([record]))
    #expect(try api.plan([job]).pendingChanges.map(\.action) == [.create])
  }

  @Test(
    "a failed Job with a TTL is kept, and does not count as done", .long,
    arguments: RealAPI.versions)
  func failedJobWithTTL(version: String) throws {
    let api = try RealAPI(version)
    let job = try api.object(Self.job(#""activeDeadlineSeconds":1,"parallelism":0"#))
    let failure = #expect(throws: Diagnostic.self) { try api.apply(api.plan([job])) }
    #expect(failure?.reason?.contains("DeadlineExceeded") == true)
    let phase = ManifestPhase(name: api.namespace, objects: [job.manifest])
    let gate = PhaseGate(api: api.api, phase: phase, objects: [job], after: [], location: nil)
    let plan = try api.plan([job, gate])
    #expect(plan.changes.first?.reason.contains("has failed") == true)
    #expect(throws: Diagnostic.self) { try api.apply(plan) }
    try api.kubectl("delete job migrate")
    #expect(try api.plan([job]).pendingChanges.map(\.action) == [.create])
  }

  @Test(
    "reruns a Job with a TTL after its namespace is recreated", .long,
    arguments: RealAPI.versions)
  func recreatedNamespace(version: String) throws {
    let api = try RealAPI(version)
    var manifest = try api.object(Self.job()).manifest
    manifest.namespace = api.namespace + "-new"
    let job = ClusterObject(
      api: api.api, manifest: manifest, phase: ManifestPhase(objects: [manifest]))
    let patch = try #require(ExpiringJob(manifest)).completionPatch
    let script = try #require(PhaseRecord.write(patch, titled: "record the completion").script)
    try #require(try api.server.perform(script).status == 0)
    // Simulate a run that is interrupted after it writes the record and creates the namespace.
    let record = AppliedObjectsConfigMap(
      api: api.api, objects: [manifest], prune: true, location: nil)
    try api.apply(api.plan([record]))
    try api.kubectl("create namespace \(api.namespace)-new")
    #expect(try api.plan([job]).pendingChanges.map(\.action) == [.create])
  }

  @Test(
    "a phase that was ready in an earlier run does not wait for a Job that no longer exists", .long,
    arguments: RealAPI.versions)
  func reopenedPhase(version: String) throws {
    let api = try RealAPI(version)
    var phase = ManifestPhase(name: api.namespace, objects: [])
    phase.checks = [.object(type: "job", namespace: api.namespace, name: "gone")]
    let gate = PhaseGate(api: api.api, phase: phase, objects: [], after: [], location: nil)
    guard case .wait(let wait)? = try api.plan([gate]).graph.steps.first?.instructions.first else {
      throw Diagnostic("the phase does not wait")
    }
    let markInProgress = try #require(PhaseRecord.markInProgress(api.namespace).script)
    #expect(try api.server.perform(markInProgress).status == 0)
    #expect(try api.server.perform(wait.script, stopping: false).status != 0)
    let end = try #require(PhaseRecord.markReady(api.namespace).script)
    #expect(try api.server.perform("\(end)\n\(markInProgress)").status == 0)
    #expect(try api.plan([gate]).pendingChanges.count == 1)
    #expect(try api.server.perform(wait.script, stopping: false).status == 0)
  }

  @Test(
    "the next plan is empty after applying an aggregated ClusterRole with empty rules", .long,
    arguments: RealAPI.versions)
  func aggregatedRole(version: String) throws {
    let api = try RealAPI(version)
    let selector = #"{"matchLabels":{"kubernetes.io/bootstrapping":"rbac-defaults"}}"#
    let role = try api.object(
      Self.manifest(
        "rbac.authorization.k8s.io/v1 ClusterRole", api.namespace,
        #""aggregationRule":{"clusterRoleSelectors":[\#(selector)]},"rules":[]"#))
    try api.apply(api.plan([role]))
    #expect(
      try pollBlocking {
        try api.kubectl("get clusterrole \(api.namespace) -o jsonpath={.rules}").contains("verbs")
      })
    try expectEmptyPlan([role], on: api)
  }
}

// MARK: - Plan output

extension RealObjectsTests {
  @Test(
    "reports a change to an immutable field in a short message", .long,
    arguments: RealAPI.versions)
  func immutableFields(version: String) throws {
    let api = try RealAPI(version)
    let manifests = { (value: Int) -> [String] in
      let pod =
        #"{"restartPolicy":"Never","containers":[{"name":"a","image":"a","args":["\#(value)}"]}]}"#
      return [
        Self.manifest("batch/v1 Job", "a", #""spec":{"template":{"spec":\#(pod)}}"#),
        Self.manifest("v1 Pod", "a", #""spec":\#(pod)"#),
        Self.manifest(
          "rbac.authorization.k8s.io/v1 RoleBinding", "a",
          #""roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"r\#(value)"}"#),
      ]
        + cases(
          [],
          long: [
            Self.manifest("storage.k8s.io/v1 StorageClass", "a", #""provisioner":"p\#(value)""#),
            Self.manifest("scheduling.k8s.io/v1 PriorityClass", "a", #""value":\#(value)"#),
            Self.manifest(
              "v1 Service", "a", #""spec":{"clusterIP":"10.43.0.1\#(value)","ports":[{"port":1}]}"#),
          ])
    }
    #expect(try pollBlocking { try api.attempt("kubectl get serviceaccount default").status == 0 })
    try api.kubectl(
      "apply --server-side --field-manager=helix-infra -f -", input: manifests(1).joined())
    for change in try api.plan(manifests(2).map(api.object)).changes {
      guard case .deferred(let why) = change.status else {
        Issue.record("\(change.address) is not deferred")
        continue
      }
      #expect(why.summary.hasPrefix("cannot change an immutable field of "), "\(why)")
      #expect((why.reason ?? "").count < 400, "\(why)")
    }
  }

  @Test("reports the API's warnings for the objects that change", arguments: RealAPI.versions)
  func warnings(version: String) throws {
    let api = try RealAPI(version)
    try api.kubectl("label namespace \(api.namespace) pod-security.kubernetes.io/warn=restricted")
    let old = Self.workload("Deployment", "old")
    try api.kubectl("apply --server-side --field-manager=helix-infra -f -", input: old)
    let unchanged = try api.object(old)
    let plan = try api.plan([
      unchanged, api.object(Self.manifest("v1 ConfigMap", "web", #""data":{"a":"1"}"#)),
      api.object(Self.workload("Deployment", "web")),
      // This Deployment adds no second warning, because kubectl deduplicates identical warnings.
      api.object(Self.workload("Deployment", "twin")),
    ])
    #expect(
      plan.warnings.map(\.summary) == [
        "the API server returned a warning for Deployment \(api.namespace)/web"
      ])
    #expect(plan.warnings.first?.reason?.hasPrefix("would violate PodSecurity") == true)

    let calls = api.server.calls.count
    #expect(try api.plan([unchanged]).warnings.isEmpty)
    #expect(api.server.calls.dropFirst(calls).count { $0.contains("--dry-run") } == 1)
  }

  @Test(
    "shows every changed field, but hides server-assigned counters and addresses",
    .long,
    arguments: RealAPI.versions)
  func shownFields(version: String) throws {
    let api = try RealAPI(version)
    let keys = (10..<60).map { #""k\#($0)":"1""# }.joined(separator: ",")
    let before = [
      Self.workload("DaemonSet", "web"),
      Self.manifest("v1 Service", "web", #""spec":{"ports":[{"port":80}]}"#),
      Self.manifest("v1 ConfigMap", "web", #""data":{"a":"1",\#(keys)}"#),
    ]
    try api.kubectl(
      "apply --server-side --field-manager=helix-infra -f -", input: before.joined())
    let after = [
      Self.workload("DaemonSet", "web", container: #""args":["a"],"#),
      Self.manifest("v1 Service", "web", #""spec":{"type":"NodePort","ports":[{"port":80}]}"#),
      Self.manifest("v1 ConfigMap", "web", #""data":{"a":"1"}"#),
    ]
    let fields = try api.plan(after.map(api.object)).pendingChanges.map(\.fields)
    try #require(fields.count == 3)
    #expect(fields[0].map(\.name) == ["spec.template.spec.containers[app].args"])
    #expect(fields[1].contains(FieldChange("spec.ports[0].nodePort", after: "(known after apply)")))
    #expect(fields[2].count == 50)
  }
}
