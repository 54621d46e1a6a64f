private import CLibSSH2

/// A buffer for key material that is wiped on deallocation.
// @unchecked: the buffer is written only in init, before it is shared.
final class SecretBuffer: @unchecked Sendable {
  private let memory: UnsafeMutableRawBufferPointer
  private(set) var count: Int

  /// Allocates a buffer and calls `fill`, which returns the number of bytes written, or nil on failure.
  init?(capacity: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Int?) {
    memory = .allocate(byteCount: max(1, capacity), alignment: 16)
    count = 0
    guard let count = fill(UnsafeMutableRawBufferPointer(rebasing: memory[..<capacity])) else {
      return nil
    }
    self.count = count
  }

  deinit {
    OPENSSL_cleanse(memory.baseAddress, memory.count)
    memory.deallocate()
  }

  func withBytes<Result>(_ body: (UnsafeRawBufferPointer) throws -> Result) rethrows -> Result {
    try body(UnsafeRawBufferPointer(rebasing: memory[..<count]))
  }
}

extension SecretBuffer: CustomStringConvertible, CustomReflectable {
  var description: String { "‹\(count) secret bytes›" }
  var customMirror: Mirror { Mirror(self, children: []) }
}

/// Reads the SSH protocol's strings in place, so that no copy of a secret is left behind.
struct SecretReader {
  private var rest: UnsafeRawBufferPointer.SubSequence

  init(_ bytes: UnsafeRawBufferPointer) { rest = bytes[...] }

  var remaining: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: rest) }

  mutating func readBytes(_ count: Int) -> UnsafeRawBufferPointer? {
    guard count >= 0, rest.count >= count else { return nil }
    defer { rest = rest.dropFirst(count) }
    return UnsafeRawBufferPointer(rebasing: rest.prefix(count))
  }

  mutating func readUInt32() -> Int? { readBytes(4).map { $0.reduce(0) { $0 << 8 | Int($1) } } }

  mutating func readByteString() -> UnsafeRawBufferPointer? {
    readUInt32().flatMap { readBytes($0) }
  }

  mutating func readUTF8String() -> String? {
    readByteString().map { String(decoding: $0, as: UTF8.self) }
  }
}
