/// Decodes the SSH protocol's basic data types; each method returns nil if the input is truncated.
struct WireReader {
  private var rest: ArraySlice<UInt8>

  init(_ bytes: some Collection<UInt8>) { rest = ArraySlice(bytes) }

  var isAtEnd: Bool { rest.isEmpty }

  mutating func readByte() -> UInt8? { rest.popFirst() }

  mutating func readBytes(_ count: Int) -> [UInt8]? {
    guard count >= 0, rest.count >= count else { return nil }
    defer { rest = rest.dropFirst(count) }
    return Array(rest.prefix(count))
  }

  mutating func readUInt32() -> Int? {
    readBytes(4).map { $0.reduce(0) { $0 << 8 | Int($1) } }
  }

  /// Reads a length-prefixed byte string.
  mutating func readByteString() -> [UInt8]? {
    guard let count = readUInt32() else { return nil }
    return readBytes(count)
  }

  mutating func readUTF8String() -> String? {
    readByteString().map { String(decoding: $0, as: UTF8.self) }
  }

  /// Reads a comma-separated name list.
  mutating func readNameList() -> [String]? {
    readUTF8String().map { $0.split(separator: ",").map(String.init) }
  }
}

extension [UInt8] {
  /// Appends a big-endian 32-bit integer.
  mutating func appendUInt32(_ number: Int) {
    for shift in [24, 16, 8, 0] { append(UInt8(truncatingIfNeeded: number >> shift)) }
  }

  /// Appends a length-prefixed byte string.
  mutating func appendString(_ bytes: some Collection<UInt8>) {
    appendUInt32(bytes.count)
    append(contentsOf: bytes)
  }
}
