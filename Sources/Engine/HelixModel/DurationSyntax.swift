/// A notation for durations in which every number is followed by a unit, such as `1h30m`.
package struct DurationSyntax: Sendable {
  /// Seconds, minutes and hours, as Go and Kubernetes write them.
  package static let standard = DurationSyntax(
    units: ["s": 1, "m": 60, "h": 3600], numbersBelow: 1_000_000)

  private let units: [Unicode.Scalar: Int]
  private let numberLimit: Int

  /// Creates a notation; `units` maps each unit to its length in seconds.
  package init(units: [Unicode.Scalar: Int], numbersBelow numberLimit: Int) {
    self.units = units
    self.numberLimit = numberLimit
  }

  /// Returns the duration in seconds, or nil if the text is not in this notation.
  package func seconds(_ text: String) -> Int? {
    var total = 0
    var digits = ""
    for scalar in text.unicodeScalars {
      if ("0"..."9").contains(scalar) {
        digits.append(scalar)
        continue
      }
      guard let number = Int(digits), number < numberLimit, let unit = units[scalar] else {
        return nil
      }
      total += number * unit
      digits = ""
    }
    return digits.isEmpty && !text.isEmpty ? total : nil
  }
}

/// Returns the seconds in a positive duration such as `90s`, `5m` or `1h30m`, or nil for any other text.
package func secondsOfDuration(_ text: String) -> Int? {
  DurationSyntax.standard.seconds(text).flatMap { $0 > 0 ? $0 : nil }
}
