/// Collects the output that follows a start marker, up to a size limit.
///
/// Login shells and their startup files may print text before a command runs. The command wrapper therefore prints a
/// marker line first, and everything before that line is the preamble.
struct OutputCollector {
  /// The size limit for the output that precedes the marker.
  ///
  /// That output is kept only for error messages.
  private static let preambleLimit = 64 * 1024

  private let marker: [UInt8]
  private let limit: Int
  private var preamble: [UInt8] = []
  /// The offset at which the marker search resumes, so that small reads do not rescan the whole buffer.
  private var searchOffset = 0
  private(set) var outputBytes: [UInt8] = []
  /// The text after the marker on the same line; nil until the marker is received.
  private(set) var markerPayload: String?
  /// Whether output beyond the limit was discarded.
  private(set) var isTruncated = false

  init(marker: String, limit: Int) {
    self.marker = Array(marker.utf8)
    self.limit = limit
  }

  /// Creates a collector for a stream whose marker was already received.
  init(announced markerPayload: String, limit: Int) {
    self.init(marker: "", limit: limit)
    self.markerPayload = markerPayload
  }

  /// Processes the next bytes of the stream.
  mutating func take(_ bytes: UnsafeRawBufferPointer) {
    guard markerPayload == nil else { return appendOutput(bytes) }
    let rest = scanForMarker(bytes)
    rest.withUnsafeBytes { appendOutput($0) }
  }

  /// Processes the next bytes of the stream, and forwards the output after the marker instead of storing it.
  mutating func take(
    _ bytes: UnsafeRawBufferPointer, forwardingTo pass: (UnsafeRawBufferPointer) -> Void
  ) {
    guard markerPayload == nil else { return pass(bytes) }
    let rest = scanForMarker(bytes)
    if !rest.isEmpty { rest.withUnsafeBytes { pass($0) } }
  }

  /// Searches for the marker line and returns the bytes that follow it.
  private mutating func scanForMarker(_ bytes: UnsafeRawBufferPointer) -> ArraySlice<UInt8> {
    preamble.append(contentsOf: bytes)
    let start = preamble[searchOffset...].firstRange(of: marker)?.lowerBound
    searchOffset = start ?? max(searchOffset, preamble.count - marker.count)
    guard let start, let end = preamble[start...].firstIndex(of: UInt8(ascii: "\n")) else {
      trimPreamble()
      return []
    }
    markerPayload = printable(
      preamble[(start + marker.count)..<end].drop { $0 == UInt8(ascii: " ") })
    defer { preamble = Array(preamble[..<start]) }
    return preamble[(end + 1)...]
  }

  private mutating func trimPreamble() {
    guard preamble.count > Self.preambleLimit else { return }
    let surplus = preamble.count - Self.preambleLimit / 2
    preamble.removeFirst(surplus)
    searchOffset = max(0, searchOffset - surplus)
  }

  private mutating func appendOutput(_ bytes: UnsafeRawBufferPointer) {
    let room = limit - outputBytes.count
    if bytes.count > room { isTruncated = true }
    outputBytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes.prefix(max(0, room))))
  }

  /// Removes the last line that starts with `word`, and returns the rest of that line.
  mutating func removeLine(_ word: String) -> String? {
    guard let start = outputBytes.lastRange(of: Array("\n\(word) ".utf8)),
      let end = outputBytes[start.upperBound...].firstIndex(of: UInt8(ascii: "\n"))
    else { return nil }
    defer { outputBytes.removeSubrange(start.lowerBound...end) }
    return printable(outputBytes[start.upperBound..<end])
  }

  /// The command's output as text, with invalid UTF-8 replaced.
  var text: String { String(decoding: outputBytes, as: UTF8.self) }

  /// Returns the number of occurrences of `text` before the marker.
  func count(inPreamble text: String) -> Int {
    let pattern = Array(text.utf8)
    var count = 0
    var rest = preamble[...]
    while let found = rest.firstRange(of: pattern) {
      count += 1
      rest = rest[found.upperBound...]
    }
    return count
  }

  /// The last lines before the marker, or the last lines of the stream if no marker was received.
  var preambleLines: [String] {
    preamble.split { $0 == UInt8(ascii: "\n") }.suffix(5).map { printableLine($0) }
  }
}

/// Formats a line of remote output for a diagnostic.
///
/// A long line is omitted entirely. Truncating it could leave a partial secret that redaction would miss.
func printableLine(_ bytes: some Collection<UInt8>) -> String {
  bytes.count > printableLimit ? "(a line of \(bytes.count) bytes)" : printable(bytes)
}

extension [UInt8] {
  /// Returns the range of the last occurrence of `bytes`.
  func lastRange(of bytes: [UInt8]) -> Range<Int>? {
    var start = count - bytes.count
    while start >= 0 {
      if self[start] == bytes[0], self[start..<start + bytes.count].elementsEqual(bytes) {
        return start..<start + bytes.count
      }
      start -= 1
    }
    return nil
  }
}
