import Glibc
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("instructions on a real shell")
struct InstructionTests {
  @Test("run: stops at the first failed command and provides an empty stdin")
  func run() async throws {
    let scratch = try ScratchFolder()
    let run = TestRun(shells: [SpyShell()])
    let summary = try await run.apply([
      step(
        "a",
        instructions: [
          .run(script: "cat\necho 'it''s' >\(scratch.file("a"))\nfalse\necho >\(scratch.file("b"))")
        ])
    ])
    #expect(failure(summary, "a")?.evidence?.status == 1)
    #expect(scratch.names == ["a"])
  }

  @Test("reports only the progress notes of a script that reads stdin, with secrets redacted")
  func feedNotes() async throws {
    let run = TestRun(
      shells: [SpyShell()], secrets: FixedSecrets(values: ["token": "s3cr3t-value"]))
    let script = #"echo other; echo "helix-note read $(cat)""#
    let feed = StdinScript("feed", script: script, input: "\(secret: SecretName("token"))")
    _ = try await run.apply([step("a", instructions: [.feed(feed)])])
    #expect(run.log.notes.map { $0.hasPrefix("read ") && !$0.contains("s3cr3t") } == [true])
  }

  @Test("write: sets content, mode and owner", .needsRootOrUserNamespace)
  func write() async throws {
    let scratch = try ScratchFolder()
    let content = "tab\t'quote' \"double\" $HOME `id` \\ é \u{1} no newline at the end"
    try await TestRun(shells: [SpyShell()]).perform(
      .write(
        FileWrite(path: scratch.file("deep/er/file"), content: TemplateText(content), mode: "0640"))
    )
    #expect(try scratch.textIfPresent(of: "deep/er/file") == content)
    #expect(try scratch.mode(of: "deep/er/file") == 0o640)
    #expect(try scratch.mode(of: "deep") == 0o755)
  }

  @Test("write: works for an empty file, and is idempotent", .needsRootOrUserNamespace)
  func writeEmpty() async throws {
    let scratch = try ScratchFolder()
    let write = Instruction.write(FileWrite(path: scratch.file("it's empty"), content: ""))
    let run = TestRun(shells: [SpyShell()])
    try await run.perform(write)
    try await run.perform(write)
    #expect(try scratch.textIfPresent(of: "it's empty") == "")
    #expect(scratch.names == ["it's empty"])
  }

  @Test(
    "write: fills in secrets and values from earlier steps without exposing them in argv",
    .needsRootOrUserNamespace)
  func writeSecret() async throws {
    let scratch = try ScratchFolder()
    let spy = SpyShell()
    let run = TestRun(shells: [spy], secrets: FixedSecrets(values: ["token": "s3cr3t-value"]))
    let content: TemplateText =
      "token: \(secret: SecretName("token"))\nserver: \(learned: LearnedName("ca"))\n"
    let summary = try await run.apply([
      step("learn", instructions: [.learn(LearnedName("ca"), script: "echo '  K10abc  '")]),
      step(
        "write", after: ["learn"],
        instructions: [
          .write(FileWrite(path: scratch.file("config"), content: content, mode: "0600"))
        ]),
    ])
    #expect(summary.verdict == .done)
    #expect(try scratch.textIfPresent(of: "config") == "token: s3cr3t-value\nserver: K10abc\n")
    #expect(!spy.commands.contains { $0.line.contains("s3cr3t") || $0.line.contains("K10abc") })
    #expect(!"\(run.log.events)".contains("s3cr3t"))
  }

  @Test("write: a truncated transfer keeps the old file and leaves no temporary file")
  func truncatedWrite() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old", to: "file")
    let cutting = SpyShell { command in
      guard case .secret(let value) = command.input else { return command }
      var cut = command
      cut.input = .secret(SecretValue(Array(value.reveal().dropLast(2))))
      return cut
    }
    let error = await #expect(throws: Diagnostic.self) {
      try await TestRun(shells: [cutting]).perform(
        .write(FileWrite(path: scratch.file("file"), content: "brand new")))
    }
    #expect(error?.evidence?.lastLines == ["received only 7 of 9 bytes"])
    #expect(try scratch.textIfPresent(of: "file") == "old")
    #expect(scratch.names == ["file"])
  }

  @Test("write: fails if the content refers to a value that is not known yet")
  func missingValue() async throws {
    let error = await #expect(throws: Diagnostic.self) {
      try await TestRun(shells: [ScriptedShell()]).perform(
        .write(FileWrite(path: "/x", content: "\(learned: LearnedName("join address"))")))
    }
    #expect(error?.summary == "cannot write /x: the value \"join address\" is not known yet")
  }

  @Test("write: fails if the path is a directory")
  func pathIsDirectory() async throws {
    let scratch = try ScratchFolder()
    let error = await #expect(throws: Diagnostic.self) {
      try await TestRun(shells: [SpyShell()]).perform(
        .write(FileWrite(path: scratch.path, content: "x")))
    }
    #expect(error?.evidence?.lastLines == ["\(scratch.path) is a directory"])
  }

  @Test(
    "a script that provides a value to later steps must succeed and print exactly one line",
    arguments: ["true", "echo; echo", "echo a; echo b", "false"])
  func learn(script: String) async throws {
    let error = await #expect(throws: Diagnostic.self) {
      try await TestRun(shells: [SpyShell()]).perform(.learn(LearnedName("it"), script: script))
    }
    #expect(error?.summary == "failed to read the value \"it\"")
  }

  @Test("marks only read-only commands as retryable queries", .needsRootOrUserNamespace)
  func effects() async throws {
    let scratch = try ScratchFolder()
    let spy = SpyShell()
    let run = TestRun(shells: [spy], home: scratch.path)
    try await run.perform(.run(script: "true"))
    try await run.perform(.write(FileWrite(path: scratch.file("file"), content: "x")))
    #expect(spy.commands.allSatisfy { $0.effect == .change })
    try await run.perform(.learn(LearnedName("it"), script: "echo it"))
    try await run.perform(.fetch(Fetch(script: "echo it", localPath: "~/it")))
    #expect(spy.commands.suffix(2).allSatisfy { $0.effect == .query })
  }

  @Test("fetch: saves the script's output to a local file that only its owner can read")
  func fetch() async throws {
    let scratch = try ScratchFolder()
    let run = TestRun(shells: [SpyShell()], home: scratch.path)
    let fetch = Fetch(script: "echo config", localPath: "~/.kube/config")
    try await run.perform(.fetch(fetch))
    #expect(try scratch.textIfPresent(of: ".kube/config") == "config\n")
    #expect(try scratch.mode(of: ".kube/config") == 0o600)
    #expect(try scratch.mode(of: ".kube") == 0o700)
    try await run.perform(
      .fetch(Fetch(script: "echo more", localPath: "~/.kube/config", disposal: .merge)))
    #expect(try scratch.textIfPresent(of: ".kube/config") == "config\nmore\n")
  }

  @Test("fetch: preserves a symlink and replaces its target")
  func fetchThroughLink() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old", to: "dotfiles/config")
    #expect(symlink("dotfiles/config", scratch.file("config")) == 0)
    try await TestRun(shells: [SpyShell()]).perform(
      .fetch(Fetch(script: "echo new", localPath: scratch.file("config"))))
    #expect(try scratch.textIfPresent(of: "dotfiles/config") == "new\n")
    #expect(scratch.names == ["config", "dotfiles"])
  }

  @Test("fetch: empty output leaves the local file unchanged")
  func fetchNothing() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old", to: "config")
    await #expect(throws: Diagnostic.self) {
      try await TestRun(shells: [SpyShell()]).perform(
        .fetch(Fetch(script: "true", localPath: scratch.file("config"))))
    }
    #expect(try scratch.textIfPresent(of: "config") == "old")
  }
}

@Suite("installing release artifacts through a real shell")
struct ArtifactInstallTests {
  private let newHash = "49966562dc315090af4359c4abeba5aba782f9d1e03168fd36c697870bba2105"

  private func installInstruction(_ scratch: ScratchFolder, sha256: String? = nil) -> Instruction {
    var install = ArtifactInstall(
      artifact: ArtifactReference(
        release: "v1.29.1+k3s2", file: "k3s", checksums: "sha256sum-amd64.txt"),
      sha256: sha256 ?? newHash, path: scratch.file("bin/k3s"))
    install.keepingPreviousAt = scratch.file("keep/k3s")
    return .install(install)
  }

  private func run(_ scratch: ScratchFolder, _ shell: SpyShell) throws -> TestRun {
    try scratch.write("new program\n", to: "artifact")
    return TestRun(shells: [shell], artifacts: FixedArtifacts(path: scratch.file("artifact")))
  }

  @Test("installs an executable on a new host and leaves no other files", .needsRootOrUserNamespace)
  func firstInstall() async throws {
    let scratch = try ScratchFolder()
    try await run(scratch, SpyShell()).perform(installInstruction(scratch))
    #expect(try scratch.textIfPresent(of: "bin/k3s") == "new program\n")
    #expect(try scratch.mode(of: "bin/k3s") == 0o755)
    #expect(scratch.names == ["artifact", "bin"])
  }

  @Test(
    "backs up the previous file, and does not upload an up-to-date file again",
    .needsRootOrUserNamespace)
  func reinstall() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old program\n", to: "bin/k3s")
    try scratch.write("older\n", to: "keep/k3s")
    try scratch.write("half", to: "bin/k3s.part")
    let spy = SpyShell()
    let run = try run(scratch, spy)
    try await run.perform(installInstruction(scratch))
    #expect(try scratch.textIfPresent(of: "bin/k3s") == "new program\n")
    #expect(try scratch.textIfPresent(of: "keep/k3s") == "old program\n")
    #expect(try scratch.textIfPresent(of: "bin/k3s.part") == nil)
    #expect(spy.transfers.map(\.destination) == [scratch.file("bin/k3s.part")])
    let commandCount = spy.commands.count
    try await run.perform(installInstruction(scratch))
    #expect(spy.commands.count == commandCount + 1)
    #expect(spy.transfers.count == 1)
    #expect(
      run.log.notes == ["uploading k3s", "\(scratch.file("bin/k3s")) is already at v1.29.1+k3s2"])
    #expect(try scratch.textIfPresent(of: "keep/k3s") == "old program\n")
  }

  @Test("removes a corrupt upload and keeps the old file")
  func corruptUpload() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old program\n", to: "bin/k3s")
    try scratch.write("new prog", to: "damaged")
    let damaged = scratch.file("damaged")
    let shell = SpyShell(modifyTransfer: { transfer in
      var transfer = transfer
      transfer.source = damaged
      return transfer
    })
    let run = try run(scratch, shell)
    let error = await #expect(throws: Diagnostic.self) {
      try await run.perform(installInstruction(scratch))
    }
    #expect(error?.summary == "\(scratch.file("bin/k3s.part")) was corrupted during the copy")
    #expect(try scratch.textIfPresent(of: "bin/k3s") == "old program\n")
    #expect(try scratch.textIfPresent(of: "bin/k3s.part") == nil)
    #expect(scratch.names == ["artifact", "bin", "damaged"])
  }

  @Test(
    "replaces a file without affecting processes that have it open",
    .needsRootOrUserNamespace)
  func replacesOpenFile() async throws {
    let scratch = try ScratchFolder()
    try scratch.write("old program\n", to: "bin/k3s")
    let old = open(scratch.file("bin/k3s"), O_RDONLY)
    defer { close(old) }
    try await run(scratch, SpyShell()).perform(installInstruction(scratch))
    var bytes = [UInt8](repeating: 0, count: 100)
    let count = read(old, &bytes, bytes.count)
    #expect(String(decoding: bytes.prefix(count), as: UTF8.self) == "old program\n")
    #expect(try scratch.textIfPresent(of: "bin/k3s") == "new program\n")
  }

  @Test("reports upload progress every 1%, but stores it in the run record only every 10%")
  func progress() async throws {
    let scratch = try ScratchFolder()
    let shell = ProgressReportingShell(steps: (0...400).map { $0 * 5 })
    let run = TestRun(
      shells: [shell], artifacts: FixedArtifacts(path: scratch.file("artifact")))
    try await run.perform(installInstruction(scratch))
    let uploads = run.log.events.compactMap { event in
      if case .uploading(let uploading) = event { uploading } else { nil }
    }
    #expect(uploads.map(\.percent) == uploads.map(\.percent).sorted())
    #expect(Set(uploads.map(\.percent)).count == uploads.count)
    #expect(uploads.last?.percent == 100)
    #expect(uploads.count { $0.isMilestone } <= 10)
    #expect(uploads.last?.isMilestone == true)
  }
}

/// A stub shell whose uploads report the given byte counts as progress.
///
/// Every command succeeds.
private struct ProgressReportingShell: Shell {
  let host: HostName = "web-1"
  let steps: [Int]

  func run(_ command: Command) async throws -> CommandOutput { CommandOutput(status: 0) }

  func send(_ transfer: FileTransfer) async throws {
    for step in steps {
      transfer.progress(.init(sent: step, total: steps.last ?? 0))
      await Task.yield()
    }
  }

  func close() async {}
}
