package import HelixModel

/// An error that makes a command exit with a specific status.
package struct Failure: Error {
  package var status: ExitStatus
  /// Empty if the cause has been reported already.
  package var diagnostics: [Diagnostic]

  package init(_ status: ExitStatus, _ diagnostics: [Diagnostic] = []) {
    self.status = status
    self.diagnostics = diagnostics
  }

  package init(_ status: ExitStatus, _ diagnostic: Diagnostic) { self.init(status, [diagnostic]) }

  /// Classifies an error; nil if it has no diagnostics for the user.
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
