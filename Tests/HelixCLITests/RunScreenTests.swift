import Foundation
import HelixModel
import HelixPlan
@testable import HelixRun
import TestSupport
import Testing

@testable import HelixCLI

@Suite("the live screen depends only on events and time")
struct RunScreenTests {
  private func id(_ host: String) -> StepID {
    StepID(ResourceAddress(host: HostName(host), kind: "k"), "s")
  }

  private func started(_ host: String) -> Event {
    .stepStarted(.init(step: id(host), title: "start k3s", host: HostName(host)))
  }

  @Test("a host has one line, and shrinks to its name when all its steps are done")
  func hosts() throws {
    var screen = RunScreen()
    let steps = ["a", "b", "b"].enumerated().map { number, host in
      Step(
        StepID(ResourceAddress(host: HostName(host), kind: "k"), "s\(number)"),
        title: "step \(number)",
        host: HostName(host),
        instructions: [.wait(Wait("it runs", script: "true", timeout: 60))])
    }
    screen.expect(try StepGraph(steps))
    screen.take(.runStarted(.init(changes: [:], steps: 3, parallelism: 2)), now: 0)
    for step in steps {
      screen.take(.stepStarted(.init(step: step.id, title: step.title, host: step.host)), now: 0)
    }
    screen.take(
      .instructionStarted(.init(step: steps[0].id, number: 1, of: 1, words: "wait")), now: 1)
    #expect(
      screen.lines(width: 80, height: 10, now: 5) == [
        "  a  step 0  5 s (waiting until it runs, timeout 60 s)", "  b  step 1  5 s, and 1 more",
        "  0 of 3 steps finished",
      ])
    screen.take(.stepEnded(.init(step: steps[0].id, outcome: .done, seconds: 5)), now: 5)
    screen.take(
      .stepEnded(.init(step: steps[1].id, outcome: .failed(Diagnostic("x")), seconds: 5)), now: 5)
    #expect(
      screen.lines(width: 80, height: 10, now: 6) == [
        "  b  step 2  6 s", "  2 of 3 steps finished; done: a; failed: b",
      ])
  }

  @Test("running steps are shown with their seconds, finished ones are not")
  func underway() {
    var screen = RunScreen()
    screen.take(.runStarted(.init(changes: [:], steps: 3, parallelism: 2)), now: 0)
    screen.take(started("a"), now: 1)
    screen.take(started("b"), now: 2)
    screen.take(.instructionStarted(.init(step: id("b"), number: 1, of: 2, words: "wait")), now: 3)
    screen.take(.stepEnded(.init(step: id("a"), outcome: .done, seconds: 3)), now: 4)
    #expect(
      screen.lines(width: 80, height: 10, now: 9.9) == [
        "  b  start k3s  7 s", "  1 of 3 steps finished",
      ])
  }

  @Test("an upload shows its progress")
  func uploading() {
    var screen = RunScreen()
    screen.take(started("a"), now: 0)
    let upload = Event.uploading(.init(step: id("a"), file: "k3s", sent: 435, total: 1000))
    screen.take(upload, now: 1)
    #expect(
      screen.lines(width: 80, height: 10, now: 2) == ["  a  start k3s  2 s (uploading k3s 43 %)"])
    var text = RunText(style: .plain)
    #expect(text.line(upload) == nil)
  }

  @Test("a small terminal gets fewer and shorter lines")
  func narrow() {
    var screen = RunScreen()
    screen.take(.runStarted(.init(changes: [:], steps: 9, parallelism: 9)), now: 0)
    for host in ["a", "b", "c", "d"] { screen.take(started(host), now: 0) }
    let lines = screen.lines(width: 12, height: 4, now: 0)
    #expect(lines == ["  a  start ", "  b  start ", "  and 2 mor", "  0 of 9 st"])
  }

  @Test("without running steps the live screen is empty")
  func nothing() {
    var screen = RunScreen()
    screen.take(.hostAsked(.init(host: "a", facts: 3)), now: 0)
    #expect(screen.lines(width: 80, height: 10, now: 0) == ["querying 1 host: a"])
    #expect(!screen.isEmpty)
    screen.take(.hostAnswered(.init(host: "a", seconds: 1)), now: 1)
    #expect(screen.lines(width: 80, height: 10, now: 1).isEmpty)
    #expect(screen.isEmpty)
  }

  @Test("the live region is gone before the plan is printed, however fast the hosts answer")
  func cleared() throws {
    let folder = try ScratchFolder()
    // The implicit localhost is queried without sudo.
    try folder.write("all: { hosts: { unused: } }", to: "inventory/hosts.yaml")
    try folder.write(
      """
      - hosts: localhost
        gather_facts: false
        tasks:
          - ansible.builtin.copy: { dest: /nonexistent-helix/one, content: "1" }
      """, to: "playbooks/site.yaml")
    let ran = try run(
      "script", ["-qefc", "TERM=xterm \(helixInfra) plan --color never", "/dev/null"],
      in: URL(fileURLWithPath: folder.path))
    #expect(
      ran.output.contains("querying 1 host: localhost\r\n\u{1B}[1A\u{1B}[Jlocalhost\r\n"),
      "\(ran.all.debugDescription)")
  }
}
