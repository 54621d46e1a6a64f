import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@testable import HelixRun

@Suite("the wait for a HelmChart")
struct ChartWaitTests {
  private static let type = "helm.cattle.io/v1 HelmChart"
  private static let spec = #"{"chart":"web","version":"1.0.0"}"#
  private static let timeBeforeApply = "2026-03-01T09:00:00Z"
  private static let applyTime = "2026-03-01T10:00:00Z"
  private let cluster: WaitCase

  init() throws {
    cluster = try WaitCase()
    try cluster.answer("applied", Self.applyTime)
  }

  private func updateInstructions(_ fields: String = #""version":"2.0.0""#) throws -> [Instruction]
  {
    let spec = #"{"chart":"web",\#(fields)}"#
    let live = WaitCase.json(Self.type, spec: Self.spec)
    let steps = try WaitCase.steps(
      try WaitCase.manifest(Self.type, spec: spec),
      live: "live\n\(live)\nafter\n\(WaitCase.json(Self.type, spec: spec))")
    return try #require(steps.first).instructions
  }

  private func setWorkload(_ kind: String, _ state: String) throws {
    let observed: String = "generation: 2, seen: 2, \(state)"
    try cluster.answer(
      "workloads", StateRow.workload("\(kind)/shop/api", observed, appending: "web"),
      StateRow.workload("Deployment/shop/unready", "generation: 1", appending: "web-2"))
  }

  @Test(
    "ignores an install Job that was created before the HelmChart changed",
    arguments: [
      (["created": timeBeforeApply, "complete": "True"], "waiting"),
      (["created": timeBeforeApply, "failed": "True"], "waiting"),
      (["created": applyTime, "complete": "True", "deleted": applyTime], "waiting"),
      (["created": applyTime], "waiting"),
      (["created": applyTime, "failed": "True"], "failed"),
      (["created": applyTime, "complete": "True"], "ready"),
      // The Job was created by another server whose clock is slightly behind.
      (["created": "2026-03-01T09:59:59Z", "complete": "True"], "ready"),
    ])
  func ignoresOutdatedJob(job: [String: String], expected: String) throws {
    try cluster.state(job)
    #expect(try cluster.outcome(of: updateInstructions()).state == expected)
  }

  @Test(
    "expects a new Job only when the content of the release changes",
    arguments: [
      (#""version":"1.0.0","valuesContent":"a: 1""#, "waiting"),
      (#""version":"1.0.0","set":{"a":"b"}"#, "waiting"),
      (#""version":"1.0.0","valuesContent":"","set":{}"#, "ready"),
      (#""version":"1.0.0","failurePolicy":"reinstall","createNamespace":false"#, "ready"),
    ])
  func expectsNewJobOnContentChange(fields: String, expected: String) throws {
    try cluster.state(["created": Self.timeBeforeApply, "complete": "True"])
    #expect(try cluster.outcome(of: updateInstructions(fields)).state == expected)
  }

  @Test("reports when helm-controller does not create or replace the install Job")
  func reportsInactiveController() throws {
    #expect(
      try cluster.diagnose(updateInstructions()).finding?.knownError.cause.contains(
        "helm-controller") == true)
    try cluster.state(["created": Self.timeBeforeApply, "complete": "True"])
    #expect(
      try cluster.diagnose(updateInstructions()).finding?.knownError.cause.contains(
        "helm-controller") == true)
  }

  @Test(
    "keeps waiting while the Job retries, and reports helm's error",
    arguments: [
      ("Error: looks like \"https://charts.example.org\" is not a valid chart repository", false),
      ("Error: INSTALLATION FAILED: execution error at (web/templates/a.yaml:2:4): no CRD", false),
      ("Error: UPGRADE FAILED: values don't meet the specifications of the schema(s)", true),
      (
        "Release status is 'failed' and failure policy is 'abort'; waiting for operator intervention",
        true
      ),
    ])
  func waitsWhileJobRetries(error: String, isFatal: Bool) throws {
    try cluster.state(["created": Self.applyTime])
    try cluster.answer("restarts", "3")
    try cluster.answer("pods", "helm-install-web-x7k2p\t CrashLoopBackOff\t ")
    try cluster.answer("log", "+ helm_v3 install --set-string password=hunter2", error, "+ exit")
    #expect(try cluster.outcome(of: updateInstructions()).state == "waiting")
    let diagnosis = try cluster.diagnose(updateInstructions())
    let evidence = diagnosis.evidence.joined(separator: "\n")
    #expect(evidence.contains(error) && !evidence.contains("hunter2"))
    #expect(evidence.contains("kubectl -n shop logs job/helm-install-web"))
    #expect(diagnosis.finding?.knownError.cause.contains("Helm") == true)
    #expect(diagnosis.finding?.knownError.isFatal == isFatal)
  }

  @Test("diagnoses the pods of the release once the Job is complete")
  func diagnosesReleasePods() throws {
    try cluster.state(["created": Self.applyTime, "complete": "True"])
    try setWorkload("Deployment", "wanted: 1, updated: 1, all: 1")
    try cluster.answer("pods", "api-776447f6-xvq8j\t ImagePullBackOff\t ")
    try cluster.answer("log", "Error: an attempt before the one that succeeded")
    #expect(try cluster.outcome(of: updateInstructions()).state == "waiting")
    #expect(
      try cluster.diagnose(updateInstructions()).finding?.knownError.cause
        == "an image cannot be pulled")
  }

  @Test(
    "waits for exactly the pods that a workload's controller replaces",
    arguments: [
      ("Deployment", "wanted: 1, updated: 1, all: 2, ready: 1, available: 1", "waiting"),
      ("Deployment", "wanted: 1, updated: 1, all: 1, ready: 1, available: 1", "ready"),
      // The pod has not been ready for `minReadySeconds` yet.
      ("Deployment", "wanted: 1, updated: 1, all: 1, ready: 1", "waiting"),
      ("StatefulSet", "wanted: 3, all: 3, ready: 3, strategy: OnDelete", "ready"),
      ("StatefulSet", "wanted: 3, all: 3, ready: 2, strategy: OnDelete", "waiting"),
      ("StatefulSet", "wanted: 3, updated: 1, all: 3, ready: 3, partition: 2", "ready"),
      ("StatefulSet", "wanted: 3, updated: 1, all: 3, ready: 3, partition: 1", "waiting"),
      ("DaemonSet", "wanted: 3, available: 3, strategy: OnDelete", "ready"),
      ("DaemonSet", "wanted: 3, updated: 2, available: 3, strategy: RollingUpdate", "waiting"),
    ])
  func waitsForReplacedPods(kind: String, progress: String, expected: String) throws {
    try cluster.state(["created": Self.applyTime, "complete": "True"])
    try setWorkload(kind, progress)
    #expect(try cluster.outcome(of: updateInstructions()).state == expected)
  }

  @Test(
    "waits for a Job that helm-controller v0.17.4 and later has suspended",
    arguments: [
      // A new Job is suspended until the Job controller has seen it.
      (applyTime, "has not resumed"),
      // The previous Job is suspended until its pods have terminated.
      (timeBeforeApply, "has not processed"),
    ])
  func suspendedJob(created: String, cause: String) throws {
    try cluster.state(["created": created, "suspended": "true"])
    #expect(try cluster.outcome(of: updateInstructions()).state == "waiting")
    let error = try #require(try cluster.diagnose(updateInstructions()).finding?.knownError)
    #expect(error.cause.contains(cause) && !error.isFatal)
  }

  @Test(
    "a complete Job counts only if the newest revision of its release is deployed",
    arguments: [
      (["shop 9 deployed", "shop 10 failed"], "waiting"),
      (["shop 1 deployed", "shop 2 pending-upgrade"], "waiting"),
      (["shop 10 deployed", "shop 9 failed"], "ready"),
      (["shop 1 deployed", "blog 2 failed"], "ready"),
    ])
  func releaseStatus(revisions: [String], expected: String) throws {
    try cluster.state(["created": Self.applyTime, "complete": "True"])
    let rows: [String] = revisions.map { $0.split(separator: " ") }.map {
      "\($0[0])  secret/sh.helm.release.v1.web.v\($0[1])  helm.sh/release.v1  1  5m  \($0[1])  web  \($0[2])"
    }
    try cluster.answer("revisions", rows.joined(separator: "\n"))
    #expect(try cluster.outcome(of: updateInstructions()).state == expected)
    let remedy: String? = try cluster.diagnose(updateInstructions()).finding?.knownError
      .remedy(on: "master-1").text
    #expect((remedy?.contains("helm rollback") == true) == (expected == "waiting"))
  }

  @Test(
    "the next plan waits again if the chart's own release is not deployed",
    arguments: [
      ("release shop/web failed\njob shop/helm-install-web\n", true),
      ("release blog/web failed\nrelease shop/api failed\njob shop/helm-install-web\n", false),
      ("release shop/web deployed\nrelease shop/web failed\njob shop/helm-install-web\n", false),
      // helm-controller has deleted the Job of a chart that was handed over.
      ("release shop/web failed\njob blog/helm-install-web\n", false),
    ])
  func plansUndeployedRelease(releases: String, waits: Bool) throws {
    for spec in [Self.spec, #"{"chart":"web","targetNamespace":""}"#] {
      let steps = try WaitCase.steps(
        try WaitCase.manifest(Self.type, spec: spec), live: "same", phases: "ready apps\n",
        releases: releases)
      #expect(steps.isEmpty != waits, "\(spec)")
    }
  }

  @Test("the next apply waits again for a chart that is not installed")
  func resumesUnfinishedWait() throws {
    let steps = try WaitCase.steps(
      try WaitCase.manifest(Self.type, spec: Self.spec), live: "same\nunfinished\nnot complete",
      phases: "ready apps\n")
    try cluster.state(["created": Self.timeBeforeApply])
    #expect(try cluster.outcome(of: steps.flatMap(\.instructions)).state == "waiting")
  }
}
