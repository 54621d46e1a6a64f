import HelixModel
import Testing

@testable import HelixApp
@testable import HelixPlan
@testable import HelixRun

@Suite("the command that continues a failed run")
struct RemedyCorrectionTests {
  private func id(_ name: String) -> StepID {
    StepID(ResourceAddress(host: "web-1", kind: "test"), name)
  }

  /// Returns a plan that has restored the cluster once the step `after` starts.
  private func restorePlan() throws -> Plan {
    let steps = ["reset", "after"].map {
      Step(id($0), title: $0, host: "web-1", instructions: [.run(script: "true")])
    }
    let change = Change(
      address: id("reset").address, action: .update, reason: "", steps: steps.map(\.id))
    var plan = Plan(changes: [change], graph: try StepGraph(steps))
    plan.notes.goals = [
      Goal(
        reached: "Restored.", incomplete: "Run apply.",
        notStarted: Goal.NotStartedMessage("Not restored.") { $0.name == "after" })
    ]
    return plan
  }

  @Test(
    "advises the user's command, unless it has already restored the cluster",
    arguments: [
      ("apply", "reset", "apply"), ("etcd restore", "reset", "the same command"),
      ("etcd restore", "after", "apply"), ("node rejoin", "after", "the same command"),
    ])
  func failedStep(command: String, failing: String, advised: String) throws {
    let error = Diagnostic("failed", remedy: "fix the reported error, then run apply again")
    let result = RunSummary.StepResult(
      step: id(failing), title: "", host: nil, outcome: .failed(error))
    let outcome = RunOutcome(
      plan: try restorePlan(), summary: RunSummary(stepResults: [result], seconds: 0))
    let expected = "fix the reported error, then run \(advised) again"
    #expect(outcome.correctingRemedy(of: error, in: command).remedy == expected)
  }

  @Test("a known k3s error does not advise apply before the cluster is restored")
  func knownError() throws {
    let outcome = RunOutcome(plan: try restorePlan(), summary: nil)
    func remedy(_ text: String, in command: String) -> String? {
      outcome.correctingRemedy(of: Diagnostic("failed", remedy: text), in: command).remedy
    }
    for text in ["then run: helix-infra apply", "then run helix-infra apply"] {
      #expect(remedy(text, in: "etcd restore") == "then run the same command again")
      #expect(remedy(text, in: "token rotate") == text)
      #expect(remedy("\(text) --lost a", in: "etcd restore") == "\(text) --lost a")
    }
  }

  @Test("advises only apply after the cluster is restored")
  func restored() throws {
    let result = RunSummary.StepResult(step: id("after"), title: "", host: nil, outcome: .done)
    let outcome = RunOutcome(
      plan: try restorePlan(), summary: RunSummary(stepResults: [result], seconds: 0))
    let error = Diagnostic("failed", remedy: "run the same command again")
    #expect(outcome.correctingRemedy(of: error, in: "etcd restore").remedy == "run apply again")
  }
}
