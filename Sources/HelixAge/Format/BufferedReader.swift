private import Glibc

/// Buffers a byte source to support peeking and reading by line.
final class BufferedReader {
  /// Reads into the buffer and returns the byte count, or 0 at the end of the input.
  typealias Pull = (UnsafeMutableRawBufferPointer) throws -> Int

  private let pull: Pull
  private var memory: UnsafeMutableRawBufferPointer
  private var (start, end) = (0, 0)
  private var isOver = false

  init(capacity: Int = 1 << 16, _ pull: @escaping Pull) {
    self.pull = pull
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

  /// Fills `target` and returns the byte count, which is short only at the end of the input.
  func fill(_ target: UnsafeMutableRawBufferPointer) throws -> Int {
    var count = min(target.count, end - start)
    target.copyBytes(from: memory[start..<start + count])
    start += count
    while count < target.count, !isOver {
      let some = try pull(UnsafeMutableRawBufferPointer(rebasing: target[count...]))
      isOver = some == 0
      count += some
    }
    return count
  }

  /// Returns the next `count` bytes without consuming them, or fewer at the end of the input.
  func peek(_ count: Int) throws -> UnsafeRawBufferPointer {
    while end - start < count, try more() {}
    return UnsafeRawBufferPointer(rebasing: memory[start..<min(end, start + count)])
  }

  /// Calls `body` with the next line, or returns nil at the end of the input.
  ///
  /// The line excludes its line feed. The second argument is whether the line had one.
  ///
  /// - Throws: `problem` when the line is longer than the limit.
  func line<Result>(
    limit: Int, problem: AgeProblem, _ body: (UnsafeRawBufferPointer, Bool) throws -> Result
  ) throws -> Result? {
    var seen = 0
    while true {
      if let length = lineFeed(from: seen) {
        let line = UnsafeRawBufferPointer(rebasing: memory[start..<start + length])
        start += length + 1
        return try body(line, true)
      }
      seen = end - start
      guard seen <= limit else { throw problem }
      guard try more() else { break }
    }
    guard seen > 0 else { return nil }
    let line = UnsafeRawBufferPointer(rebasing: memory[start..<end])
    start = end
    return try body(line, false)
  }

  private func lineFeed(from seen: Int) -> Int? {
    guard let base = memory.baseAddress, start + seen < end,
      let found = memchr(base + start + seen, 0x0a, end - start - seen)
    else { return nil }
    return UnsafeRawPointer(found) - UnsafeRawPointer(base) - start
  }

  /// Appends more input to the buffer; returns false at the end of the input.
  private func more() throws -> Bool {
    guard !isOver else { return false }
    if end == memory.count { makeRoom() }
    let count = try pull(UnsafeMutableRawBufferPointer(rebasing: memory[end...]))
    isOver = count == 0
    end += count
    return count > 0
  }

  private func makeRoom() {
    let kept = UnsafeRawBufferPointer(rebasing: memory[start..<end])
    if start > 0, kept.count < memory.count / 2 {
      memory.copyMemory(from: kept)
    } else {
      let larger = UnsafeMutableRawBufferPointer.allocate(
        byteCount: max(memory.count * 2, 64), alignment: 16)
      larger.copyMemory(from: kept)
      memory.deallocate()
      memory = larger
    }
    (start, end) = (0, kept.count)
  }
}
