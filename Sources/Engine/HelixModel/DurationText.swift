/// Formats a duration for messages, tables and reports.
package struct DurationText: Sendable {
  /// A unit of time; the raw value is its length in seconds.
  package enum Unit: Int, CaseIterable, Sendable {
    case seconds = 1
    case minutes = 60
    case hours = 3600
    case days = 86_400

    fileprivate var symbol: String {
      switch self {
      case .seconds: "s"
      case .minutes: "min"
      case .hours: "h"
      case .days: "d"
      }
    }

    fileprivate var nextSmallerUnit: Unit? { Self.allCases.last { $0.rawValue < rawValue } }
  }

  private let seconds: Int
  /// The fractional part of the duration, in milliseconds.
  private var milliseconds: Int = 0

  package init(seconds: Int) { self.seconds = seconds }

  /// Creates a duration rounded down to whole seconds.
  ///
  /// The value is clamped, because a manually edited run record may contain any number.
  package init(clamping seconds: Double) { self.seconds = Int(min(max(0, seconds), 1e9)) }

  package init(_ duration: Duration) {
    seconds = Int(duration.components.seconds)
    milliseconds = Int(duration.components.attoseconds / 1_000_000_000_000_000)
  }

  /// Formats the duration in the largest unit that gives a value of at least 2: `90 s`, `2 min`, `30 h`.
  package func oneUnit(upTo largest: Unit = .hours) -> String {
    Self.text(seconds, in: largestUnit(fitting: 2, upTo: largest))
  }

  /// Formats the duration with up to two units: `45 s`, `3 min`, `2 h 5 min`.
  ///
  /// Only hours and days are followed by a smaller unit.
  package func twoUnits(upTo largest: Unit) -> String {
    let unit = largestUnit(fitting: 1, upTo: largest)
    let first = Self.text(seconds, in: unit)
    guard let smaller = unit.nextSmallerUnit, smaller != .seconds else { return first }
    return "\(first) \(Self.text(seconds % unit.rawValue, in: smaller))"
  }

  /// The form for a narrow column: `12s`, `1m05s`, `10m`, `1h30m`.
  package var compact: String {
    let unit = largestUnit(fitting: 1, upTo: .hours)
    let (count, remainder) = seconds.quotientAndRemainder(dividingBy: unit.rawValue)
    let first = "\(count)\(unit.symbol.prefix(1))"
    guard let smaller = unit.nextSmallerUnit, remainder >= smaller.rawValue else { return first }
    return
      "\(first)\(String(remainder / smaller.rawValue).zeroPadded(to: 2))\(smaller.symbol.prefix(1))"
  }

  /// The seconds, rounded to one decimal place: `90 s`, `1.5 s`.
  package var inSeconds: String {
    let tenths = (seconds * 1000 + milliseconds + 50) / 100
    return tenths % 10 == 0 ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
  }

  /// Minutes and seconds as on a stopwatch: `01:05`.
  package var stopwatch: String {
    [seconds / 60, seconds % 60].map { String($0).zeroPadded(to: 2) }.joined(separator: ":")
  }

  /// Returns the largest unit that fits into the duration at least `times` times.
  private func largestUnit(fitting times: Int, upTo largest: Unit) -> Unit {
    Unit.allCases.last { $0.rawValue <= largest.rawValue && $0.rawValue * times <= seconds }
      ?? .seconds
  }

  private static func text(_ seconds: Int, in unit: Unit) -> String {
    "\(seconds / unit.rawValue) \(unit.symbol)"
  }
}
