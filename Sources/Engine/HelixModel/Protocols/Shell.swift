/// The standard input of a command.
package enum CommandInput: Sendable {
  case nothing
  case text(String)
  /// A secret, or a script that contains one; it is sent to the host and never logged.
  case secret(SecretValue)
  /// A local file, streamed.
  case file(path: String)
}

/// The exit status, stdout and stderr of a command.
package struct CommandOutput: Sendable, Hashable {
  /// The maximum number of bytes that are kept of each stream.
  package static let limit: Int = 4 << 20

  /// The exit status; 128 + n if signal n terminated the command.
  package var status: Int
  package var output: String
  package var errors: String
  /// Whether `output` or `errors` exceeded the size limit and contains only the first part.
  package var isTruncated: Bool

  package init(
    status: Int, output: String = "", errors: String = "", isTruncated: Bool = false
  ) {
    self.status = status
    self.output = output
    self.errors = errors
    self.isTruncated = isTruncated
  }
}

/// Whether a command may change the host.
package enum CommandEffect: Hashable, Sendable {
  /// A read-only command that leaves no process running.
  ///
  /// It may be retried after a lost connection, and may share a long-lived shell with other queries.
  case query
  /// A change that is harmless if it is repeated or arrives late, and leaves no process attached to its output.
  ///
  /// It runs like a query, which saves two round trips and a sudo call with libssh2.
  case repeatableChange
  /// A command that may change the host; it runs at most once, in its own shell.
  case change
}

/// A command for a host's POSIX shell.
package struct Command: Sendable {
  /// The command line, which appears in the remote argv and so must never contain a secret.
  package var line: String
  package var input: CommandInput
  package var become: Become
  package var effect: CommandEffect
  /// The time limit for the whole command; a repeatable change that exceeds it gets a second attempt.
  package var timeout: Duration
  /// A callback for progress notes, which a local command prints with the prefix `helix-note `.
  ///
  /// The callback receives the text after the prefix and must not block.
  package var onNote: (@Sendable (String) -> Void)?
  package static let notePrefix = "helix-note "
  /// A callback that receives the output so far if the command times out, before `run` throws.
  ///
  /// A query's stdout is empty then, because it is sent in one piece.
  package var onTimeout: (@Sendable (CommandOutput) -> Void)?

  package init(
    _ line: String, input: CommandInput = .nothing, become: Become = .root,
    effect: CommandEffect = .change, timeout: Duration = .seconds(60)
  ) {
    self.line = line
    self.input = input
    self.become = become
    self.effect = effect
    self.timeout = timeout
  }
}

/// A request to upload a local file to a host.
package struct FileTransfer: Sendable {
  /// The progress of a transfer, in bytes of the file.
  package struct Progress: Hashable, Sendable {
    package var sent: Int
    package var total: Int

    package init(sent: Int, total: Int) {
      self.sent = sent
      self.total = total
    }
  }

  package var source: String
  /// The path on the host.
  ///
  /// An interrupted transfer resumes if the partial file is a prefix of the source.
  package var destination: String
  /// The checksum in lower-case hex, which the host verifies after the transfer.
  package var sha256: String
  package var become: Become
  /// The time limit for the whole transfer.
  package var timeout: Duration
  /// Called periodically during the transfer; must not block.
  package var progress: @Sendable (Progress) -> Void

  package init(
    source: String, destination: String, sha256: String, become: Become = .root,
    timeout: Duration, progress: @escaping @Sendable (Progress) -> Void = { _ in }
  ) {
    self.source = source
    self.destination = destination
    self.sha256 = sha256
    self.become = become
    self.timeout = timeout
    self.progress = progress
  }
}

/// Runs commands on one host, over SSH or locally.
///
/// `run` returns normally for any exit status. It throws a `Diagnostic` only if the command could not be started or
/// monitored until it exited. Cancelling the task stops the wait.
package protocol Shell: Sendable {
  var host: HostName { get }
  func run(_ command: Command) async throws -> CommandOutput
  /// Uploads a local file to the host, where only its owner can read it.
  ///
  /// - Throws: a `Diagnostic`; after a checksum mismatch, the destination file is removed.
  func send(_ transfer: FileTransfer) async throws
  func close() async
}

/// Opens shells, and reuses one session per host for the duration of a run.
package protocol ShellProvider: Sendable {
  /// - Throws: a `Diagnostic` with the host, address, user, attempted methods and a fix.
  func shell(to host: Host) async throws -> any Shell
  /// Closes all sessions.
  func closeAll() async
}

/// Environment variables that a local child process gets in addition to the inherited ones.
package struct ExtraEnvironment: Sendable {
  package var variables: [String: String]
  /// Secrets to pass as files, keyed by variable name.
  ///
  /// Each secret is written to a file, and the variable is set to that file's path.
  package var files: [String: SecretValue]

  package init(variables: [String: String] = [:], files: [String: SecretValue] = [:]) {
    self.variables = variables
    self.files = files
  }
}
