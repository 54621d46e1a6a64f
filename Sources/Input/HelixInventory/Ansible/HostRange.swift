internal import HelixModel

/// Expands ranges in host names, such as `node[01:20]`, `db-[a:d]` and `rack[1:9:2]-node[1:4]`.
enum HostRange {
  /// The maximum number of expanded names.
  ///
  /// The limit is far above any real inventory, and prevents a typo from exhausting memory.
  static let maxNames = 100_000

  /// Returns the expanded host names, and `ansible_port` if the text ends in a port (`web:2222`).
  static func expand(
    _ text: Located<String>
  ) throws(Diagnostic) -> (names: [HostName], variables: Mapping) {
    let (pattern, port) = splitPort(text.value)
    let names = try expandRanges(pattern, in: text)
    guard !names.contains("") else {
      throw Diagnostic(
        "a host has an empty name",
        remedy: "correct the name, and set the host's address in ansible_host", at: text.location)
    }
    var variables = Mapping()
    if let port {
      let value = YAMLNode(.integer(port), at: text.location, written: "\(port)")
      variables.set(.init(key: "ansible_port", keyLocation: text.location, value: value))
    }
    return (names.map { HostName($0) }, variables)
  }

  /// Expands the first range in a name, then recursively expands the remaining ranges.
  private static func expandRanges(
    _ name: String, in text: Located<String>
  ) throws(Diagnostic) -> [String] {
    guard let open = name.firstIndex(of: "["), let close = name[open...].firstIndex(of: "]") else {
      return [name]
    }
    let (head, tail) = (name[..<open], name[name.index(after: close)...])
    var names: [String] = []
    for value in try expandRange(name[name.index(after: open)..<close], at: text.location) {
      names += try expandRanges(head + value + tail, in: text)
      guard names.count <= maxNames else {
        throw Diagnostic(
          "\"\(text.value)\" expands to more than \(maxNames) hosts",
          remedy: "check the start and end of each range", at: text.location)
      }
    }
    return names
  }

  /// Splits `name:22` into name and port, leaving a bare IPv6 address intact.
  private static func splitPort(_ text: String) -> (String, Int?) {
    var depth = 0
    var colons: [String.Index] = []
    for index in text.indices {
      switch text.unicodeScalars[index] {
      case "[": depth += 1
      case "]": depth -= 1
      case ":" where depth == 0: colons.append(index)
      default: break
      }
    }
    guard colons.count == 1, let colon = colons.first,
      let port = Int(text[text.index(after: colon)...])
    else { return (text, nil) }
    let name = text[..<colon]
    let isBracketed = name.first == "[" && name.last == "]"
    return (String(isBracketed ? name.dropFirst().dropLast() : name), port)
  }

  private static func expandRange(
    _ inner: Substring, at place: SourceLocation
  ) throws(Diagnostic) -> [String] {
    let bounds = inner.split(separator: ":", omittingEmptySubsequences: false)
    guard bounds.count == 2 || bounds.count == 3 else {
      throw malformedRangeError(inner, "a range must be [start:end] or [start:end:step]", at: place)
    }
    let step = bounds.count == 3 ? Int(bounds[2]) ?? 0 : 1
    guard step > 0 else {
      throw malformedRangeError(inner, "the step must be a positive integer", at: place)
    }
    let first = bounds[0].isEmpty ? "0" : bounds[0]
    let last = bounds[1]
    guard !last.isEmpty else { throw malformedRangeError(inner, "the range has no end", at: place) }
    if let letters = alphabeticRange(first, last) {
      guard !letters.isEmpty else { throw reversedRangeError(inner, first, last, at: place) }
      return stride(from: 0, to: letters.count, by: step).map { letters[$0] }
    }
    return try numericRange(inner, from: first, to: last, by: step, at: place)
  }

  private static func numericRange(
    _ inner: Substring, from first: Substring, to last: Substring, by step: Int,
    at place: SourceLocation
  ) throws(Diagnostic) -> [String] {
    guard let start = Int(first), let end = Int(last) else {
      throw malformedRangeError(
        inner, "start and end must both be numbers or both be letters", at: place)
    }
    guard start <= end else { throw reversedRangeError(inner, first, last, at: place) }
    let isPadded = first.hasPrefix("0") && first.count > 1
    guard !isPadded || first.count == last.count else {
      throw malformedRangeError(
        inner, "with leading zeros, start and end must have the same length", at: place)
    }
    let length = end.subtractingReportingOverflow(start)
    guard !length.overflow, length.partialValue / step < maxNames else {
      throw malformedRangeError(inner, "it expands to more than \(maxNames) names", at: place)
    }
    return stride(from: start, through: end, by: step).map { number in
      let digits = String(number)
      return isPadded ? digits.zeroPadded(to: first.count) : digits
    }
  }

  /// Returns an inclusive range of letters, ordered a-z and then A-Z; empty if the bounds are reversed.
  private static func alphabeticRange(_ first: Substring, _ last: Substring) -> [String]? {
    let alphabet = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ").map(String.init)
    guard let start = alphabet.firstIndex(of: String(first)),
      let end = alphabet.firstIndex(of: String(last))
    else { return nil }
    return start <= end ? Array(alphabet[start...end]) : []
  }

  private static func malformedRangeError(
    _ inner: Substring, _ reason: String, at place: SourceLocation
  ) -> Diagnostic {
    Diagnostic(
      "invalid host range \"[\(inner)]\"", reason: reason,
      remedy: "use a range such as [1:20], [01:20] or [a:d]", at: place)
  }

  private static func reversedRangeError(
    _ inner: Substring, _ first: Substring, _ last: Substring, at place: SourceLocation
  ) -> Diagnostic {
    Diagnostic(
      "the start of range [\(inner)] is after its end", reason: "it expands to no hosts",
      remedy: "use [\(last):\(first)]", at: place)
  }
}
