package import HelixModel
import HelixPlan

/// The registries.yaml that cluster.yaml declares, rendered once for all nodes.
package struct RegistriesFile: Sendable, Hashable {
  package let content: TemplateText
  let location: SourceLocation

  /// Keys whose values must not be plain text in cluster.yaml; every other value is shown in plans.
  private static let secretKeys = ["password", "auth", "identity_token", "identitytoken"]
  private static let topKeys = ["mirrors", "configs", "auths"]

  init(_ declared: Located<Mapping>, _ problems: inout [Diagnostic]) {
    location = declared.location
    for entry in declared.value.entries where !Self.topKeys.contains(entry.key) {
      problems.append(
        Diagnostic(
          "unknown key \"\(entry.key)\" in registries",
          remedy: suggestion(for: entry.key, among: Self.topKeys)
            ?? "use only \(Self.topKeys.joined(separator: ", "))",
          at: entry.keyLocation))
    }
    Self.refusePlainSecrets(YAMLNode(.mapping(declared.value), at: declared.location), &problems)
    var parts: [TemplateText.Part] = [.literal("# \(GeneratedFile.mark)\n")]
    Self.write(declared.value, indent: "", into: &parts)
    content = TemplateText(joining: parts)
  }

  private static func refusePlainSecrets(_ node: YAMLNode, _ problems: inout [Diagnostic]) {
    for entry in node.mapping?.entries ?? [] {
      let isPlain = entry.value.mapping == nil && !entry.value.value.holdsSecret
      if isPlain, secretKeys.contains(entry.key) {
        problems.append(ConfigRules.plainTextSecret(entry))
      }
      refusePlainSecrets(entry.value, &problems)
    }
    for element in node.list ?? [] { refusePlainSecrets(element, &problems) }
  }
}

// MARK: - As YAML

extension RegistriesFile {
  private static func write(
    _ mapping: Mapping, indent: String, into parts: inout [TemplateText.Part]
  ) {
    for entry in mapping.entries {
      parts.append(.literal("\(indent)\(scalar(entry.key)):"))
      write(entry.value, indent: indent, into: &parts)
    }
  }

  /// Writes the value that follows a key or a dash, including its final newline.
  private static func write(
    _ node: YAMLNode, indent: String, into parts: inout [TemplateText.Part]
  ) {
    if let word = word(node) {
      parts += [.literal(" ")] + word + [.literal("\n")]
    } else if let mapping = node.mapping {
      parts.append(.literal(mapping.isEmpty ? " {}\n" : "\n"))
      write(mapping, indent: indent + "  ", into: &parts)
    } else if let list = node.list {
      parts.append(.literal(list.isEmpty ? " []\n" : "\n"))
      for element in list {
        parts.append(.literal("\(indent)  -"))
        write(element, indent: indent + "  ", into: &parts)
      }
    }
  }

  private static func word(_ node: YAMLNode) -> [TemplateText.Part]? {
    if let secret = node.namedSecret { return quoted("\(secret: secret)") }
    switch node.value {
    case .null: return [.literal("null")]
    case .bool(let flag): return [.literal(flag ? "true" : "false")]
    case .integer(let number): return [.literal(node.written ?? String(number))]
    case .number(let number): return [.literal(node.written ?? number.description)]
    case .text(let text): return [.literal(scalar(text))]
    case .sensitive(let text): return quoted(text)
    case .list, .mapping: return nil
    }
  }

  private static func quoted(_ text: TemplateText) -> [TemplateText.Part] {
    text.coded(.quotedForYAML)?.parts ?? []
  }

  /// Returns a YAML scalar that is read back as a string.
  ///
  /// Text that begins with a letter is plain or single-quoted, and other text is double-quoted. Changing this spelling
  /// would needlessly restart k3s on every node.
  private static func scalar(_ text: String) -> String {
    let reads = text.first.map { $0.isLetter || $0 == "/" } ?? false
    if !isPrintable(text) || reads && !["true", "false"].contains(text) { return yamlText(text) }
    return JSONText.write(.text(text))
  }
}
