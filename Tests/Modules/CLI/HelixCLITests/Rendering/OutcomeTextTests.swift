import Foundation
import HelixModel
import Testing

@testable import HelixApp
@testable import HelixCLI
@testable import HelixPlan
@testable import HelixRun

@Suite("the last line of a run")
struct OutcomeTextTests {
  private static let service = ResourceAddress(host: "master-1", kind: "k3s-service")
  private let rotation = Goal(reached: "Rotated.", incomplete: "Incomplete.")

  /// Returns a run of a single change, with one step for each outcome.
  private func run(
    _ outcomes: [StepOutcome], goal: Goal? = nil, deferring: Bool = false
  ) throws -> RunOutcome {
    let ends = outcomes.enumerated().map {
      RunSummary.StepResult(
        step: StepID(Self.service, "\($0)"), title: "", host: "master-1", outcome: $1)
    }
    var changes = [
      Change(
        address: Self.service, action: ends.isEmpty ? .none : .update, reason: "",
        steps: ends.map(\.step))
    ]
    if deferring {
      changes.append(
        Change(
          address: ResourceAddress(.cluster, kind: "upgrade-ladder"), action: .none, reason: "",
          status: .deferred(Diagnostic("later"))))
    }
    var plan = Plan(changes: changes, graph: try StepGraph([]))
    plan.notes.goals = [goal].compactMap(\.self)
    return RunOutcome(
      plan: plan,
      summary: ends.isEmpty
        ? nil : RunSummary(stepResults: ends, seconds: 1, deferredScopes: plan.deferredScopes)
    )
  }

  private func text(_ outcome: RunOutcome, _ command: String = "apply") -> String {
    let commands = RunCommands(command.components(separatedBy: " "))
    return OutcomeText(outcome: outcome, style: .plain(commands)).text
  }

  @Test("prints no outcome line after an ordinary apply succeeds")
  func noGoal() throws {
    #expect(text(try run([.done])) == "")
    #expect(try run([.done]).status() == .success)
  }

  @Test("exits as partly applied if an operation succeeds but defers some changes")
  func reachedGoal() throws {
    let goal = Goal(resources: [Self.service], reached: "Upgraded.", next: "Again.", incomplete: "")
    let outcome = try run([.done], goal: goal, deferring: true)
    #expect(text(outcome) == "changes deferred in: cluster (later)\nUpgraded. Again.\n")
    #expect(outcome.status() == .partlyApplied)
    #expect(outcome.status(skipsUnreachableHosts: true) == .success)
  }

  @Test("reports a rollback and suggests the next step")
  func rollback() throws {
    var why = Diagnostic("unhealthy")
    why.evidence = .init(
      command: "restart", status: BackgroundScript.rolledBackStatus, lastLines: [])
    let outcome = try run([.done, .failed(why)])
    #expect(
      text(outcome) == "The change was rolled back on master-1. Fix the errors, then run"
        + " helix-infra apply\n")
    #expect(outcome.status() == .partlyApplied)
  }

  @Test("suggests rerunning the rotation command after an interrupted rotation")
  func interruptedRotation() throws {
    let outcome = try run([.done, .notStarted], goal: rotation)
    #expect(
      text(outcome, "token rotate")
        == "The run was interrupted. Incomplete. To continue, run helix-infra token rotate\n")
    #expect(outcome.status() == .interrupted)
  }

  @Test("lists pending hooks in the last line")
  func pendingHooks() throws {
    let stopped = try run([.done, .notStarted])
    var summary = try #require(stopped.summary)
    let hook = HookStep(HookStep.commandStepID(1, of: ResourceAddress(.cluster, kind: "after-all")))
    summary.pendingHooks = [hook].compactMap(\.self)
    let lines = text(RunOutcome(plan: stopped.plan, summary: summary)).split(separator: "\n")
    #expect(lines.last?.contains("Hooks NOT completed: after-all.") == true, "\(lines)")
  }

  @Test("a blocked drain defers a node's update, but causes a node's removal to be refused")
  func blockedDrain() throws {
    let status = BackgroundScript.deferredStatus
    let why = Diagnostic("blocked", evidence: .init(command: "", status: status, lastLines: []))
    let wait = BackgroundScript("wait", script: "", timeout: 1, failures: [status: why])
    let drain = Step(StepID(Self.service, "drain"), title: "", on: "master-1", [.launch(wait)])
    let agent = ResourceAddress(host: "worker-1", kind: "k3s-service")
    let restart = Step(StepID(agent, "restart"), title: "", on: "worker-1", [])
    let outcomes: [(step: Step, outcome: StepOutcome)] = [
      (drain, .failed(why)), (restart, .skipped(blame: drain.id)),
    ]
    let ends = outcomes.map {
      RunSummary.StepResult(step: $0.step.id, title: "", host: $0.step.host, outcome: $0.outcome)
    }
    var summary = RunSummary(stepResults: ends, seconds: 1)
    summary.addDeferrals(in: outcomes)
    #expect(summary.verdict == .partlyDone)
    #expect(
      summary.deferredScopes == [
        DeferredScope(host: "master-1", reason: "blocked"), DeferredScope(host: "worker-1"),
      ])

    func outcome(_ action: Action) throws -> RunOutcome {
      let change = Change(address: Self.service, action: action, reason: "", steps: [drain.id])
      return RunOutcome(plan: Plan(changes: [change], graph: try StepGraph([])), summary: summary)
    }
    let update = try outcome(.update)
    #expect(text(update).contains("master-1 (blocked)"))
    #expect(
      text(update).hasSuffix(
        "\nWhen the deferred nodes are ready for the change, run helix-infra apply\n"))
    #expect(update.status() == .partlyApplied)
    #expect(update.status(skipsUnreachableHosts: true) == .success)
    #expect(try outcome(.delete).status() == .refused)
  }

  @Test("the last line of a run reports when no step succeeded")
  func noStepSucceeded() throws {
    let outcome = try run([.failed(Diagnostic("no room"))])
    #expect(text(outcome) == "No step succeeded. Fix the errors, then run helix-infra apply\n")
    #expect(outcome.status() == .failed)
  }

  @Test("a rotation with deferred changes is incomplete although every step succeeded")
  func deferredRotation() throws {
    let text = text(try run([.done], goal: rotation, deferring: true), "certificate rotate")
    #expect(
      text.hasSuffix(
        "\nIncomplete. When the remaining nodes can be changed, run helix-infra certificate rotate\n"
      ))
  }

  @Test("a failed operation exits with a nonzero status even without a failed step")
  func nothingRotated() throws {
    var goal = Goal.alreadyReached("Not rotated.")
    #expect(try run([], goal: goal).status() == .success)
    goal.isFailure = true
    #expect(text(try run([], goal: goal)) == "Not rotated.\n")
    #expect(try run([], goal: goal).status() == .failed)
    #expect(try run([.done], goal: goal).status() == .partlyApplied)
  }

  @Test("a saved plan does not store the messages that are printed at the end of a run")
  func goalsAreNotSaved() throws {
    let json = try JSONEncoder().encode(try run([.done], goal: rotation).plan)
    #expect(!String(decoding: json, as: UTF8.self).contains("notes"))
  }

  @Test("names the playbook of an interrupted upgrade")
  func interruptedUpgrade() throws {
    let text = text(try run([.done, .notStarted]), "apply upgrade.yaml --auto-approve")
    #expect(text == "The run was interrupted. To continue, run helix-infra apply upgrade.yaml\n")
  }

  @Test("advises repeating a restore only until the cluster has been restored")
  func failureAfterRestore() throws {
    let failure = Diagnostic("failed")
    var goal = Goal(
      reached: "Restored.", incomplete: "Not restarted.",
      notStarted: Goal.NotStartedMessage("Not restored.") { $0.name == "1" })
    goal.successor = .apply
    let late = try run([.done, .failed(failure)], goal: goal)
    #expect(
      text(late, "etcd restore a") == "Not restarted. Fix the errors, then run helix-infra apply\n")
    let early = try run([.failed(failure)], goal: goal)
    #expect(text(early, "etcd restore a").hasSuffix("then run helix-infra etcd restore a\n"))
  }
}
