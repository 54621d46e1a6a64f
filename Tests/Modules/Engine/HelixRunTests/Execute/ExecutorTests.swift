import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

private let succeeds: ScriptedShell.Answer = { _ in CommandOutput(status: 0) }
private let fails: ScriptedShell.Answer = { _ in
  CommandOutput(status: 7, output: "one\n", errors: "\u{1B}[31mno space left\u{1B}[0m\n")
}

@Suite("the executor")
struct ExecutorTests {
  /// Returns a run with a parallelism of one, in which step `a` takes ten minutes.
  private func slowRun(_ clock: ManualClock) -> TestRun {
    let slow: ScriptedShell.Answer = { _ in
      try await clock.sleep(for: .seconds(600))
      return CommandOutput(status: 0)
    }
    return TestRun(
      shells: [ScriptedShell("web-1", [("do-a;", slow)])], clock: clock, parallelism: 1)
  }

  @Test("skips only the dependents of a failed step")
  func failureAndSkip() async throws {
    let run = TestRun(shells: [ScriptedShell("web-1", [("do-b;", fails), ("do-", succeeds)])])
    let summary = try await run.apply([
      step("a"), step("b"), step("c", after: ["b"]), step("d", after: ["c"]),
      step("e", after: ["a"]), step("f", follows: ["d"]),
    ])
    let outcomes = Dictionary(
      uniqueKeysWithValues: summary.stepResults.map { ($0.step, $0.outcome) })
    #expect(outcomes[id("a")] == .done)
    #expect(outcomes[id("c")] == .skipped(blame: id("b")))
    #expect(outcomes[id("d")] == .skipped(blame: id("b")))
    #expect(outcomes[id("e")] == .done)
    #expect(outcomes[id("f")] == .done)
    #expect(summary.verdict == .partlyDone)
    #expect(summary.counts == ["done": 3, "failed": 1, "skipped": 2])
    #expect(run.log.stepOutcomes.count == 6)
  }

  @Test("a step failure includes the host, command, output and fix")
  func diagnostic() async throws {
    let run = TestRun(shells: [ScriptedShell("web-1", [("do-b;", fails)])])
    let summary = try await run.apply([step("b")])
    #expect(summary.verdict == .failed)
    #expect(
      failure(summary, "b")
        == Diagnostic(
          "step \"do b\" failed with exit status 7",
          remedy: "fix the reported error, then run the same command again",
          at: .host("web-1", address: "10.0.0.7"),
          evidence: .init(command: "run do-b;", status: 7, lastLines: ["one", "no space left"])))
  }

  @Test("fails a step on an unknown host and suggests a similar name")
  func unknownHost() async throws {
    let run = TestRun(shells: [ScriptedShell("web-2")])
    let summary = try await run.apply([step("a")])
    #expect(failure(summary, "a")?.summary == "unknown host \"web-1\"")
    #expect(failure(summary, "a")?.remedy == "did you mean \"web-2\"?")
  }

  @Test("a barrier step needs no host, and starts when its predecessors have finished")
  func barrierStep() async throws {
    let run = TestRun(shells: [ScriptedShell("web-1", [("do-a;", fails), ("do-b;", succeeds)])])
    var marker = step("marker", follows: ["a"], instructions: [])
    marker.host = nil
    let summary = try await run.apply([step("a"), marker, step("b", after: ["marker"])])
    #expect(summary.stepResults.map(\.outcome.name) == ["failed", "done", "done"])
  }

  @Test("respects the parallelism limit", arguments: [1, 4])
  func parallelism(limit: Int) async throws {
    let gauge = ConcurrencyCounter()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "do-",
          { _ in
            await gauge.simulateWork(); return .init(status: 0)
          }
        )
      ])
    let run = TestRun(shells: [shell], parallelism: limit)
    let summary = try await run.apply((0..<30).map { step("\($0)") })
    #expect(summary.verdict == .done)
    #expect(gauge.peak <= limit)
    #expect(gauge.peak > (limit == 1 ? 0 : 1))
  }

  @Test(
    "runs steps that affect etcd quorum one at a time, in randomly generated plans",
    arguments: 1...20)
  func quorum(seed: UInt64) async throws {
    var generator = SeededGenerator(seed: seed)
    let gauge = ConcurrencyCounter()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "do-q",
          { _ in
            await gauge.simulateWork(); return .init(status: 0)
          }
        ), ("do-", succeeds),
      ])
    let run = TestRun(shells: [shell])
    let steps = (0..<25).map { number in
      let earlier = (0..<number).filter { _ in Int.random(in: 0..<8, using: &generator) == 0 }
      let isServer = { (number: Int) in number % 3 == 0 }
      let name = { (number: Int) in (isServer(number) ? "q" : "p") + String(number) }
      return step(
        name(number), follows: earlier.map(name), quorumCost: isServer(number) ? .membership : nil)
    }
    let summary = try await run.apply(steps)
    #expect(summary.verdict == .done)
    #expect(gauge.peak == 1)
  }

  @Test("times out a slow step using the run's clock")
  func timeout() async throws {
    let clock = ManualClock()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "do-slow;",
          { _ in
            try await Task.sleep(for: .seconds(600)); return .init(status: 0)
          }
        )
      ])
    let run = TestRun(shells: [shell], clock: clock)
    let applying = Task { try await run.apply([step("slow", timeout: 30)]) }
    await clock.waitForSleepers(1)
    clock.advance(by: .seconds(51))
    let summary = try await applying.value
    #expect(failure(summary, "slow")?.summary == "step \"do slow\" timed out after 30 s")
    #expect(shell.commands.first?.timeout == .seconds(30))
  }

  @Test("the first Ctrl-C lets running steps finish and starts no new steps")
  func stop() async throws {
    let stop = StopRequest()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "do-a;",
          { _ in
            stop.request(); await ConcurrencyCounter().simulateWork(); return .init(status: 0)
          }
        )
      ])
    let run = TestRun(shells: [shell], parallelism: 1)
    let summary = try await run.apply([step("a"), step("b"), step("c", after: ["a"])], stop: stop)
    #expect(summary.stepResults.map(\.outcome) == [.done, .notStarted, .notStarted])
    #expect(summary.verdict == .interrupted)
    #expect(run.log.startedSteps == [id("a").description])
  }

  @Test("a second Ctrl-C interrupts running steps")
  func forcedStop() async throws {
    let clock = ManualClock()
    let stop = StopRequest()
    let run = slowRun(clock)
    let applying = Task { try await run.apply([step("a"), step("b")], stop: stop) }
    await clock.waitForSleepers(2)
    stop.request()
    #expect(
      await eventually {
        run.log.events.contains { if case .runStopping = $0 { true } else { false } }
      })
    stop.request()
    #expect(try await applying.value.stepResults.map(\.outcome) == [.interrupted, .notStarted])
  }

  @Test("the first Ctrl-C does not shorten a running step's timeout")
  func stopKeepsTimeout() async throws {
    let clock = ManualClock()
    let stop = StopRequest()
    let run = slowRun(clock)
    let applying = Task { try await run.apply([step("a", timeout: 900), step("b")], stop: stop) }
    await clock.waitForSleepers(2)
    stop.request()
    #expect(
      await eventually {
        run.log.events.contains { if case .runStopping = $0 { true } else { false } }
      })
    clock.advance(by: .seconds(599))
    await clock.waitForSleepers(2)
    clock.advance(by: .seconds(1))
    #expect(try await applying.value.stepResults.map(\.outcome) == [.done, .notStarted])
  }

  @Test("interrupts running steps when the task is cancelled")
  func taskCancellation() async throws {
    let clock = ManualClock()
    let run = slowRun(clock)
    let applying = Task { try await run.apply([step("a"), step("b")]) }
    await clock.waitForSleepers(2)
    applying.cancel()
    #expect(try await applying.value.stepResults.map(\.outcome) == [.interrupted, .notStarted])
  }

  @Test("reports events in chronological order")
  func eventOrder() async throws {
    let run = TestRun(shells: [ScriptedShell("web-1", [("do-", succeeds)])])
    _ = try await run.apply([step("a"), step("b", after: ["a"])])
    let words = run.log.events.map { event in
      switch event {
      case .runStarted: "run started"
      case .stepStarted(let started): "\(started.step.name) started"
      case .instructionStarted(let started): "\(started.step.name) \(started.words)"
      case .stepEnded(let ended): "\(ended.step.name) ended"
      case .runEnded: "run ended"
      default: "something else"
      }
    }
    #expect(
      words == [
        "run started", "a started", "a run do-a;", "a ended", "b started", "b run do-b;",
        "b ended", "run ended",
      ])
  }
}
