package import HelixModel
import HelixSpec

/// Writes the YAML of config.yaml and registries.yaml; callers choose how non-secret scalars are quoted.
enum ConfigEncoder {
  typealias Entry = (key: String, value: Node)

  enum Node {
    /// A scalar in YAML's syntax.
    case scalar(String)
    /// Secret text that is escaped when the file is written, with an optional trailing comment.
    case secret(TemplateText, comment: String = "")
    case list([Node])
    case mapping([Entry])
  }

  static func encode(_ entries: [Entry]) -> TemplateText {
    TemplateText(joining: lines(entries, indent: ""))
  }

  private static func lines(_ entries: [Entry], indent: String) -> [TemplateText.Part] {
    entries.flatMap {
      [.literal("\(indent)\($0.key):")] + valueParts($0.value, indent: indent + "  ")
    }
  }

  /// Renders the value after a key or a list dash, including the final newline.
  private static func valueParts(_ node: Node, indent: String) -> [TemplateText.Part] {
    switch node {
    case .scalar(let text): return [.literal(" \(text)\n")]
    case .secret(let text, let comment):
      let line: TemplateText = " \(text.coded(.quotedForYAML) ?? text)\(comment)\n"
      return line.parts
    case .mapping(let entries):
      return [.literal(entries.isEmpty ? " {}\n" : "\n")] + lines(entries, indent: indent)
    case .list(let items):
      let lines: [TemplateText.Part] = items.flatMap {
        [.literal("\(indent)-")] + valueParts($0, indent: indent + "  ")
      }
      return [.literal(items.isEmpty ? " []\n" : "\n")] + lines
    }
  }
}

extension K3sSettings {
  /// The content of config.yaml, with keys sorted and ambiguous values quoted.
  ///
  /// Secrets get a `# secret` comment, so that they are still recognized after they leave the inventory.
  /// `SettingRecords` also hides single-quoted values, because version 0.1 wrote secrets that way. Plain values of
  /// potentially secret keys therefore use double quotes.
  package var rendered: TemplateText {
    encoded { key, word in
      switch word {
      case .secret(let name): .secret("\(secret: name)", comment: " # secret")
      case .text(let text) where K3sFlags[key]?.secrecy != .never && yamlScalar(text) != text:
        .scalar(SecretName.Coding.quotedForYAML.applied(to: text) ?? "")
      case .text, .hidden: .scalar(Self.displayText(word))
      }
    }
  }

  /// The settings as YAML with secret names in place of values; pool digests depend on this exact format.
  package var displayText: String { encoded { .scalar(Self.displayText($1)) }.displayText }

  private static func displayText(_ word: K3sConfigValue.Word) -> String {
    switch word {
    case .text(let text): yamlScalar(text)
    case .secret(let name): "'‹secret \(name.rawValue)›'"
    case .hidden: RedactedText.placeholder
    }
  }

  private func encoded(_ scalar: (String, K3sConfigValue.Word) -> ConfigEncoder.Node)
    -> TemplateText
  {
    ConfigEncoder.encode(
      values.sorted { $0.key < $1.key }.compactMap { key, value -> ConfigEncoder.Entry? in
        let nodes = value.words.map { scalar(key, $0) }
        return value.isList ? (key, .list(nodes)) : nodes.first.map { (key, $0) }
      })
  }
}
