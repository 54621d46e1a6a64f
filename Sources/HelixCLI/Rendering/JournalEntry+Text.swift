import HelixRun
import HelixStatus

extension JournalEntry {
  /// Returns the lines of the message, each after the time in UTC and the source; control characters remain.
  ///
  /// `redact` receives the whole message, so that it finds a secret of several lines.
  func lines(redacting redact: (String) -> String = { $0 }) -> [String] {
    let source = printable(redact(source))
    let prefix = "\(UTCTime(milliseconds: Int64(time / 1000)).text) \(source): "
    var lines = redact(message).utf8.split(
      separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    if lines.count > 1, lines.last?.isEmpty == true { lines.removeLast() }
    return lines.map { prefix + Substring($0) }
  }
}
