import FoundationEssentials
import HelixModel

/// Computes the interval between the runs of a cron schedule.
///
/// The syntax matches `ParseStandard` in robfig/cron's parser.go.
package enum CronSchedule {
  /// Returns the longest interval between two runs in seconds, ignoring daylight saving time.
  ///
  /// The result is nil if the expression is not understood or matches no date.
  package static func longestInterval(of expression: String) -> Int? {
    var schedule = expression
    if schedule.hasPrefix("TZ=") || schedule.hasPrefix("CRON_TZ=") {
      schedule = String(schedule.drop { $0 != " " }).trimmingWhitespace
    }
    // Match descriptors such as `@daily` exactly. Only the five-field form allows extra whitespace.
    let every = "@every "
    if schedule.hasPrefix(every) { return durationSeconds(String(schedule.dropFirst(every.count))) }
    let words = fields(of: predefinedSchedules[schedule] ?? schedule)
    guard words.count == 5,
      let minutes = Field(words[0], in: 0...59), let hours = Field(words[1], in: 0...23),
      let days = Field(words[2], in: 1...31),
      let months = Field(words[3], in: 1...12, names: monthNames),
      let weekdays = Field(words[4], in: 0...6, names: weekdayNames)
    else { return nil }
    let times: [Int] = (0..<1440).filter { hours.has($0 / 60) && minutes.has($0 % 60) }
    guard let first = times.first, let last = times.last,
      let dayGap = longestGap(in: matchingDays(days: days, months: months, weekdays: weekdays))
    else { return nil }
    let betweenDays = dayGap * 1440 - (last - first)
    return max(betweenDays, longestGap(in: times) ?? 0) * 60
  }

  /// Returns the matching dates in a 28-year period, as days since 1970.
  ///
  /// The pattern of weekdays and leap years repeats every 28 years.
  private static func matchingDays(days: Field, months: Field, weekdays: Field) -> [Int] {
    var calendar = Calendar(identifier: .gregorian)
    calendar.timeZone = .gmt
    let starts: [Int] = (1...28 * 12 + 1).compactMap { (month: Int) -> Int? in
      calendar.date(from: DateComponents(year: 1970, month: month)).map {
        Int($0.timeIntervalSince1970) / 86_400
      }
    }
    return starts.indices.dropLast().filter { months.has($0 % 12 + 1) }.flatMap {
      (month: Int) -> [Int] in
      (starts[month]..<starts[month + 1]).filter { (number: Int) -> Bool in
        // 1 January 1970 was a Thursday.
        let (isDay, isWeekday) = (
          days.has(number - starts[month] + 1), weekdays.has((number + 4) % 7)
        )
        // If both fields are restricted, either may match (robfig/cron spec.go, `dayMatches`).
        return days.isWildcard || weekdays.isWildcard ? isDay && isWeekday : isDay || isWeekday
      }
    }
  }

  private static func longestGap(in sorted: [Int]) -> Int? {
    zip(sorted, sorted.dropFirst()).map { $1 - $0 }.max()
  }

  private static func fields(of text: String) -> [String] {
    text.utf8.split(whereSeparator: { $0 <= UInt8(ascii: " ") })
      .map { String(decoding: $0, as: UTF8.self) }
  }

  /// Parses a duration like Go's `time.ParseDuration`, and returns it in seconds with a minimum of 1.
  static func durationSeconds(_ text: String) -> Int? {
    var rest = text.unicodeScalars[...]
    if rest.first == "+" || rest.first == "-" { rest.removeFirst() }
    if String(rest) == "0" { return 1 }
    let isNumeric = { (scalar: Unicode.Scalar) in "0123456789.".unicodeScalars.contains(scalar) }
    var seconds = 0.0
    repeat {
      let digits = rest.prefix(while: isNumeric)
      let name = rest[digits.endIndex...].prefix { !isNumeric($0) }
      guard let number = Double(String(digits)), let unit = secondsPerUnit[String(name)] else {
        return nil
      }
      seconds += number * unit
      rest = rest[name.endIndex...]
    } while !rest.isEmpty
    guard seconds < Double(Int64.max) / 1e9 else { return nil }
    return text.hasPrefix("-") ? 1 : max(1, Int(seconds))
  }

  private static let secondsPerUnit: [String: Double] = [
    "ns": 1e-9, "us": 1e-6, "\u{B5}s": 1e-6, "\u{3BC}s": 1e-6, "ms": 1e-3, "s": 1, "m": 60,
    "h": 3600,
  ]
  private static let predefinedSchedules = [
    "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
  ]
  private static let monthNames = fields(of: "jan feb mar apr may jun jul aug sep oct nov dec")
  private static let weekdayNames = fields(of: "sun mon tue wed thu fri sat")

  /// The values that one field of an expression matches.
  private struct Field {
    private var values: Set<Int> = []
    /// Whether the field contains `*` or `?` with no step or a step of 1.
    private(set) var isWildcard = false

    /// Parses a list of values and ranges with optional steps.
    ///
    /// `names` lists symbolic values such as `jan`. The first name corresponds to the lower bound.
    init?(_ text: String, in bounds: ClosedRange<Int>, names: [String] = []) {
      func value(_ word: Substring) -> Int? {
        names.firstIndex(of: word.lowercased()).map { $0 + bounds.lowerBound } ?? Int(word)
      }
      for item in text.split(separator: ",") {
        let parts = item.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let range = parts.first else { return nil }
        let step: Int = parts.count == 2 ? Int(parts[1]) ?? 0 : 1
        guard step > 0 else { return nil }
        var (low, high) = (bounds.lowerBound, bounds.upperBound)
        let ends = range.split(separator: "-", omittingEmptySubsequences: false)
        if ends.first == "*" || ends.first == "?" {
          if step == 1 { isWildcard = true }
        } else {
          guard ends.count <= 2, let start = ends.first.flatMap(value),
            let end = ends.last.flatMap(value),
            bounds.contains(start), bounds.contains(end), start <= end
          else { return nil }
          low = start
          // A single value with a step runs to the upper bound.
          if ends.count == 2 || parts.count == 1 { high = end }
        }
        values.formUnion(stride(from: low, through: high, by: min(step, bounds.count)))
      }
    }

    func has(_ value: Int) -> Bool { values.contains(value) }
  }
}
