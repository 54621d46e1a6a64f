import HelixModel
import HelixPlan
import Testing

@testable import HelixManifests
@testable import HelixRun

@Suite("the diagnosis of a rollout that does not complete")
struct PodDiagnosisTests {
  private static let pod = "web-776447f6-xvq8j"
  private static let podSecurityViolation =
    #"is forbidden: violates PodSecurity "restricted:latest""#
  private let cluster: WaitCase
  private let waitInstructions: [Instruction]

  init() throws {
    cluster = try WaitCase()
    let deployment = try WaitCase.manifest("apps/v1 Deployment")
    waitInstructions = try #require(ObjectRollout(of: deployment)).instructions("it", within: 10)
  }

  @Test(
    "reports the cause of a warning event",
    arguments: [
      (pod, "BackOff: Back-off restarting failed container web in pod \(pod)_shop", "exiting"),
      (pod, "Unhealthy: Readiness probe failed: HTTP probe failed with statuscode: 503", "probe"),
      (pod, "Unhealthy: Startup probe failed: dial tcp 10.42.0.7:80: connection refused", "probe"),
      (pod, "FailedCreatePodSandBox: Failed to create pod sandbox: rpc error", "sandbox"),
      (pod, "FailedAttachVolume: Multi-Attach error for volume \"data\"", "volume"),
      (
        "web-776447f6", "FailedCreate: Error creating: pods \"\(pod)\" \(podSecurityViolation)",
        "rejects"
      ),
      // For a StatefulSet, DaemonSet or Job, the event is recorded on the workload itself.
      ("web", "FailedCreate: create Pod web-0 in StatefulSet web failed error: pods", "rejects"),
    ])
  func events(object: String, event: String, cause: String) throws {
    try cluster.answer("events", "\(object)\tWarning\t\(event)", "webhook\tWarning\tFailedMount: x")
    #expect(
      try cluster.diagnose(waitInstructions).finding?.knownError.cause.contains(cause) == true)
  }

  @Test(
    "reports an exited container as the cause, instead of the resulting probe failure",
    arguments: [(" Error", "exiting"), (" OOMKilled", "memory"), ("Completed ", "probe")])
  func reportsExitedContainer(terminated: String, cause: String) throws {
    try cluster.answer("events", "\(Self.pod)\tWarning\tUnhealthy: Readiness probe failed: EOF")
    try cluster.answer("pods", "\(Self.pod)\t \t\(terminated)")
    #expect(
      try cluster.diagnose(waitInstructions).finding?.knownError.cause.contains(cause) == true)
  }

  @Test("prints a message once when it repeats for several pods")
  func deduplicatesMessages() throws {
    let event = { (prefix: String, suffix: String) in
      "web-776447f6\tWarning\tFailedCreate: \(prefix)Error creating: "
        + "pods \"web-776447f6-\(suffix)\" \(Self.podSecurityViolation)"
    }
    try cluster.answer(
      "events", event("", "xvq8j"), "\(Self.pod)\tWarning\tFailedMount: x", event("", "prg69"),
      event("(combined from similar events): ", "wmfgd"))
    let evidence = try cluster.diagnose(waitInstructions).evidence.filter { !$0.isEmpty }
    #expect(evidence.count == 2 && evidence.last?.contains("wmfgd") == true, "\(evidence)")
  }

  @Test("reports the pod states when a rollout exceeds its deadline")
  func deadline() throws {
    try cluster.state(["generation": "1", "seen": "1", "progress": "ProgressDeadlineExceeded"])
    try cluster.answer("pods", "\(Self.pod)\t ImagePullBackOff\t ")
    let outcome = try cluster.outcome(of: waitInstructions)
    #expect(outcome.state == "failed" && outcome.output.contains("ImagePullBackOff"))
  }
}
