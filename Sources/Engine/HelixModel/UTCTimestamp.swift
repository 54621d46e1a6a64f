/// Timestamps in UTC, as Kubernetes and cloud APIs write them.
package enum UTCTimestamp {
  /// Formats the seconds since 1970 as a time such as `2026-03-02T09:14:07Z`.
  package static func text(seconds: Int) -> String {
    let date = CalendarDate(daysSince1970: seconds / 86_400)
    let parts: [String] = [
      date.month, date.day, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60,
    ]
    .map { String($0).zeroPadded(to: 2) }
    return "\(date.year)-\(parts[0])-\(parts[1])T\(parts[2]):\(parts[3]):\(parts[4])Z"
  }

  /// Returns the seconds since 1970 of a time such as `2026-03-02T09:14:07Z`; nil for any other text or time zone.
  ///
  /// The `Z` is optional, and a fraction of a second is dropped.
  package static func seconds(_ text: String) -> Int? {
    let isDigit = { (byte: UInt8) in "0123456789".utf8.contains(byte) }
    var bytes = Array(text.utf8)
    if bytes.last == UInt8(ascii: "Z") { bytes.removeLast() }
    if let dot = bytes.firstIndex(of: UInt8(ascii: ".")) {
      guard bytes[(dot + 1)...].allSatisfy(isDigit) else { return nil }
      bytes.removeSubrange(dot...)
    }
    let shape: [UInt8] = bytes.map { isDigit($0) ? UInt8(ascii: "0") : $0 }
    guard shape == Array("0000-00-00T00:00:00".utf8) else { return nil }
    let numbers: [Int] = bytes.split(whereSeparator: { !isDigit($0) })
      .compactMap { Int(String(decoding: $0, as: UTF8.self)) }
    let date = CalendarDate(year: numbers[0], month: numbers[1], day: numbers[2])
    let minutes = numbers[3] * 60 + numbers[4]
    return date.daysSince1970 * 86_400 + minutes * 60 + numbers[5]
  }
}
