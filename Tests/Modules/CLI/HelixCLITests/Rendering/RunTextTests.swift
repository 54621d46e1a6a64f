@testable import HelixCLI
import HelixModel
@testable import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import Testing

@Suite("plain output of a run")
struct RunTextTests {
  private func stepResult(_ host: String, _ kind: String, _ outcome: StepOutcome)
    -> RunSummary.StepResult
  {
    let address = ResourceAddress(host: HostName(host), kind: kind)
    return RunSummary.StepResult(
      step: StepID(address, "start"), title: "start it", host: HostName(host), outcome: outcome)
  }

  @Test("prints a line for a finished step only if the step has a host")
  func lines() {
    var text = RunText(style: .plain)
    let object = StepID(ResourceAddress(.cluster, kind: "object", name: "pod/a"), "apply")
    let play = StepID(ResourceAddress(.cluster, kind: "play", name: "2"), "begin")
    let events: [Event] = [
      .stepStarted(.init(step: object, title: "apply Pod a", host: "master-1")),
      .stepStarted(.init(step: play, title: "begin play 2", host: nil)),
      .stepEnded(.init(step: play, outcome: .done, seconds: 0)),
      .stepEnded(.init(step: object, outcome: .failed(Diagnostic("no room")), seconds: 2.6)),
      .stepEnded(.init(step: object, outcome: .skipped(blame: object), seconds: 0)),
    ]
    #expect(
      events.flatMap { text.lines($0) } == ["cluster: apply Pod a  failed after 3 s"])
  }

  /// Returns a plan whose files need no restart to take effect.
  private func withPlainFiles(_ plan: Plan) -> Plan {
    var plan = plan
    for index in plan.changes.indices where plan.changes[index].address.kind == "k3s-config" {
      plan.changes[index].address = .init(plan.changes[index].address.scope, kind: "motd")
    }
    return plan
  }

  @Test("a rollback is one line, and its files are not reported as done")
  func rollback() throws {
    let rollout = try ExampleRollout(nodes: 5)
    var text = RunText(style: .plain)
    text.enableCondensedOutput(rollout.plan)
    #expect(
      rollout.events(.rollback).flatMap { text.lines($0.event) } == [
        "master-1: restart k3s on master-1 and wait until it is healthy  rolled back after 80 s"
      ])
  }

  @Test("a heartbeat names the slow steps, with what they are waiting for")
  func heartbeat() throws {
    let rollout = try ExampleRollout(nodes: 5)
    var state = RunState(rollout.plan, estimate: RunEstimate(rollout.plan, parallelism: 10))
    for (time, event) in rollout.events() where time < 10 { state.apply(event, now: time) }
    #expect(RunText.heartbeatLines(state, now: 10) == [])
    #expect(
      RunText.heartbeatLines(state, now: 60) == [
        "master-1: restart k3s on master-1 and wait until it is healthy  not finished after 59 s:"
          + " waiting until the API on master-1 is ready and the kubelet has renewed its lease"
      ])
  }

  @Test("an error shows the diagnosed line with the conclusion, or else the whole tail")
  func diagnosedLines() {
    let log = (1...14).map { $0 == 9 ? "fatal: bad flag" : "level=info \($0)" } + ["k3s exited"]
    var error = Diagnostic(
      "failed", evidence: .init(command: "restart", status: 81, lastLines: log))
    #expect(DiagnosticText().render(error).split(separator: "\n").count == 17)
    error.evidence?.diagnosedText = "bad flag"
    error.evidence?.logCommand = .logs(of: "a")
    #expect(
      DiagnosticText().render(error) == """
        error: failed
          ran: restart     exit 81
          output: fatal: bad flag
                  k3s exited
                  … 13 lines omitted; for more, run helix-infra logs a
        """)
  }

  @Test("the default output has one line per resource, not per host, plus one line per restart")
  func resources() throws {
    let rollout = try ExampleRollout(nodes: 5)
    var (short, verbose) = (RunText(style: .plain), RunText(style: .plain))
    short.enableCondensedOutput(withPlainFiles(rollout.plan))
    let events = rollout.events().map(\.event)
    let lines = events.flatMap { short.lines($0) }
    #expect(lines.count == 6)
    #expect(
      lines.prefix(2) == [
        "master-1 … master-3, worker-1, worker-2: motd  done after 1 s",
        "master-1: restart k3s on master-1 and wait until it is healthy  done after 80 s",
      ])
    #expect(events.flatMap { verbose.lines($0) }.count { $0.contains(" done ") } == 10)
  }

  @Test(
    "a resource's progress line lists only the hosts that succeeded, even after an interruption")
  func partlySuccessfulGroup() throws {
    let plan = withPlainFiles(try ExampleRollout(nodes: 3).plan)
    var text = RunText(style: .plain)
    text.enableCondensedOutput(plan)
    let outcomes = [StepOutcome.done, .failed(Diagnostic("no room"))]
    let events = zip(plan.graph.steps, outcomes).flatMap { step, outcome -> [Event] in
      [
        .stepStarted(.init(step: step.id, title: "write", host: step.host)),
        .stepEnded(.init(step: step.id, outcome: outcome, seconds: 1)),
      ]
    }
    let end = Event.runEnded(.init(verdict: .interrupted, steps: [:], seconds: 1))
    #expect(
      (events + [end]).flatMap { text.lines($0) } == [
        "master-2: write  failed after 1 s", "master-1: motd  done after 1 s",
      ])
  }

  @Test("lists interrupted steps in the summary, because their nodes may still be cordoned")
  func listsInterruptedSteps() {
    let text = RunText(style: .plain).summary(
      RunSummary(stepResults: [stepResult("master-1", "k3s-service", .interrupted)], seconds: 2),
      record: "runs/one")
    #expect(
      text == """
        interrupted master-1/k3s-service#start, which may be partially applied
        Apply: 1 step, 1 interrupted in 2 s. Record: runs/one

        """)
  }

  @Test("the cluster and providers are not counted as hosts")
  func deferredScopes() {
    let leftOut = [
      DeferredScope(host: "cluster", reason: "a webhook is down"), DeferredScope(host: "worker-1"),
      DeferredScope(host: "linode"),
    ]
    #expect(
      RunText.unappliedSummary(leftOut: leftOut, rolledBackHosts: [])
        == "1 host skipped: worker-1; changes deferred in: cluster (a webhook is down), linode")
  }

  @Test("counts the skipped steps by host after a failure")
  func countsSkippedSteps() {
    let blame = StepID(ResourceAddress(host: "master-1", kind: "k3s-service"), "start")
    let skipped = ["master-2", "master-2", "worker-1", "worker-2", "worker-3"].map {
      stepResult($0, "k3s-service", .skipped(blame: blame))
    }
    let failed = stepResult("master-1", "k3s-service", .failed(Diagnostic("no room")))
    let text = RunText(style: .plain).summary(
      RunSummary(stepResults: [failed] + skipped, seconds: 2), record: "runs/one")
    #expect(
      text == """
        Skipped because of a failure: 2 steps on master-2, 1 on each of worker-1 … worker-3.
        Apply: 6 steps, 1 failed, 5 skipped in 2 s. Record: runs/one

        """)
  }
}
