import HelixCluster
import HelixModel
import HelixSpec

/// Copies the `vars` of a group from the primary site's hosts files to the hosts file of a target.
///
/// Nothing is decrypted or rendered. The output of a dynamic inventory is not copied, because it may contain secrets.
struct InheritedVariables {
  private static let siteVariables = [
    "helix_cluster", "helix_place", "helix_provider_id", "helix_target", "host_key", "transport",
  ]

  let hostsFiles: [String]

  /// Returns one single-line `name: value` entry for each variable that the target inherits.
  func entries(of group: HelixSpec.Group) -> [String] {
    let priority: [String] =
      group.priority == 1 ? [] : ["ansible_group_priority: \(group.priority)"]
    let copied = candidates(in: group).filter { !Self.hasPlainCredential($0.value, named: $0.key) }
    return priority + copied.map(Self.entryText)
  }

  /// Returns the names of the variables that are omitted because they appear to contain a plaintext credential.
  func credentials(in group: HelixSpec.Group) -> [String] {
    candidates(in: group).filter { Self.hasPlainCredential($0.value, named: $0.key) }.map(\.key)
  }

  private func candidates(in group: HelixSpec.Group) -> [Mapping.Entry] {
    group.variables.entries.filter { (entry: Mapping.Entry) -> Bool in
      hostsFiles.contains(entry.keyLocation.file) && !entry.key.hasPrefix("ansible_")
        && !Self.siteVariables.contains(entry.key)
    }
  }

  private static func hasPlainCredential(_ node: YAMLNode, named key: String) -> Bool {
    switch node.value {
    case .null, .bool, .sensitive: return false
    case .list(let items): return items.contains { hasPlainCredential($0, named: key) }
    case .mapping(let mapping):
      guard node.namedSecret == nil else { return false }
      let isCollection = CredentialPatterns.isCredentialCollection(key)
      return mapping.entries.contains {
        hasPlainCredential($0.value, named: isCollection ? key : $0.key)
      }
    case .text(let text) where text.hasPrefix("{{") && node.sourceText == nil: return false
    case .text, .integer, .number:
      var found = LiteralCredentials()
      found.add(node.scalarText ?? "", named: key)
      return !found.values.isEmpty || CredentialPatterns.isCredentialCollection(key)
    }
  }

  private static func entryText(_ entry: Mapping.Entry) -> String {
    "\(entry.nonStringKey == nil ? yamlText(entry.key) : entry.key): \(valueText(entry.value))"
  }

  private static func valueText(_ node: YAMLNode) -> String {
    let source: String = node.sourceText ?? ""
    // Keep the spelling of a file mode such as 0644, and of a version such as 1.30.
    let isDigits =
      !source.isEmpty && source.allSatisfy { "0123456789.".unicodeScalars.contains($0) }
    switch node.value {
    case .null: return "null"
    case .bool(let flag): return "\(flag)"
    case .integer(let number): return isDigits ? source : "\(number)"
    case .number(let number): return isDigits ? source : "\(number)"
    case .text(let text):
      return source.contains("{") && source != text ? "!unsafe \(yamlText(source))" : yamlText(text)
    case .sensitive: return "!vault \(yamlText(source))"
    case .list(let items): return "[\(items.map(valueText).joined(separator: ", "))]"
    case .mapping(let mapping):
      return "{ \(mapping.entries.map(entryText).joined(separator: ", ")) }"
    }
  }
}
