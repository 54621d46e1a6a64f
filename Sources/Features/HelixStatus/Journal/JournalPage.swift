import HelixModel

/// A message in the journal, not yet redacted or escaped.
package struct JournalEntry: Hashable, Sendable {
  /// Microseconds since 1970, by the clock of the host.
  package let time: Int
  /// The program and its process ID, such as `k3s[812]`.
  package let source: String
  package let message: String
  let cursor: String

  /// Parses a line of `journalctl --output=json` (https://systemd.io/JOURNAL_EXPORT_FORMATS/).
  fileprivate init?(json: Substring) {
    guard let fields = (try? JSONReader.read(json))?.mapping,
      let cursor = fields["__CURSOR"]?.text,
      let time = fields["__REALTIME_TIMESTAMP"]?.text.flatMap({ Int($0) })
    else { return nil }
    self.cursor = cursor
    self.time = time
    let process = fields["_PID"].map { "[\(Self.text(of: $0))]" } ?? ""
    source = (fields["SYSLOG_IDENTIFIER"].map(Self.text) ?? "unknown") + process
    message = fields["MESSAGE"].map(Self.text) ?? ""
  }

  /// Returns the text of a journal field.
  ///
  /// A field is a list of bytes if it is not printable UTF-8, and a list of values if it occurs more than once.
  private static func text(of field: YAMLNode) -> String {
    guard let list = field.list else { return field.text ?? "" }
    let bytes = list.compactMap { node -> UInt8? in
      guard case .integer(let number) = node.value else { return nil }
      return UInt8(exactly: number)
    }
    guard bytes.isEmpty else { return String(decoding: bytes, as: UTF8.self) }
    return list.map(text).joined(separator: "\n")
  }
}

/// The output of `JournalQuery.script`.
package struct JournalPage: Sendable {
  /// The entries in the order of the journal.
  package private(set) var entries: [JournalEntry] = []
  /// Whether further entries did not fit on the page.
  package private(set) var hasMore = false
  /// False if the host has neither entries nor a k3s unit.
  package private(set) var isInstalled = true
  /// Seconds since 1970 on the host, before it read the journal.
  private(set) var hostTime: Int?

  /// Parses the output of a query; an incomplete last line is skipped.
  package init(_ output: String, of query: JournalQuery = JournalQuery()) {
    for line in output.utf8.split(separator: UInt8(ascii: "\n")).map({ Substring($0) }) {
      if line == "more" {
        hasMore = true
      } else if line == "absent" {
        isInstalled = false
      } else if line.hasPrefix("now ") {
        hostTime = Int(line.dropFirst(4))
      } else if let entry = JournalEntry(json: line), entry.cursor != query.cursor {
        // Pages start at the cursor, not after it, so nothing is skipped if rotation removed the cursor's entry.
        entries.append(entry)
      }
    }
    // Without a new cursor, the next page would be the same.
    if entries.isEmpty { hasMore = false }
  }
}
