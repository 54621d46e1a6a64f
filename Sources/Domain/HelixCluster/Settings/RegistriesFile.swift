package import HelixModel
import HelixPlan
import HelixSpec

/// The content of registries.yaml, declared in cluster.yaml and rendered once for all nodes.
package struct RegistriesFile: Sendable, Hashable {
  package let content: TemplateText
  let location: SourceLocation
  /// The leaf keys whose values contain a secret.
  let keysWithSecrets: [String]
  /// The registries that have a mirror.
  package let mirroredRegistries: [String]

  /// Keys whose values must not be plain text in cluster.yaml; every other value is shown in plans.
  private static let secretKeys = ["password", "auth", "identity_token", "identitytoken"]
  private static let topLevelKeys = ["mirrors", "configs", "auths"]

  init(_ declared: Located<Mapping>, _ problems: inout [Diagnostic]) {
    location = declared.location
    mirroredRegistries = declared.value["mirrors"]?.mapping?.entries.map(\.key) ?? []
    for entry in declared.value.entries where !Self.topLevelKeys.contains(entry.key) {
      problems.append(
        Diagnostic(
          "unknown key \"\(entry.key)\" in registries",
          remedy: suggestion(for: entry.key, among: Self.topLevelKeys)
            ?? "use only \(Self.topLevelKeys.joined(separator: ", "))",
          at: entry.keyLocation))
    }
    Self.refusePlainSecrets(YAMLNode(.mapping(declared.value), at: declared.location), &problems)
    let body = ConfigEncoder.encode(Self.entries(declared.value))
    content = TemplateText(joining: [.literal("# \(GeneratedFile.marker)\n")] + body.parts)
    keysWithSecrets = Self.keysWithSecrets(in: declared.value)
  }

  private static func keysWithSecrets(in mapping: Mapping) -> [String] {
    mapping.entries.flatMap { entry -> [String] in
      if entry.value.namedSecret == nil, let inner = entry.value.mapping {
        return keysWithSecrets(in: inner)
      }
      return entry.value.namedSecrets.isEmpty && !entry.value.value.containsSecret
        ? [] : [entry.key]
    }
  }

  private static func refusePlainSecrets(_ node: YAMLNode, _ problems: inout [Diagnostic]) {
    for entry in node.mapping?.entries ?? [] {
      let isPlain = entry.value.mapping == nil && !entry.value.value.containsSecret
      if isPlain, secretKeys.contains(entry.key) {
        problems.append(Diagnostic.plainTextSecret(entry))
      }
      refusePlainSecrets(entry.value, &problems)
    }
    for element in node.list ?? [] { refusePlainSecrets(element, &problems) }
  }
}

// MARK: - As YAML

extension RegistriesFile {
  private static func entries(_ mapping: Mapping) -> [ConfigEncoder.Entry] {
    mapping.entries.map { (scalarText($0.key), encoderNode($0.value)) }
  }

  private static func encoderNode(_ node: YAMLNode) -> ConfigEncoder.Node {
    if let secret = node.namedSecret { return .secret("\(secret: secret)") }
    switch node.value {
    case .null: return .scalar("null")
    case .bool(let flag): return .scalar(String(flag))
    case .integer(let number): return .scalar(node.sourceText ?? String(number))
    case .number(let number): return .scalar(node.sourceText ?? number.description)
    case .text(let text): return .scalar(scalarText(text))
    case .sensitive(let text): return .secret(text)
    case .list(let items): return .list(items.map(encoderNode))
    case .mapping(let mapping): return .mapping(entries(mapping))
    }
  }

  /// Returns a YAML scalar that is read back as a string.
  ///
  /// Text that begins with a letter is plain or single-quoted, and other text is double-quoted. Changing this spelling
  /// would needlessly restart k3s on every node.
  private static func scalarText(_ text: String) -> String {
    let hasPlainStart = text.first.map { $0.isLetter || $0 == "/" } ?? false
    if !isPrintable(text) || hasPlainStart && !["true", "false"].contains(text) {
      return yamlText(text)
    }
    return JSONText.write(.text(text))
  }
}
