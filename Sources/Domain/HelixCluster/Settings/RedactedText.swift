import HelixModel
package import HelixPlan

/// Text from k3s settings that is safe to show in a diff, a file or a message.
///
/// `SettingsRedaction` has already replaced secrets with fingerprints. This type replaces the fingerprints with
/// a placeholder, and also hides plain-text credentials from the inventory.
package struct RedactedText: Sendable, Hashable, CustomStringConvertible {
  package static let placeholder = "‹redacted›"

  package let description: String

  package init(_ text: String) {
    description = text.split(separator: "\n", omittingEmptySubsequences: false).map(Self.redacted)
      .joined(separator: "\n")
  }

  package init(_ settings: K3sSettings) { description = settings.hidingCredentials.displayText }

  private static func redacted(_ line: Substring) -> String {
    if let mark = line.firstRange(of: CredentialPatterns.fingerprintPrefix) {
      return line[..<mark.lowerBound] + placeholder
    }
    // Plain `key: value` lines are not scanned, because they are already redacted by key.
    guard line.contains("@") || line.contains("=") else { return String(line) }
    let bytes = Array(line.utf8)
    let ranges = CredentialPatterns.ranges(in: bytes).filter { !bytes[$0].elementsEqual("…".utf8) }
    guard let start = ranges.map(\.lowerBound).min(), let end = ranges.map(\.upperBound).max()
    else {
      return String(line)
    }
    return String(decoding: bytes[..<start], as: UTF8.self) + placeholder
      + String(decoding: bytes[end...], as: UTF8.self)
  }
}

extension FieldChange {
  /// Creates the redacted diff of a k3s file.
  package init(_ path: String, from old: RedactedText?, to new: RedactedText) {
    self.init(path, diff: unifiedDiff(from: old?.description ?? "", to: new.description))
  }
}

extension Diagnostic {
  /// Returns the error for a secret that cluster.yaml contains in plain text.
  static func plainTextSecret(_ entry: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "\"\(entry.key)\" must not be written in plain text",
      reason: "the secret would appear in plans and in every checkout",
      remedy: "store it as a secret and reference it with { secret: NAME }",
      at: entry.value.location)
  }
}
