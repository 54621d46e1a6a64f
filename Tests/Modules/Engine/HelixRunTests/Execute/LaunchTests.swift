import HelixSystem
import Glibc
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("background steps on a real shell")
struct LaunchTests {
  private func run(
    _ machine: FakeHost, _ id: String = "run-1", user: String = "alice",
    clock: any RunClock = SystemClock()
  ) -> TestRun {
    TestRun(shells: [machine], clock: clock, identity: runIdentity(id, user: user))
  }

  private func launchInstruction(
    _ script: String, timeout: Int = 60, keepsResult: Bool = false
  ) -> Instruction {
    .launch(
      BackgroundScript("drain worker-1", script: script, timeout: timeout, keepsResult: keepsResult)
    )
  }

  /// Returns the record directory of the test's only step.
  private func recordDirectory(_ machine: FakeHost) -> String {
    let names = LocalFile.names(in: "\(machine.folder)/state/steps").filter {
      $0.hasPrefix("web-1-test-only")
    }
    return "state/steps/\(names.first ?? "none")"
  }

  @Test("a background script is kept out of argv and stored in a directory that only root can read")
  func runsToCompletion() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let run = run(machine)
    try await run.perform(launchInstruction("echo \"it's\" done | tee \(scratch.file("a"))"))
    #expect(try scratch.textIfPresent(of: "a") == "it's done\n")
    let record = recordDirectory(machine)
    #expect(machine.text(of: "\(record)/output") == "it's done\n")
    #expect(machine.text(of: "\(record)/status") == "0 1000\n")
    #expect(machine.text(of: "\(record)/acknowledged") == "")
    #expect(try scratch.mode(of: "web-1/\(record)") == 0o700)
    #expect(try scratch.mode(of: "web-1/\(record)/script") == 0o600)
    #expect(machine.commands.allSatisfy { $0.line == "sh -s" })
  }

  @Test("a background script gets root's home directory if it starts without HOME, as in a unit")
  func homeDirectory() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    for launcher in ["setsid", "systemd-run"] {
      try machine.writeFile(
        "#!/bin/sh\nfor runner; do :; done\nenv -u HOME /bin/sh \"$runner\" >/dev/null 2>&1 &\n",
        in: "bin/\(launcher)", mode: "0755")
    }
    try await run(machine).perform(launchInstruction("printenv HOME"))
    #expect(machine.text(of: "\(recordDirectory(machine))/output") == "/root\n")
  }

  @Test("reports a failed script's status and output, and reruns it next time")
  func scriptFailure() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = "echo x >>\(scratch.file("count")); echo no space left >&2; exit 7"
    for count in 1...2 {
      let error = await #expect(throws: Diagnostic.self) {
        try await run(machine, "run-\(count)").perform(launchInstruction(script))
      }
      #expect(error?.summary == "\"drain worker-1\" failed with exit status 7")
      #expect(error?.evidence?.lastLines == ["no space left"])
      #expect(try scratch.textIfPresent(of: "count")?.count == 2 * count)
    }
  }

  @Test("a failed background step reports its own error, not a possible cause logged earlier")
  func possibleCause() async throws {
    let scratch = try ScratchFolder()
    let diagnosis = TimeoutDiagnosis(
      name: "joining", script: "",
      knownErrors: [.init("refused", cause: "the server is down", remedy: "start it")])
    let run = TestRun(
      shells: [try FakeHost("web-1", in: scratch)], diagnoses: ["joining": diagnosis],
      clock: SystemClock())
    let script = BackgroundScript(
      "restart", script: "echo '\(Command.notePrefix)log: refused'; exit 7", timeout: 60,
      failures: [7: Diagnostic("pods were evicted")], diagnosis: "joining")
    let error = await #expect(throws: Diagnostic.self) { try await run.perform(.launch(script)) }
    #expect(
      run.log.notes == ["log: refused", "possible cause: the server is down; fix: start it"])
    #expect(error?.summary == "pods were evicted" && error?.reason == nil)
  }

  @Test("a failed background step marks the known error in its output, and keeps the whole tail")
  func knownError() async throws {
    let scratch = try ScratchFolder()
    let diagnosis = TimeoutDiagnosis(
      name: "joining", script: "",
      knownErrors: [.init("refused", cause: "down", remedy: "start it")],
      logCommand: .logs(of: TimeoutDiagnosis.KnownError.hostPlaceholder))
    let run = TestRun(
      shells: [try FakeHost("web-1", in: scratch)], diagnoses: ["joining": diagnosis],
      clock: SystemClock())
    let script = BackgroundScript(
      "restart", script: "seq 8; echo it refused; exit 7", timeout: 60,
      failures: [7: Diagnostic("failed")], diagnosis: "joining")
    let evidence = await #expect(throws: Diagnostic.self) {
      try await run.perform(.launch(script))
    }?
    .evidence
    #expect(evidence?.diagnosedText == "refused" && evidence?.logCommand == .logs(of: "web-1"))
    #expect(evidence?.lastLines.count == 9)
  }

  @Test("starts a step only once for two concurrent runs")
  func concurrentRuns() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let go = scratch.file("go")
    let script = """
      echo x >>\(scratch.file("count"))
      while [ ! -e \(go) ]; do sleep 0.1; done
      """
    let runs = [run(machine, "run-1"), run(machine, "run-2", user: "bob")]
    try await withThrowingTaskGroup { group in
      for run in runs { group.addTask { try await run.perform(launchInstruction(script)) } }
      #expect(
        await eventually {
          machine.commands.count { $0.effect == .query } >= 2
        })
      try scratch.write("", to: "go")
      try await group.waitForAll()
    }
    #expect(try scratch.textIfPresent(of: "count") == "x\n")
    let notes = runs.flatMap(\.log.notes).filter { $0.hasPrefix("still running, started ") }
    #expect(notes.count == 1)
    #expect(notes.first?.contains("s ago by run run-") == true)
  }

  @Test(
    "after a disconnect, the next run reuses a step's result only if keepsResult is set",
    arguments: [true, false])
  func resultAfterDisconnect(_ keepsResult: Bool) async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = """
      echo x >>\(scratch.file("count"))
      while [ ! -e \(scratch.file("go")) ]; do sleep 0.1; done
      echo it is done
      """
    // This clock advances only while the run waits to reconnect.
    let first = run(machine, clock: EagerClock())
    let long = launchInstruction(script, keepsResult: keepsResult)
    let performing = Task { try await first.perform(long) }
    #expect(await eventually { (try? scratch.textIfPresent(of: "count")) == "x\n" })
    machine.isDisconnected = true
    let error = await #expect(throws: Diagnostic.self) { try await performing.value }
    #expect(error?.summary.contains("connect") == true, "\(String(describing: error))")
    #expect(first.log.notes.contains("connection lost; reconnecting"))
    machine.isDisconnected = false
    try scratch.write("", to: "go")
    let status = "\(machine.folder)/\(recordDirectory(machine))/status"
    #expect(await eventually { access(status, F_OK) == 0 })
    try machine.simulateBoot("boot-1", uptime: 1040)
    let second = run(machine, "run-2")
    try await second.perform(long)
    let expectedNote =
      "exited with status 0 while disconnected, 40 s ago; started by run run-1 (alice on laptop)"
    #expect(second.log.notes == (keepsResult ? [expectedNote] : []))
    let done = keepsResult ? "x\n" : "x\nx\n"
    #expect(try scratch.textIfPresent(of: "count") == done)
    // The result has now been acknowledged, so the next run executes the step again.
    try await run(machine, "run-3").perform(long)
    #expect(try scratch.textIfPresent(of: "count") == done + "x\n")
  }

  @Test("reattaches to a running background step after a lost connection")
  func reattachesAfterDisconnect() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = """
      echo x >>\(scratch.file("count"))
      while [ ! -e \(scratch.file("go")) ]; do sleep 0.1; done
      """
    let run = run(machine)
    let performing = Task { try await run.perform(launchInstruction(script)) }
    #expect(await eventually { (try? scratch.textIfPresent(of: "count")) == "x\n" })
    machine.isDisconnected = true
    #expect(await eventually { !run.log.notes.isEmpty })
    machine.isDisconnected = false
    try scratch.write("", to: "go")
    try await performing.value
    #expect(try scratch.textIfPresent(of: "count") == "x\n")
  }

  @Test("reruns a background step whose successful result has expired")
  func expiredResult() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = "echo x >>\(scratch.file("count"))"
    try await run(machine).perform(launchInstruction(script, keepsResult: true))
    for (uptime, boot, count) in [(4000, "boot-1", 1), (4601, "boot-1", 2), (20, "boot-2", 3)] {
      unlink("\(machine.folder)/\(recordDirectory(machine))/acknowledged")
      try machine.writeFile("0 1000\n", in: "\(recordDirectory(machine))/status")
      try machine.simulateBoot(boot, uptime: uptime)
      try await run(machine, "run-\(uptime)").perform(launchInstruction(script, keepsResult: true))
      #expect(try scratch.textIfPresent(of: "count")?.count == 2 * count, "\(uptime)")
    }
  }

  @Test("the next run restarts a step that was killed or interrupted by a reboot")
  func rebootBetweenRuns() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = "echo x >>\(scratch.file("count"))"
    try await run(machine).perform(launchInstruction(script))
    unlink("\(machine.folder)/\(recordDirectory(machine))/status")
    try await run(machine, "run-2").perform(launchInstruction(script))
    #expect(try scratch.textIfPresent(of: "count") == "x\nx\n")
    unlink("\(machine.folder)/\(recordDirectory(machine))/status")
    try machine.simulateBoot("boot-2", uptime: 20)
    try await run(machine, "run-3").perform(launchInstruction(script))
    #expect(try scratch.textIfPresent(of: "count") == "x\nx\nx\n")
  }

  @Test("restarts a background step within the same run if the host reboots")
  func rebootDuringStep() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    // The first script has no timeout and can outlive the test, so it must also end when the folder is removed.
    let hold = try scratch.write("", to: "hold")
    let script = """
      echo x >>\(scratch.file("count"))
      if [ ! -e \(scratch.file("again")) ]; then
      : >\(scratch.file("again"))
      while [ -e \(hold) ]; do sleep 0.1; done
      kill -9 $PPID
      fi
      """
    try machine.writeFile("#!/bin/sh\nshift 3; exec \"$@\"\n", in: "bin/timeout", mode: "0755")
    let run = run(machine)
    let performing = Task { try await run.perform(launchInstruction(script)) }
    #expect(await eventually { (try? scratch.textIfPresent(of: "again")) == "" })
    // Simulate a reboot: the boot ID changes, and the step's processes exit.
    try machine.simulateBoot("boot-2", uptime: 20)
    unlink(hold)
    try await performing.value
    #expect(run.log.notes.contains("the host rebooted during the step; restarting the step"))
    #expect(try scratch.textIfPresent(of: "count") == "x\nx\n")
  }

  @Test("restarts a background step that a shutdown stopped before the reboot")
  func orderlyReboot() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = """
      echo x >>\(scratch.file("count"))
      [ ! -e \(scratch.file("stopping")) ] || exit 0
      read -r _ _ _ runner _ </proc/$PPID/stat
      kill -9 "$runner"
      """
    try machine.writeFile(
      "#!/bin/sh\n[ \"$1\" = is-system-running ] || exit 1\necho stopping | tee \(scratch.file("stopping"))\n",
      in: "bin/systemctl", mode: "0755")
    let run = run(machine)
    let performing = Task { try await run.perform(launchInstruction(script)) }
    #expect(await eventually { (try? scratch.textIfPresent(of: "stopping")) == "stopping\n" })
    try machine.simulateBoot("boot-2", uptime: 20)
    try await performing.value
    #expect(try scratch.textIfPresent(of: "count") == "x\nx\n")
  }

  @Test("fails if the step is killed on the host")
  func killedOnHost() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    // The process that supervises the step is the script's grandparent, because timeout(1) is the parent.
    let script = """
      echo going on
      read -r _ _ _ runner _ </proc/$PPID/stat
      kill -9 "$runner"
      """
    let error = await #expect(throws: Diagnostic.self) {
      try await run(machine).perform(launchInstruction(script))
    }
    #expect(error?.summary == "\"drain worker-1\" was stopped on the host before it finished")
  }

  @Test("the host stops a step that takes too long")
  func timesOut() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let error = await #expect(throws: Diagnostic.self) {
      try await run(machine).perform(launchInstruction("sleep 600", timeout: 1))
    }
    #expect(
      error?.summary == "\"drain worker-1\" timed out after 1 s and was terminated on the host")
  }

  @Test("keeps only the end of a background step's long output")
  func output() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = """
      head -c 3000000 /dev/zero | tr '\\0' '\\n'
      n=0; while [ $n -lt 9000 ]; do echo "line $n of them all"; n=$((n + 1)); done
      exit 3
      """
    let error = await #expect(throws: Diagnostic.self) {
      try await run(machine).perform(launchInstruction(script))
    }
    #expect(error?.evidence?.lastLines.count == 20)
    #expect(error?.evidence?.lastLines.last == "line 8999 of them all")
    let parts = ["output", "output.before"].map {
      machine.text(of: "\(recordDirectory(machine))/\($0)") ?? ""
    }
    #expect(parts.allSatisfy { $0.utf8.count <= 196_608 })
    #expect(parts.map(\.utf8.count).reduce(0, +) >= 65_536)
  }

  @Test("on cancellation, leaves the step running and reports how to check its status")
  func continuesAfterCancellation() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let script = """
      : >\(scratch.file("begun"))
      while [ ! -e \(scratch.file("go")) ]; do sleep 0.1; done
      : >\(scratch.file("done"))
      """
    let run = run(machine)
    let performing = Task { try await run.perform(launchInstruction(script)) }
    #expect(await eventually { (try? scratch.textIfPresent(of: "begun")) == "" })
    performing.cancel()
    await #expect(throws: (any Error).self) { try await performing.value }
    #expect(
      run.log.notes.last?.hasPrefix(
        "\"drain worker-1\" is still running on the host; check it with: helix-infra exec"
          + " --become web-1 -- systemctl status helix-step-web-1-test-only-") == true,
      "\(run.log.notes)")
    try scratch.write("", to: "go")
    #expect(await eventually { (try? scratch.textIfPresent(of: "done")) == "" })
  }

  @Test("deletes the state directories of old background steps from the host")
  func prunesOldRecords() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    for number in 10..<40 { try machine.writeFile("0 1\n", in: "state/steps/old-\(number)/status") }
    try await run(machine).perform(launchInstruction("true"))
    let names = LocalFile.names(in: "\(machine.folder)/state/steps").filter { $0.contains("-") }
    #expect((20...21).contains(names.count), "\(names.sorted())")
    #expect(recordDirectory(machine) != "state/steps/none")
  }

  @Test("on the local machine, runs a background script in the foreground and refuses to reboot")
  func runsOnController() async throws {
    let scratch = try ScratchFolder()
    let shell = ScriptedShell(.controller, [("do-it", { _ in CommandOutput(status: 0) })])
    let log = EventLog()
    let context = RunContext(
      shells: HostShells(hosts: [], remote: ScriptedProvider([]), local: shell),
      secrets: FixedSecrets(), artifacts: FixedArtifacts(), merge: { incoming, _ in incoming },
      diagnoses: [:], home: scratch.path)
    func perform(_ instruction: Instruction) async throws {
      try await InstructionRunner(
        context: context, learnedValues: LearnedValues(), events: log, step: step("only"),
        instruction: instruction, host: .controller, deadline: .seconds(60)
      ).perform()
    }
    try await perform(launchInstruction("do-it"))
    #expect(shell.commands.count == 1)
    await #expect(throws: Diagnostic.self) { try await perform(.reboot(Reboot())) }
    #expect(shell.commands.count == 1)
  }
}
