import TestSupport
import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

private func fence(_ number: Int, _ who: String = "alice on laptop") -> Fence {
  Fence(number: number, runOwner: who, cluster: "helix", members: ["web-1"])
}

@Suite("fencing")
struct FenceTests {
  private func run(_ machine: FakeHost, _ number: Int, who: String = "alice on laptop") -> TestRun {
    TestRun(shells: [machine], fence: fence(number, who))
  }

  @Test("a host stores the highest fencing token and rejects commands with a lower token")
  func rejectsOlderRun() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try await run(machine, 12).perform(.run(script: "echo 12 >>\(scratch.file("done"))"))
    #expect(machine.text(of: "state/fence") == "12 alice on laptop\n")
    try await run(machine, 13, who: "bob's on d'esk").perform(
      .run(script: "echo 13 >>\(scratch.file("done"))"))
    #expect(machine.text(of: "state/fence") == "13 bob's on d'esk\n")
    let summary = try await run(machine, 12).apply([
      step("late", instructions: [.run(script: "echo late >>\(scratch.file("done"))")])
    ])
    #expect(try scratch.textIfPresent(of: "done") == "12\n13\n")
    let diagnostic = failure(summary, "late")
    #expect(
      diagnostic?.summary == "a newer run (number 13, by bob's on d'esk) has taken over the lock")
    #expect(diagnostic?.reason?.contains("this run has the older number 12") == true)
    #expect(diagnostic?.evidence?.command == "run echo late >>\(scratch.file("done"))")
  }

  @Test("checks the fencing token as root before running a step as another user")
  func otherUser() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try machine.writeFile("14 bob on desk\n", in: "state/fence")
    var late = step("late", instructions: [.run(script: "echo late >>\(scratch.file("done"))")])
    late.user = StepUser(name: nil, isFenced: true)
    let summary = try await run(machine, 13).apply([late])
    #expect(failure(summary, "late")?.summary.hasPrefix("a newer run (number 14") == true)
    #expect(try scratch.textIfPresent(of: "done") == nil)
  }

  @Test("checks the fencing token for changes but not for read-only commands")
  func everyChange() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try scratch.write("program\n", to: "artifact")
    var run = run(machine, 13)
    run.artifacts = FixedArtifacts(path: scratch.file("artifact"))
    run.home = scratch.path
    try machine.writeFile("14 bob on desk\n", in: "state/fence")
    let changes: [Instruction] = [
      .run(script: "echo >\(scratch.file("a"))"),
      .feed(StdinScript("feed", script: "cat >\(scratch.file("b"))", input: "text")),
      .write(FileWrite(path: scratch.file("c"), content: "text")),
      .install(
        ArtifactInstall(
          artifact: ArtifactReference(release: "v1", file: "k3s", checksums: "sums"),
          sha256: "0", path: scratch.file("d"))),
      .launch(BackgroundScript("long", script: "echo >\(scratch.file("e"))", timeout: 5)),
      .reboot(Reboot(timeout: 5)),
    ]
    for change in changes {
      let error = await #expect(throws: Diagnostic.self) { try await run.perform(change) }
      #expect(
        error?.summary == "a newer run (number 14, by bob on desk) has taken over the lock",
        "\(change)")
    }
    #expect(scratch.names == ["artifact", "web-1"])
    try await run.perform(.learn(LearnedName("it"), script: "echo it"))
    try await run.perform(.wait(Wait("it is", script: "true", timeout: 5)))
    let queries = machine.commands.suffix(2)
    #expect(queries.allSatisfy { $0.effect == .query && !$0.lineAndStdin.contains("helix_fence") })
  }

  @Test("rejects a command if the host cannot store the fencing token")
  func cannotStoreNumber() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    try machine.writeFile("#!/bin/sh\nexit 1\n", in: "bin/flock", mode: "0755")
    let summary = try await run(machine, 12).apply([
      step("deed", instructions: [.run(script: "echo >\(scratch.file("done"))")])
    ])
    let lines = failure(summary, "deed")?.evidence?.lastLines ?? []
    #expect(lines.last?.hasPrefix("cannot record the run number") == true, "\(lines)")
    #expect(try scratch.textIfPresent(of: "done") == nil)
  }

  @Test("concurrent commands never lower the stored fencing token")
  func race() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    await withTaskGroup { group in
      for number in (1...20).shuffled() {
        group.addTask { try? await run(machine, number).perform(.run(script: "true")) }
      }
    }
    #expect(machine.text(of: "state/fence") == "20 alice on laptop\n")
  }

  @Test("fencing does not affect a script's variables, input and exit status")
  func noSideEffects() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-1", in: scratch)
    let run = run(machine, 1)
    try await run.perform(
      .feed(
        StdinScript(
          "feed", script: "cat >\(scratch.file("a")); echo ${seen-unset} >&2", input: "text")))
    #expect(try scratch.textIfPresent(of: "a") == "text")
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(.run(script: "echo ${who-unset}; exit 87"))
    }
    #expect(error?.evidence?.status == 87)
    #expect(error?.evidence?.lastLines == ["unset"])
  }

  @Test("a host outside the cluster stores a separate fencing token for each cluster")
  func nonMemberHost() async throws {
    let scratch = try ScratchFolder()
    let machine = try FakeHost("web-2", in: scratch)
    try machine.writeFile("99 bob on desk\n", in: "state/fence")
    try await run(machine, 3).perform(.run(script: "true"))
    #expect(machine.text(of: "state/fence") == "99 bob on desk\n")
    let own = fence(3).path(on: "web-2").split(separator: "/").last.map(String.init) ?? ""
    #expect(machine.text(of: "state/\(own)") == "3 alice on laptop\n")
    try machine.writeFile("\u{0}\n", in: "state/\(own)")
    try await run(machine, 4).perform(.run(script: "true"))
    #expect(machine.text(of: "state/\(own)") == "4 alice on laptop\n")
  }
}
