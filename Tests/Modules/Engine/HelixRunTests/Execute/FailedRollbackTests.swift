import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("a background step whose rollback fails")
struct FailedRollbackTests {
  @Test(
    "the cause of a failed rollback is diagnosed from the rollback's output only",
    arguments: [
      ("invalid downgrade", "restored"), ("port in use", "a port is taken; restored"),
      ("> port in use", "restored"),
    ])
  func diagnosesRollbackError(secondFailure: String, reason: String) async throws {
    let scratch = try ScratchFolder()
    var run = TestRun(shells: [try FakeHost("web-1", in: scratch)], clock: SystemClock())
    run.diagnoses["k3s"] = TimeoutDiagnosis(
      name: "k3s", script: "",
      knownErrors: [
        .init("unknown flag", cause: "a flag is wrong", remedy: "correct the flag"),
        .init("port in use", cause: "a port is taken", remedy: "free the port"),
      ])
    let lines = ["unknown flag", BackgroundScript.failedRollbackHeading, secondFailure]
    let launch = BackgroundScript(
      "restart", script: "printf '%s\\n' \(lines.map(shellQuoted).joined(separator: " ")); exit 82",
      timeout: 60, failures: [82: Diagnostic("failed", reason: "restored", remedy: "restore")],
      diagnosis: "k3s")
    let error = await #expect(throws: Diagnostic.self) { try await run.perform(.launch(launch)) }
    #expect(error?.reason == reason && error?.remedy == "restore")
    #expect(error?.evidence?.lastLines == lines)
  }
}
