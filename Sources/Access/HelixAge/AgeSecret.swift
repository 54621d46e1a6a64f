private import Glibc

// @unchecked: the buffer is written only during initialization, before the instance is shared.
/// A buffer for key material.
///
/// The contents are wiped on deallocation, and never appear in descriptions or reflection.
package final class AgeSecret: @unchecked Sendable {
  private let memory: UnsafeMutableRawBufferPointer

  package init(_ bytes: UnsafeRawBufferPointer) {
    memory = .allocate(byteCount: bytes.count, alignment: 16)
    memory.copyMemory(from: bytes)
  }

  package convenience init(_ bytes: [UInt8]) {
    self.init(count: bytes.count) { memory in memory.copyBytes(from: bytes) }
  }

  /// Allocates `count` bytes and initializes them with `fill`.
  init(count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
    memory = .allocate(byteCount: count, alignment: 16)
    memory.initializeMemory(as: UInt8.self, repeating: 0)
    fill(memory)
  }

  deinit {
    Self.wipe(memory)
    memory.deallocate()
  }

  package var count: Int { memory.count }

  /// Calls `body` with the bytes; the pointer must not escape.
  package func withBytes<Result>(_ body: (UnsafeRawBufferPointer) throws -> Result) rethrows
    -> Result
  {
    try body(UnsafeRawBufferPointer(memory))
  }

  /// Zeroes memory in a way that the optimizer cannot remove.
  package static func wipe(_ memory: UnsafeMutableRawBufferPointer) {
    guard let start = memory.baseAddress else { return }
    explicit_bzero(start, memory.count)
  }

  /// Copies `bytes` into a new secret and wipes the original.
  static func copyingAndWiping(_ bytes: inout [UInt8]) -> AgeSecret {
    let secret = AgeSecret(bytes)
    bytes.withUnsafeMutableBytes { wipe($0) }
    return secret
  }
}

extension AgeSecret: CustomStringConvertible, CustomReflectable {
  package var description: String { "‹\(count) secret bytes›" }
  package var customMirror: Mirror { Mirror(self, children: []) }
}
