package import HelixModel
package import HelixPlan
package import HelixRun

/// Shows a run to the user and asks for approval; the CLI implements it.
package protocol ApplyInterface: Sendable {
  /// Receives the events of steps instead of the progress display; nil unless the output is JSON.
  var eventStream: (any EventSink)? { get }
  func makeProgress() -> any RunProgress
  func show(_ plan: Plan, hostCount: Int)
  func show(_ summary: RunSummary, recordPath: String)
  /// Shows the last lines of a run: the skipped hosts, the outcome and what to do next.
  func show(_ outcome: RunOutcome, of command: String)
  func note(_ text: String)
  func report(_ diagnostics: [Diagnostic])
  /// Returns after the user has typed `word`.
  ///
  /// - Throws: a `Failure` if the answer differs or there is no terminal; `otherwise` is the remedy for the latter.
  func awaitApproval(of question: String, typing word: String, otherwise: String) async throws
}

/// Displays the progress of one run.
package protocol RunProgress: EventSink {
  /// Receives the plan before its first step starts.
  func expect(_ plan: Plan, parallelism: Int) async
  func ask(_ question: Question) async -> SecretValue?
  /// Clears the display; call it before printing anything else.
  func finish() async
}
