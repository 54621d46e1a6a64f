import HelixModel

/// A message in the journal, not yet redacted or escaped.
package struct JournalEntry: Hashable, Sendable {
  /// The entry's timestamp in microseconds since 1970, according to the host's clock.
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
  /// journalctl encodes a field as a list of bytes if it is not printable UTF-8. It encodes a repeated field as a list
  /// of values.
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
  /// Whether more entries follow this page.
  package private(set) var hasMore = false
  /// Whether the host has a k3s unit or any k3s journal entries.
  package private(set) var isInstalled = true
  /// The host's time just before the journal was read, in seconds since 1970.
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
        // The cursor's entry is dropped here instead of by journalctl. If log rotation has removed that entry, starting
        // after the cursor would skip a new entry.
        entries.append(entry)
      }
    }
    // Stop paging after an empty page, because the cursor has not advanced.
    if entries.isEmpty { hasMore = false }
  }
}
