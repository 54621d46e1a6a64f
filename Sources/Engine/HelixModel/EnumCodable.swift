/// A coding key for an arbitrary string.
package struct AnyCodingKey: CodingKey, Hashable {
  package let stringValue: String
  package var intValue: Int? { nil }

  package init(stringValue: String) { self.stringValue = stringValue }
  package init?(intValue: Int) { nil }
}

/// An enum that is encoded as an object whose only key is the case name: `{"write": {…}}`.
///
/// Synthesized conformances put payloads under `_0`, which is unsuitable for a documented format.
package protocol EnumCodable: Codable {
  /// Encodes the payload with the case name as its key.
  func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws
  /// Decodes the case with the given name; returns nil if the name is unknown.
  static func decodeCase(
    _ caseName: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Self?
}

extension EnumCodable {
  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: AnyCodingKey.self)
    try encodeCase(into: &container)
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: AnyCodingKey.self)
    guard let caseName = container.allKeys.first, container.allKeys.count == 1,
      let choice = try Self.decodeCase(caseName, from: container)
    else {
      throw DecodingError.dataCorrupted(
        DecodingError.Context(
          codingPath: decoder.codingPath, debugDescription: "unknown enumeration value"))
    }
    self = choice
  }
}

extension KeyedEncodingContainer<AnyCodingKey> {
  /// Encodes a payload with a case name as its key.
  package mutating func encode(_ payload: some Encodable, as caseName: String) throws {
    try encode(payload, forKey: AnyCodingKey(stringValue: caseName))
  }
}

/// A value that is encoded as its `description`.
package protocol StringCodable: LosslessStringConvertible, Codable {
  /// The name of the type in decoding errors, such as `an address`.
  static var displayName: String { get }
}

extension StringCodable {
  package init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    let text = try container.decode(String.self)
    var known: [String: any Sendable]?
    if let key = CodingUserInfoKey.knownValues {
      known = decoder.userInfo[key] as? [String: any Sendable]
    }
    guard let value: Self = (known?[text] as? Self) ?? Self(text) else {
      throw DecodingError.dataCorruptedError(
        in: container, debugDescription: "\"\(text)\" is not \(Self.displayName)")
    }
    self = value
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(description)
  }
}

extension CodingUserInfoKey {
  /// The `userInfo` key for a table that resolves ambiguous strings to `StringCodable` values.
  package static let knownValues: CodingUserInfoKey? = CodingUserInfoKey(rawValue: "known values")
}
