package import HelixModel
package import HelixPlan
package import HelixRun

/// The user interface that displays a run and asks for approval.
///
/// The CLI implements this protocol.
package protocol ApplyInterface: Sendable {
  /// The sink for step events in JSON mode, or nil in text mode.
  ///
  /// If set, this sink replaces the progress display.
  var eventStream: (any EventSink)? { get }
  var commands: any CommandRenderer { get }
  func makeProgress() -> any RunProgress
  func show(_ plan: Plan, hostCount: Int)
  func show(_ summary: RunSummary, recordPath: String)
  /// Shows the last lines of a run: the skipped hosts, the outcome and what to do next.
  func show(_ outcome: RunOutcome)
  func note(_ text: String)
  func report(_ diagnostics: [Diagnostic])
  /// Asks for approval and waits until the user types `word`.
  ///
  /// - Throws: a `Failure` for any other answer, or if there is no terminal.
  func awaitApproval(of question: String, typing word: String) async throws
}

/// Displays the progress of one run.
package protocol RunProgress: EventSink {
  /// Receives the plan before its first step starts.
  func expect(_ plan: Plan, parallelism: Int) async
  func ask(_ question: Question) async -> SecretValue?
  /// Clears the progress display.
  ///
  /// Call this method before printing anything else.
  func finish() async
}
