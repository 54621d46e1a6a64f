/// RFC 4648 base64.
package enum Base64 {
  private static let alphabet = Array(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

  private static let valuesByCharacter: [UInt8] = {
    var values = [UInt8](repeating: 255, count: 256)
    for (value, byte) in alphabet.enumerated() { values[Int(byte)] = UInt8(value) }
    return values
  }()

  package static func encode(_ bytes: [UInt8], isPadded: Bool = true) -> String {
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count * 4 / 3 + 4)
    bytes.withUnsafeBytes { append($0, to: &text, isPadded: isPadded) }
    return String(decoding: text, as: UTF8.self)
  }

  package static func append(
    _ bytes: UnsafeRawBufferPointer, to text: inout [UInt8], isPadded: Bool
  ) {
    var position = 0
    alphabet.withUnsafeBufferPointer { letters in
      while position + 3 <= bytes.count {
        let word =
          Int(bytes[position]) << 16 | Int(bytes[position + 1]) << 8 | Int(bytes[position + 2])
        text.append(letters[word >> 18])
        text.append(letters[word >> 12 & 63])
        text.append(letters[word >> 6 & 63])
        text.append(letters[word & 63])
        position += 3
      }
      switch bytes.count - position {
      case 1:
        let word = Int(bytes[position]) << 4
        text += [letters[word >> 6], letters[word & 63]] + (isPadded ? [0x3d, 0x3d] : [])
      case 2:
        let word = Int(bytes[position]) << 10 | Int(bytes[position + 1]) << 2
        text += [letters[word >> 12], letters[word >> 6 & 63], letters[word & 63]]
        if isPadded { text.append(0x3d) }
      default: break
      }
    }
  }

  /// Decodes text without whitespace; returns nil if it is not canonical base64.
  package static func decode(_ text: some StringProtocol, isPadded: Bool = true) -> [UInt8]? {
    var text = String(text)
    return text.withUTF8 { decode(UnsafeRawBufferPointer($0), isPadded: isPadded) }
  }

  package static func decode(_ text: UnsafeRawBufferPointer, isPadded: Bool = true) -> [UInt8]? {
    var decoded: Int?
    let bytes = [UInt8](unsafeUninitializedCapacity: text.count) { memory, count in
      decoded = decode(text, isPadded: isPadded, into: UnsafeMutableRawBufferPointer(memory))
      count = decoded ?? 0
    }
    return decoded.map { _ in bytes }
  }

  /// Decodes into a buffer with room for three bytes per four characters, and returns the number of bytes written.
  package static func decode(
    _ text: UnsafeRawBufferPointer, isPadded: Bool = true,
    into memory: UnsafeMutableRawBufferPointer
  ) -> Int? {
    guard text.count % 4 == 0 || !isPadded else { return nil }
    let padding = isPadded ? text.suffix(2).reversed().prefix { $0 == 0x3d }.count : 0
    let end = text.count - padding
    guard end % 4 != 1 else { return nil }
    var (position, count) = (0, 0)
    // OR all decoded values to detect an invalid character, which maps to 255, without branching in the loop.
    var combinedBits: UInt8 = 0
    return valuesByCharacter.withUnsafeBufferPointer { values in
      func value(_ offset: Int) -> Int {
        let value = values[Int(text[position + offset])]
        combinedBits |= value
        return Int(value)
      }
      while position + 4 <= end {
        let word = value(0) << 18 | value(1) << 12 | value(2) << 6 | value(3)
        memory[count] = UInt8(truncatingIfNeeded: word >> 16)
        memory[count + 1] = UInt8(truncatingIfNeeded: word >> 8)
        memory[count + 2] = UInt8(truncatingIfNeeded: word)
        (position, count) = (position + 4, count + 3)
      }
      // The unused bits of the last character must be zero.
      var unusedBits = 0
      switch end - position {
      case 2:
        let word = value(0) << 6 | value(1)
        memory[count] = UInt8(truncatingIfNeeded: word >> 4)
        (count, unusedBits) = (count + 1, word & 15)
      case 3:
        let word = value(0) << 12 | value(1) << 6 | value(2)
        memory[count] = UInt8(truncatingIfNeeded: word >> 10)
        memory[count + 1] = UInt8(truncatingIfNeeded: word >> 2)
        (count, unusedBits) = (count + 2, word & 3)
      default: break
      }
      return combinedBits < 64 && unusedBits == 0 ? count : nil
    }
  }
}
