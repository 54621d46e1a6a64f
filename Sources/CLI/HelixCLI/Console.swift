internal import ArgumentParser
import Dispatch
import FoundationEssentials
import Glibc
import HelixApp
import HelixInventory
import HelixModel
import HelixSystem
internal import Synchronization

/// Output of a command: results on stdout, everything else on stderr.
struct Console: Sendable {
  private(set) var output: Style
  private(set) var errors: Style
  private let writeErrors = WriteErrorRecorder()
  /// The names of the files that diagnostics may quote.
  ///
  /// If nil, diagnostics may quote any file in which no secret is detected.
  private let quotableFiles: Set<String>?

  /// The control sequence that erases the live progress view on stderr.
  ///
  /// All consoles share the same view.
  private static let liveViewEraser: Mutex<String> = Mutex("")

  init(_ options: CommonOptions, quotingOnly quotableFiles: Set<String>? = nil) {
    self.quotableFiles = quotableFiles
    output = Self.fitting(options.style(for: STDOUT_FILENO), to: STDOUT_FILENO)
    errors = Self.fitting(options.style(for: STDERR_FILENO), to: STDERR_FILENO)
  }

  /// Creates a console without colours, for code that has no access to the command's options.
  init() {
    quotableFiles = []
    output = Self.fitting(.plain, to: STDOUT_FILENO)
    errors = Self.fitting(.plain, to: STDERR_FILENO)
  }

  private static func fitting(_ style: Style, to descriptor: Int32) -> Style {
    Style(
      isColoured: style.isColoured, width: TerminalSize(of: descriptor)?.width, commands: .current)
  }

  /// The renderer of suggested commands, for JSON output and reports.
  var commands: RunCommands { output.commands }

  /// Returns a console that suggests the commands of another run, such as a saved or recorded one.
  func suggesting(_ commands: RunCommands) -> Console {
    var console = self
    (console.output.commands, console.errors.commands) = (commands, commands)
    return console
  }

  /// Writes sanitized text to stdout, after an optional terminal control sequence.
  func writeOutput(_ text: String, after control: String = "") {
    writeOutput(Data((control + sanitizedKeepingColours(text)).utf8))
  }

  func writeOutput(_ data: Data) {
    // Ignore EPIPE, so that the command does not fail when the user quits a pager.
    if let code = write(data, to: STDOUT_FILENO), code != EPIPE { writeErrors.record(code) }
  }

  /// Whether stdout is no longer writable because of a closed pipe or a failed write.
  var isOutputClosed: Bool {
    var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
    return writeErrors.failure != nil || poll(&output, 1, 0) > 0
  }

  /// Erases any live progress view and writes the text to stderr.
  func note(_ text: String) {
    replaceLiveView(with: sanitizedKeepingColours(text), liveLines: 0)
  }

  /// Replaces the live progress view with `lines`, which must fit the terminal width.
  func draw(_ lines: [String]) {
    let text = sanitizedKeepingColours(lines.map { $0 + "\n" }.joined())
    replaceLiveView(with: text, liveLines: lines.count)
  }

  /// Replaces the live view, and leaves the cursor on an empty line above it.
  ///
  /// The empty line lets another process print without displacing the view. For example, Task prints a line for each
  /// Ctrl-C (go-task, signals.go). The caller must handle signals, or the shell prompt would overwrite the view.
  func drawBelowCursor(_ lines: [String]) {
    guard !lines.isEmpty else { return draw([]) }
    let text = sanitizedKeepingColours(lines.map { "\n" + $0 }.joined())
    replaceLiveView(with: text + "\r\u{1B}[\(lines.count)A", eraser: "\r\u{1B}[J")
  }

  private func replaceLiveView(with text: String, liveLines: Int) {
    // Start with a carriage return, because echoed keys such as Ctrl-C move the cursor.
    replaceLiveView(with: text, eraser: liveLines > 0 ? "\r\u{1B}[\(liveLines)A\u{1B}[J" : "")
  }

  private func replaceLiveView(with text: String, eraser: String) {
    Self.liveViewEraser.withLock { current in
      _ = write(Data((current + text).utf8), to: STDERR_FILENO)
      current = eraser
    }
  }

  /// Prints diagnostics with their source lines.
  func report(_ diagnostics: [Diagnostic]) {
    let files = SourceLines { path in quotableText(path) }
    let text = DiagnosticText(style: errors, source: files.lines)
      .render(diagnostics.filter { !$0.isReported })
    note(text)
  }

  private func quotableText(_ path: String) -> String? {
    if let quotableFiles, !quotableFiles.contains(path.baseName) {
      return nil
    }
    guard let text = LocalFile.text(path)?.withoutByteOrderMark,
      // Never quote encrypted files or key files. An encrypted file may contain plaintext added by mistake.
      !text.contains("ENC[AES256_GCM,"), !text.contains("AGE-SECRET-KEY-")
    else { return nil }
    return text
  }

  /// Writes all data; returns the errno on failure, and nil on success.
  private func write(_ data: Data, to descriptor: Int32) -> Int32? {
    data.withUnsafeBytes { bytes in
      var rest = bytes[...]
      while !rest.isEmpty {
        let count = Glibc.write(
          descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
        if count > 0 {
          rest = rest.dropFirst(count)
        } else if errno == EAGAIN {
          // Wait until the descriptor is writable. Another process made it non-blocking, and its buffer is full.
          var ready = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
          _ = poll(&ready, 1, 1000)
        } else if errno != EINTR {
          return errno
        }
      }
      return nil
    }
  }
}

/// A cache of the source lines quoted in diagnostics.
private final class SourceLines {
  private let text: (String) -> String?
  private var cache: [String: QuotableLines?] = [:]

  init(_ text: @escaping (String) -> String?) { self.text = text }

  func lines(of path: String) -> QuotableLines? {
    if let lines = cache[path] { return lines }
    let lines: QuotableLines? = text(path).map(QuotableLines.init)
    cache.updateValue(lines, forKey: path)
    return lines
  }
}

/// Records the errno of the first failed write to stdout.
private final class WriteErrorRecorder: Sendable {
  private let code = Mutex<Int32?>(nil)

  func record(_ number: Int32) { code.withLock { $0 = $0 ?? number } }

  var failure: Failure? {
    code.withLock { $0 }.map { number in
      Failure(
        .failed,
        Diagnostic(
          "failed to write to standard output",
          reason: String(cString: strerror(number)),
          remedy: "redirect the output to another file or device"))
    }
  }
}

extension Console {
  /// Runs `body`, and converts any thrown error to printed diagnostics and an exit status.
  @discardableResult
  func reportingErrors<Value>(_ body: (Console) async throws -> Value) async throws -> Value {
    do {
      let value = try await body(self)
      if let failure = writeErrors.failure { throw failure }
      return value
    } catch {
      guard let failure = Failure(classifying: error) else { throw error }
      report(failure.diagnostics)
      throw ExitCode(failure.status.rawValue)
    }
  }
}

extension Console {
  /// Whether standard input is a terminal.
  var canAsk: Bool { isatty(STDIN_FILENO) == 1 }

  /// Prompts the user to type `word`, without blocking other tasks.
  ///
  /// - Throws: a `Failure` if the user types anything else, or stdin is not a terminal.
  func awaitApproval(
    of question: String, typing word: String = "yes", otherwise: String
  ) async throws {
    try ask(question, typing: word, otherwise: otherwise)
    let answer = await readTerminalLine()
    guard !Task.isCancelled else {
      note("\n")
      throw CancellationError()
    }
    guard answer == word else {
      throw Failure(.failed, Diagnostic("not approved; nothing was changed"))
    }
  }

  /// Prints a notice, and returns whether the user answers the question with "yes".
  func confirm(_ question: String, after notice: Diagnostic) async -> Bool {
    report([notice])
    prompt(question, typing: "yes")
    defer { note("\n") }
    return await readTerminalLine() == "yes"
  }

  private func ask(_ question: String, typing word: String, otherwise: String) throws {
    guard canAsk else {
      throw Failure(
        .failed,
        Diagnostic(
          "cannot prompt for approval: \"\(question)\"",
          reason: "standard input is not a terminal",
          remedy: "\(otherwise), or run the command in a terminal"))
    }
    prompt(question, typing: word)
  }

  /// Discards input that was typed before the prompt, because it cannot be an answer to what the user has yet to read.
  private func prompt(_ question: String, typing word: String) {
    tcflush(STDIN_FILENO, TCIFLUSH)
    note("\n\(question) Only \"\(word)\" is accepted: ")
  }
}

/// Reads a line from the terminal without blocking the cooperative thread pool.
///
/// - Returns: nil at the end of input, or when the task was cancelled meanwhile.
func readTerminalLine() async -> String? {
  let answer = PendingLine()
  return await withTaskCancellationHandler {
    await withCheckedContinuation { continuation in
      answer.register(continuation)
      // `readLine` can block until the process exits, so it runs on its own queue.
      DispatchQueue(label: "helix.typing").async { answer.complete(readLine()) }
    }
  } onCancel: {
    answer.complete(nil)
  }
}

/// A pending terminal read that resumes its continuation exactly once.
///
/// The result is the typed line, or nil if the task is cancelled first.
private final class PendingLine: Sendable {
  private enum State {
    case idle
    case waiting(CheckedContinuation<String?, Never>)
    case completed
  }

  private let state = Mutex(State.idle)

  func register(_ continuation: CheckedContinuation<String?, Never>) {
    let isCompleted = state.withLock { state in
      guard case .idle = state else { return true }
      state = .waiting(continuation)
      return false
    }
    if isCompleted { continuation.resume(returning: nil) }
  }

  func complete(_ line: String?) {
    let waiting = state.withLock { state -> CheckedContinuation<String?, Never>? in
      defer { state = .completed }
      if case .waiting(let continuation) = state { return continuation }
      return nil
    }
    waiting?.resume(returning: line)
  }
}
