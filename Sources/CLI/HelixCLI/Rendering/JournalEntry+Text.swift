import HelixApp
import HelixModel
import HelixRun
import HelixStatus

extension JournalEntry {
  /// Returns the message's lines, prefixed with the UTC time and the source; control characters are not escaped.
  func lines() -> [String] { lines(source: source, message: message) }

  /// Returns the redacted lines of each entry.
  ///
  /// All entries from a host are redacted together, because a secret may span several entries.
  static func redactedLines(
    of entries: [(host: HostName, entry: JournalEntry)], _ redactor: inout JournalRedactor
  ) -> [[String]] {
    var result = [[String]](repeating: [], count: entries.count)
    let byHost = Dictionary(grouping: entries.indices) { entries[$0].host }
    for (host, indices) in byHost {
      let messages = redactor.redacted(indices.map { entries[$0].entry.message }, of: host)
      for (index, message) in zip(indices, messages) {
        let entry = entries[index].entry
        result[index] = entry.lines(
          source: redactor.textRedactor.redacted(entry.source), message: message)
      }
    }
    return result
  }

  private func lines(source: String, message: String) -> [String] {
    let prefix = "\(UTCTimestamp.text(milliseconds: Int64(time / 1000))) \(printable(source)): "
    var lines = message.utf8.split(
      separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    if lines.count > 1, lines.last?.isEmpty == true { lines.removeLast() }
    return lines.map { prefix + Substring($0) }
  }
}
