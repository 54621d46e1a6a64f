import HelixModel
import HelixRun
import HelixStatus
import HelixSupportBundle

/// The text of a support bundle's files, without colours.
struct SupportBundleText: SupportBundleRenderer {
  var version: String { Build.version + (Build.commit.map { "\ncommit \($0)" } ?? "") }

  func text(of report: StatusReport) -> String { StatusText().render(report) }
  func text(of diagnostic: Diagnostic) -> String { DiagnosticText().render(diagnostic) }
  func lines(of entry: JournalEntry) -> [String] { entry.lines() }
  func sanitized(_ text: String) -> String { sanitizedKeepingColours(text) }
}

extension SupportBundle {
  /// Returns the summary line that `support-bundle` prints.
  func summary(path: String, unreadableSecrets: [Diagnostic]) -> String {
    var line = "Wrote \(printable(path)). "
    line +=
      missingParts.isEmpty
      ? "Nothing is missing."
      : "Missing: \(printable(nameRanges(missingParts.map(\.part), limit: 6))); see missing.txt in the archive."
    if !unreadableSecrets.isEmpty {
      line +=
        " Secrets that this machine cannot read (see missing.txt) may remain in it; review it before you share it."
    }
    return line
  }
}
