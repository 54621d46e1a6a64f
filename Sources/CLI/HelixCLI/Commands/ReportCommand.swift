import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSystem

/// Writes a saved plan or a run record as an HTML page.
struct ReportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "report", abstract: "Write a saved plan or a run as an HTML page.",
    discussion: """
      For a plan, the page shows each host's changes, and the order of restarts and other \
      interruptions. For a run, it shows a timeline of each node, etcd's voting members and the \
      failures. The page is one file that needs no network, and it hides the same secrets as a \
      plan. Does not connect to any host.

      Examples:
        helix-infra report
        helix-infra report next.plan --out plan.html
      """)

  @Argument(
    help: "A saved plan, a run record file, a run's start time from history, or the word last.",
    completion: .file())
  var source = RunHistory.last

  @Option(
    name: [.short, .long, .customLong("output")],
    help: ArgumentHelp("File to write.", valueName: "file"),
    completion: .file(extensions: ["html"]))
  var out = "report.html"

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let (page, input) = try isSavedPlan ? planPage(console) : runPage(console)
      guard resolvedPath(input) != resolvedPath(out) else {
        throw Failure(
          .invalidInput,
          Diagnostic(
            "the report would overwrite its source \"\(input)\"",
            remedy: "specify another file with --out"))
      }
      // Only the owner may read the report, because it contains host names and file contents.
      try OwnerOnlyFile.write(page.html.utf8, to: out)
      console.note("wrote \(out)\n")
    }
  }

  /// Whether `source` is a saved plan.
  ///
  /// Any existing file counts as a saved plan unless its first line is an event, which identifies a run record.
  private var isSavedPlan: Bool {
    struct Line: Decodable { let event: String }
    guard !source.hasSuffix(".jsonl"), let bytes = try? LocalFile.read(source, limit: 256 << 20)
    else { return false }
    let first = Data(bytes.prefix { $0 != UInt8(ascii: "\n") })
    return (try? JSONDecoder().decode(Line.self, from: first)) == nil
  }

  private func planPage(_ console: Console) throws -> (ReportPage, input: String) {
    let saved = try SavedPlan.read(path: source, catalogue: .all)
    let report = PlanReport(
      plan: saved.plan, hostCount: saved.hosts.count,
      estimate: RunEstimate(saved.plan, parallelism: ParallelismOptions.standard),
      style: .plain(console.commands.applying(saved)))
    return (report.page, source)
  }

  private func runPage(_ console: Console) throws -> (ReportPage, input: String) {
    let entry = try RunHistory.find(source)
    // Check whether the run is active before reading its record. In the opposite order, a run that has just finished
    // could appear aborted.
    let isRunning = RunHistory.activeRuns().contains(entry)
    let record = try RunHistory.read(entry.path)
    console.report([record.damage].compactMap(\.self))
    let timeline = RunTimeline(record.lines)
    let style = Style.plain(
      console.commands.forRecord(arguments: timeline.start?.overview?.arguments))
    return (RunReport(timeline: timeline, isRunning: isRunning, style: style).page, entry.path)
  }

  private func resolvedPath(_ path: String) -> String {
    URL(filePath: path).absoluteURL.resolvingSymlinksInPath().path
  }
}
