package import HelixModel
package import HelixStatus

/// Renders the text files of a support bundle as the corresponding commands print them.
package protocol SupportBundleRenderer {
  /// The version of helix-infra.
  var version: String { get }
  func text(of report: StatusReport) -> String
  func text(of diagnostic: Diagnostic) -> String
  func lines(of entry: JournalEntry) -> [String]
  /// Escapes the characters that could control a terminal.
  func sanitized(_ text: String) -> String
}
