import HelixModel
import HelixPlan
import Synchronization

@testable import HelixRun

/// The replaceable dependencies of a run under test.
struct TestRun {
  var shells: [any Shell] = []
  var secrets = FixedSecrets()
  var artifacts = FixedArtifacts()
  var providers: [ProviderHandler] = []
  var diagnoses: [String: TimeoutDiagnosis] = [:]
  var clock: any RunClock = ManualClock()
  var parallelism = 10
  var home = "/nonexistent"
  var identity = runIdentity("run-1")
  var fence: Fence?
  let log = EventLog()

  var context: RunContext {
    RunContext(
      shells: HostShells(
        hosts: shells.map { host($0.host) }, remote: ScriptedProvider(shells),
        local: ScriptedShell(.controller)),
      secrets: secrets, artifacts: artifacts, providers: providers,
      merge: { incoming, existing in (existing ?? "") + incoming },
      diagnoses: diagnoses, home: home, clock: clock, nonce: { "n0nce" },
      run: identity, fence: fence)
  }

  /// Applies a plan that consists of the given steps.
  func apply(
    _ steps: [Step], stop: StopRequest = StopRequest(), sink: (any EventSink)? = nil
  ) async throws -> RunSummary {
    let plan = Plan(changes: [], graph: try StepGraph(steps))
    let executor = Executor(
      context: context, parallelism: parallelism,
      events: sink.map { MultiplexEventSink([log, $0]) } ?? log)
    return await executor.run(plan, stop: stop)
  }

  /// Runs one instruction on the first host, bypassing the timeout that `StepRunner` enforces.
  func perform(_ instruction: Instruction, timeout: Int = 600) async throws {
    let step = step("only", instructions: [instruction])
    let runner = InstructionRunner(
      context: context, learnedValues: LearnedValues(), events: log, step: step,
      instruction: instruction, host: shells.first?.host ?? .controller,
      deadline: clock.now + .seconds(timeout))
    try await runner.perform()
  }
}

/// Returns the step ID `web-1/test#name`.
func id(_ name: String) -> StepID { StepID(ResourceAddress(host: "web-1", kind: "test"), name) }

/// Returns a step on `web-1` that runs the script `do-NAME;` by default.
func step(
  _ name: String, after: [String] = [], follows: [String] = [],
  instructions: [Instruction]? = nil, quorumCost: QuorumCost? = nil, timeout: Int = 120
) -> Step {
  Step(
    id(name), title: "do \(name)", host: "web-1", after: after.map(id),
    follows: follows.map(id), instructions: instructions ?? [.run(script: "do-\(name);")],
    quorumCost: quorumCost, timeout: timeout)
}

/// Returns the diagnostic of a failed step.
func failure(_ summary: RunSummary, _ name: String) -> Diagnostic? {
  summary.failures.first { $0.step == id(name) }?.diagnostic
}

/// Returns a handler that yields the outputs in order, then repeats the last output.
///
/// A nil output simulates a lost connection.
func respondInOrder(_ outputs: [CommandOutput?]) -> ScriptedShell.Answer {
  let rest = Mutex(outputs)
  return { _ in
    let next = rest.withLock { $0.count > 1 ? $0.removeFirst() : $0.first ?? nil }
    guard let next else { throw Diagnostic("connection lost", reason: "broken pipe") }
    return next
  }
}
