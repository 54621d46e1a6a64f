import HelixModel
package import HelixPlan

/// A host's clock time, and the interval on the operator's machine in which it was read, in seconds since 1970.
///
/// The interval also covers the login, sudo and other facts, so the exact moment of the reading is unknown.
/// A reading therefore gives a range of possible offsets, and skew is measured as the distance from that range.
package struct ClockReading: Sendable, Hashable {
  package var hostTime: Int
  /// The interval from sending the query to receiving the response, by the operator's clock; nil if unknown.
  package var localInterval: ClosedRange<Int>?

  /// The clock skew, in seconds, that k3s tolerates before certificates appear not yet valid.
  package static let tolerance = 30

  package static let fact = Fact<ClockReading>(
    "k3s-clock",
    command: #"""
      : inline
      printf '%s %s\n' "$(date +%s)" "${\#(FactPrelude.nowVariable):-}"
      """#,
    parse: parse, summary: \.summary)

  /// The range of possible offsets from the operator's clock, in seconds; positive if the host is ahead.
  private var offsets: ClosedRange<Int> {
    (hostTime - (localInterval?.upperBound ?? 0))...(hostTime - (localInterval?.lowerBound ?? 0))
  }

  /// Returns `expected` clamped to the range of possible clock offsets.
  package func offset(closestTo expected: Int = 0) -> Int { offsets.closest(to: expected) }

  /// Returns the median clock offset, defined as the offset with the least total distance from all readings.
  ///
  /// If several offsets qualify, the one closest to the operator's clock is returned.
  package static func medianOffset(of readings: [ClockReading]) -> Int? {
    guard !readings.isEmpty else { return nil }
    let bounds = readings.flatMap { [$0.offsets.lowerBound, $0.offsets.upperBound] }.sorted()
    return (bounds[readings.count - 1]...bounds[readings.count]).closest(to: 0)
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> ClockReading {
    let numbers = answer.output.split(whereSeparator: \.isWhitespace).map { Int($0) }
    guard let first = numbers.first, let host = first else {
      throw Diagnostic("cannot read the host's clock", reason: "date +%s printed no number")
    }
    // Sort the times, because the operator's clock may have been set back during the query.
    let times = numbers.dropFirst().compactMap(\.self).sorted()
    guard let sent = times.first, let received = times.last else {
      return ClockReading(hostTime: host)
    }
    return ClockReading(hostTime: host, localInterval: sent...received)
  }

  // Omits the time itself, which differs on every read.
  private var summary: String {
    guard localInterval != nil else { return "skew unknown" }
    return abs(offset()) <= Self.tolerance ? "in sync" : "off by more than \(Self.tolerance) s"
  }
}

extension ClosedRange {
  fileprivate func closest(to value: Bound) -> Bound {
    Swift.min(Swift.max(value, lowerBound), upperBound)
  }
}
