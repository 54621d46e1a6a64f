import HelixModel

/// A keyword and its arguments, from an ssh_config line or a `-o` option.
struct ConfigLine {
  /// The keyword in its original case; keywords are case-insensitive.
  let keyword: Located<String>
  /// The raw text after the keyword, for options whose value is a command.
  let rest: Located<String>
  /// The arguments, with quotes, escapes and comments removed.
  let words: [Located<String>]
  private let scanner: LineScanner

  /// A syntax error in a line.
  enum Problem: Error {
    case noValue(keyword: Located<String>)
    case openQuote(at: SourceLocation)
  }

  /// Parses a line; returns nil if it is empty or a comment.
  static func read(_ bytes: some Collection<UInt8>, at place: LineLocation) throws(Problem)
    -> ConfigLine?
  {
    var line = Array(bytes.prefix { $0 != 0 })
    // Trim trailing whitespace. Like ssh, always keep the first byte of the line.
    while line.count > 1, LineScanner.blanks.contains(line[line.count - 1]) || line.last == 12 {
      line.removeLast()
    }
    var scanner = LineScanner(line, place)
    var keyword = scanner.next()
    if keyword?.value.isEmpty == true { keyword = scanner.next() }
    guard let keyword, !keyword.value.isEmpty, !keyword.value.hasPrefix("#") else { return nil }
    guard let rest = scanner.rest(), !rest.value.isEmpty else {
      throw .noValue(keyword: keyword)
    }
    return ConfigLine(
      keyword: keyword, rest: rest, words: try scanner.words(), scanner: scanner)
  }

  /// Quotes a value so that it parses as one word.
  static func quoted(_ text: String) -> String {
    var quoted = "\""
    for letter in text.unicodeScalars {
      if letter == "\"" || letter == "\\" { quoted.append("\\") }
      quoted.append(letter)
    }
    return quoted + "\""
  }

  /// Splits the arguments of a `Match` line at whitespace, quotes and equals signs.
  ///
  /// A nil element indicates an unclosed quote.
  func matchArguments() -> [Located<String>?] {
    var scanner = scanner
    var words: [Located<String>?] = []
    while !scanner.isAtEnd { words.append(scanner.next()) }
    return words
  }
}

/// The source location of a line; columns are computed only for lines in config files.
enum LineLocation {
  case line(Int, file: String)
  case fixed(SourceLocation)
}

/// Tokenizes a line like OpenSSH, which has different rules for keywords and for arguments.
struct LineScanner {
  static let blanks = Array(" \t\r\n".utf8)

  private let line: [UInt8]
  private let place: LineLocation
  /// The index of the next byte; nil after the last word.
  private var position: Int? = 0

  init(_ line: [UInt8], _ place: LineLocation) {
    self.line = line
    self.place = place
  }

  var isAtEnd: Bool { position == nil }

  /// Returns the next word, which ends at whitespace, an equals sign or a closing quote.
  mutating func next() -> Located<String>? {
    guard let start = position else { return nil }
    guard let end = line[start...].firstIndex(where: { Self.keywordDelimiters.contains($0) }) else {
      position = nil
      return located(line[start...], start)
    }
    if line[end] == UInt8(ascii: "\"") {
      let inside = line[(end + 1)...]
      guard let close = inside.firstIndex(of: UInt8(ascii: "\"")) else {
        position = nil
        return nil
      }
      position = skipBlanks(from: close + 1)
      return located(line[start..<end] + line[(end + 1)..<close], start)
    }
    var after = skipBlanks(from: end + 1)
    let equals = UInt8(ascii: "=")
    if line[end] != equals, after < line.count, line[after] == equals {
      after = skipBlanks(from: after + 1)
    }
    position = after
    return located(line[start..<end], start)
  }

  /// Returns the rest of the line.
  func rest() -> Located<String>? {
    guard let position else { return nil }
    let start = skipBlanks(from: position)
    return located(line[start...], start)
  }

  /// Splits the rest of the line into words, handling single and double quotes and trailing comments.
  ///
  /// A backslash escapes a quote, a backslash or a space.
  func words() throws(ConfigLine.Problem) -> [Located<String>] {
    guard let position else { return [] }
    var words: [Located<String>] = []
    var index = skipBlanks(from: position)
    while index < line.count {
      guard !Self.argumentSeparators.contains(line[index]) else {
        index += 1
        continue
      }
      guard line[index] != UInt8(ascii: "#") else { break }
      let start = index
      guard let word = word(from: &index) else { throw .openQuote(at: location(start, count: 1)) }
      words.append(Located(String(decoding: word, as: UTF8.self), at: location(start, index)))
    }
    return words
  }

  private func word(from index: inout Int) -> [UInt8]? {
    var word: [UInt8] = []
    var quote: UInt8?
    while index < line.count {
      let byte = line[index]
      let next = index + 1 < line.count ? line[index + 1] : 0
      if byte == UInt8(ascii: "\\"),
        Self.escapableBytes.contains(next) || quote == nil && next == 32
      {
        word.append(next)
        index += 1
      } else if quote == nil, Self.argumentSeparators.contains(byte) {
        break
      } else if quote == nil, Self.quotes.contains(byte) {
        quote = byte
      } else if byte == quote {
        quote = nil
      } else {
        word.append(byte)
      }
      index += 1
    }
    return quote == nil ? word : nil
  }

  private static let keywordDelimiters = blanks + Array("\"=".utf8)
  private static let argumentSeparators = Array(" \t".utf8)
  private static let quotes = Array("\"'".utf8)
  private static let escapableBytes = Array("\"'\\".utf8)

  private func skipBlanks(from index: Int) -> Int {
    line[index...].firstIndex { !Self.blanks.contains($0) } ?? line.count
  }

  private func located(_ bytes: ArraySlice<UInt8>, _ start: Int) -> Located<String> {
    Located(
      String(decoding: bytes, as: UTF8.self), at: location(start, start + max(1, bytes.count)))
  }

  private func location(_ start: Int, count: Int) -> SourceLocation {
    location(start, start + count)
  }

  private func location(_ start: Int, _ end: Int) -> SourceLocation {
    switch place {
    case .fixed(let location): return location
    case .line(let number, let file):
      func characterCount(_ bytes: ArraySlice<UInt8>) -> Int {
        String(decoding: bytes, as: UTF8.self).count
      }
      return SourceLocation(
        file: file, line: number, column: characterCount(line[..<start]) + 1,
        length: max(1, characterCount(line[start..<min(end, line.count)])))
    }
  }
}
