import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

private let succeeds: ScriptedShell.Answer = { _ in CommandOutput(status: 0) }

@Suite("quorum checks before steps")
struct QuorumSchedulingTests {
  /// Returns servers that consistently report the members in `down` as unhealthy.
  private func serverShells(
    _ count: Int, down: @escaping @Sendable () -> Set<Int> = { [] },
    _ rules: [(String, ScriptedShell.Answer)] = []
  ) -> [ScriptedShell] {
    (1...count).map { number in
      let status: ScriptedShell.Answer = { _ in
        let down = down()
        let voters = (1...count).map { "voter m\($0) \(down.contains($0) ? "Unknown" : "True")" }
        let own = down.contains(number) ? ["etcd unhealthy"] : ["etcd healthy", "ready", "voters"]
        let lines = own + (down.contains(number) ? [] : voters) + ["whole"]
        return CommandOutput(status: 0, output: lines.joined(separator: "\n") + "\n")
      }
      return ScriptedShell(
        HostName("m\(number)"), [("count-votes", status)] + rules + [("do-", succeeds)])
    }
  }

  private func quorumCheck(_ count: Int, timeoutSeconds: Int = 60) -> QuorumCheck {
    QuorumCheck(
      servers: (1...count).map { .init(host: HostName("m\($0)"), node: "m\($0)") },
      script: "count-votes", timeoutSeconds: timeoutSeconds)
  }

  private func restartStep(_ number: Int) -> Step {
    let host = HostName("m\(number)")
    return Step(
      id("m\(number)"), title: "restart m\(number)", host: host,
      instructions: [.run(script: "do-m\(number);")], quorumCost: .voter(host))
  }

  private func apply(
    _ run: TestRun, _ steps: [Step], _ quorum: QuorumCheck, stop: StopRequest = StopRequest()
  ) async throws -> RunSummary {
    let plan = Plan(changes: [], graph: try StepGraph(steps), quorum: quorum)
    return await Executor(context: run.context, parallelism: run.parallelism, events: run.log)
      .run(plan, stop: stop)
  }

  private func waitReasons(_ run: TestRun) -> [String] {
    run.log.events.compactMap { event in
      guard case .stepWaiting(let waiting) = event else { return nil }
      return "\(waiting.step.name): \(waiting.words)"
    }
  }

  @Test("restarts at most two of five servers at once", .timeLimit(.minutes(5)))
  func twoOfFive() async throws {
    let gauge = ConcurrencyCounter()
    let barrier = Barrier(of: 2)
    let first: ScriptedShell.Answer = { _ in
      await barrier.arriveAndWait()
      await gauge.simulateWork()
      return CommandOutput(status: 0)
    }
    let working: ScriptedShell.Answer = { _ in
      await gauge.simulateWork()
      return CommandOutput(status: 0)
    }
    let shells = serverShells(5, [("do-m1;", first), ("do-m2;", first), ("do-", working)])
    let run = TestRun(shells: shells, clock: NoTimeoutClock())
    let summary = try await apply(run, (1...5).map(restartStep), quorumCheck(5))
    #expect(summary.verdict == .done)
    #expect(gauge.peak <= 2)
    #expect(waitReasons(run).contains("m3: \"restart m1\" must finish first"))
  }

  @Test(
    "step events include the numbers of healthy and restarting etcd members",
    arguments: [(0, 3), (BackgroundScript.rolledBackStatus, 3), (1, 2)])
  func memberCounts(status: Int, healthyAfterwards: Int) async throws {
    let shells = serverShells(3, [("do-m1;", { _ in CommandOutput(status: status) })])
    let run = TestRun(shells: shells, clock: NoTimeoutClock())
    _ = try await apply(run, [restartStep(1)], quorumCheck(3))
    let voters = run.log.events.compactMap { event -> Event.Voters? in
      switch event {
      case .stepStarted(let step): step.voters
      case .stepEnded(let step): step.voters
      default: nil
      }
    }
    #expect(
      voters == [
        .init(healthy: 2, changing: 1, total: 3),
        .init(healthy: healthyAfterwards, changing: 0, total: 3),
      ])
  }

  @Test("treats a server as unavailable if its step finishes during the quorum check")
  func finishedDuringCheck() {
    let claim = { (number: Int) in
      QuorumTracker.Claim(.voter(HostName("m\(number)")), subject: HostName("m\(number)"))
    }
    var scheduler = QuorumScheduler(quorumCheck(5))
    scheduler.grant(claim(1), to: 1)
    guard case .startCheck = scheduler.request(for: claim(2), at: 2, now: .zero) else {
      Issue.record("no quorum check was started")
      return
    }
    scheduler.release(1, .done)
    let voters = Dictionary(uniqueKeysWithValues: (1...5).map { ("m\($0)", true) })
    let healthy = EtcdStatus(etcd: .healthy, isLearner: false, isReady: true, voters: voters)
    scheduler.record(
      Dictionary(uniqueKeysWithValues: (1...5).map { (HostName("m\($0)"), healthy) }), at: .zero)
    let verdicts = [2, 3].map { number in
      let verdict = scheduler.decide(claim(number), at: number, now: .zero, isIdle: false)
      guard case .granted = verdict else { return false }
      scheduler.grant(claim(number), to: number)
      return true
    }
    #expect(verdicts == [true, false])
  }

  @Test("runs other steps while a restart waits for a server to recover")
  func waitsForRecovery() async throws {
    let queryCount = Atomic(0)
    let shells = serverShells(
      3, down: { queryCount.add(1, ordering: .relaxed).newValue > 6 ? [] : [2] },
      [("do-other;", succeeds)])
    let run = TestRun(shells: shells, clock: NoTimeoutClock(), parallelism: 1)
    let other = Step(
      id("other"), title: "other", host: "m3", instructions: [.run(script: "do-other;")])
    let summary = try await apply(run, [restartStep(1), other], quorumCheck(3))
    #expect(summary.verdict == .done)
    #expect(run.log.startedSteps == [id("other"), id("m1")].map(\.description))
    #expect(
      waitReasons(run).first
        == "m1: 2 of 3 etcd members are healthy (not healthy: m2); stopping m1 would leave 1, but quorum requires 2"
    )
  }

  @Test("fails a step after the quorum timeout and skips its dependents")
  func quorumTimeout() async throws {
    let run = TestRun(shells: serverShells(3, down: { [2] }), clock: NoTimeoutClock())
    var next = step("next", after: ["m1"])
    next.host = "m3"
    let summary = try await apply(run, [restartStep(1), next], quorumCheck(3, timeoutSeconds: 20))
    let diagnostic = failure(summary, "m1")
    #expect(
      diagnostic?.summary
        == "step \"restart m1\" was not started: it could cost etcd its quorum (waited 20 s)"
    )
    #expect(diagnostic?.reason?.contains("quorum requires 2") == true)
    #expect(summary.stepResults.map(\.outcome.name) == ["failed", "skipped"])
    #expect(run.log.startedSteps.isEmpty)
  }

  @Test("Ctrl-C immediately ends a run that is only waiting for quorum")
  func stop() async throws {
    let clock = ManualClock()
    let stop = StopRequest()
    let run = TestRun(shells: serverShells(3, down: { [2] }), clock: clock)
    let applying = Task { try await apply(run, [restartStep(1)], quorumCheck(3), stop: stop) }
    #expect(await eventually { !waitReasons(run).isEmpty })
    stop.request()
    #expect(try await applying.value.stepResults.map(\.outcome) == [.notStarted])
  }

  @Test("an unreachable server counts as unhealthy")
  func unreachableServer() async throws {
    let run = TestRun(shells: Array(serverShells(3).prefix(2)), clock: NoTimeoutClock())
    let summary = try await apply(run, [restartStep(1)], quorumCheck(3, timeoutSeconds: 10))
    #expect(failure(summary, "m1")?.reason?.contains("not healthy: m3") == true)
  }

  /// A scenario with three servers, in which server 1 fails to restart while server 3 goes down.
  ///
  /// The rollback restarts server 1 again.
  private struct FailingRestart {
    let run: TestRun
    let step: Step
    let shell: ScriptedShell

    /// The commands sent to the first server, excluding quorum checks.
    var commands: [String] {
      shell.commands.map(\.lineAndStdin).filter { !$0.contains("count-votes") }
    }
  }

  private func failingRestart(for queries: Int, clock: any RunClock = NoTimeoutClock())
    -> FailingRestart
  {
    let hasFailed = Atomic(false)
    let queryCount = Atomic(0)
    let fails: ScriptedShell.Answer = { _ in
      hasFailed.store(true, ordering: .relaxed)
      return CommandOutput(status: 7)
    }
    let shells = serverShells(
      3,
      down: {
        guard hasFailed.load(ordering: .relaxed) else { return [] }
        return queryCount.add(1, ordering: .relaxed).newValue > queries ? [] : [3]
      }, [("undo-m1;", succeeds), ("do-m1;", fails)])
    var step = restartStep(1)
    step.undo = [.run(script: "undo-m1;")]
    return FailingRestart(
      run: TestRun(shells: shells, clock: clock), step: step, shell: shells[0])
  }

  @Test("delays the rollback of a restart until the other servers have quorum")
  func undoWaits() async throws {
    let failing = failingRestart(for: 9)
    let summary = try await apply(failing.run, [failing.step], quorumCheck(3))
    #expect(failure(summary, "m1")?.reason == "the step was rolled back")
    #expect(failing.commands.count == 2)
    #expect(
      waitReasons(failing.run) == [
        "m1: the step failed, and its rollback is on hold: 2 of 3 etcd members are healthy"
          + " (not healthy: m3); stopping m1 would leave 1, but quorum requires 2"
      ])
  }

  @Test("skips a rollback that could lose quorum, and reports why")
  func rollbackWithoutQuorum() async throws {
    let failing = failingRestart(for: .max)
    let summary = try await apply(failing.run, [failing.step], quorumCheck(3, timeoutSeconds: 20))
    let diagnostic = failure(summary, "m1")
    let why = "the step was not rolled back because etcd could lose quorum: "
    #expect(diagnostic?.reason?.hasPrefix(why) == true)
    #expect(diagnostic?.remedy == "recover the unhealthy servers, then run the same command again")
    #expect(failing.commands.count == 1)
  }

  @Test(
    "skips and reports pending rollbacks after a second Ctrl-C or cancellation",
    arguments: [true, false])
  func stoppedBeforeUndo(usesCtrlC: Bool) async throws {
    let failing = failingRestart(for: .max, clock: ManualClock())
    let stop = StopRequest()
    let applying = Task { try await apply(failing.run, [failing.step], quorumCheck(3), stop: stop) }
    #expect(await eventually { !waitReasons(failing.run).isEmpty })
    if usesCtrlC {
      stop.request()
      stop.request()
    } else {
      applying.cancel()
    }
    let diagnostic = failure(try await applying.value, "m1")
    #expect(diagnostic?.reason == "the step was not rolled back because the run was stopped")
    #expect(failing.commands.count == 1)
  }
}
