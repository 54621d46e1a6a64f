import HelixApp
import HelixModel
import HelixSecrets
import TestSupport
import Testing

@testable import HelixFailover
@testable import HelixRun

@Suite("the run record of a failover command")
struct CommandRecorderTests {
  @Test(
    "the run record stores the result of the whole failover command, not of its last phase",
    arguments: [
      (HelixApp.ExitStatus.refused, "done", "failed"), (.interrupted, "failed", "interrupted"),
    ])
  func commandResult(status: HelixApp.ExitStatus, lastPhase: String, expected: String) async throws
  {
    let folder = try ScratchFolder()
    let settings = RunSettings(
      request: PlanRequest(inventory: "inventory", playbooks: []), catalogue: .core,
      vault: AnsibleVault(VaultSettings()) { _ in nil }, connection: ConnectionSettings(),
      secretsDirectory: "secrets", parallelism: 1, autoApprove: true)
    await #expect(throws: Failure.self) {
      try await CommandRecorder(in: folder.path).run(settings) { recorder in
        for outcome in ["done", lastPhase] {
          let verdict = try #require(RunSummary.Verdict(rawValue: outcome))
          let record = try recorder.openRecord()
          await record.report(.runStarted(.init(changes: [:], steps: 1, parallelism: 1)))
          await record.report(.runEnded(.init(verdict: verdict, steps: [outcome: 1], seconds: 1)))
        }
        throw Failure(status)
      }
    }
    let results = try RunHistory.list(in: folder.path).map { entry in
      RunTimeline(try RunHistory.read(entry.path).lines).end?.verdict.rawValue
    }
    #expect(results == [expected])
  }
}
