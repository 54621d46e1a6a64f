import FoundationEssentials

/// Converts between ISO 8601 times and seconds since 1970.
package enum UTCTimestamp {
  private static let standard = Date.ISO8601FormatStyle()
  private static let compact = Date.ISO8601FormatStyle(
    dateSeparator: .omitted, timeSeparator: .omitted)

  /// Formats a time as Kubernetes and the cloud APIs do, such as `2026-03-02T09:14:07Z`.
  package static func text(seconds: Int) -> String {
    standard.format(Date(timeIntervalSince1970: Double(seconds)))
  }

  /// Formats a time of a run record, such as `2026-03-02T09:14:07.120Z`; `Date` would truncate some fractions.
  package static func text(milliseconds: Int64) -> String {
    let fraction: Int = (Int(milliseconds) % 1000 + 1000) % 1000
    return text(seconds: (Int(milliseconds) - fraction) / 1000).dropLast()
      + ".\(String(fraction).zeroPadded(to: 3))Z"
  }

  /// Formats a time for a file name that sorts chronologically, such as `20260302T091407Z`.
  package static func compactText(milliseconds: Int64) -> String {
    compact.format(Date(timeIntervalSince1970: Double(milliseconds / 1000)))
  }

  package static func seconds(compact text: String) -> Int? {
    (try? compact.parse(text)).map { Int($0.timeIntervalSince1970) }
  }

  /// Parses a time, which is in UTC unless it has an offset; a fraction of a second is dropped.
  package static func seconds(_ text: String) -> Int? {
    date(text).map { Int($0.timeIntervalSince1970) }
  }

  package static func milliseconds(_ text: String) -> Int? {
    date(text).map { Int(($0.timeIntervalSince1970 * 1000).rounded()) }
  }

  /// The parser ignores what follows the first time zone.
  private static func date(_ text: String) -> Date? { try? standard.parse(text + "Z") }
}
