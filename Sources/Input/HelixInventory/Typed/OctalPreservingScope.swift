internal import HelixModel
internal import HelixTemplates

/// A variable scope that exposes octal integers as their original text, such as `0640` instead of 416.
///
/// Templates normally render numbers in decimal, but k3s parses file modes as octal
/// (`strconv.ParseInt(…, 8, 0)` in its pkg/server/server.go).
struct OctalPreservingScope: VariableScope {
  private let base: any VariableScope

  init(_ base: any VariableScope) { self.base = base }

  var identity: String { base.identity }
  var memberNames: [String] { base.memberNames }
  var undecryptedFile: String? { base.undecryptedFile }

  func member(_ name: String) -> Member? {
    switch base.member(name) {
    case .unrendered(let node)?: .unrendered(Self.withOctalText(node))
    case .scope(let inner)?: .scope(OctalPreservingScope(inner))
    case let other: other
    }
  }

  private static func withOctalText(_ node: YAMLNode) -> YAMLNode {
    var result = node
    switch node.value {
    // Values below 8 are the same in octal and decimal.
    case .integer(let number) where number > 7:
      guard let written = node.sourceText, written.hasPrefix("0"), Int(written, radix: 8) == number
      else { break }
      result = YAMLNode(.text(written), at: node.location)
    case .list(let elements): result.value = .list(elements.map(withOctalText))
    case .mapping(let mapping):
      result.value = .mapping(mapping.mapValues { withOctalText($0.value) })
    default: break
    }
    return result
  }
}

extension YAMLNode {
  /// Restores octal notation using `other`, the result of rendering the same template in an `OctalPreservingScope`.
  ///
  /// Types and arithmetic results still come from the normal rendering.
  func withOctalDigits(from other: YAMLNode?) -> YAMLNode {
    var result = self
    switch (value, other?.value) {
    case (.text, .text(let text)?): result.value = .text(text)
    case (.integer(let number), .text(let text)?) where Int(text, radix: 8) == number:
      result.sourceText = text
    case (.list(let own), .list(let others)?) where own.count == others.count:
      result.value = .list(zip(own, others).map { $0.withOctalDigits(from: $1) })
    case (.mapping(let own), .mapping(let others)?):
      result.value = .mapping(own.mapValues { $0.value.withOctalDigits(from: others[$0.key]) })
    default: break
    }
    return result
  }
}
