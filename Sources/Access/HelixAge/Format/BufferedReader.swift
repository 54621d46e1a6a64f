private import Glibc

/// Buffers a byte source to support peeking and reading by line.
final class BufferedReader {
  /// Reads into the buffer and returns the byte count, or 0 at the end of the input.
  typealias Source = (UnsafeMutableRawBufferPointer) throws -> Int

  private let source: Source
  private var memory: UnsafeMutableRawBufferPointer
  private var (start, end) = (0, 0)
  private var isAtEnd = false

  init(capacity: Int = 1 << 16, _ source: @escaping Source) {
    self.source = source
    memory = .allocate(byteCount: capacity, alignment: 16)
  }

  /// Creates a reader over `bytes`, which must remain valid until reading is complete.
  convenience init(over bytes: UnsafeRawBufferPointer) {
    var rest = bytes[...]
    self.init(capacity: min(1 << 14, max(64, bytes.count))) { memory in
      let count = min(memory.count, rest.count)
      memory.copyMemory(from: UnsafeRawBufferPointer(rebasing: rest.prefix(count)))
      rest = rest.dropFirst(count)
      return count
    }
  }

  deinit { memory.deallocate() }

  /// Fills `target` and returns the number of bytes read.
  ///
  /// The number is less than the size of `target` only at the end of the input.
  func fill(_ target: UnsafeMutableRawBufferPointer) throws -> Int {
    var count = min(target.count, end - start)
    target.copyBytes(from: memory[start..<start + count])
    start += count
    while count < target.count, !isAtEnd {
      let bytesRead = try source(UnsafeMutableRawBufferPointer(rebasing: target[count...]))
      isAtEnd = bytesRead == 0
      count += bytesRead
    }
    return count
  }

  /// Returns the next `count` bytes without consuming them.
  ///
  /// Returns fewer bytes at the end of the input.
  func peek(_ count: Int) throws -> UnsafeRawBufferPointer {
    while end - start < count, try refill() {}
    return UnsafeRawBufferPointer(rebasing: memory[start..<min(end, start + count)])
  }

  /// Calls `body` with the next line, or returns nil at the end of the input.
  ///
  /// `body` receives the line without its line feed, and whether the line ended with a line feed.
  ///
  /// - Throws: `problem` when the line is longer than the limit.
  func withNextLine<Result>(
    limit: Int, problem: AgeProblem, _ body: (UnsafeRawBufferPointer, Bool) throws -> Result
  ) throws -> Result? {
    var seen = 0
    while true {
      if let length = lineFeedOffset(from: seen) {
        let line = UnsafeRawBufferPointer(rebasing: memory[start..<start + length])
        start += length + 1
        return try body(line, true)
      }
      seen = end - start
      guard seen <= limit else { throw problem }
      guard try refill() else { break }
    }
    guard seen > 0 else { return nil }
    let line = UnsafeRawBufferPointer(rebasing: memory[start..<end])
    start = end
    return try body(line, false)
  }

  private func lineFeedOffset(from seen: Int) -> Int? {
    guard let base = memory.baseAddress, start + seen < end,
      let found = memchr(base + start + seen, 0x0a, end - start - seen)
    else { return nil }
    return UnsafeRawPointer(found) - UnsafeRawPointer(base) - start
  }

  /// Appends more input to the buffer; returns false at the end of the input.
  private func refill() throws -> Bool {
    guard !isAtEnd else { return false }
    if end == memory.count { makeRoom() }
    let count = try source(UnsafeMutableRawBufferPointer(rebasing: memory[end...]))
    isAtEnd = count == 0
    end += count
    return count > 0
  }

  private func makeRoom() {
    let unread = UnsafeRawBufferPointer(rebasing: memory[start..<end])
    if start > 0, unread.count < memory.count / 2 {
      memory.copyMemory(from: unread)
    } else {
      let larger = UnsafeMutableRawBufferPointer.allocate(
        byteCount: max(memory.count * 2, 64), alignment: 16)
      larger.copyMemory(from: unread)
      memory.deallocate()
      memory = larger
    }
    (start, end) = (0, unread.count)
  }
}
