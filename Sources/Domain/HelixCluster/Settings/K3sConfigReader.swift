import HelixModel
import HelixSpec
import HelixYAML

/// Parses a k3s config file printed by config-fact.sh.
///
/// Keys are unique, and each value is a scalar or a list of scalars.
package enum K3sConfigReader {
  /// Returns a file's entries without merging `key+`, or nil if the file has an unsupported structure.
  package static func entries(_ text: String) -> K3sSettings? {
    // Use the manifest parser, because k3s and kubectl both use go-yaml v2 (pkg/configfilearg/parser.go).
    entries(
      try? YAMLReader.readManifests(text, file: "config.yaml").documents, scalar: argumentText)
  }

  /// Parses the entries with Ansible's rules for scalars, as `init` of version 0.1 did.
  package static func legacyEntries(_ text: String) -> K3sSettings? {
    entries(try? YAMLReader.read(text, file: "config.yaml", keepingTimes: true)) { node, _ in
      switch node.value {
      case .text(let text): text
      case .bool(let flag): String(flag)
      case .integer(let number) where node.sourceText?.hasPrefix("0") == true: String(number)
      case .integer, .number, .null: node.sourceText ?? ""
      case .sensitive, .list, .mapping: nil
      }
    }
  }

  private static func entries(
    _ documents: [YAMLNode]?, scalar: (YAMLNode, _ key: String) -> String?
  ) -> K3sSettings? {
    guard let documents, documents.count < 2 else { return nil }
    guard let document = documents.first, document.value != .null else { return K3sSettings() }
    guard let mapping = document.mapping else { return nil }
    var settings = K3sSettings()
    for entry in mapping.entries {
      settings[entry.key] = configValue(entry.value) { scalar($0, entry.key) }
      // Allow any value for an unknown key, which servers skip (k3s pkg/configfilearg/parser.go, `stripInvalidFlags`).
      if settings[entry.key] == nil, K3sFlags[entry.key] != nil { return nil }
    }
    return settings
  }

  private static func configValue(_ node: YAMLNode, scalar: (YAMLNode) -> String?)
    -> K3sConfigValue?
  {
    if node.value == .null, node.sourceText?.isEmpty != false { return .list([]) }
    let elements = node.list ?? [node]
    let words = elements.compactMap(scalar).map { K3sConfigValue.Word(reported: $0) }
    guard words.count == elements.count else { return nil }
    return K3sConfigValue(words: words, isList: node.list != nil)
  }

  /// Converts a YAML scalar to an argument string, as k3s does (pkg/configfilearg, `ToString`).
  private static func argumentText(_ node: YAMLNode, of key: String) -> String? {
    let digits = (node.sourceText ?? "").replacing("_", with: "")
    // Do not normalize a value that may be secret, because the host fingerprints the original text.
    let isVerbatim = SettingCredentials.canBeSecret(key)
    switch node.value {
    case .text(let text): return isVerbatim ? text : text.trimmingWhitespace
    case .integer where isVerbatim, .number where isVerbatim: return node.sourceText
    case .bool(let flag): return String(flag)
    case .null: return ""
    // Restore Go's number type: `readManifests` reads 1e6 as an integer, and a large unsigned integer as a float.
    case .integer(let number):
      return GoNumber.integer(digits) == nil ? GoNumber.formatted(Double(number)) : String(number)
    case .number(let number):
      return GoNumber.unsigned(digits).map { String($0) } ?? GoNumber.formatted(number)
    case .sensitive, .list, .mapping: return nil
    }
  }
}
