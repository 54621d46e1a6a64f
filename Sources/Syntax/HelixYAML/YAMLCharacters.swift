/// Validates the characters of YAML input.
package enum YAMLCharacters {
  /// Rejects invalid UTF-8 and control characters, as go-yaml does.
  static func check(_ bytes: [UInt8]) throws(ParseError) {
    if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
      throw ParseError("the file is encoded as UTF-16; save it as UTF-8", at: 0)
    }
    let fault = bytes.withUnsafeBufferPointer { text -> ParseError? in
      var index = 0
      while index < text.count {
        let byte = text[index]
        if byte >= 0x20 && byte < 0x7F || byte == 0x0A || byte == 0x0D || byte == 0x09 {
          index += 1
          continue
        }
        guard byte >= 0x80, let scalar = UTF8.firstScalar(of: text[index...]) else {
          return byte < 0x80
            ? ParseError(.controlCharacter, at: index)
            : ParseError("the file is not valid UTF-8", at: index)
        }
        guard isAllowed(scalar.value) else {
          return ParseError(.controlCharacter, at: index)
        }
        index += scalar.utf8.count
      }
      return nil
    }
    if let fault { throw fault }
  }

  /// Returns whether YAML allows a character without escaping.
  package static func isAllowed(_ scalar: UInt32) -> Bool {
    switch scalar {
    case 0x09, 0x0A, 0x0D, 0x20...0x7E, 0x85, 0xA0...0xD7FF, 0xE000...0xFFFD,
      0x10000...0x10FFFF:
      true
    default: false
    }
  }
}

extension UTF8 {
  /// Returns the first scalar of some bytes, or nil if they do not start with valid UTF-8.
  static func firstScalar(of bytes: some Sequence<UInt8>) -> Unicode.Scalar? {
    var (parser, iterator) = (ForwardParser(), bytes.makeIterator())
    guard case .valid(let encoded) = parser.parseScalar(from: &iterator) else { return nil }
    return decode(encoded)
  }

  package static func isValid(_ bytes: [UInt8]) -> Bool {
    String(validating: bytes, as: UTF8.self) != nil
  }
}
