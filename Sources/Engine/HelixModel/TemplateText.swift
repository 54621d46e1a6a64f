/// The name of a secret; the value is looked up only where it is written.
package struct SecretName: Hashable, Sendable, Codable, RawRepresentable {
  package let rawValue: String
  package init(rawValue: String) { self.rawValue = rawValue }
  package init(_ name: String) { rawValue = name }

  private static let vaultPrefix = "ansible-vault "

  /// Returns the name of an inline ansible-vault value.
  package static func vaulted(at place: SourceLocation) -> SecretName {
    SecretName("\(vaultPrefix)\(place)")
  }
  /// Returns the name of a file that is entirely encrypted with ansible-vault.
  package static func vaulted(file: String) -> SecretName { SecretName(vaultPrefix + file) }

  /// The mapping of the credentials that were passed with `-e`.
  package static let commandLine = SecretName("--extra-vars")

  package var isFromCommandLine: Bool { rawValue.hasPrefix(Self.commandLine.rawValue) }

  /// Whether the secret is an Ansible variable, which a delegated play can also read.
  package var isVaulted: Bool { rawValue.hasPrefix(Self.vaultPrefix) || isFromCommandLine }

  /// The file that contains this ansible-vault secret; nil for other secrets.
  package var vaultedFile: String? {
    guard rawValue.hasPrefix(Self.vaultPrefix) else { return nil }
    let place = rawValue.dropFirst(Self.vaultPrefix.count)
    if let path = place.firstRange(of: "[\"") { return String(place[..<path.lowerBound]) }
    let parts = place.split(separator: ":", omittingEmptySubsequences: false)
    let hasLineAndColumn = parts.count > 2 && parts.suffix(2).allSatisfy { Int($0) != nil }
    return hasLineAndColumn ? parts.dropLast(2).joined(separator: ":") : String(place)
  }
}

/// The name of an apply-time (learned) value, which is unknown at plan time and is read by a step during apply.
package struct LearnedName: Hashable, Sendable, Codable, RawRepresentable {
  package let rawValue: String
  package init(rawValue: String) { self.rawValue = rawValue }
  package init(_ name: String) { rawValue = name }
}

/// Text with placeholders for secrets and apply-time values, which are resolved only when it is written.
///
/// `"token: \(secret: name)"` stores the name, never the value, so it is safe in plans and logs.
package struct TemplateText: Hashable, Sendable {
  package enum Part: Hashable, Sendable {
    case literal(String)
    case secret(SecretName)
    case learned(LearnedName)
    /// A nested template with a secret, and a filter that is applied to the whole template after it is resolved.
    case coded(TemplateText, SecretName.Coding)
  }

  package private(set) var parts: [Part]

  package init(_ literal: String) {
    parts = literal.isEmpty ? [] : [.literal(literal)]
  }

  package init(parts: [Part]) { self.parts = parts }

  /// Concatenates parts, merging adjacent literals.
  package init(joining parts: some Sequence<Part>) {
    var joined: [Part] = []
    var literal = ""
    func flushPendingLiteral() {
      if !literal.isEmpty { joined.append(.literal(literal)) }
      literal = ""
    }
    for part in parts {
      if case .literal(let text) = part {
        literal += text
      } else {
        flushPendingLiteral()
        joined.append(part)
      }
    }
    flushPendingLiteral()
    self.parts = joined
  }

  /// The literal text; nil if the template has placeholders.
  package var plain: String? {
    var text = ""
    for part in parts {
      guard case .literal(let literal) = part else { return nil }
      text += literal
    }
    return text
  }

  /// The text for display, with each placeholder shown by name in `‹…›`.
  package var displayText: String {
    parts.map { part in
      switch part {
      case .literal(let literal): literal
      case .secret(let name): "‹secret \(name.rawValue)›"
      case .learned(let name): "‹\(name.rawValue), known after apply›"
      case .coded(let text, let coding): "‹\(text.displayText)|\(coding.rawValue)›"
      }
    }.joined()
  }

  package var containsSecret: Bool { !secrets.isEmpty }

  /// The names of the secrets that the template refers to, without appended filters.
  package var secrets: [SecretName] {
    parts.flatMap { part -> [SecretName] in
      switch part {
      case .literal, .learned: []
      case .secret(let name): [name.withoutCodings]
      case .coded(let text, _): text.secrets
      }
    }
  }

  /// Returns this template with `other` appended.
  package func followed(by other: TemplateText) -> TemplateText {
    TemplateText(parts: parts + other.parts)
  }

  /// Returns the template with a filter applied.
  ///
  /// Returns nil if the template is literal text and the filter rejects that text.
  package func coded(_ coding: SecretName.Coding) -> TemplateText? {
    if let plain { return coding.applied(to: plain).map { TemplateText($0) } }
    if parts.count == 1, case .secret(let name) = parts[0] {
      return TemplateText(parts: [.secret(name.coded(coding))])
    }
    return TemplateText(parts: [.coded(self, coding)])
  }
}

extension TemplateText: ExpressibleByStringInterpolation {
  package struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var parts: [Part] = []

    package init(literalCapacity: Int, interpolationCount: Int) {}

    package mutating func appendLiteral(_ literal: String) {
      if !literal.isEmpty { parts.append(.literal(literal)) }
    }

    package mutating func appendInterpolation(_ text: String) { appendLiteral(text) }
    package mutating func appendInterpolation(_ number: Int) { appendLiteral(String(number)) }
    package mutating func appendInterpolation(_ text: TemplateText) { parts += text.parts }
    package mutating func appendInterpolation(secret name: SecretName) {
      parts.append(.secret(name))
    }
    package mutating func appendInterpolation(learned name: LearnedName) {
      parts.append(.learned(name))
    }
  }

  package init(stringLiteral value: String) { self.init(value) }
  package init(stringInterpolation: StringInterpolation) { parts = stringInterpolation.parts }
}

extension TemplateText.Part: EnumCodable {
  private struct Coded: Codable {
    var text: TemplateText
    var coding: SecretName.Coding
  }

  package func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws {
    switch self {
    case .literal(let text): try container.encode(text, as: "literal")
    case .secret(let name): try container.encode(name, as: "secret")
    case .learned(let name): try container.encode(name, as: "learned")
    case .coded(let text, let coding):
      try container.encode(Coded(text: text, coding: coding), as: "coded")
    }
  }

  package static func decodeCase(
    _ caseName: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> TemplateText.Part? {
    switch caseName.stringValue {
    case "literal": return .literal(try container.decode(String.self, forKey: caseName))
    case "secret": return .secret(try container.decode(SecretName.self, forKey: caseName))
    case "learned": return .learned(try container.decode(LearnedName.self, forKey: caseName))
    case "coded":
      let coded = try container.decode(Coded.self, forKey: caseName)
      return .coded(coded.text, coded.coding)
    default: return nil
    }
  }
}

extension TemplateText: Codable {
  package init(from decoder: any Decoder) throws {
    parts = try decoder.singleValueContainer().decode([Part].self)
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(parts)
  }
}
