import HelixModel
import HelixSpec
import HelixYAML

/// Decodes a config file as config-fact.sh reports it: unique keys with a scalar or a list of scalars.
package enum K3sConfigReader {
  /// Returns the entries of a file as they are written, including `key+`; nil if it has any other structure.
  package static func entries(_ text: String) -> K3sSettings? {
    // Like kubectl, k3s parses with go-yaml v2 (pkg/configfilearg/parser.go).
    entries(try? YAMLReader.readManifests(text, file: "config.yaml").documents, scalar: argument)
  }

  /// Returns the entries as `init` of earlier versions imported them, with Ansible's rules for scalars.
  package static func legacyEntries(_ text: String) -> K3sSettings? {
    entries(try? YAMLReader.read(text, file: "config.yaml", keepingTimes: true)) { node, _ in
      switch node.value {
      case .text(let text): text
      case .bool(let flag): String(flag)
      case .integer(let number) where node.written?.hasPrefix("0") == true: String(number)
      case .integer, .number, .null: node.written ?? ""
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
      settings[entry.key] = value(entry.value) { scalar($0, entry.key) }
      // A server skips unknown keys, whatever their values (k3s pkg/configfilearg/parser.go, `stripInvalidFlags`).
      if settings[entry.key] == nil, K3sFlags[entry.key] != nil { return nil }
    }
    return settings
  }

  private static func value(_ node: YAMLNode, scalar: (YAMLNode) -> String?) -> K3sConfigValue? {
    if node.value == .null, node.written?.isEmpty != false { return .list([]) }
    let elements = node.list ?? [node]
    let words = elements.compactMap(scalar).map { K3sConfigValue.Word(reported: $0) }
    guard words.count == elements.count else { return nil }
    return K3sConfigValue(words: words, isList: node.list != nil)
  }

  /// Returns the argument to which k3s converts a scalar (pkg/configfilearg, `ToString`).
  private static func argument(_ node: YAMLNode, of key: String) -> String? {
    let digits = (node.written ?? "").replacing("_", with: "")
    // A possible secret keeps its blanks and digits, because the host computes its fingerprint as written.
    let isVerbatim = SettingCredentials.canBeSecret(key)
    switch node.value {
    case .text(let text): return isVerbatim ? text : text.trimmingWhitespace
    case .integer where isVerbatim, .number where isVerbatim: return node.written
    case .bool(let flag): return String(flag)
    case .null: return ""
    // `readManifests` converts a float such as 1e6 to an integer, and an unsigned integer to a float.
    case .integer(let number):
      return GoNumber.integer(digits) == nil ? GoNumber.formatted(Double(number)) : String(number)
    case .number(let number):
      return GoNumber.unsigned(digits).map { String($0) } ?? GoNumber.formatted(number)
    case .sensitive, .list, .mapping: return nil
    }
  }
}
