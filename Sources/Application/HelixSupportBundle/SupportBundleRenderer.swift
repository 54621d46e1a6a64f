package import HelixModel
package import HelixStatus

/// Renders the text files of a support bundle in the same format as the CLI's output.
package protocol SupportBundleRenderer {
  /// The version of helix-infra.
  var version: String { get }
  func text(of report: StatusReport) -> String
  func text(of diagnostic: Diagnostic) -> String
  func lines(of entry: JournalEntry) -> [String]
  /// Escapes the characters that could control a terminal.
  func sanitized(_ text: String) -> String
}
