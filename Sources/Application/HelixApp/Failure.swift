package import HelixModel

/// An error that makes a command exit with a specific status.
package struct Failure: Error {
  package var status: ExitStatus
  /// The diagnostics to print, or an empty array if the error was already reported.
  package var diagnostics: [Diagnostic]

  package init(_ status: ExitStatus, _ diagnostics: [Diagnostic] = []) {
    self.status = status
    self.diagnostics = diagnostics
  }

  package init(_ status: ExitStatus, _ diagnostic: Diagnostic) { self.init(status, [diagnostic]) }

  /// Converts an error to a `Failure`, or returns nil if the error has no user-facing diagnostics.
  package init?(classifying error: any Error) {
    switch error {
    case let failure as Failure: self = failure
    case let diagnostics as Diagnostics: self.init(.invalidInput, diagnostics.all)
    case let diagnostic as Diagnostic: self.init(.failed, diagnostic)
    default: return nil
    }
  }
}

/// The exit status of the process.
package enum ExitStatus: Int32, Sendable {
  case success = 0
  case failed = 1
  case changesPending = 2
  case partlyApplied = 3
  case refused = 4
  case locked = 5
  case invalidInput = 64
  case interrupted = 130
}
