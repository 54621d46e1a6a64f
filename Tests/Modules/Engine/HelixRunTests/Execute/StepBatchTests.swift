import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("steps that share commands")
struct StepBatchTests {
  /// Returns a plan whose steps run `change-NAME;` and `check-NAME;`, or else `change-all;` and `check-all;`.
  private func makePlan(_ names: [String]) throws -> Plan {
    var steps: [Step] = []
    var notes = PlanNotes()
    for name in names {
      let parts = ["change", "check"].map {
        BatchableWork.Part(
          script: "\($0)-all;", input: name, replaces: [.run(script: "\($0)-\(name);")])
      }
      steps.append(step(name, instructions: parts.flatMap(\.replaces)))
      notes.batchableWork[id(name)] = BatchableWork(change: parts[0], checks: [parts[1]])
    }
    var plan = Plan(changes: [], graph: try StepGraph(steps))
    plan.notes = notes
    return plan
  }

  /// Runs the steps a, b and c, and returns the number of times that each script ran.
  private func scripts(parallelism: Int = 2, changeStatus: Int = 0, polls: [String] = [])
    async throws -> [String: Int]
  {
    let shell = ScriptedShell(
      "web-1",
      [
        ("change-all;", respondInOrder([CommandOutput(status: changeStatus)])),
        ("check-all;", respondInOrder(polls.map { CommandOutput(status: 0, output: $0) })),
        (";", respondInOrder([CommandOutput(status: 0)])),
      ])
    let run = TestRun(shells: [shell], clock: NoTimeoutClock())
    let plan = try makePlan(["a", "b", "c"])
    let summary = await Executor(context: run.context, parallelism: parallelism, events: run.log)
      .run(plan)
    #expect(summary.counts == ["done": 3])
    var counts: [String: Int] = [:]
    for name in ["all", "a", "b", "c"].flatMap({ ["change-\($0)", "check-\($0)"] }) {
      counts[name] = shell.commands.count { $0.lineAndStdin.contains("\(name);") }
    }
    return counts.filter { $0.value > 0 }
  }

  @Test("only a step whose shared check fails runs its own")
  func sharesCommands() async throws {
    let counts = try await scripts(polls: ["0 ready\n2 pending\n", "0 ready\n"])
    #expect(counts == ["change-all": 1, "check-all": 2, "check-b": 1])
  }

  @Test(
    "only steps whose checks have passed share a completion, or else run their own",
    arguments: [0, 1])
  func completion(status: Int) async throws {
    var steps: [Step] = []
    var notes = PlanNotes()
    for name in ["a", "b", "c"] {
      let parts = ["check", "end"].map {
        BatchableWork.Part(
          script: "\($0)-all;", input: "<\(name)>", replaces: [.run(script: "\($0)-\(name);")])
      }
      steps.append(step(name, instructions: parts.flatMap(\.replaces)))
      notes.batchableWork[id(name)] = BatchableWork(checks: [parts[0]], completion: parts[1])
    }
    var plan = Plan(changes: [], graph: try StepGraph(steps))
    plan.notes = notes
    let shell = ScriptedShell(
      "web-1",
      [
        ("check-all;", respondInOrder([CommandOutput(status: 0, output: "0 ready\n2 ready\n")])),
        ("end-all;", respondInOrder([CommandOutput(status: status)])),
        (";", respondInOrder([CommandOutput(status: 0)])),
      ])
    let run = TestRun(shells: [shell], clock: NoTimeoutClock())
    let summary = await Executor(context: run.context, parallelism: 2, events: run.log).run(plan)
    #expect(summary.counts == ["done": 3])
    let commands = shell.commands.map(\.lineAndStdin)
    #expect(commands.filter { $0.contains("end-all;") }.map { $0.contains("<a>\n<c>\n") } == [true])
    let own = ["a", "b", "c"].filter { name in commands.contains { $0.contains("end-\(name);") } }
    #expect(own == (status == 0 ? ["b"] : ["a", "b", "c"]))
  }

  @Test("a step that makes no progress waits separately")
  func stalledCheck() async throws {
    let counts = try await scripts(polls: ["0 ready\n1 pending\n2 ready\n", "0 pending\n"])
    #expect(counts == ["change-all": 1, "check-all": 54, "check-b": 1])
  }

  @Test("every step runs all its instructions after a failed batch, or with a parallelism of 1")
  func runsSeparately() async throws {
    var expected = [
      "change-a": 1, "change-b": 1, "change-c": 1, "check-a": 1, "check-b": 1, "check-c": 1,
    ]
    #expect(try await scripts(parallelism: 1) == expected)
    expected["change-all"] = 1
    #expect(try await scripts(changeStatus: 1) == expected)
  }

  @Test(
    "after a stop request, a batch finishes, but its steps do not continue separately",
    arguments: [0, 1])
  func stoppedBatch(changeStatus: Int) async throws {
    let stop = StopRequest()
    let change: ScriptedShell.Answer = { _ in
      stop.request()
      return CommandOutput(status: changeStatus)
    }
    let poll = respondInOrder([CommandOutput(status: 0, output: "0 ready\n")])
    let shell = ScriptedShell("web-1", [("change-all;", change), ("check-all;", poll)])
    let run = TestRun(shells: [shell], clock: NoTimeoutClock())
    let plan = try makePlan(["a", "b", "c"])
    let summary = await Executor(context: run.context, parallelism: 2, events: run.log)
      .run(plan, stop: stop)
    let first: StepOutcome = changeStatus == 0 ? .done : .interrupted
    #expect(summary.stepResults.map(\.outcome) == [first, .interrupted, .interrupted])
  }

  @Test("a batch has at most 100 steps and one slot, and released steps respect the parallelism")
  func slots() async throws {
    let plan = try makePlan((0..<102).map { "s\($0)" })
    var walk = GraphWalk(plan.graph)
    var scheduler = BatchScheduler(plan.notes.batchableWork, parallelism: 3)
    let started = walk.begin(atMost: scheduler.stepLimit).started
    let groups = scheduler.group(started, in: &walk)
    #expect(groups.map(\.steps.count) == [100])
    #expect(scheduler.stepLimit - walk.runningCount == 2)
    // The batch fails, because its host is unknown.
    var batch = try #require(groups.first?.batch)
    let run = TestRun()
    let released = await batch.runRound(
      StepRunner(
        context: run.context, learnedValues: LearnedValues(), valuesToRedact: [], events: run.log,
        declarations: [:]))
    _ = scheduler.release(released, from: batch)
    let resumed = released.compactMap { _ in scheduler.nextReleased(in: walk) }
    #expect(resumed.count == 3)
  }
}
