import FoundationEssentials
package import HelixModel
import HelixPlan

/// The shared history of all operators' runs.
///
/// Each server stores a copy; see docs/design/engine.md#shared-history.
package struct ClusterHistory: Sendable {
  /// The history merged from all servers.
  package struct Contents: Sendable {
    /// The runs, oldest first; nil if no server's history could be read.
    package var runs: [RunExcerpt]?
    package var problems: [Diagnostic] = []
  }

  /// The path of the history file.
  ///
  /// Each line has a run ID, a space, and the run's summary as JSON.
  private static let path: String = "\(HostPaths.state)/history"
  /// The maximum number of stored summaries.
  ///
  /// At `maxBytes` each, they fit in a connection's 4 MiB output limit.
  static let maxRuns: Int = 200
  static let maxBytes: Int = 16_384

  private let servers: [HostName]
  private let shells: HostShells
  private let clock: any RunClock

  package init(servers: [HostName], shells: HostShells, clock: any RunClock = SystemClock()) {
    self.servers = servers
    self.shells = shells
    self.clock = clock
  }

  /// Stores a run summary on each server that has the `marker` file.
  ///
  /// Servers without that file delete their history instead.
  ///
  /// Failures are ignored. The write skips the fencing token check, because a run that lost the lock may have made
  /// changes that belong in the history.
  package func store(
    _ run: RunExcerpt, id: String, marker: String, timeout: Duration,
    redacting redacted: (String) -> String
  ) async {
    var run = run
    run.redact(with: redacted)
    guard let summary = Self.encodedJSON(run) else { return }
    let script = renderScript(
      .historyStore(
        history: Self.path, marker: marker, runId: slug(id), summary: summary,
        mostRuns: Self.maxRuns))
    // Avoid `withTimeout`, which would wait for the cancellation to complete on an unresponsive server.
    let (wait, end) = AsyncStream.makeStream(of: Never.self)
    let storing = Task {
      _ = await runOnServers(script, .repeatableChange)
      end.finish()
    }
    let timer = Task {
      try? await clock.sleep(for: timeout)
      end.finish()
    }
    for await _ in wait {}
    storing.cancel()
    timer.cancel()
  }

  /// Reads and merges the history from all servers.
  ///
  /// Treat all text in the result as untrusted.
  package func read() async -> Contents {
    var reading = Contents()
    var copies: [[(id: String, run: RunExcerpt)]] = []
    let script = "[ ! -e \(Self.path) ] || tail -n \(Self.maxRuns) \(Self.path)"
    for answer in await runOnServers(script, .query) {
      switch answer.outcome {
      case .unreachable(let why): reading.problems.append(why)
      case .ended(let output) where output.status != 0:
        reading.problems.append(unreadableHistoryError(output, on: answer.host))
      case .ended(let output):
        let entries = output.output.split(separator: "\n").map(Self.parseEntry)
        copies.append(entries.compactMap(\.self))
        if entries.contains(where: { $0 == nil }) {
          reading.problems.append(invalidEntriesError(on: answer.host))
        }
      }
    }
    guard !copies.isEmpty else { return reading }
    // Keep the most complete summary of each run, because a server may have missed later phases or the result.
    let runs = Dictionary(copies.joined().map { ($0.id, $0.run) }) { first, second in
      (second.seconds, second.end == nil ? 0 : 1) > (first.seconds, first.end == nil ? 0 : 1)
        ? second : first
    }
    reading.runs = runs.sorted { ($0.value.started, $0.key) < ($1.value.started, $1.key) }
      .map(\.value)
    for index in reading.problems.indices { reading.problems[index].severity = .warning }
    return reading
  }

  private func runOnServers(_ text: String, _ effect: CommandEffect) async -> [ParallelExec.Answer]
  {
    let script = ShellScript(text, .stopsOnFailure)
    let commands = servers.map { host -> (host: HostName, command: Command) in
      (host, .script(script, effect, become: shells.become(on: host), timeout: .seconds(20)))
    }
    var answers: [ParallelExec.Answer] = []
    await ParallelExec(shells: shells, parallelism: servers.count).run(commands) {
      answers.append($0)
    }
    return answers.sorted { $0.host < $1.host }
  }

  private static func encodedJSON(_ run: RunExcerpt) -> String? {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    var run = run
    repeat {
      guard let data = try? encoder.encode(run) else { return nil }
      if data.count <= maxBytes { return String(decoding: data, as: UTF8.self) }
    } while run.dropLeastImportantPart()
    return nil
  }

  private static func parseEntry(_ line: Substring) -> (id: String, run: RunExcerpt)? {
    let halves = line.split(separator: " ", maxSplits: 1)
    guard halves.count == 2, halves[1].utf8.count <= maxBytes,
      let run = try? JSONDecoder().decode(RunExcerpt.self, from: Data(halves[1].utf8))
    else { return nil }
    return (String(halves[0]), run)
  }

  private func unreadableHistoryError(_ output: CommandOutput, on host: HostName) -> Diagnostic {
    Diagnostic(
      "cannot read the history on \(host)",
      reason: plainLines(output.errors).last.map(truncatedForHistory),
      remedy: "check that \(Self.path) is a file that root can read", at: shells.place(of: host))
  }

  private func invalidEntriesError(on host: HostName) -> Diagnostic {
    Diagnostic(
      "skipped invalid entries in \(Self.path)",
      reason: "the file is damaged, or a newer version of helix-infra wrote them",
      remedy: "use the same version of helix-infra as the other operators",
      at: shells.place(of: host))
  }
}
