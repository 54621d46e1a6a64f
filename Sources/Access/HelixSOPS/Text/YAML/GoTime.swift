/// Parses timestamps as go-yaml does, and formats them as SOPS does for encryption and the MAC.
enum GoTime {
  /// Returns the time in RFC 3339 format with nanoseconds and no trailing zeros, or nil if the text is not a time.
  static func parse(_ text: [UInt8]) -> String? {
    guard text.count >= 8, text.count <= 64, text[4] == UInt8(ascii: "-") else { return nil }
    var reader = Reader(rest: text[...])
    guard let year = reader.readYear(), reader.take("-"),
      let month = reader.readNumber(1...12), reader.take("-"),
      let day = reader.readNumber(1...31), day <= daysIn(month, of: year)
    else { return nil }
    var time = Time(year: year, month: month, day: day)
    if reader.rest.isEmpty { return time.text }
    let hasZone = reader.take("T") || reader.take("t")
    guard hasZone || reader.takeBlanks(), reader.readTimeOfDay(into: &time) else { return nil }
    if hasZone {
      guard let offset = reader.readUTCOffset() else { return nil }
      time.offset = offset
    }
    return reader.rest.isEmpty ? time.text : nil
  }

  private static func daysIn(_ month: Int, of year: Int) -> Int {
    switch month {
    case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
    case 4, 6, 9, 11: 30
    default: 31
    }
  }

  private struct Time {
    var year: Int
    var month: Int
    var day: Int
    var hour = 0
    var minute = 0
    var second = 0
    /// The fractional seconds, with at most nine digits and no trailing zeros.
    var fraction = ""
    /// The UTC offset in minutes.
    var offset = 0

    var text: String {
      let date = "\(padded(year, 4))-\(padded(month, 2))-\(padded(day, 2))"
      let clock = "\(padded(hour, 2)):\(padded(minute, 2)):\(padded(second, 2))"
      let sign = offset < 0 ? "-" : "+"
      let zone =
        offset == 0 ? "Z" : "\(sign)\(padded(abs(offset) / 60, 2)):\(padded(abs(offset) % 60, 2))"
      return "\(date)T\(clock)\(fraction.isEmpty ? "" : "." + fraction)\(zone)"
    }

    private func padded(_ number: Int, _ width: Int) -> String {
      let digits = String(number)
      return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }
  }

  private struct Reader {
    var rest: ArraySlice<UInt8>

    mutating func take(_ character: Unicode.Scalar) -> Bool {
      guard rest.first == UInt8(ascii: character) else { return false }
      rest = rest.dropFirst()
      return true
    }

    /// Consumes one or more spaces, as Go does for a space in a time layout.
    mutating func takeBlanks() -> Bool {
      guard take(" ") else { return false }
      while take(" ") {}
      return true
    }

    mutating func readYear() -> Int? {
      let digits = rest.prefix(while: Self.isDigit)
      guard digits.count == 4 else { return nil }
      rest = rest.dropFirst(4)
      return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }

    /// Parses a one- or two-digit number in `range`.
    mutating func readNumber(_ range: ClosedRange<Int>) -> Int? {
      let digits = rest.prefix(2).prefix(while: Self.isDigit)
      guard !digits.isEmpty else { return nil }
      rest = rest.dropFirst(digits.count)
      let value = digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
      return range.contains(value) ? value : nil
    }

    mutating func readTimeOfDay(into time: inout Time) -> Bool {
      guard let hour = readNumber(0...23), take(":"), let minute = readNumber(0...59), take(":"),
        let second = readNumber(0...59)
      else { return false }
      (time.hour, time.minute, time.second) = (hour, minute, second)
      guard rest.first == UInt8(ascii: ".") || rest.first == UInt8(ascii: ","),
        rest.dropFirst().first.map(Self.isDigit) == true
      else { return true }
      rest = rest.dropFirst()
      let digits = rest.prefix(while: Self.isDigit)
      rest = rest.dropFirst(digits.count)
      var kept = Array(digits.prefix(9))
      while kept.last == UInt8(ascii: "0") { kept.removeLast() }
      time.fraction = String(decoding: kept, as: UTF8.self)
      return true
    }

    /// Parses `Z` or `±hh:mm`; Go accepts up to 24 hours and 60 minutes.
    mutating func readUTCOffset() -> Int? {
      if take("Z") { return 0 }
      let isWest = rest.first == UInt8(ascii: "-")
      guard take("-") || take("+"), rest.count >= 5,
        rest.prefix(2).allSatisfy(Self.isDigit), let hours = readNumber(0...24), take(":"),
        rest.prefix(2).allSatisfy(Self.isDigit), let minutes = readNumber(0...60)
      else { return nil }
      return (isWest ? -1 : 1) * (hours * 60 + minutes)
    }

    static func isDigit(_ byte: UInt8) -> Bool {
      byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
    }
  }
}
