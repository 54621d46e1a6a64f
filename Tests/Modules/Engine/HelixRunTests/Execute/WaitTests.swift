import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

private let notReady = CommandOutput(status: 1, output: "NotReady\n")
private let ready = CommandOutput(status: 0)

private let joinDiagnosis = TimeoutDiagnosis(
  name: "joining", script: "read-journal;",
  knownErrors: [
    .init("token mismatch", cause: "the token is another cluster's", remedy: "fix it", fatal: true),
    .init("connection refused", cause: "the server is not up", remedy: "look at the server"),
    .init("loop", cause: "it loops", remedy: "see \(TimeoutDiagnosis.KnownError.hostPlaceholder)"),
  ], urgentPrefix: "loop: ")

@Suite("wait instructions")
struct WaitTests {
  private let clock = EagerClock()

  private func runWait(
    _ rules: [(String, ScriptedShell.Answer)], timeout: Int = 60, diagnosis: String? = "joining"
  ) async throws -> TestRun {
    let run = TestRun(
      shells: [ScriptedShell("web-1", rules)], diagnoses: ["joining": joinDiagnosis], clock: clock)
    try await run.perform(
      .wait(
        Wait(
          "web-1 is ready", script: "is-ready;", timeout: timeout, interval: 2,
          diagnosis: diagnosis)))
    return run
  }

  private func waitFailure(
    _ rules: [(String, ScriptedShell.Answer)], timeout: Int = 60, diagnosis: String? = "joining"
  ) async -> Diagnostic? {
    await #expect(throws: Diagnostic.self) {
      _ = try await runWait(rules, timeout: timeout, diagnosis: diagnosis)
    }
  }

  @Test("fails immediately if the host key has changed")
  func otherHostKey() async {
    let changed: ScriptedShell.Answer = { _ in
      var error = Diagnostic("another host key")
      error.kind = HostFailure.untrustedKey
      throw error
    }
    #expect(await waitFailure([("is-ready;", changed)])?.summary == "another host key")
    let run = TestRun(shells: [ScriptedShell("web-1", [("sh -s", changed)])], clock: clock)
    for instruction in [
      Instruction.reboot(Reboot()),
      .launch(BackgroundScript("update", script: "update;", timeout: 60)),
    ] {
      let error = await #expect(throws: Diagnostic.self) { try await run.perform(instruction) }
      #expect(error?.summary == "another host key")
    }
    #expect(clock.now == .zero)
  }

  @Test("shows the output of the first failed check, and later only output that has changed")
  func showsOutput() async {
    let wait = Wait("it serves", script: "is-ready;", timeout: 100, interval: 2)
      .showingOutput(remedy: "start it")
    let refused = CommandOutput(status: 7, errors: "refused\n")
    let shell = ScriptedShell("web-1", [("is-ready;", respondInOrder([refused, notReady]))])
    let run = TestRun(shells: [shell], clock: clock)
    let error = await #expect(throws: Diagnostic.self) { try await run.perform(.wait(wait)) }
    #expect(error?.remedy == "start it")
    let notes: [String] = run.log.notes.filter { !$0.hasPrefix("waiting until") }
    #expect(
      notes == [
        "retrying until it serves; exit status 7", "  refused",
        "retrying until it serves; exit status 1", "  NotReady",
      ])
  }

  @Test("returns as soon as the condition is met")
  func conditionMet() async throws {
    _ = try await runWait([("is-ready;", respondInOrder([notReady, notReady, ready]))])
    #expect(clock.now == .seconds(4))
  }

  @Test(
    "a wait with backoff polls faster at first, but diagnoses errors at the usual time")
  func backsOff() async throws {
    var wait = Wait("ready", script: "is-ready;", timeout: 600, interval: 2, diagnosis: "joining")
    wait.backsOff = true
    let fatal = respondInOrder([CommandOutput(status: 0, output: "token mismatch\n")])
    func run(_ answers: [CommandOutput?]) async throws {
      let shell = ScriptedShell(
        "web-1", [("is-ready;", respondInOrder(answers)), ("read-journal;", fatal)])
      try await TestRun(shells: [shell], diagnoses: ["joining": joinDiagnosis], clock: clock)
        .perform(
          .wait(wait))
    }
    try await run([notReady, notReady, ready])
    #expect(clock.now == .milliseconds(400))
    await #expect(throws: Diagnostic.self) { try await run([notReady]) }
    #expect((Duration.seconds(18)...Duration.seconds(22)).contains(clock.now))
  }

  @Test("runs the condition and diagnosis scripts as read-only queries")
  func readOnly() async throws {
    let shell = ScriptedShell(
      "web-1",
      [
        ("is-ready;", respondInOrder([notReady, notReady, notReady, notReady, notReady, ready])),
        ("read-journal;", { _ in CommandOutput(status: 0) }),
      ])
    let run = TestRun(shells: [shell], diagnoses: ["joining": joinDiagnosis], clock: clock)
    try await run.perform(
      .wait(Wait("ready", script: "is-ready;", timeout: 60, diagnosis: "joining")))
    #expect(shell.commands.count == 7)
    #expect(shell.commands.allSatisfy { $0.effect == .query })
  }

  @Test("a timeout error takes its cause from the latest known error in the log")
  func timesOut() async throws {
    let journal = CommandOutput(
      status: 0, output: "token mismatch\ndial: connection refused\nsomething else\n")
    let error = await waitFailure([
      ("is-ready;", respondInOrder([notReady])), ("read-journal;", respondInOrder([journal])),
    ])
    #expect(
      error
        == Diagnostic(
          "timed out after 60 s waiting until web-1 is ready", reason: "the server is not up",
          remedy: "look at the server",
          evidence: .init(
            command: "wait until web-1 is ready", status: 1,
            lastLines: ["token mismatch", "dial: connection refused", "something else"])))
  }

  @Test("passes arguments to a diagnosis script as positional parameters")
  func subject() {
    #expect(joinDiagnosis.script(of: nil) == "read-journal;")
    #expect(
      joinDiagnosis.script(of: ["server-plan", "it's"]) == #"""
        set -- server-plan 'it'\''s'
        read-journal;
        """#)
  }

  @Test("passes the arguments of a wait instruction to its diagnosis script")
  func diagnosesSubject() async throws {
    let run = TestRun(
      shells: [
        ScriptedShell(
          "web-1",
          [
            ("is-ready;", respondInOrder([notReady])),
            (
              "set -- server-plan master-1\nread-journal;",
              respondInOrder([CommandOutput(status: 0, output: "token mismatch")])
            ),
          ])
      ], diagnoses: ["joining": joinDiagnosis], clock: clock)
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(
        .wait(
          Wait(
            "ready", script: "is-ready;", timeout: 60, interval: 2, diagnosis: "joining",
            of: ["server-plan", "master-1"])))
    }
    #expect(error?.reason == "the token is another cluster's")
  }

  @Test("a timeout error quotes the last poll's output if the wait has no diagnosis script")
  func noDiagnosis() async throws {
    let error = await waitFailure([("is-ready;", respondInOrder([notReady]))], diagnosis: nil)
    #expect(error?.evidence?.lastLines == ["NotReady"])
    #expect(error?.reason == nil)
    #expect(error?.remedy != nil)
  }

  @Test("stops waiting after the same fatal error is diagnosed twice in a row")
  func persistentFatalError() async throws {
    let journal = CommandOutput(status: 0, output: "level=fatal token mismatch\n")
    let error = await waitFailure(
      [("is-ready;", respondInOrder([notReady])), ("read-journal;", respondInOrder([journal]))],
      timeout: 600)
    #expect(
      error?.summary == "gave up after 18 s waiting until web-1 is ready: the error is permanent")
    #expect(error?.reason == "the token is another cluster's")
  }

  @Test("a wait can replace the fix of a known error")
  func knownRemedy() async throws {
    let journal = CommandOutput(status: 0, output: "token mismatch\n")
    let shell = ScriptedShell(
      "web-1",
      [("is-ready;", respondInOrder([notReady])), ("read-journal;", respondInOrder([journal]))])
    let run = TestRun(shells: [shell], diagnoses: ["joining": joinDiagnosis], clock: clock)
    var wait = Wait("web-1 is ready", script: "is-ready;", timeout: 600, diagnosis: "joining")
    wait.knownRemedies = ["token mismatch": "fix web-2"]
    let instruction = Instruction.wait(wait)
    let error = await #expect(throws: Diagnostic.self) { try await run.perform(instruction) }
    #expect(error?.remedy == "fix web-2")
  }

  @Test("an alternative on another host ends the wait, even after that host was unreachable")
  func alternative() async throws {
    let shells = [
      ScriptedShell("web-1", [("is-ready;", respondInOrder([notReady]))]),
      ScriptedShell("web-2", [("has-restarted;", respondInOrder([nil, notReady, ready]))]),
    ]
    var wait = Wait("web-2 is ready", script: "is-ready;", timeout: 600, interval: 2)
    wait.alternative = Wait.Alternative(host: "web-2", script: "has-restarted;")
    try await TestRun(shells: shells, clock: clock).perform(.wait(wait))
    #expect(clock.now == .seconds(4))
  }

  @Test("keeps waiting if a fatal error does not persist")
  func fatalOnce() async throws {
    let fatal = CommandOutput(status: 0, output: "token mismatch\n")
    let transient = CommandOutput(status: 0, output: "connection refused\n")
    let answers = [CommandOutput](repeating: notReady, count: 24) + [ready]
    _ = try await runWait(
      [
        ("is-ready;", respondInOrder(answers)),
        ("read-journal;", respondInOrder([fatal, transient, fatal, transient])),
      ], timeout: 600)
  }

  @Test("reconnects with exponential backoff after a lost connection")
  func reconnect() async throws {
    let run = try await runWait([
      ("is-ready;", respondInOrder([notReady, nil, nil, nil, notReady, ready]))
    ])
    #expect(
      run.log.notes
        == ["2 s (58 s left)", "4 s (56 s left)", "8 s (52 s left)"].map {
          "host is unreachable; retrying in \($0)"
        })
    #expect(clock.now == .seconds(18))
  }

  @Test("extends the timeout for a host that becomes reachable near the deadline")
  func lateReconnect() async throws {
    var answers = [CommandOutput?](repeating: nil, count: 7)
    answers += [CommandOutput?](repeating: notReady, count: 20)
    _ = try await runWait([
      ("is-ready;", respondInOrder(answers + [ready])),
      ("read-journal;", respondInOrder([ready])),
    ])
    #expect(clock.now == .seconds(60 + 20 * 2))
  }

  @Test("a long wait reports its time limit once")
  func reportsDeadline() async throws {
    let answers = [CommandOutput?](repeating: notReady, count: 20)
    let run = try await runWait([("is-ready;", respondInOrder(answers + [ready]))], diagnosis: nil)
    #expect(run.log.notes == ["waiting until web-1 is ready (for at most 60 s)"])
  }

  @Test("a long wait reports a recurring error once, without waiting for the timeout")
  func reportsCause() async throws {
    let answers = [CommandOutput?](repeating: notReady, count: 28)
    let journal = CommandOutput(status: 0, output: "dial: connection refused\n")
    let run = try await runWait([
      ("is-ready;", respondInOrder(answers + [ready])),
      ("read-journal;", respondInOrder([journal])),
    ])
    #expect(
      run.log.notes.dropFirst() == [
        "log: dial: connection refused",
        "possible cause: the server is not up; fix: look at the server",
      ])
  }

  @Test("reports an urgent log line immediately and only once")
  func reportsUrgentLine() async throws {
    let answers = [CommandOutput?](repeating: notReady, count: 12)
    let journal = CommandOutput(status: 0, output: "loop: exit\n")
    let run = try await runWait([
      ("is-ready;", respondInOrder(answers + [ready])),
      ("read-journal;", respondInOrder([journal])),
    ])
    #expect(run.log.notes == ["log: loop: exit", "possible cause: it loops; fix: see web-1"])
  }

  @Test("reports the last connection error of a host that stays unreachable")
  func staysUnreachable() async throws {
    let error = await waitFailure([
      ("is-ready;", respondInOrder([nil])), ("read-journal;", respondInOrder([nil])),
    ])
    #expect(error?.evidence?.lastLines == ["connection lost: broken pipe"])
  }

  @Test("a wait never exceeds the timeout of its step")
  func withinStep() async throws {
    let run = TestRun(
      shells: [ScriptedShell("web-1", [("is-ready;", respondInOrder([notReady]))])], clock: clock)
    let wait = Wait("web-1 is ready", script: "is-ready;", timeout: 600)
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(.wait(wait), timeout: 30)
    }
    #expect(error?.summary == "timed out after 30 s waiting until web-1 is ready")
  }
}
