import HelixModel

/// The ASCII armor of an age file: base64 lines between BEGIN and END markers.
enum Armor {
  static let begin = Array("-----BEGIN AGE ENCRYPTED FILE-----".utf8)
  static let end = Array("-----END AGE ENCRYPTED FILE-----".utf8)
  static let columns = 64
  static let bytesPerLine = 48
  /// The maximum number of whitespace bytes before or after the armor.
  static let maxWhitespace = 1024

  static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) }

  /// Detects armor from the first bytes of the input, without consuming them.
  static func isPresent(in reader: BufferedReader) throws -> Bool {
    let ahead = try reader.peek(maxWhitespace + 5)
    return ahead.drop(while: isBlank).starts(with: begin.prefix(5))
  }
}

/// Decodes ASCII armor.
///
/// Only the canonical encoding is accepted: no headers, no blank lines, and no short line except the last.
final class ArmorReader {
  private enum State { case start, lines, finished }

  private let reader: BufferedReader
  private var state = State.start
  /// Decoded bytes that did not fit into the caller's buffer.
  private var rest: [UInt8] = []

  init(_ reader: BufferedReader) { self.reader = reader }

  /// Decodes into the buffer and returns the byte count, or 0 at the end of the input.
  func read(_ memory: UnsafeMutableRawBufferPointer) throws -> Int {
    if state == .start { try readBeginLine() }
    if !rest.isEmpty {
      let count = min(rest.count, memory.count)
      memory.copyBytes(from: rest.prefix(count))
      rest.removeFirst(count)
      return count
    }
    var count = 0
    while state == .lines, memory.count - count >= Armor.bytesPerLine {
      count += try decodeLine(into: UnsafeMutableRawBufferPointer(rebasing: memory[count...]))
    }
    guard count == 0, state == .lines else { return count }
    try withUnsafeTemporaryAllocation(byteCount: Armor.bytesPerLine, alignment: 1) { line in
      let decodedCount = try self.decodeLine(into: line)
      count = min(decodedCount, memory.count)
      memory.copyMemory(from: UnsafeRawBufferPointer(rebasing: line[..<count]))
      rest = Array(line[count..<decodedCount])
    }
    return count
  }

  private func readBeginLine() throws {
    var blanks = 0
    while state == .start {
      try takeLine { line in
        if line.elementsEqual(Armor.begin) {
          state = .lines
          return
        }
        guard line.allSatisfy(Armor.isBlank) else {
          throw AgeProblem.armor("the first line is not the age BEGIN marker")
        }
        blanks += line.count + 1
        guard blanks <= Armor.maxWhitespace else {
          throw AgeProblem.armor("too much whitespace before the BEGIN marker")
        }
      }
    }
  }

  /// Decodes one line into `memory` and returns the byte count.
  ///
  /// `memory` must be large enough for a full line.
  private func decodeLine(into memory: UnsafeMutableRawBufferPointer) throws -> Int {
    var isLast = false
    let count = try takeLine { line -> Int in
      if line.elementsEqual(Armor.end) {
        isLast = true
        state = .finished
        return 0
      }
      guard !line.isEmpty else { throw AgeProblem.armor("the file contains an empty line") }
      guard line.count <= Armor.columns else {
        throw AgeProblem.armor("a line is too long")
      }
      guard let count = Base64.decode(line, into: memory) else {
        throw AgeProblem.armor("a line is not canonical base64")
      }
      return count
    }
    if !isLast, count < Armor.bytesPerLine {
      guard try takeLine({ $0.elementsEqual(Armor.end) }) else {
        throw AgeProblem.armor("the last line is not the age END marker")
      }
      state = .finished
    }
    if state == .finished { try finish() }
    return count
  }

  private func takeLine<Result>(_ body: (UnsafeRawBufferPointer) throws -> Result) throws -> Result
  {
    let tooLong = AgeProblem.armor("a line is too long")
    let result = try reader.withNextLine(limit: Armor.maxWhitespace + 80, problem: tooLong) {
      line, _ in
      // Accept CRLF line endings.
      try body(UnsafeRawBufferPointer(rebasing: line.last == 0x0d ? line.dropLast() : line[...]))
    }
    guard let result else { throw AgeProblem.armor("the file is truncated") }
    return result
  }

  private func finish() throws {
    let after = try reader.peek(Armor.maxWhitespace + 1)
    guard after.allSatisfy(Armor.isBlank) else {
      throw AgeProblem.armor("unexpected data after the END marker")
    }
    guard after.count <= Armor.maxWhitespace else {
      throw AgeProblem.armor("too much whitespace after the END marker")
    }
  }
}

/// Encodes a stream as ASCII armor.
final class ArmorWriter {
  typealias Write = (UnsafeRawBufferPointer) throws -> Void

  private let write: Write
  /// Buffered bytes that do not fill a line yet.
  private var pendingBytes: [UInt8] = []
  private var text: [UInt8]

  init(_ write: @escaping Write) {
    self.write = write
    text = Armor.begin + [0x0a]
  }

  func append(_ bytes: UnsafeRawBufferPointer) throws {
    var rest = bytes[...]
    if !pendingBytes.isEmpty {
      let missing = rest.prefix(Armor.bytesPerLine - pendingBytes.count)
      pendingBytes += missing
      rest = rest.dropFirst(missing.count)
      guard pendingBytes.count == Armor.bytesPerLine else { return }
      pendingBytes.withUnsafeBytes { appendEncodedLine($0[...]) }
      pendingBytes = []
    }
    while rest.count >= Armor.bytesPerLine {
      appendEncodedLine(rest.prefix(Armor.bytesPerLine))
      rest = rest.dropFirst(Armor.bytesPerLine)
    }
    pendingBytes += rest
    try flush()
  }

  func finish() throws {
    if !pendingBytes.isEmpty { pendingBytes.withUnsafeBytes { appendEncodedLine($0[...]) } }
    text += Armor.end + [0x0a]
    try flush()
  }

  private func appendEncodedLine(_ bytes: UnsafeRawBufferPointer.SubSequence) {
    Base64.append(UnsafeRawBufferPointer(rebasing: bytes), to: &text, isPadded: true)
    text.append(0x0a)
  }

  private func flush() throws {
    try text.withUnsafeBytes { try write($0) }
    text.removeAll(keepingCapacity: true)
  }
}
