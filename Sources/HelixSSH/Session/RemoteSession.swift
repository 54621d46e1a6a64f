import HelixSystem

/// A logged-in connection to one host that runs commands, whoever speaks SSH.
protocol RemoteSession: AnyObject, Sendable {
  /// What keeps the session from being used; nil as long as it works.
  var failure: SSHError? { get async }

  /// Runs a command to its end, or ends it on the host when its time is over or the task is
  /// cancelled.
  ///
  /// It may have run as soon as `onRequest` is called.
  ///
  /// - Throws: an `SSHError`, or `CancellationError`.
  func run(
    _ request: RemoteRequest, onRequest: @escaping @Sendable () -> Void
  ) async throws -> RemoteResult

  /// A connection of bytes from the host to another one: a local descriptor, which the caller closes.
  func tunnel(to host: String, port: Int) async throws -> Int32

  /// Ends the session and all that runs in it; later calls do nothing.
  func close() async
}

/// A command for a session.
struct RemoteRequest: Sendable {
  /// For the host's POSIX shell.
  var command: String
  /// How it becomes another user; nil when the login is the right one.
  var escalation: PrivilegeEscalation?
  var input = RemoteInput.nothing
  /// Queries may share a long-lived shell.
  var isQuery = false
  /// How long it may take in all.
  var limit: Duration
}

/// What a remote command reads.
enum RemoteInput: Sendable {
  case nothing
  case bytes([UInt8])
  case file(path: String)
  case feed(any InputFeed)
}

/// Gives a command's input piece by piece, as it is asked for.
protocol InputFeed: Sendable {
  /// The next piece; nil at the end.
  ///
  /// Asked for when the piece before is on its way.
  func next() async throws(SSHError) -> [UInt8]?
}

/// What a remote command left behind.
struct RemoteResult: Sendable {
  var status: Int
  var output: OutputCollector
  var errors: OutputCollector
  /// The script that produced it; nil for an answer from a shell that is already running.
  var script: RemoteScript?

  /// The reason why sudo or doas did not run the command; nil if it ran, or failed before the escalation.
  var becomeProblem: BecomeProblem? {
    guard !hasStarted, let script, let escalation = script.escalation else { return nil }
    let lines = output.noiseLines + errors.noiseLines
    let prompts = errors.count(ofNoise: script.prompt)
    let problem = BecomeProblem(
      lines: lines, status: status, prompt: script.prompt, prompts: prompts, escalation)
    guard case .other = problem, prompts == 0 else { return problem }
    return lines.contains { $0.contains(escalation.method.rawValue) } ? problem : nil
  }

  /// Whether the command announced itself on either stream.
  ///
  /// sudo quotes the marker when it denies a command, but with more text after it.
  var hasStarted: Bool { output.announcement != nil || errors.announcement == "" }
}
