import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("a background step left running by an earlier version")
struct EarlierLaunchTests {
  /// The script in the fixture, which runs until the test writes `exit-status`.
  private static let earlierVersionScript = """
    cd /var/lib/helix-infra
    echo 'released started' >>events
    while [ ! -s exit-status ]; do sleep 0.1; done
    echo 'released ended' >>events
    exit "$(cat exit-status)"
    """
  private static let newScript = "echo new >>/var/lib/helix-infra/events"
  private static let startedLog = "released started\n"
  private static let endedLog = startedLog + "released ended\n"

  /// Starts `web-1/test#only` with the exact input that commit 4621a412 sends to `sh -s`.
  private func startEarlierVersionStep(in scratch: ScratchFolder) async throws -> FakeHost {
    let machine = try FakeHost("web-1", in: scratch)
    let file = repository.appending(path: "Tests/Released/0.1-4621a412/scripts/launch.txt")
    let bytes = try #require(try contents(of: file.path))
    _ = try await machine.run(
      Command("sh -s", input: .text(String(decoding: bytes, as: UTF8.self))))
    try #require(await eventually { machine.text(of: "state/events") == Self.startedLog })
    return machine
  }

  private func launchInstruction(_ script: String = newScript) -> Instruction {
    .launch(
      BackgroundScript(
        "restart", script: script, timeout: 60, keepsResult: true,
        failures: [81: Diagnostic("the change was rolled back")]))
  }

  /// Waits until the run has reported the earlier launch and polled the host.
  private func waitUntilAttached(_ run: TestRun, to machine: FakeHost) async {
    #expect(
      await eventually {
        run.log.notes.first?.hasPrefix("still running, started ") == true
          && machine.commands.contains { $0.effect == .query }
      })
  }

  @Test(
    "a new script starts only after a script from an earlier helix-infra version has finished",
    arguments: [0, 7])
  func waitsForEarlierLaunch(status: Int) async throws {
    let scratch = try ScratchFolder()
    let machine = try await startEarlierVersionStep(in: scratch)
    let run = TestRun(shells: [machine], clock: SystemClock())
    let performing = Task { try await run.perform(launchInstruction()) }
    await waitUntilAttached(run, to: machine)
    #expect(machine.text(of: "state/events") == Self.startedLog)
    try machine.writeFile("\(status)\n", in: "state/exit-status")
    try await performing.value
    #expect(machine.text(of: "state/events") == Self.endedLog + "new\n")
    #expect(
      run.log.notes == [
        "still running, started 0 s ago by run released (bob on laptop)",
        "the earlier run has finished; starting \"restart\"",
      ])
  }

  @Test("a background script can detect that it had to wait for an earlier version's script")
  func reportsWait() async throws {
    let scratch = try ScratchFolder()
    let machine = try await startEarlierVersionStep(in: scratch)
    let script = launchInstruction(
      "echo \"${helix_waited_for_earlier_launch-no}\" >>/var/lib/helix-infra/events")
    let run = TestRun(shells: [machine], clock: SystemClock())
    let performing = Task { try await run.perform(script) }
    await waitUntilAttached(run, to: machine)
    try machine.writeFile("0\n", in: "state/exit-status")
    try await performing.value
    try await TestRun(shells: [machine], identity: runIdentity("run-2")).perform(script)
    #expect(machine.text(of: "state/events") == Self.endedLog + "true\nno\n")
  }

  @Test("reuses the result of an earlier run's background script if the script is identical")
  func sameScript() async throws {
    let scratch = try ScratchFolder()
    let machine = try await startEarlierVersionStep(in: scratch)
    let run = TestRun(shells: [machine], clock: SystemClock())
    let performing = Task { try await run.perform(launchInstruction(Self.earlierVersionScript)) }
    await waitUntilAttached(run, to: machine)
    try machine.writeFile("0\n", in: "state/exit-status")
    try await performing.value
    #expect(machine.text(of: "state/events") == Self.endedLog)
  }

  @Test("does not retry a change that an earlier version's background script rolled back")
  func earlierLaunchRolledBack() async throws {
    let scratch = try ScratchFolder()
    let machine = try await startEarlierVersionStep(in: scratch)
    let run = TestRun(shells: [machine], clock: SystemClock())
    let performing = Task { try await run.perform(launchInstruction()) }
    await waitUntilAttached(run, to: machine)
    try machine.writeFile("81\n", in: "state/exit-status")
    let error = await #expect(throws: Diagnostic.self) { try await performing.value }
    #expect(error?.summary == "the change was rolled back")
    #expect(machine.text(of: "state/events") == Self.endedLog)
    // The earlier step's stored result does not affect the next run.
    try await TestRun(shells: [machine], identity: runIdentity("run-2")).perform(
      launchInstruction())
    #expect(machine.text(of: "state/events") == Self.endedLog + "new\n")
  }

  @Test(
    "a retry runs the new script after the wait for the old script has timed out")
  func timeout() async throws {
    let scratch = try ScratchFolder()
    let machine = try await startEarlierVersionStep(in: scratch)
    let name = "web-1-test-only-" + shortDigest("web-1/test#only\n\(Self.earlierVersionScript)")
    let run = TestRun(shells: [machine], clock: SystemClock())
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(launchInstruction(), timeout: 1)
    }
    #expect(
      error?.remedy
        == "check it with: helix-infra exec --become web-1 -- systemctl status helix-step-\(name)")
    #expect(machine.text(of: "state/events") == Self.startedLog)
    try machine.writeFile("0\n", in: "state/exit-status")
    #expect(await eventually { machine.text(of: "state/steps/\(name)/status") != nil })
    try await run.perform(launchInstruction())
    #expect(machine.text(of: "state/events") == Self.endedLog + "new\n")
  }

  @Test(
    "does not wait for a different background step that has a similar name",
    arguments: [("only", true), ("ONLY", false), ("only-2", false)])
  func otherSteps(name: String, isAwaited: Bool) async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let other = LaunchScripts(
      BackgroundScript("other", script: Self.earlierVersionScript, timeout: 60), of: id(name),
      run: runIdentity("run-0"))
    _ = try await machine.run(
      Command("sh -s", input: .text(ShellScript(other.beginScript, .stopsOnFailure).text)))
    try #require(await eventually { machine.text(of: "state/events") == Self.startedLog })
    let run = TestRun(shells: [machine], clock: SystemClock())
    let performing = Task { try await run.perform(launchInstruction()) }
    if isAwaited { await waitUntilAttached(run, to: machine) } else { try await performing.value }
    #expect(machine.text(of: "state/events") == Self.startedLog + (isAwaited ? "" : "new\n"))
    try machine.writeFile("0\n", in: "state/exit-status")
    try await performing.value
    #expect(await eventually { machine.text(of: "state/steps/\(other.key)/status") != nil })
  }
}
