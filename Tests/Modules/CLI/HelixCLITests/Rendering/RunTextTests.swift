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
      events.flatMap { text.lines($0) } == ["cluster: apply Pod a  failed after 3 s: no room"])
  }

  @Test("the default output has one line per resource, not per host, plus one line per restart")
  func resources() throws {
    let rollout = try ExampleRollout(nodes: 5)
    var (short, verbose) = (RunText(style: .plain), RunText(style: .plain))
    short.enableCondensedOutput(rollout.plan)
    let events = rollout.events().map(\.event)
    let lines = events.flatMap { short.lines($0) }.filter { $0.contains(" done ") }
    #expect(lines.count == 6)
    #expect(
      lines.prefix(2) == [
        "master-1 … master-3, worker-1, worker-2: k3s-config  done after 1 s",
        "master-1: restart k3s on master-1 and wait until it is healthy  done after 80 s",
      ])
    #expect(events.flatMap { verbose.lines($0) }.count { $0.contains(" done ") } == 10)
  }

  @Test(
    "a resource's progress line lists only the hosts that succeeded, even after an interruption")
  func partlySuccessfulGroup() throws {
    let plan = try ExampleRollout(nodes: 3).plan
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
        "master-2: write  failed after 1 s: no room", "master-1: k3s-config  done after 1 s",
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
