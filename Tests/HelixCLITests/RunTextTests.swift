import HelixModel
import Testing

@testable import HelixCLI
@testable import HelixPlan
@testable import HelixRun

@Suite("a run in plain lines")
struct RunTextTests {
  private func end(_ host: String, _ kind: String, _ outcome: StepOutcome) -> RunSummary.End {
    let address = ResourceAddress(host: HostName(host), kind: kind)
    return RunSummary.End(
      step: StepID(address, "start"), title: "start it", host: HostName(host), outcome: outcome)
  }

  @Test("a step has one line, when it has ended, also one of the cluster")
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
      events.compactMap { text.line($0) } == ["cluster: apply Pod a  failed after 3 s: no room"])
  }

  @Test("an interrupted step is named, since its node may still be cordoned")
  func interrupted() {
    let text = RunText(style: .plain).summary(
      RunSummary(ends: [end("master-1", "k3s-service", .interrupted)], seconds: 2),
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
      LeftOut(host: "cluster", reason: "a webhook is down"), LeftOut(host: "worker-1"),
      LeftOut(host: "linode"),
    ]
    #expect(
      RunText.rest(leftOut: leftOut, rolledBackHosts: [])
        == "1 host skipped: worker-1; changes deferred in: cluster (a webhook is down), linode")
  }

  @Test("what a failure left out is counted by host")
  func skipped() {
    let blame = StepID(ResourceAddress(host: "master-1", kind: "k3s-service"), "start")
    let skipped = ["master-2", "master-2", "worker-1", "worker-2", "worker-3"].map {
      end($0, "k3s-service", .skipped(blame: blame))
    }
    let failed = end("master-1", "k3s-service", .failed(Diagnostic("no room")))
    let text = RunText(style: .plain).summary(
      RunSummary(ends: [failed] + skipped, seconds: 2), record: "runs/one")
    #expect(
      text == """
        Skipped because of a failure: 2 steps on master-2, 1 on each of worker-1 … worker-3.
        Apply: 6 steps, 1 failed, 5 skipped in 2 s. Record: runs/one

        """)
  }
}
