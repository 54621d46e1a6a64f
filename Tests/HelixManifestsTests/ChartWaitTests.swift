import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

@Suite("the wait for a HelmChart")
struct ChartWaitTests {
  private static let type = "helm.cattle.io/v1 HelmChart"
  private static let spec = #"{"chart":"web","version":"1.0.0"}"#
  private static let before = "2026-03-01T09:00:00Z"
  private static let applied = "2026-03-01T10:00:00Z"
  private let cluster: WaitCase

  init() throws {
    cluster = try WaitCase()
    try cluster.answer("applied", Self.applied)
  }

  private func update(_ fields: String = #""version":"2.0.0""#) throws -> [Instruction] {
    let spec = #"{"chart":"web",\#(fields)}"#
    let live = WaitCase.json(Self.type, spec: Self.spec)
    let steps = try WaitCase.steps(
      try WaitCase.manifest(Self.type, spec: spec),
      live: "live\n\(live)\nafter\n\(WaitCase.json(Self.type, spec: spec))")
    return try #require(steps.first).instructions
  }

  @Test(
    "ignores an install Job from before the chart changed",
    arguments: [
      (["created": before, "complete": "True"], "waiting"),
      (["created": before, "failed": "True"], "waiting"),
      (["created": applied, "complete": "True", "deleted": applied], "waiting"),
      (["created": applied], "waiting"),
      (["created": applied, "failed": "True"], "failed"),
      (["created": applied, "complete": "True"], "ready"),
      // The Job was created by another server whose clock is slightly behind.
      (["created": "2026-03-01T09:59:59Z", "complete": "True"], "ready"),
    ])
  func replacement(job: [String: String], expected: String) throws {
    try cluster.state(job)
    #expect(try cluster.outcome(of: update()).state == expected)
  }

  @Test(
    "expects a new Job only when the content of the release changes",
    arguments: [
      (#""version":"1.0.0","valuesContent":"a: 1""#, "waiting"),
      (#""version":"1.0.0","set":{"a":"b"}"#, "waiting"),
      (#""version":"1.0.0","valuesContent":"","set":{}"#, "ready"),
      (#""version":"1.0.0","failurePolicy":"reinstall","createNamespace":false"#, "ready"),
    ])
  func content(fields: String, expected: String) throws {
    try cluster.state(["created": Self.before, "complete": "True"])
    #expect(try cluster.outcome(of: update(fields)).state == expected)
  }

  @Test("reports a controller that does not create or replace the Job")
  func controller() throws {
    #expect(
      try cluster.diagnose(update()).finding?.knownError.cause.contains("helm-controller") == true)
    try cluster.state(["created": Self.before, "complete": "True"])
    #expect(
      try cluster.diagnose(update()).finding?.knownError.cause.contains("helm-controller") == true)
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
  func retries(error: String, isFatal: Bool) throws {
    try cluster.state(["created": Self.applied])
    try cluster.answer("restarts", "3")
    try cluster.answer("pods", "helm-install-web-x7k2p\t CrashLoopBackOff\t ")
    try cluster.answer("log", "+ helm_v3 install --set-string password=hunter2", error, "+ exit")
    #expect(try cluster.outcome(of: update()).state == "waiting")
    let diagnosis = try cluster.diagnose(update())
    let evidence = diagnosis.evidence.joined(separator: "\n")
    #expect(evidence.contains(error) && !evidence.contains("hunter2"))
    #expect(evidence.contains("kubectl -n shop logs job/helm-install-web"))
    #expect(diagnosis.finding?.knownError.cause.contains("Helm") == true)
    #expect(diagnosis.finding?.knownError.isFatal == isFatal)
  }

  @Test("diagnoses the pods of the release once the Job is complete")
  func workloads() throws {
    try cluster.state(["created": Self.applied, "complete": "True"])
    try cluster.answer("workloads", "web|Deployment/shop/api|1|1|1|1|")
    try cluster.answer("pods", "api-776447f6-xvq8j\t ImagePullBackOff\t ")
    try cluster.answer("log", "Error: an attempt before the one that succeeded")
    #expect(try cluster.outcome(of: update()).state == "waiting")
    #expect(try cluster.diagnose(update()).finding?.knownError.cause == "an image cannot be pulled")
  }

  @Test("the next apply waits again for a chart that is not installed")
  func unfinished() throws {
    let steps = try WaitCase.steps(
      try WaitCase.manifest(Self.type, spec: Self.spec), live: "same\nunfinished\nnot complete",
      phases: "ready apps\n")
    try cluster.state(["created": Self.before])
    #expect(try cluster.outcome(of: steps.flatMap(\.instructions)).state == "waiting")
  }
}
