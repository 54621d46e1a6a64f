internal import ArgumentParser
import Dispatch
import Foundation
import Glibc
import HelixApp
import HelixModel
internal import Synchronization

/// Output of a command: results on stdout, everything else on stderr.
struct Console: Sendable {
  let output: Style
  let errors: Style
  private let loss = Loss()
  private let inventory = InventoryInFixes(arguments: Array(CommandLine.arguments.dropFirst()))
  /// The names of the files whose source lines diagnostics may show, where every other may hold a secret;
  /// nil for all files in which none is seen.
  private let quoted: Set<String>?

  /// The control sequence that erases the live view at the end of stderr, which all consoles of the process share.
  private static let liveViewEraser: Mutex<String> = Mutex("")

  init(_ options: CommonOptions, quotingOnly quoted: Set<String>? = nil) {
    self.quoted = quoted
    output = options.style(for: STDOUT_FILENO)
    errors = options.style(for: STDERR_FILENO)
  }

  /// Creates a console without colours, for code that has no access to the command's options.
  init() { (output, errors, quoted) = (.plain, .plain, []) }

  /// Text for people; `control` moves the cursor or erases before it.
  func answer(_ text: String, after control: String = "") {
    answer(Data((control + displayed(text, on: STDOUT_FILENO)).utf8))
  }

  func answer(_ data: Data) {
    // A reader that went away (a pager that was quit) is no reason to stop half-way, or to complain.
    if let code = write(data, to: STDOUT_FILENO), code != EPIPE { loss.note(code) }
  }

  /// Whether results can no longer be written, because the reader of a pipe has exited or a write has failed.
  var isOutputClosed: Bool {
    var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
    return loss.failure != nil || poll(&output, 1, 0) > 0
  }

  /// Writes to stderr, in place of the live view if there is one.
  func note(_ text: String) {
    replaceLiveView(with: displayed(text, on: STDERR_FILENO), liveLines: 0)
  }

  /// Replaces the live view; no line may be wider than the terminal.
  func draw(_ lines: [String]) {
    let text = sanitizedKeepingColours(lines.map { $0 + "\n" }.joined())
    replaceLiveView(with: text, liveLines: lines.count)
  }

  /// Replaces the live view, and leaves the cursor on an empty line above it.
  ///
  /// Another process can then print a line without displacing the view, as Task does for each Ctrl-C (go-task,
  /// signals.go). The caller must handle signals, or the shell's prompt would overwrite the view.
  func drawBelowCursor(_ lines: [String]) {
    guard !lines.isEmpty else { return draw([]) }
    let text = sanitizedKeepingColours(lines.map { "\n" + $0 }.joined())
    replaceLiveView(with: text + "\r\u{1B}[\(lines.count)A", eraser: "\r\u{1B}[J")
  }

  private func replaceLiveView(with text: String, liveLines: Int) {
    // The terminal echoes keys such as Ctrl-C, which moves the cursor.
    replaceLiveView(with: text, eraser: liveLines > 0 ? "\r\u{1B}[\(liveLines)A\u{1B}[J" : "")
  }

  private func replaceLiveView(with text: String, eraser: String) {
    Self.liveViewEraser.withLock { current in
      _ = write(Data((current + text).utf8), to: STDERR_FILENO)
      current = eraser
    }
  }

  private func displayed(
    _ text: String, on descriptor: Int32,
    wrap: (String, _ width: Int) -> String = FixLayout.wrappingFixes
  ) -> String {
    let text = sanitizedKeepingColours(inventory?.adding(to: text) ?? text)
    return TerminalSize(of: descriptor).map { wrap(text, $0.width) } ?? text
  }

  /// Prints diagnostics with their source lines.
  func report(_ diagnostics: [Diagnostic]) {
    let files = SourceLines { path in quotable(path) }
    let text = DiagnosticText(style: errors, source: files.lines)
      .render(diagnostics.filter { !$0.isReported })
    replaceLiveView(with: displayed(text, on: STDERR_FILENO, wrap: wrappedMessages), liveLines: 0)
  }

  private func quotable(_ path: String) -> String? {
    if let quoted, !quoted.contains((path as NSString).lastPathComponent) { return nil }
    guard let text = try? String(contentsOfFile: path, encoding: .utf8),
      // A file with ciphertexts may hold values in plain text that were added by mistake.
      !text.contains("ENC[AES256_GCM,"), !text.contains("AGE-SECRET-KEY-")
    else { return nil }
    return text
  }

  /// - Returns: The errno of what kept the rest from being written; nil when all was.
  private func write(_ data: Data, to descriptor: Int32) -> Int32? {
    data.withUnsafeBytes { bytes in
      var rest = bytes[...]
      while !rest.isEmpty {
        let count = Glibc.write(
          descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
        if count > 0 {
          rest = rest.dropFirst(count)
        } else if errno == EAGAIN {
          // A terminal or pipe that somebody else made non-blocking is full for now.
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

/// The source lines for diagnostics; each file is read once.
private final class SourceLines {
  private let text: (String) -> String?
  private var known: [String: [Substring]] = [:]

  init(_ text: @escaping (String) -> String?) { self.text = text }

  func lines(of path: String) -> [Substring] {
    if let lines = known[path] { return lines }
    let lines = text(path)?.split(separator: "\n", omittingEmptySubsequences: false) ?? []
    known[path] = lines
    return lines
  }
}

/// Remembers the first answer that could not be written.
private final class Loss: Sendable {
  private let code = Mutex<Int32?>(nil)

  func note(_ number: Int32) { code.withLock { $0 = $0 ?? number } }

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
  /// Runs a command's body, and reports what it throws as messages and an exit status.
  @discardableResult
  func reportingErrors<Value>(_ body: (Console) async throws -> Value) async throws -> Value {
    do {
      let value = try await body(self)
      if let failure = loss.failure { throw failure }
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

  /// Continues only after the user has typed a word; other work goes on meanwhile.
  ///
  /// - Throws: a `Failure` when the answer is another one, or nobody is there to give it.
  func awaitApproval(
    of question: String, typing word: String = "yes", otherwise: String
  ) async throws {
    try ask(question, typing: word, otherwise: otherwise)
    let answer = await typedLine()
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
    // Input that was typed ahead is no answer to this question.
    tcflush(STDIN_FILENO, TCIFLUSH)
    report([notice])
    note("\n\(question) Only \"yes\" is accepted: ")
    defer { note("\n") }
    return await typedLine() == "yes"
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
    note("\n\(question) Only \"\(word)\" is accepted: ")
  }
}

/// Reads a line from the terminal, without blocking the shared threads.
///
/// - Returns: nil at the end of input, or when the task was cancelled meanwhile.
func typedLine() async -> String? {
  let answer = TypedAnswer()
  return await withTaskCancellationHandler {
    await withCheckedContinuation { continuation in
      answer.expect(continuation)
      // Whoever waits at a terminal waits long: on a thread of its own, that ends with the process.
      DispatchQueue(label: "helix.typing").async { answer.give(readLine()) }
    }
  } onCancel: {
    answer.give(nil)
  }
}

/// Whatever comes first is the answer.
private final class TypedAnswer: Sendable {
  private enum State {
    case unasked
    case expected(CheckedContinuation<String?, Never>)
    case given
  }

  private let state = Mutex(State.unasked)

  func expect(_ continuation: CheckedContinuation<String?, Never>) {
    let isOver = state.withLock { state in
      guard case .unasked = state else { return true }
      state = .expected(continuation)
      return false
    }
    if isOver { continuation.resume(returning: nil) }
  }

  func give(_ line: String?) {
    let waiting = state.withLock { state -> CheckedContinuation<String?, Never>? in
      defer { state = .given }
      if case .expected(let continuation) = state { return continuation }
      return nil
    }
    waiting?.resume(returning: line)
  }
}
