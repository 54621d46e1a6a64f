import Foundation
@testable import HelixCLI
import HelixModel
import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the live view of a run")
struct RunScreenTests {
  private static let fixtures = repository.appending(
    path: "Tests/Modules/CLI/HelixCLITests/Fixtures/screens")

  private func state(_ rollout: ExampleRollout, _ ending: ExampleRollout.Ending, at time: Double)
    -> RunState
  {
    let estimate = RunEstimate(rollout.plan.graph, parallelism: 10, times: StepTimes())
    var state = RunState(rollout.plan, estimate: estimate)
    for event in rollout.events(ending) where event.time <= time {
      state.apply(event.event, now: event.time)
    }
    return state
  }

  private func lines(_ state: RunState, at time: Double, width: Int, height: Int = 24) -> [String] {
    let screen = RunScreen(state: state, width: width, height: height)
    return state.phase == .ended
      ? screen.nodeLines(now: time, limit: .max)
      : screen.lines(now: time, secondsLeft: state.secondsLeft(now: time))
  }

  @Test(
    "the live view matches its golden file",
    arguments: [
      ("nodes-1", 1, .success, [13, 999]), ("nodes-7", 7, .success, [0, 95, 210, 999]),
      ("nodes-200", 200, .success, [3, 95, 330, 999]), ("rollback", 7, .rollback, [40, 999]),
      ("interrupted", 7, .interruption, [90, 999]),
    ] as [(String, Int, ExampleRollout.Ending, [Double])], [80, 120])
  func matchesGoldenFile(
    run: (name: String, nodes: Int, ending: ExampleRollout.Ending, times: [Double]), width: Int
  ) throws {
    let rollout = try ExampleRollout(nodes: run.nodes)
    let screens = run.times.map { time in
      let lines = lines(state(rollout, run.ending, at: time), at: time, width: width)
      #expect(lines.count < 24 && lines.allSatisfy { $0.count < width })
      return "--- \(time == 999 ? "at the end" : "after \(Int(time)) s")\n"
        + lines.map { $0 + "\n" }.joined()
    }
    try expectRecorded(
      screens.joined(), at: Self.fixtures.appending(path: "\(run.name)-\(width).txt"))
  }

  @Test("the live view fits any terminal size, even if names contain wide or control characters")
  func fitsTerminal() throws {
    let state = state(try ExampleRollout(nodes: 30, suffix: "节点\t\n\u{1B}[2J"), .success, at: 210)
    for (width, height) in [(2, 3), (12, 4), (30, 5), (45, 10), (200, 60)] {
      let lines = lines(state, at: 210, width: width, height: height)
      #expect(!lines.isEmpty && lines.count < height)
      for line in lines {
        #expect(line.count + line.count { "节点".contains($0) } < width, "\(line)")
        #expect(!line.contains("\t") && !line.contains("\n") && !line.contains("\u{1B}"))
      }
    }
  }

  @Test("shows uploads, wait timeouts, and steps that wait for quorum")
  func details() throws {
    let id = StepID(ResourceAddress(host: "a", kind: "k"), "s")
    let step = Step(
      id, title: "start k3s on a", host: "a",
      instructions: [.run(script: ":"), .wait(Wait("it runs on a", script: ":", timeout: 60))])
    let plan = Plan(changes: [], graph: try StepGraph([step]))
    var state = RunState(
      plan, estimate: RunEstimate(plan.graph, parallelism: 1, times: StepTimes()))
    let events: [Event] = [
      .runStarted(.init(changes: [:], steps: 1, parallelism: 1)),
      .stepWaiting(.init(step: id, title: "", host: "a", words: "b is down")),
      .stepStarted(.init(step: id, title: "", host: "a")),
      .uploading(.init(step: id, file: "k3s", sent: 435, total: 1000)),
      .instructionStarted(.init(step: id, number: 2, of: 2, words: "")),
    ]
    let rows = events.enumerated().map { time, event in
      state.apply(event, now: Double(time))
      return singleSpaced(lines(state, at: Double(time + 1), width: 80)[0])
    }
    #expect(
      rows == [
        "a waiting", "a start k3s: waiting: b is down 1s", "a start k3s 1s/2m",
        "a start k3s: uploading k3s 43 % 2s/2m", "a start k3s: waiting until it runs 1s/1m",
      ])
  }

  @Test("a node's duration counts parallel steps once and excludes idle time")
  func wallTime() throws {
    let ids = ["a", "b", "c"].map { StepID(ResourceAddress(.cluster, kind: "k"), $0) }
    let steps = ids.map { Step($0, title: "", host: "a", instructions: [.run(script: ":")]) }
    let plan = Plan(changes: [], graph: try StepGraph(steps))
    var state = RunState(
      plan, estimate: RunEstimate(plan.graph, parallelism: 2, times: StepTimes()))
    let starts = ids.map { Event.stepStarted(.init(step: $0, title: "", host: "a")) }
    let ends = ids.map { Event.stepEnded(.init(step: $0, outcome: .done, seconds: 10)) }
    let events = [starts[0], starts[1], ends[0], ends[1], starts[2], ends[2]]
    for (event, time) in zip(events, [0.0, 5, 10, 15, 50, 60]) { state.apply(event, now: time) }
    #expect(state.nodes.map(\.seconds) == [25])
  }

  @Test("redraws in place in a real terminal and leaves only the final result")
  func terminal() throws {
    let folder = try ScratchFolder()
    try folder.write("all: { hosts: { unused: } }", to: "inventory/hosts.yaml")
    try folder.program("#!/bin/sh\nuntil [ -e \(folder.file("go")) ]; do sleep 0.1; done\n", "gate")
    try folder.write(
      """
      - hosts: localhost
        gather_facts: false
        tasks:
          - ansible.builtin.copy: { dest: \(folder.file("one")), content: "1", validate: "\(folder.file("gate")) %s" }
      """, to: "playbooks/site.yaml")
    func tmux(_ arguments: String...) throws -> String {
      let options = ["-u", "-f", "/dev/null", "-S", folder.file("tmux")]
      return try run("tmux", options + arguments, in: URL(filePath: folder.path)).output
    }
    _ = try tmux(
      "new-session", "-d", "-x", "60", "-y", "20",
      "\(withPrivateHostState.map(shellQuoted).joined(separator: " ")) \(helixInfra) apply --auto-approve --summary; echo exit $?; read -r _"
    )
    defer { _ = try? tmux("kill-server") }
    var screen = ""
    func screenShows(_ pattern: some RegexComponent) throws -> Bool {
      try pollBlocking {
        screen = try tmux("capture-pane", "-p", "-S", "-")
        return screen.contains(pattern)
      }
    }
    try #require(
      try screenShows(/localhost  write .*  ([2-9]|\d\d)s\/2m\n\[[-#]{20}\] \d+%  0\/1 node done/),
      "\(screen)")
    #expect(screen.ranges(of: "node done").count == 1, "\(screen)")
    // Simulate the line that go-task prints to the same terminal after Ctrl-C.
    let device = try tmux("display-message", "-p", "#{pane_tty}").trimmingCharacters(in: .newlines)
    _ = try run("sh", ["-c", #"echo 'task: Signal received' >"$0""#, device])
    try folder.write("", to: "go")
    try #require(try screenShows(/exit 0/), "\(screen)")
    #expect(
      screen.contains(
        /to delete\.\ntask: Signal received\nlocalhost  done +\w+s\nApply: 1 step, 1 done/),
      "\(screen)")
  }

  @Test(
    "clears the live view before printing the plan, even if hosts respond immediately",
    arguments: [
      ("plan", "querying 1 host: localhost\r\n\r\u{1B}[1A\u{1B}[Jlocalhost\r\n"),
      // `apply` handles Ctrl-C, so it leaves an empty line above the view for go-task's signal message.
      ("apply </dev/null", "\r\nquerying 1 host: localhost\r\u{1B}[1A\r\u{1B}[Jlocalhost\r\n"),
    ])
  func clearsLiveViewBeforePlan(command: String, expected: String) throws {
    let folder = try ScratchFolder()
    // Use the implicit localhost, which is queried without sudo.
    try folder.write("all: { hosts: { unused: } }", to: "inventory/hosts.yaml")
    try folder.write(
      """
      - hosts: localhost
        gather_facts: false
        become: true
        tasks:
          - ansible.builtin.copy: { dest: /nonexistent-helix/one, content: "1" }
      """, to: "playbooks/site.yaml")
    let ran = try run(
      "script", ["-qefc", "TERM=xterm \(helixInfra) \(command) --color never", "/dev/null"],
      in: URL(fileURLWithPath: folder.path))
    #expect(ran.output.contains(expected), "\(ran.all.debugDescription)")
  }
}
