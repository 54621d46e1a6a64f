import HelixModel

/// Finds the value in a Go program's `invalid argument "VALUE" for "--NAME" flag: CAUSE`.
///
/// The value may be a secret that the inventory no longer declares. The format is that of spf13/pflag v1.0.6 (flag.go,
/// `FlagSet.Set`). Each logger that quotes the message adds backslashes to its quotation marks.
package enum RejectedArguments {
  private static let lead: [UInt8] = Array("invalid argument ".utf8)
  private static let backslash: UInt8 = UInt8(ascii: "\\")
  private static let quote: UInt8 = UInt8(ascii: "\"")
  /// The length from which a value is hidden, as for known secrets.
  private static let minimumLength: Int = 5

  /// Returns the text with a placeholder for each value.
  package static func hidden(in text: String) -> String {
    var bytes = Array(text.utf8)
    for range in ranges(in: bytes).reversed() {
      bytes.replaceSubrange(range, with: "‹redacted›".utf8)
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Returns the ranges of the values, and of the parts that the causes repeat, in order and without overlaps.
  package static func ranges(in text: [UInt8]) -> [Range<Int>] {
    var found: [Range<Int>] = []
    var position = 0
    while let start = end(of: lead, in: text[position...]) {
      let line: ArraySlice<UInt8> = text[start...].prefix { $0 != 0x0A }
      let messageEnd: Int = end(of: lead, in: line).map { $0 - lead.count } ?? line.endIndex
      found += ranges(afterLead: text[start..<messageEnd])
      position = messageEnd
    }
    return found
  }

  private static func ranges(afterLead message: ArraySlice<UInt8>) -> [Range<Int>] {
    let delimiter: [UInt8] = message.prefix { $0 == backslash } + [quote]
    guard message.starts(with: delimiter) else { return [] }
    let rest: ArraySlice<UInt8> = message.dropFirst(delimiter.count)
    let separator: [UInt8] = delimiter + Array(" for ".utf8) + delimiter + [UInt8(ascii: "-")]
    guard let flagStart = end(of: separator, in: rest) else {
      // Without a closing quotation mark, the line was truncated inside the value.
      return !rest.contains(quote) && mayBeSecret(rest) ? [rest.indices] : []
    }
    let value: ArraySlice<UInt8> = rest[..<(flagStart - separator.count)]
    guard mayBeSecret(value) else { return [] }
    guard let causeStart = end(of: Array(" flag: ".utf8), in: rest[flagStart...]),
      let repeated = repetition(of: value, in: rest[causeStart...])
    else { return [value.indices] }
    return [value.indices, repeated]
  }

  private static func mayBeSecret(_ value: ArraySlice<UInt8>) -> Bool {
    value.count >= minimumLength && !value.starts(with: "‹".utf8)
  }

  /// Returns the range from the first to the last term of a cause that quotes the value or a part of it.
  private static func repetition(of value: ArraySlice<UInt8>, in cause: ArraySlice<UInt8>)
    -> Range<Int>?
  {
    let valueWords: Set<[UInt8]> = words(in: value)
    let terms: [ArraySlice<UInt8>] = cause.split(separator: 0x20).map(withoutPunctuation)
    let repeated: [ArraySlice<UInt8>] = terms.filter { term in
      !valueWords.isDisjoint(with: words(in: term))
        || term.count >= minimumLength && end(of: Array(term), in: value) != nil
    }
    guard let first = repeated.first, let last = repeated.last else { return nil }
    let ending: ArraySlice<UInt8> = value[withoutPunctuation(value).endIndex...]
    let endingLength: Int = cause[last.endIndex...].starts(with: ending) ? ending.count : 0
    return first.startIndex..<last.endIndex + endingLength
  }

  private static func withoutPunctuation(_ term: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var term = term.drop { $0 == backslash || $0 == quote }
    while let last = term.last, #"\":,"#.utf8.contains(last) { term = term.dropLast() }
    return term
  }

  private static func words(in text: ArraySlice<UInt8>) -> Set<[UInt8]> {
    let words = text.split { (byte: UInt8) -> Bool in
      let isLetter: Bool = (0x61...0x7A).contains(byte | 0x20) || byte >= 0x80
      return !isLetter && !(0x30...0x39).contains(byte)
    }
    return Set(words.map { Array($0) })
  }

  /// Returns the position after the first occurrence of `wanted`.
  private static func end(of wanted: [UInt8], in text: ArraySlice<UInt8>) -> Int? {
    var position = text.startIndex
    let first: UInt8 = wanted[0]
    while position < text.endIndex {
      if text[position] == first, text[position...].starts(with: wanted) {
        return position + wanted.count
      }
      position += 1
    }
    return nil
  }
}
