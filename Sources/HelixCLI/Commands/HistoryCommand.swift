import ArgumentParser
import Glibc
import HelixModel
import HelixRun

/// Lists earlier runs, or shows one.
struct HistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "List previous runs, or show the events of one run.",
    discussion: """
      The list shows the start time, result, duration, command, user and hosts of each run.

      Examples:
        helix-infra history
        helix-infra history last
        helix-infra history 20261121T054532Z
      """)

  @Argument(
    help: "Run to show: last, its start time as listed, or its run record file.",
    completion: .file())
  var record: String?

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      if let record { try tell(record, on: console) } else { try list(on: console) }
    }
  }

  private func list(on console: Console) throws {
    let running = RunHistory.running()
    let rows = try RunHistory.list().map { entry in
      row(entry, try RunHistory.read(entry.path), isRunning: running.contains(entry))
    }
    let width = TerminalSize(of: STDOUT_FILENO)?.width ?? .max
    for line in tableLines(rows) {
      console.answer(wrapped(line, width: width, indent: 4).joined(separator: "\n    ") + "\n")
    }
  }

  /// When it began, how it ended and after how long, the command, who gave it, and on which hosts.
  private func row(
    _ entry: RunHistory.Entry, _ reading: RunHistory.Reading, isRunning: Bool
  ) -> [String] {
    let start = reading.lines.lazy.compactMap { line in
      if case .runStarted(let start) = line.event { start } else { nil }
    }.first
    let end = reading.lines.compactMap { line in
      if case .runEnded(let end) = line.event { end } else { nil }
    }.last
    let rest = RunText.rest(
      leftOut: end?.leftOut ?? [], rolledBackHosts: end?.rolledBackHosts ?? [])
    return [
      entry.started, end?.verdict.rawValue ?? (isRunning ? "running" : "aborted"),
      end.map { "\(wholeSeconds($0.seconds)) s" } ?? "", start?.command ?? "", start?.user ?? "",
      [start?.hosts.map { nameRanges($0, most: 4) }, rest].compactMap(\.self)
        .joined(separator: "; "),
    ].map(printable)
  }

  private func tell(_ record: String, on console: Console) throws {
    let entry = try RunHistory.find(record)
    // Asked first: a run that ends meanwhile has written its end by the time it is read.
    let isRunning = RunHistory.running().contains(entry)
    let reading = try RunHistory.read(entry.path)
    var text = RunText(style: console.output)
    for line in reading.lines {
      for shown in text.lines(line.event) { console.answer("\(line.time)  \(shown)\n") }
    }
    guard !reading.isComplete else { return }
    console.answer(
      isRunning ? "the run is still in progress\n" : "the run was aborted at this point\n")
  }
}
