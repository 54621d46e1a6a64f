import ArgumentParser
import HelixApp
import HelixModel
import HelixRun
import HelixStatus

/// Prints the k3s journal of several hosts, merged by time.
struct LogsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logs", abstract: "Show the k3s logs of all hosts that match a pattern.",
    discussion: """
      Reads the journal of the k3s service as root, and merges the lines of all hosts by time. \
      Needs only SSH, so it also works when the cluster is down. Times are in UTC. Known secrets \
      are redacted, and control characters are escaped.

      Without --lines and --since, shows the last \(JournalQuery.defaultLines) entries of each \
      host. If k3s failed recently, shows enough earlier entries to include the failure.

      Exit status: 0 if every journal was read, even an empty one; 255 if a host is unreachable; \
      the status of journalctl if it failed; 64 for invalid input; 130 if interrupted.

      Examples:
        helix-infra logs server-1
        helix-infra logs server --since 10m --follow
      """)

  @Argument(
    help: "Ansible host pattern that selects the hosts.", completion: HostCompletion.patterns)
  var pattern: String

  @Flag(name: .shortAndLong, help: "Keep printing new entries.")
  var follow = false

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Show entries since a duration such as 10m, or since a time that journalctl accepts.",
      valueName: "time"))
  var since: String?

  @Option(
    name: [.customShort("n", allowingJoined: true), .long],
    help: ArgumentHelp("Show this many of the last entries of each host.", valueName: "count"))
  var lines: Int?

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    guard (0...1_000_000_000).contains(lines ?? 0) else {
      throw ValidationError("--lines must be between 0 and 1000000000")
    }
    guard since != "" else { throw ValidationError("--since must not be empty") }
  }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(pattern, in: try inventory.read())
      console.report(selection.inventory.warnings)
      let connections = try await HostConnections(
        selection.inventory.hosts.filter { selection.names.contains($0.name) },
        connection.settings(),
        secrets: SecretsContext(selection.inventory).store(directory: secrets.secrets))
      // Load the secrets non-interactively, so that `logs` never prompts for a key just to redact its output.
      let store = SecretsContext(selection.inventory, isInteractive: false).store(
        directory: secrets.secrets)
      var known = KnownSecrets(selection.inventory, in: store)
      known.add(passwordsOf: connections.shells)
      let printer = LogsPrinter(
        console, hosts: selection.names, since: since, redactor: known.redactor)
      let stop = StopRequest()
      let signals = StopSignals(stop)
      defer { signals.end() }
      let status: Int32
      do {
        status = try await show(selection.names, connections.shells, printer, stop: stop)
      } catch {
        await connections.close()
        throw error
      }
      await connections.close()
      guard status == 0 else { throw ExitCode(status) }
    }
  }

  private func show(
    _ hosts: [HostName], _ shells: HostShells, _ printer: LogsPrinter, stop: StopRequest
  ) async throws -> Int32 {
    let exec = ParallelExec(shells: shells, parallelism: hosts.count)
    let first = JournalQuery(lines: lines, since: since)
    return try await runUnlessStopped(stop) { [follow] in
      var printer = printer
      var reader = JournalReader(
        hosts: hosts, query: first,
        read: { await exec.answer(of: $0, to: $1.command) },
        isOutputClosed: { printer.console.isOutputClosed }, report: { try printer.show($0) })
      try await reader.readExisting()
      if follow { try await reader.follow() }
      return reader.status
    }
  }
}

/// Prints the events of a `JournalReader`.
private struct LogsPrinter: Sendable {
  let console: Console
  private let text: ExecText
  private let since: String?
  private var redactor: JournalRedactor

  init(_ console: Console, hosts: [HostName], since: String?, redactor: TextRedactor) {
    self.console = console
    self.since = since
    self.redactor = JournalRedactor(redactor)
    text = ExecText(hosts: hosts, output: console.output, errors: console.errors)
  }

  /// - Throws: `Diagnostics` if a host rejects `--since`.
  mutating func show(_ event: JournalReader.Event) throws {
    switch event {
    case .entries(let entries):
      let redacted = JournalEntry.redactedLines(of: entries, &redactor)
      let lines = zip(entries, redacted).map { text.output(lines: $1, of: $0.host) }
      console.writeOutput(lines.joined())
    case .empty(let host, let isInstalled):
      console.note(text.note(isInstalled ? "no entries" : "k3s is not installed", of: host))
    case .recovered(let host): console.note(text.note("resumed", of: host))
    case .failed(let answer):
      switch answer.outcome {
      case .unreachable(let diagnostic): console.report([diagnostic])
      case .ended(let output):
        if let since, output.status == JournalQuery.invalidSinceStatus {
          throw Diagnostics(
            Diagnostic(
              "invalid value \"\(since)\" for --since",
              reason: "it is not a duration, and journalctl on \(answer.host) does not accept it",
              remedy: "use a duration such as 10m, or a time in UTC such as '2026-03-02 09:00'"))
        }
        console.note(text.errors(output, of: answer.host))
      }
    }
  }
}
