import ArgumentParser
import FoundationEssentials
import Glibc
import HelixApp
import HelixModel
import HelixRun

/// Lists previous runs, or shows the details of one run.
struct HistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "List previous runs, or show the events of one run.",
    discussion: """
      Lists one run per row, with its start time, result, duration, command and user. After the \
      command, the row shows the run's first error, or its first change if there was no error. To \
      see the hosts, Git commit, changes and steps of one run, pass its start time.

      By default, shows only the selected cluster's runs that are recorded in the working \
      directory, and connects to no host.

      Examples:
        helix-infra history
        helix-infra history last
        helix-infra history 20261121T054532Z
        helix-infra history --cluster
      """)

  @Argument(
    help: "Run to show: a start time from the list, a run record file, or the word last.",
    completion: .file())
  var record: String?

  @Flag(help: "Show the runs of all operators, which are summarized on the cluster's servers.")
  var cluster: Bool = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      switch (cluster, record) {
      case (false, nil): list(localRuns(console), on: console)
      case (false, let record?): try show(record, on: console)
      case (true, nil): list(try await fetchClusterRuns(console), on: console)
      case (true, let name?): try show(name, among: await fetchClusterRuns(console), on: console)
      }
    }
  }

  private func list(_ runs: [HistoryText], on console: Console) {
    // A pager such as less shows the rows on the terminal of stderr.
    let width: Int? =
      TerminalSize(of: STDOUT_FILENO)?.width ?? ProcessInfo.processInfo.environment["COLUMNS"]
      .flatMap { Int($0) } ?? TerminalSize(of: STDERR_FILENO)?.width
    console.writeOutput(HistoryText.list(runs, width: width))
    guard runs.isEmpty else { return }
    console.note(
      cluster
        ? "No runs are stored on the servers.\n"
        : "No runs in this directory. To list the runs of all operators, add --cluster.\n")
  }

  private var selection: RunSelection {
    RunSelection(inventory.selection.source, isExplicit: inventory.path != nil)
  }

  private func localRuns(_ console: Console) -> [HistoryText] {
    let running = RunHistory.activeRuns()
    let selection: RunSelection = self.selection
    return RunHistory.list().compactMap { entry in
      guard let (run, damage) = read(entry, on: console) else { return nil }
      console.report([damage].compactMap(\.self))
      return selection.includes(run)
        ? HistoryText(run: run, isRunning: running.contains(entry)) : nil
    }
  }

  /// Returns a run, or nil with a warning if its record is unreadable.
  private func read(_ entry: RunHistory.Entry, on console: Console) -> (
    run: RunExcerpt, damage: Diagnostic?
  )? {
    do throws(Diagnostic) {
      return try RunHistory.excerpt(of: entry)
    } catch {
      console.report([error.asWarning])
      return nil
    }
  }

  /// Returns the newest local run of the selected cluster, which is the last row of the list.
  private func lastRun(_ console: Console) throws -> RunHistory.Entry {
    let newest = try RunHistory.find(RunHistory.last)
    let selection: RunSelection = self.selection
    let entry: RunHistory.Entry? = RunHistory.list().last { entry in
      read(entry, on: console).map { selection.includes($0.run) } == true
    }
    guard let entry else {
      throw Diagnostic(
        "this directory has no runs of the selected cluster",
        reason: "the run \(newest.started) belongs to another cluster, or its record is unreadable",
        remedy:
          "select another cluster with --inventory, or list the runs of all operators: \(.clusterHistory)"
      )
    }
    return entry
  }

  private func fetchClusterRuns(_ console: Console) async throws -> [HistoryText] {
    let inventory = try self.inventory.read()
    guard let servers = inventory.cluster?.k3s.servers, !servers.isEmpty else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "the inventory defines no cluster",
          reason: "--cluster reads the history from the servers in cluster.yaml",
          remedy: "select another inventory with --inventory, or omit --cluster"))
    }
    try Project.checkConnections(of: inventory, about: servers)
    let connections = try await HostConnections(
      inventory.hosts, connection.settings(), reaching: Set(servers),
      secrets: SecretsContext(inventory).store(directory: secrets.secrets))
    let reading = await ClusterHistory(servers: servers, shells: connections.shells).read()
    await connections.close()
    guard let runs = reading.runs else { throw Failure(.failed, reading.problems) }
    console.report(reading.problems)
    return runs.map { HistoryText(run: $0) }
  }

  private func show(_ name: String, among runs: [HistoryText], on console: Console) throws {
    let found =
      name == RunHistory.last ? Array(runs.suffix(1)) : runs.filter { $0.run.started == name }
    guard !found.isEmpty else {
      throw Diagnostic(
        "run \"\(name)\" is not stored on the servers",
        remedy: "list the runs with: \(.clusterHistory)")
    }
    for run in found { console.writeOutput(run.details) }
  }

  private func show(_ record: String, on console: Console) throws {
    let entry = try record == RunHistory.last ? lastRun(console) : RunHistory.find(record)
    // Check whether the run is active before reading its record. In the opposite order, a run that has just finished
    // could appear aborted.
    let isRunning = RunHistory.activeRuns().contains(entry)
    let reading = try RunHistory.read(entry.path)
    console.report([reading.damage].compactMap(\.self))
    let lines = reading.lines
    let run = RunExcerpt(started: entry.started, events: lines.map(\.event))
    let console = console.suggesting(
      console.commands.forRecord(arguments: run.start?.overview?.arguments))
    console.writeOutput(HistoryText(run: run, isRunning: isRunning).heading + "\n")
    var text = RunText(style: console.output)
    for line in lines {
      for shown in text.lines(line.event) { console.writeOutput("\(line.time)  \(shown)\n") }
    }
    if isRunning || !reading.isComplete {
      console.writeOutput(
        isRunning ? "the run is still in progress\n" : "the run was aborted at this point\n")
    }
    for case .stepEnded(let step) in lines.map(\.event) {
      guard case .failed(let why) = step.outcome else { continue }
      console.writeOutput("\n" + DiagnosticText(style: console.output).render([why]))
    }
  }
}
