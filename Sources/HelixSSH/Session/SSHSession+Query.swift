private import CLibSSH2
import HelixSystem

/// A shell of a session that waits for queries, or answers one.
///
/// Lives inside its session's isolation.
final class PersistentShell {
  let escalation: PrivilegeEscalation?
  let execution: Execution
  var isBusy = true

  init(escalation: PrivilegeEscalation?, execution: Execution) {
    self.escalation = escalation
    self.execution = execution
  }
}

/// A query in progress and its answer so far.
///
/// Lives inside its session's isolation.
private final class PendingQuery {
  let mark: String
  /// What is still to be written: first of all, perhaps, a password.
  private(set) var password: ArraySlice<UInt8> = []
  private(set) var question: ArraySlice<UInt8>
  var output: AnswerReader
  var errors: AnswerReader

  /// The question for a shell that runs, or, for one that is to be started, only what follows.
  init(_ question: ShellQuery, isFirst: Bool, outputLimit: Int) {
    mark = "helix-" + RemoteScript.freshNonce()
    self.question =
      isFirst
      ? PersistentShellScript.remainder(of: question, mark: mark)[...]
      : PersistentShellScript.bytes(of: question, mark: mark)[...]
    output = AnswerReader(mark: mark, limit: outputLimit)
    errors = AnswerReader(mark: mark, limit: outputLimit)
  }

  /// What may be written now.
  func next(_ streams: inout CommandStreams) -> ArraySlice<UInt8> {
    if let password = streams.takePassword() { self.password = password[...] }
    if !password.isEmpty { return password }
    return streams.mayWriteInput ? question : []
  }

  func wrote(_ count: Int) {
    if password.isEmpty {
      question = question.dropFirst(count)
      // What is left of a slice keeps all of it.
      if question.isEmpty { question = [] }
    }
    password = password.dropFirst(count)
  }

  /// The answer, once both streams have ended.
  var result: RemoteResult? {
    guard let ending = output.ending, errors.ending != nil else { return nil }
    return RemoteResult(
      status: Int(ending) ?? 255, output: output.collector, errors: errors.collector)
  }
}

extension SSHSession {
  /// Runs a query in a shell that is kept open for more of them.
  ///
  /// A kept shell may have ended since the last question, because somebody killed it there: the
  /// question is then asked in another one.
  func ask(
    _ question: ShellQuery, escalation: PrivilegeEscalation?, _ task: RunTask
  ) async throws(SSHError) -> RemoteResult {
    while let shell = shells.first(where: { !$0.isBusy && $0.escalation == escalation }) {
      shell.isBusy = true
      task.begin(shell.execution)
      task.onRequest()
      let exchange = PendingQuery(question, isFirst: false, outputLimit: Self.outputLimit)
      if let result = try await performQuery(exchange, in: shell) { return result }
      await discard(shell)
    }
    return try await queryInNewShell(question, escalation, task)
  }

  private func queryInNewShell(
    _ question: ShellQuery, _ escalation: PrivilegeEscalation?, _ task: RunTask
  ) async throws(SSHError) -> RemoteResult {
    let (script, exchange) = opening(question, escalation)
    let shell = PersistentShell(
      escalation: escalation, execution: Execution(script, outputLimit: Self.outputLimit))
    task.begin(shell.execution)
    try await openChannel(for: shell.execution)
    shells.append(shell)
    do throws(SSHError) {
      try await start(shell.execution, ahead: Array(exchange.question), task.onRequest) {
        exchange.wrote($0)
      }
    } catch {
      await discard(shell)
      throw error
    }
    if let result = try await performQuery(exchange, in: shell) { return result }
    return try await finalOutput(of: shell)
  }

  /// A new shell's command line, with the first question in it if it fits, and what is to follow.
  private func opening(
    _ question: ShellQuery, _ escalation: PrivilegeEscalation?
  ) -> (RemoteScript, PendingQuery) {
    let first = PendingQuery(question, isFirst: true, outputLimit: Self.outputLimit)
    let script = RemoteScript(
      PersistentShellScript.loop,
      arguments: PersistentShellScript.arguments(for: question, mark: first.mark),
      escalation: escalation)
    if script.line.utf8.count <= RemoteScript.lengthLimit { return (script, first) }
    return (
      RemoteScript(PersistentShellScript.loop, escalation: escalation),
      PendingQuery(question, isFirst: false, outputLimit: Self.outputLimit)
    )
  }

  /// Writes the question and reads the answer; nil when the shell ended instead.
  private func performQuery(
    _ exchange: PendingQuery, in shell: PersistentShell
  ) async throws(SSHError) -> RemoteResult? {
    let execution = shell.execution
    do throws(SSHError) {
      let result = try await drive("run a query") { _ throws(SSHError) -> Step<RemoteResult?> in
        guard !execution.isAbandoned else { throw .closed }
        var code: Int32 = 1
        while code > 0 || write(exchange, to: execution) {
          code = read(exchange, from: execution)
          if let result = exchange.result { return .done(result) }
        }
        if code < 0, code != LIBSSH2_ERROR_EAGAIN { return .failed(code) }
        let isOver =
          libssh2_channel_eof(execution.channel) == 1 || execution.streams.isPromptUnanswered
        return isOver ? .done(nil) : .again
      }
      guard let result else { return nil }
      shell.isBusy = false
      wakeSlots()
      return result
    } catch {
      await discard(shell)
      throw error
    }
  }

  /// Whether anything could be written; a shell that has ended shows when it is read from.
  private func write(_ exchange: PendingQuery, to execution: Execution) -> Bool {
    let bytes = exchange.next(&execution.streams)
    guard !bytes.isEmpty else { return false }
    let written = write(bytes, to: execution)
    guard written > 0 else { return false }
    exchange.wrote(written)
    return true
  }

  /// One read of each stream: what could be read, or a libssh2 code.
  ///
  /// The shell's own announcement comes before its first answer.
  private func read(_ exchange: PendingQuery, from execution: Execution) -> Int32 {
    let output = read(execution.channel, stream: 0) { bytes in
      execution.streams.output.take(bytes) { exchange.output.take($0) }
    }
    let errors = read(execution.channel, stream: 1) { bytes in
      execution.streams.errors.take(bytes) { exchange.errors.take($0) }
    }
    return errors > 0 ? errors : output > 0 || errors == LIBSSH2_ERROR_EAGAIN ? output : errors
  }

  /// What a shell that ended before its first answer said, and with which status.
  private func finalOutput(of shell: PersistentShell) async throws(SSHError) -> RemoteResult {
    let execution = shell.execution
    shells.removeAll { $0 === shell }
    let status: Int
    do throws(SSHError) {
      try await endInput(of: execution)
      try await drain(execution)
      status = try await finish(execution)
    } catch {
      await dispose(of: execution)
      throw error
    }
    // The channel is gone by now: nothing is left to be ended.
    return try execution.streams.result(status: status)
  }

  private func discard(_ shell: PersistentShell) async {
    shells.removeAll { $0 === shell }
    await dispose(of: shell.execution)
  }

  /// Ends a shell that nobody is asking, so that its channel can serve a command.
  func retireIdleShell() {
    guard let index = shells.firstIndex(where: { !$0.isBusy }) else { return }
    let shell = shells.remove(at: index)
    // The server counts a session as long as its process lives, whatever its channel is.
    Task { _ = try? await finalOutput(of: shell) }
  }
}
