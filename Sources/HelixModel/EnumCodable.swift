/// A coding key that is any word.
package struct AnyCodingKey: CodingKey, Hashable {
  package let stringValue: String
  package var intValue: Int? { nil }

  package init(stringValue: String) { self.stringValue = stringValue }
  package init?(intValue: Int) { nil }
}

/// A choice that is coded as an object with one key, the case's word: `{"write": {…}}`.
///
/// The compiler's own form puts payloads under `_0`, which is no name to document.
package protocol EnumCodable: Codable {
  /// Encodes the payload of the case under its word.
  func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws
  /// The case with a word; nil when there is none.
  static func decodeCase(
    _ word: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Self?
}

extension EnumCodable {
  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: AnyCodingKey.self)
    try encodeCase(into: &container)
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: AnyCodingKey.self)
    guard let word = container.allKeys.first, container.allKeys.count == 1,
      let choice = try Self.decodeCase(word, from: container)
    else {
      throw DecodingError.dataCorrupted(
        DecodingError.Context(
          codingPath: decoder.codingPath, debugDescription: "unknown enumeration value"))
    }
    self = choice
  }
}

extension KeyedEncodingContainer<AnyCodingKey> {
  /// Encodes a payload under a case's word.
  package mutating func encode(_ payload: some Encodable, as word: String) throws {
    try encode(payload, forKey: AnyCodingKey(stringValue: word))
  }
}

/// A value that is coded as the text it is written as.
package protocol StringCodable: LosslessStringConvertible, Codable {
  /// What such a text should have been, for people: `an address`.
  static var noun: String { get }
}

extension StringCodable {
  package init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    let text = try container.decode(String.self)
    guard let value = Self(text) else {
      throw DecodingError.dataCorruptedError(
        in: container, debugDescription: "\"\(text)\" is not \(Self.noun)")
    }
    self = value
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(description)
  }
}
