internal import HelixModel

/// An encrypted value in SOPS format: `ENC[AES256_GCM,data:…,iv:…,tag:…,type:…]`.
package struct CipherText: Hashable, Sendable {
  package var data: [UInt8]
  package var iv: [UInt8]
  package var tag: [UInt8]
  package var type: String

  init(data: [UInt8], iv: [UInt8], tag: [UInt8], type: String) {
    self.data = data
    self.iv = iv
    self.tag = tag
    self.type = type
  }

  /// Parses a ciphertext, ignoring any text after the closing bracket as SOPS does.
  package init?(_ text: [UInt8]) {
    guard Self.hasCiphertextPrefix(text) else { return nil }
    var rest = text.dropFirst(Self.ciphertextPrefix.count)
    rest = rest.prefix { $0 != UInt8(ascii: "\n") }
    guard let end = rest.lastIndex(of: UInt8(ascii: "]")) else { return nil }
    rest = rest[..<end]
    var fields: [ArraySlice<UInt8>] = []
    for mark in [",iv:", ",tag:", ",type:"] {
      guard let index = rest.firstOffset(of: Array(mark.utf8)) else { return nil }
      fields.append(rest[..<index])
      rest = rest[(index + mark.utf8.count)...]
    }
    fields.append(rest)
    guard fields.allSatisfy({ !$0.isEmpty }), let data = Self.decoded(fields[0]),
      let iv = Self.decoded(fields[1]), let tag = Self.decoded(fields[2])
    else { return nil }
    self.init(data: data, iv: iv, tag: tag, type: String(decoding: rest, as: UTF8.self))
  }

  private static func decoded(_ field: ArraySlice<UInt8>) -> [UInt8]? {
    Base64.decode(String(decoding: field, as: UTF8.self))
  }

  /// Whether `text` starts with the ciphertext prefix.
  package static func hasCiphertextPrefix(_ text: [UInt8]) -> Bool {
    text.starts(with: ciphertextPrefix)
  }

  private static let ciphertextPrefix = Array("ENC[AES256_GCM,data:".utf8)

  package var text: String {
    "ENC[AES256_GCM,data:\(Base64.encode(data)),iv:\(Base64.encode(iv)),tag:\(Base64.encode(tag)),"
      + "type:\(type)]"
  }
}

extension ArraySlice<UInt8> {
  /// Returns the index of the first occurrence of a byte sequence.
  func firstOffset(of mark: [UInt8]) -> Int? {
    guard let first = mark.first else { return startIndex }
    var index = startIndex
    while let next = self[index...].firstIndex(of: first) {
      if self[next...].starts(with: mark) { return next }
      index = next + 1
    }
    return nil
  }
}
