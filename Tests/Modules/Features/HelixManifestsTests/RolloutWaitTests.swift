@testable import HelixManifests
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("waits for Jobs, Flux objects and phases")
struct RolloutWaitTests {
  private let cluster: WaitCase

  init() throws { cluster = try WaitCase() }

  // The event reasons come from kube-controller-manager 1.29.4. `a` and `b` are the UIDs of two Jobs.
  @Test(
    "a readiness check reads the result of a deleted Job from its events",
    arguments: [
      ("a|SuccessfulCreate\na|Completed", "ready"),
      ("a|SuccessfulCreate\na|BackoffLimitExceeded", "failed"),
      ("a|BackoffLimitExceeded\nb|Completed\nb|SuccessfulCreate", "ready"),
      ("a|Completed\nb|SuccessfulCreate", "waiting"),
      ("", "waiting"),
    ])
  func deletedJob(events: String, expected: String) throws {
    try cluster.answer("job-events", events)
    let check = ObjectRollout(type: "job", namespace: "shop", name: "web")
    #expect(try cluster.outcome(of: check.instructions("it", within: 10)).state == expected)
  }

  @Test(
    "skips the status wait for Flux kinds without a status", arguments: ["Alert", "Provider"])
  func fluxWithoutStatus(kind: String) throws {
    let group = "notification.toolkit.fluxcd.io"
    #expect(ObjectRollout(of: try WaitCase.manifest("\(group)/v1beta3 \(kind)")) == nil)
    #expect(ObjectRollout(of: try WaitCase.manifest("\(group)/v1 Receiver")) != nil)
    for type in [kind, "\(kind)s.\(group)"] {
      #expect(
        ObjectRollout(type: type, namespace: "shop", name: "web").check.awaitedState == "exists")
    }
  }

  @Test("readiness checks support Flux's OCI HelmRepositories and HelmCharts")
  func fluxChecks() throws {
    let repository = ObjectRollout(type: "helmrepository", namespace: "shop", name: "web")
    for (type, expected) in [("oci", "ready"), ("", "waiting")] {
      try cluster.state(["generation": "1", "type": type])
      #expect(try cluster.outcome(of: repository.instructions("it", within: 10)).state == expected)
    }
    let type = "helmcharts.source.toolkit.fluxcd.io"
    #expect(
      ObjectRollout(type: type, namespace: "shop", name: "web").check.awaitedState == "is ready")
  }

  @Test(
    "changing a workload marks its phase as not ready until the rollout completes",
    arguments: ["apps/v1 DaemonSet", "helm.cattle.io/v1 HelmChart", "batch/v1 Job"])
  func phaseRecord(type: String) throws {
    let steps = try WaitCase.steps(
      try WaitCase.manifest(type), live: "absent", phases: "ready apps\n")
    try #require(steps.count == 2)
    try cluster.answer("record", "apps")
    #expect(try cluster.outcome(of: steps[0].instructions).state == "waiting")
    let calls = try cluster.host.calls
    let removal = try #require(calls.firstIndex { $0.contains(#""ready.apps":null"#) })
    #expect(removal < (try #require(calls.firstIndex { $0.contains(" apply ") })))
    #expect(steps[1].after.contains(steps[0].id))
    #expect(try cluster.outcome(of: steps[1].instructions).state == "ready")
    #expect(try cluster.host.calls.last?.contains(#"{"ready.apps":"apps"}"#) == true)
  }

  @Test("a suspended Job with a TTL is not recorded as complete")
  func suspendedJob() throws {
    let job = try WaitCase.manifest(
      "batch/v1 Job", spec: #"{"suspend":true,"ttlSecondsAfterFinished":0}"#)
    let instructions = try WaitCase.steps(job, live: "absent").flatMap(\.instructions)
    #expect(try cluster.outcome(of: instructions).state == "ready")
    #expect(try !cluster.host.calls.contains { $0.contains(#""done."#) })
  }

  @Test("the check for a stale saved plan takes completed Jobs into account")
  func summary() {
    #expect(
      PhaseRecord.fact.summary(PhaseRecord(readyPhases: ["a"], handedOverKeys: ["b"]))
        == "handed over b, ready a")
    #expect(PhaseRecord.fact.summary(PhaseRecord(completedJobs: ["job 1"])) == "done job 1")
  }

  @Test("an unfinished phase waits for a rollout that an earlier run started")
  func unfinishedRollout() throws {
    let steps = try WaitCase.steps(
      try WaitCase.manifest("apps/v1 Deployment"), live: "same\nunfinished\nno pod is available")
    try #require(steps.count == 2)
    #expect(steps[1].after.contains(steps[0].id))
  }

  @Test("ignores a Ready condition of an earlier generation", arguments: ["1", "2"])
  func outdatedCondition(observed: String) throws {
    let instance = try WaitCase.manifest("fluxcd.controlplane.io/v1 FluxInstance")
    let wait = try #require(ObjectRollout(of: instance)).instructions("it", within: 10)
    try cluster.state(["generation": "2", "condition": "True", "judged": observed])
    #expect(try cluster.outcome(of: wait).state == (observed == "2" ? "ready" : "waiting"))
  }

  @Test("accepts a FluxReport, whose controller changes its generation")
  func fluxReport() throws {
    let check = ObjectRollout(
      type: "fluxreports.fluxcd.controlplane.io", namespace: "shop", name: "web")
    try cluster.state(["generation": "2", "condition": "True", "judged": "1"], kind: "FluxReport")
    #expect(try cluster.outcome(of: check.instructions("it", within: 10)).state == "ready")
  }

  @Test("does not wait for an object that is suspended by flux-operator's annotation")
  func suspendedByAnnotation() throws {
    let body = #"{"metadata":{"annotations":{"fluxcd.controlplane.io/reconcile":"Disabled"}}}"#
    let types = ["fluxcd.controlplane.io/v1 ResourceSet", "helm.toolkit.fluxcd.io/v2 HelmRelease"]
    let waits = try types.map { type in
      var object = try WaitCase.manifest(type)
      object.body = try #require(try JSONReader.read(body).mapping)
      return ObjectRollout(of: object) != nil
    }
    #expect(waits == [false, true])
  }

  @Test("keeps waiting for a GitRepository whose included repository has no artifact yet")
  func includedRepository() throws {
    let check = ObjectRollout(type: "gitrepository", namespace: "shop", name: "web")
    try cluster.state(["generation": "1", "condition": "False", "reason": "NoArtifact"])
    #expect(try cluster.outcome(of: check.instructions("it", within: 10)).state == "waiting")
  }
}
