import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("the output of hooks")
struct HookOutputTests {
  private static let secret = "c4n4ry-7f3a9b"

  private func notes(
    of id: StepID, _ instruction: Instruction, on shell: any Shell
  ) async throws -> [String] {
    let run = TestRun(shells: [shell], secrets: FixedSecrets(values: ["token": Self.secret]))
    let step = Step(id, title: "hook", host: "web-1", instructions: [instruction])
    let executor = Executor(
      context: run.context, parallelism: 1, confidential: [SecretName("token")], events: run.log)
    let summary = await executor.run(Plan(changes: [], graph: try StepGraph([step])))
    #expect(summary.verdict == .done, "\(summary)")
    return run.log.notes
  }

  @Test(
    "reports a successful hook's output without secrets or escape sequences",
    arguments: [false, true])
  func reportsHookOutput(isOnNode: Bool) async throws {
    let scratch = try ScratchFolder()
    let script = "printf '\\033[2Jdrained\\007\\n\\n'; printf 'with \(Self.secret)' >&2"
    let notes = try await notes(
      of: HookStep.commandStepID(
        1, of: ResourceAddress(host: "web-1", kind: "before", name: "restart")),
      isOnNode
        ? .launch(BackgroundScript("hook", script: script, timeout: 60))
        : .feed(StdinScript("hook", script: script, input: "")),
      on: FakeHost("web-1", in: scratch))
    #expect(notes == ["before hook: drained", "before hook: with ‹secret token›"])
  }

  @Test("does not report the output of non-hook steps")
  func otherSteps() async throws {
    let scratch = try ScratchFolder()
    let notes = try await notes(
      of: id("run-1"), .run(script: "echo noise"), on: FakeHost("web-1", in: scratch))
    #expect(notes == [])
  }

  @Test("reports a background script's progress note exactly once")
  func backgroundNote() async throws {
    let scratch = try ScratchFolder()
    let script = "echo '\(Command.notePrefix)warning: ignored'; echo next"
    let notes = try await notes(
      of: id("restart"), .launch(BackgroundScript("restart", script: script, timeout: 60)),
      on: FakeHost("web-1", in: scratch))
    #expect(notes.filter { $0 != "next" } == ["warning: ignored"])
  }

  @Test("reports a background script's output line once, even if several polls return it")
  func polls() {
    var reported = ReportedOutput()
    let polls = [[], ["a"], ["a"], ["a", "a", "b"], ["a", "b", "c"], ["x"]]
    #expect(polls.map { reported.newLines(in: $0) } == [[], ["a"], [], ["a", "b"], ["c"], ["x"]])
  }
}

@Suite("hooks left pending by a run")
struct PendingHooksTests {
  /// Returns the steps of a rollout on one node, using each step's ID as its script.
  private func rolloutSteps(isResumed: Bool = false) -> [Step] {
    let beforeAll = ResourceAddress(.cluster, kind: "before-all")
    let afterAll = ResourceAddress(.cluster, kind: "after-all")
    let before = ResourceAddress(host: "web-1", kind: "before", name: "restart")
    let after = ResourceAddress(host: "web-1", kind: "after", name: "restart")
    func step(_ id: StepID, after: [StepID] = [], follows: [StepID] = []) -> Step {
      Step(
        id, title: "\(id)", host: "web-1", after: after, follows: follows,
        instructions: [.run(script: "\(id);")])
    }
    let (markAll, mark) = (HookStep.markerStepID(of: beforeAll), HookStep.markerStepID(of: before))
    let (checkAll, check) = (
      HookStep.readinessStepID(of: afterAll), HookStep.readinessStepID(of: after)
    )
    return [
      step(markAll), step(mark, after: [markAll]), step(id("restart"), after: [mark]),
      step(check, after: isResumed ? [] : [mark], follows: [id("restart")]),
      step(HookStep.commandStepID(1, of: after), after: [check]),
      step(HookStep.commandStepID(2, of: after), after: [HookStep.commandStepID(1, of: after)]),
      step(
        checkAll, after: isResumed ? [] : [markAll], follows: [HookStep.commandStepID(2, of: after)]
      ),
      step(HookStep.commandStepID(1, of: afterAll), after: [checkAll]),
    ]
  }

  @Test("a run that is interrupted between hooks lists the pending hooks")
  func interruptedRun() async throws {
    let stop = StopRequest()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          ";",
          { command in
            if command.lineAndStdin.contains("#restart;") { stop.request() }
            return CommandOutput(status: 0)
          }
        )
      ])
    let summary = try await TestRun(shells: [shell]).apply(rolloutSteps(), stop: stop)
    #expect(
      summary.pendingHooksMessage == """
        Hooks NOT completed: after (web-1), after-all. \
        The next run completes them once the nodes are back in service.
        """)
  }

  @Test(
    "after a failure, lists only the hooks that still need to run",
    arguments: [
      ("before-all#mark;", [String]()), ("before:restart#mark;", []), ("test#restart;", []),
      ("after:restart#back;", ["after (web-1)"]), ("after:restart#run-2;", ["after (web-1)"]),
      ("#back;", ["after (web-1)", "after-all"]),
    ])
  func failedRun(failing: String, pending: [String]) async throws {
    let answer: ScriptedShell.Answer = {
      CommandOutput(status: $0.lineAndStdin.contains(failing) ? 1 : 0)
    }
    let summary = try await TestRun(shells: [ScriptedShell("web-1", [(";", answer)])])
      .apply(rolloutSteps())
    #expect(summary.failures.count > 0)
    #expect(summary.pendingHooks.map(\.description) == pending)
    #expect((summary.pendingHooksMessage == nil) == pending.isEmpty)
  }

  @Test(
    "a resumed run lists the earlier run's pending hooks even if no step starts",
    arguments: [false, true])
  func resumedRun(isResumed: Bool) {
    let pending = HookStep.pending(in: rolloutSteps(isResumed: isResumed).map { ($0, .notStarted) })
    #expect(pending.map(\.description) == (isResumed ? ["after (web-1)", "after-all"] : []))
  }
}
