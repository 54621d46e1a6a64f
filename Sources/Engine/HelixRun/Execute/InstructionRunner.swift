import HelixModel
import HelixPlan

/// Runs one instruction of a step.
struct InstructionRunner: Sendable {
  let context: RunContext
  let learnedValues: LearnedValues
  let events: any EventSink
  let step: Step
  let instruction: Instruction
  private(set) var host: HostName
  /// The step's deadline on the run's clock.
  let deadline: Duration
  /// Returns the redactor for progress notes; `StepRunner` redacts thrown diagnostics.
  var redactor: @Sendable () async -> Redactor = { Redactor(values: []) }

  /// The time until the step's deadline.
  var remainingTime: Duration { deadline - context.clock.now }
  var become: Become { context.shells.become(on: host, as: step.user?.become ?? .root) }
  /// The shell code that checks the run's fencing token before any script that may change the host.
  ///
  /// It is empty on the local machine, which is not part of a cluster.
  var fenceCheckScript: String { become == .root ? context.fence?.checkScript(on: host) ?? "" : "" }
  /// The first lines of a script: the fence check for root, or `cd /` for other users.
  ///
  /// Other users may have no access to the login user's home directory.
  private var scriptPrologue: String { step.user == nil ? fenceCheckScript : "cd /\n" }

  /// Returns a runner for the part of the instruction that runs on another host.
  func on(_ other: HostName) -> InstructionRunner {
    var runner: InstructionRunner = self
    runner.host = other
    return runner
  }

  /// Checks the fencing token in a separate command, because only root can access the file that stores it.
  private func checkFenceAsRoot() async throws {
    guard let fence = context.fence, context.shells.become(on: host) == .root else { return }
    try await execute(
      .script(
        ShellScript(":", .stopsOnFailure, fence: fence.checkScript(on: host)), .change,
        become: .root,
        timeout: remainingTime),
      orFail: "failed to check for a newer run on \(host)")
  }

  func perform() async throws {
    if step.user?.isFenced == true { try await checkFenceAsRoot() }
    switch instruction {
    case .run(let script): try await run(script)
    case .launch(let launch): try await self.launch(launch)
    case .reboot(let reboot): try await self.reboot(reboot)
    case .feed(let feed): try await self.runStdinScript(feed)
    case .write(let file): try await write(file)
    case .install(let install): try await self.install(install)
    case .upload(let upload):
      try await send(upload.localPath, as: upload.localPath, to: upload.path, sha256: upload.sha256)
    case .download(let download): try await self.download(download)
    case .replicate(let replica): try await replicate(replica)
    case .wait(let wait): try await self.wait(wait)
    case .learn(let name, let script): try await storeLearnedValue(name, from: script)
    case .fetch(let fetch): try await self.fetch(fetch)
    case .provider(let change): try await apply(change)
    }
  }

  func execute(_ command: Command) async throws -> CommandOutput {
    let raw: CommandOutput = try await context.shells.shell(to: host).run(command)
    var output: CommandOutput = raw.withoutPartialLines
    for stream in [\CommandOutput.output, \.errors] {
      output[keyPath: stream] = RawText.redacting(output[keyPath: stream], by: context.redaction) {
        _ in ""
      }
    }
    return output
  }

  /// Runs a command and throws if it fails; the error quotes only stderr.
  @discardableResult
  func execute(_ command: Command, orFail summary: String) async throws -> CommandOutput {
    let output = try await execute(command)
    guard output.status == 0 else { throw failure(summary, output, shownLines: output.errors) }
    return output
  }

  func note(_ text: String) async {
    await events.report(.note(.init(step: step.id, text: URLLogins.hidden(in: text))))
  }

  /// Reports what the step is doing now.
  func report(status text: String) async {
    await events.report(
      .note(.init(step: step.id, text: URLLogins.hidden(in: text), isStatus: true)))
  }
}

extension InstructionRunner {
  func run(_ script: String) async throws {
    var command = Command.script(
      ShellScript(script, .stopsOnFailure, fence: scriptPrologue), .change, become: become,
      timeout: remainingTime)
    let (notes, continuation) = AsyncStream.makeStream(of: String.self)
    command.onNote = { continuation.yield($0) }
    // Use a task group, so that an error while answering a prompt cancels the command. Otherwise it would hang.
    let output = try await withThrowingTaskGroup(of: CommandOutput?.self) { group in
      group.addTask { [command] in
        defer { continuation.finish() }
        return try await execute(command)
      }
      group.addTask {
        try await handleNotes(notes)
        return nil
      }
      var output = CommandOutput(status: 0)
      for try await result in group { output = result ?? output }
      return output
    }
    guard output.status == 0 else {
      throw failure(
        "step \"\(step.title)\" failed with exit status \(output.status)", output,
        shownLines: output.output + output.errors)
    }
  }

  private func handleNotes(_ notes: AsyncStream<String>) async throws {
    for await text in notes {
      if let question = Question(note: text) {
        try question.writeAnswer(await context.ask(question))
      } else {
        await note(await redactor().redacted(text))
      }
    }
  }

  private func runStdinScript(_ feed: StdinScript) async throws {
    let content = try await resolve(feed.input, for: feed.title)
    let output = try await execute(
      .feed(
        feed.script, input: content, fence: fenceCheckScript, become: become, timeout: remainingTime
      ))
    guard output.status == 0 else {
      throw failure(
        "step \"\(step.title)\" failed with exit status \(output.status)", output,
        shownLines: (HookStep(step.id) == nil ? "" : output.output) + output.errors)
    }
    await reportHookOutput(output)
    for line in plainLines(output.output) where line.isNote {
      await note(await redactor().redacted(String(line.dropFirst(Command.notePrefix.count))))
    }
  }

  private func write(_ file: FileWrite) async throws {
    var content = try await resolve(file.content, for: file.path)
    if file.isEncoded == true {
      guard let bytes = Base64.decode(String(decoding: content.reveal(), as: UTF8.self)) else {
        throw Diagnostic(
          "failed to write \(file.path)",
          reason: "its content in the plan is not valid Base64",
          remedy: "run plan again")
      }
      content = SecretValue(bytes)
    }
    let size = content.reveal().count
    try await execute(
      .inline(
        scriptPrologue + HostScripts.write,
        [
          file.path, file.mode, file.owner, file.group, String(size), context.nonce(),
          (file.keeping ?? []).map(\.rawValue).joined(separator: " "), file.validation ?? "",
          file.directoryMode ?? "", file.umask ?? "",
        ],
        input: .secret(content), become: become, timeout: remainingTime),
      orFail: "failed to write \(file.path)")
  }

  private func storeLearnedValue(_ name: LearnedName, from script: String) async throws {
    // The value may be a token, so a failure shows only stderr.
    let output = try await execute(
      .script(ShellScript(script, .stopsOnFailure), .query, become: become, timeout: remainingTime),
      orFail: "failed to read the value \"\(name.rawValue)\"")
    let lines = plainLines(output.output).filter { !$0.isEmpty }
    guard lines.count == 1, let value = lines.first?.drop(while: \.isWhitespace) else {
      throw Diagnostic(
        "failed to read the value \"\(name.rawValue)\"",
        reason: lines.isEmpty
          ? "the host printed nothing" : "the host printed \(lines.count) lines instead of one")
    }
    await learnedValues.learn(name, String(value))
  }

  private func fetch(_ fetch: Fetch) async throws {
    let output = try await execute(
      .script(
        ShellScript(fetch.script, .stopsOnFailure), .query, become: become, timeout: remainingTime))
    guard output.status == 0, !output.output.isEmpty, !output.isTruncated else {
      throw failure("failed to fetch \(fetch.localPath)", output, shownLines: output.errors)
    }
    let file = ControllerFile(fetch.localPath, home: context.home)
    let text =
      switch fetch.disposal {
      case .replace: output.output
      case .merge: try context.merge(output.output, try file.readText())
      }
    try file.write(text)
  }

  private func apply(_ change: AnyProviderChange) async throws {
    guard let handler = context.providers.first(where: { $0.provider == change.provider }) else {
      throw Diagnostic(
        "unknown provider \"\(change.provider)\" in the plan", remedy: "run plan again")
    }
    try await handler.apply(change.base) { try await resolve($0, for: $1) }
  }
}

extension InstructionRunner {
  /// Substitutes secrets and apply-time values into a text; the result is for immediate use and is not stored.
  func resolve(_ text: TemplateText, for path: String) async throws -> SecretValue {
    let filled = try context.secrets.fill(text, learned: await learnedValues.values)
    if let name = filled.firstMissingName { throw missingValueError(name, path) }
    return filled.value
  }

  private func missingValueError(_ name: LearnedName, _ path: String) -> Diagnostic {
    Diagnostic(
      "cannot write \(path): the value \"\(name.rawValue)\" is not known yet",
      reason: "no earlier step of this run has read it",
      remedy: "run \(.resume); if the error persists, the plan lacks the step that reads the value"
    )
  }

  /// Returns the diagnostic for a failed command, quoting only `shownLines` of its output.
  func failure(_ summary: String, _ output: CommandOutput, shownLines: String) -> Diagnostic {
    if var refusal = context.fence?.rejectionError(output, by: host) {
      refusal.evidence = evidence(status: output.status, [])
      return refusal
    }
    return failure(summary, status: output.status, plainLines(shownLines))
  }

  func failure(_ summary: String, status: Int, _ lastLines: [String]) -> Diagnostic {
    let meaning =
      exitStatusExplanation(ofStatus: status, on: host) ?? FullDisk.diagnosis(lastLines, on: host)
    let advice: Remedy =
      context.causes.remedy(for: lastLines, on: host)
      ?? "fix the reported error, then run \(.resume)"
    return Diagnostic(
      summary, reason: meaning?.reason, remedy: meaning?.remedy ?? advice,
      evidence: evidence(status: status, lastLines))
  }

  func evidence(status: Int?, _ lastLines: [String]) -> Diagnostic.Evidence {
    Diagnostic.Evidence(
      command: instruction.summary, status: status,
      lastLines: lastLines.filter {
        !$0.isNote && !$0.isLauncherLog && !$0.isReportedCause
      })
  }

  /// Returns the evidence with the mark of the error, if any, that a diagnosis found in a log.
  func marking(
    _ error: TimeoutDiagnosis.KnownError?, in evidence: Diagnostic.Evidence, by name: String?
  ) -> Diagnostic.Evidence {
    guard let error, let command = name.flatMap({ context.diagnoses[$0] })?.logCommand(on: host)
    else {
      return evidence
    }
    var marked = evidence
    marked.diagnosedText = error.pattern
    marked.logCommand = command
    return marked
  }
}

extension Instruction {
  /// A description of the instruction, for events and errors.
  package var summary: String { URLLogins.hidden(in: unredactedSummary) }

  private var unredactedSummary: String {
    switch self {
    case .run(let script): leadingComment(of: script) ?? "run \(firstLine(of: script))"
    case .launch(let launch): launch.title
    case .reboot: "reboot"
    case .feed(let feed): feed.title
    case .write(let file): "write \(file.path)"
    case .install(let install): "install \(install.artifact.file) at \(install.path)"
    case .upload(let upload): "upload \(upload.localPath) to \(upload.path)"
    case .download(let download): "download a file to \(download.folder)"
    case .replicate(let replica): replica.title
    case .wait(let wait): "wait until \(wait.condition)"
    case .learn(let name, let script): "read \(name.rawValue) with \(firstLine(of: script))"
    case .fetch(let fetch): "fetch \(fetch.localPath)"
    case .provider(let change): change.base.summary
    }
  }
}

/// Returns a script's leading comment, or else its first non-empty line, with an ellipsis if more lines follow.
private func firstLine(of script: String) -> String {
  if let comment = leadingComment(of: script) { return comment }
  let lines = titleLines(of: script)
  guard let first = lines.first else { return "an empty script" }
  return lines.count > 1 ? "\(first) …" : first
}

private func leadingComment(of script: String) -> String? {
  titleLines(of: script).first.flatMap { $0.hasPrefix("# ") ? String($0.dropFirst(2)) : nil }
}

/// Returns the lines of a script, truncated for use as titles.
///
/// Truncating before redaction is safe, because scripts contain no declared secrets.
private func titleLines(of script: String) -> [String] {
  plainLines(script).filter { !$0.isEmpty }.map(URLLogins.hidden).map {
    $0.count > 160 ? "\($0.prefix(160))…" : $0
  }
}

/// Returns the reason and the fix for a well-known exit status.
private func exitStatusExplanation(ofStatus status: Int, on host: HostName) -> (
  reason: String, remedy: Remedy?
)? {
  switch status {
  case 126: ("a command is not executable", nil)
  case 127: ("a command was not found on the host", nil)
  case 137:
    (
      "the process was killed (SIGKILL)",
      "check whether the host ran out of memory: \(.asRoot("journalctl -k -n 50", on: host))"
    )
  case 143: ("the process was terminated (SIGTERM)", nil)
  default: nil
  }
}
