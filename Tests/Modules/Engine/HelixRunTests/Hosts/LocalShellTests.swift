import HelixSystem
import Glibc
import HelixModel
import TestSupport
import Testing

@testable import HelixRun

@Suite("the local shell")
struct LocalShellTests {
  private let shell = LocalShell()

  private func run(
    _ line: String, input: CommandInput = .nothing, timeout: Duration = .seconds(60)
  ) async throws -> CommandOutput {
    try await shell.run(Command(line, input: input, become: .never, timeout: timeout))
  }

  @Test("stdout, stderr and exit status are separate")
  func basics() async throws {
    #expect(
      try await run("echo out; echo err >&2; exit 5")
        == CommandOutput(status: 5, output: "out\n", errors: "err\n"))
    #expect(try await run("kill -9 $$").status == 137)
  }

  @Test("writes large input while reading output")
  func largeInput() async throws {
    let text = String(repeating: "0123456789abcde\n", count: 200_000)
    let output = try await run("cat", input: .text(text))
    #expect(output.output == text)
    #expect(try await run("wc -c", input: .text("")).output == "0\n")
  }

  @Test("streams a file to stdin")
  func file() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("content", to: "file")
    #expect(try await run("cat", input: .file(path: scratch.file("file"))).output == "content")
    await #expect(throws: Diagnostic.self) {
      try await run("cat", input: .file(path: scratch.file("missing")))
    }
  }

  @Test("a command that does not read stdin exits normally")
  func unreadStdin() async throws {
    let text = String(repeating: "x", count: 1_000_000)
    #expect(try await run("exec <&-; echo done", input: .text(text)).output == "done\n")
  }

  @Test("a command does not wait for a background child")
  func daemon() async throws {
    let output = try await run("sleep 3600 & echo $!")
    #expect(output.status == 0)
    let pid = try #require(pid_t(output.output.dropLast()))
    #expect(kill(pid, SIGKILL) == 0)
  }

  @Test("kills the command and its children after a timeout")
  func timeout() async throws {
    let scratch = try ScratchFolder()
    let script = "echo $$ >\(scratch.file("pid")); trap '' TERM; sleep 300; sleep 300"
    let error = await #expect(throws: Diagnostic.self) {
      try await run(script, timeout: .milliseconds(300))
    }
    #expect(error?.summary == "the command timed out after 0.3 s")
    let pid = try #require(pid_t((scratch.textIfPresent(of: "pid") ?? "").dropLast()))
    #expect(kill(pid, 0) == -1)
  }

  @Test("kills the command when the task is cancelled")
  func taskCancellation() async throws {
    let scratch = try ScratchFolder()
    let path = scratch.file("pid")
    let task = Task { try await run("echo $$ >\(path); exec sleep 300") }
    #expect(await eventually { (try? contents(of: path))??.isEmpty == false })
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    let pid = try #require(pid_t((scratch.textIfPresent(of: "pid") ?? "").dropLast()))
    #expect(kill(pid, 0) == -1)
  }

  @Test("a local command does not inherit secret keys from the user's environment")
  func environment() async throws {
    setenv("HELIX_TEST_KEY", "AGE-SECRET-KEY", 1)
    #expect(try await run("env").output.contains("PATH="))
    #expect(!(try await run("env").output.contains("AGE-SECRET-KEY")))
  }

  @Test(
    "passes stdin through sudo, with or without a password prompt", arguments: [true, false])
  func escalation(prompts: Bool) async throws {
    let scratch = try ScratchFolder()
    try scratch.write("in a file", to: "file")
    let readPassword = #"IFS= read -r word; [ "$word" = "it's" ] || exit 1"#
    let sudo =
      #"while [ "$1" != -- ]; do shift; done; shift; \#(prompts ? readPassword : ":"); "$@""#
    let programs = try ScratchFolder()
    try programs.program("#!/bin/sh\n\(sudo)\n", "sudo")
    let escalation = LocalBecome(
      PrivilegeEscalation(method: .sudo, user: "bob", password: SecretValue("it's")))
    let cases: [(CommandInput, String)] = [
      (.text("a\nb"), "a\nb"), (.file(path: scratch.file("file")), "in a file"), (.nothing, ""),
    ]
    for (input, expected) in cases {
      let call = escalation.escalatedInvocation(Command("cat; exit 3", input: input))
      let words = ["env", "PATH=\(programs.path):/usr/bin:/bin"] + call.arguments
      let output = try await run(
        words.map(shellQuoted).joined(separator: " "),
        input: .text(String(decoding: call.input, as: UTF8.self)))
      #expect(
        escalation.unwrapOutput(output) == .success(CommandOutput(status: 3, output: expected)))
    }
  }

  @Test("treats localhost as local only with ansible_connection: local")
  func inventory() async throws {
    func shells(_ host: Host) -> HostShells {
      HostShells(hosts: [host], remote: ScriptedProvider([]))
    }
    let place = SourceLocation(file: "inventory/hosts.yaml", line: 1, column: 1)
    let remote = host(.controller)
    #expect(!shells(remote).runsLocally(.controller))
    await #expect(throws: Diagnostic.self) { try await shells(remote).shell(to: .controller) }
    var local = remote
    local.variables.set(
      .init(
        key: "ansible_connection", keyLocation: place, value: YAMLNode(.text("local"), at: place)))
    #expect(shells(local).runsLocally(.controller))
    #expect(try await shells(local).shell(to: .controller) is LocalShell)
  }

  @Test("does not confuse an inventory host named 'here' with the local machine")
  func hostNamedHere() async throws {
    let shells = HostShells(hosts: [host("here")], remote: ScriptedProvider([]))
    #expect(try await shells.shell(to: .thisMachine) is LocalShell)
    #expect(!shells.runsLocally("here"))
  }

  @Test("a host that is registered as local runs commands on this machine without sudo")
  func pseudoHosts() async throws {
    let shells = HostShells(hosts: [], remote: ScriptedProvider([]), localHosts: ["cloud"])
    #expect(try await shells.shell(to: "cloud") is LocalShell)
    #expect(shells.become(on: "cloud") == .never)
    await #expect(throws: Diagnostic.self) { try await shells.shell(to: "other") }
  }

  @Test("passes an interactively entered sudo password only to Ansible")
  func becomePassword() async throws {
    let shells = HostShells(
      hosts: [], remote: ScriptedProvider([]),
      ansible: ExtraEnvironment(
        files: ["ANSIBLE_BECOME_PASSWORD_FILE": SecretValue(Array("horse".utf8))]),
      localHosts: ["cloud"])
    for (host, expected) in [(HostName.ansible, "horse"), ("cloud", ""), (.controller, "")] {
      let file = "${ANSIBLE_BECOME_PASSWORD_FILE-/dev/null}"
      let result = try await shells.shell(to: host).run(
        Command(
          "env | grep -c horse; stat -c %a \(file); echo \(file); cat \(file)", become: .never))
      let lines = result.output.split(separator: "\n").map(String.init)
      #expect(lines[0] == "0", "the password leaked into the environment")
      #expect(lines.dropFirst(3).joined() == expected)
      guard host == .ansible else { continue }
      #expect(lines[1] == "600")
      #expect(access(lines[2], F_OK) != 0, "\(lines[2]) was not removed")
    }
  }

  @Test("parallel commands keep their output separate and leak no file descriptors")
  func leaks() async throws {
    let before = LocalFile.names(in: "/proc/self/fd").count
    for _ in 0..<15 { try await runConcurrentCommands(20) }
    // Allow for the file descriptors of tests that run concurrently.
    #expect(LocalFile.names(in: "/proc/self/fd").count < before + 150)
  }

  private func runConcurrentCommands(_ count: Int) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<count {
        group.addTask {
          let output = try await run("cat; exit \(number % 7)", input: .text("\(number)"))
          #expect(output == CommandOutput(status: number % 7, output: "\(number)"))
        }
      }
      try await group.waitForAll()
    }
  }
}

@Suite("readable output lines")
struct PlainLinesTests {
  @Test("escapes, control characters and trailing blank lines are removed")
  func stripsControlCharacters() {
    let text =
      "\u{1B}[1;31mred\u{1B}[0m \u{1B}]0;title\u{7}x\u{1B}]8;;u\u{1B}\\y\r\n10%\r20%\n\tz\u{0}\n\n \n"
    #expect(plainLines(text) == ["red xy", "", "10%", "20%", " z"])
  }

  @Test("does not truncate long output")
  func noTruncation() {
    let lines = (1...50).map { String(repeating: "x", count: 10 * $0) }
    #expect(plainLines(lines.joined(separator: "\n")) == lines)
    #expect(plainLines("").isEmpty)
  }
}
