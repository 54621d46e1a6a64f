internal import Crypto
internal import HelixAge

/// The key that encrypts a file's values.
///
/// The key is wiped from memory on deallocation.
package struct DataKey: Sendable {
  static let length = 32

  let key: SymmetricKey

  /// Copies the key and wipes `bytes`; returns nil unless the length is 32.
  package init?(wiping bytes: inout [UInt8]) {
    defer { bytes.wipe() }
    guard bytes.count == Self.length else { return nil }
    key = SymmetricKey(data: bytes)
  }

  init(random: inout some RandomNumberGenerator) {
    var bytes = random.bytes(Self.length)
    key = SymmetricKey(data: bytes)
    bytes.wipe()
  }

  /// Calls `body` with a copy of the key, then wipes the copy.
  func withBytes<Result, Problem: Error>(
    _ body: ([UInt8]) throws(Problem) -> Result
  ) throws(Problem) -> Result {
    var bytes = key.withUnsafeBytes { Array($0) }
    defer { bytes.wipe() }
    return try body(bytes)
  }
}

extension DataKey: CustomStringConvertible, CustomReflectable {
  package var description: String { "‹data key›" }
  package var customMirror: Mirror { Mirror(self, children: []) }
}

extension [UInt8] {
  /// Zeroes the bytes in a way that the optimizer cannot remove.
  mutating func wipe() {
    withUnsafeMutableBytes { AgeSecret.wipe($0) }
  }
}

extension RandomNumberGenerator {
  mutating func bytes(_ count: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(count + 7)
    while bytes.count < count {
      withUnsafeBytes(of: next() as UInt64) { bytes.append(contentsOf: $0) }
    }
    bytes.removeLast(bytes.count - count)
    return bytes
  }
}
