import HelixCluster
package import HelixModel
import HelixSpec

/// The inventory files and secrets generated from a running cluster.
package struct ClusterDescription {
  /// The variable `k3s_config` of one host.
  package struct HostVariable {
    package let host: HostName
    package let keys: [String]
    /// The variable as lines of a YAML file.
    package let text: String
    /// The variable on one line, for messages.
    package let inlineText: String
  }

  package let secrets: [SecretName: SecretValue]
  /// Diagnostics about skipped or changed settings, and about files and workloads that other tools manage.
  package let notes: [Diagnostic]

  private let cluster: RunningCluster
  private let settings: ImportedSettings
  /// The value of `k3s.endpoint`, as YAML.
  private let endpoint: String?
  private let token: SecretName

  /// Describes a cluster; the name of every secret starts with `secretPrefix`.
  package init(_ cluster: RunningCluster, secretPrefix: String = "") {
    let endpoint = cluster.endpoint
    self.cluster = cluster
    self.endpoint =
      cluster.virtualIP.map { "{ address: \(yamlScalar($0)) }" } ?? endpoint.address.map(yamlScalar)
    settings = ImportedSettings(cluster, secretPrefix: secretPrefix)
    token = SecretName("\(secretPrefix)k3s-token")
    secrets = settings.secrets.merging([token: cluster.token]) { _, token in token }
    notes = cluster.notes + settings.notes + endpoint.notes
  }

  /// Returns the text of cluster.yaml, with `playbook` as the path of the default playbook.
  package func clusterFile(named name: String, playbook: String) -> String {
    var lines = [
      "cluster: \(yamlText(name))", "playbook: \(yamlText(playbook))", "k3s:",
      "  version: \(cluster.version)", "  servers: \(hostPattern([cluster.servers]))",
    ]
    if !cluster.agents.isEmpty { lines.append("  agents: \(hostPattern([cluster.agents]))") }
    if let endpoint { lines.append("  endpoint: \(endpoint)") }
    lines.append("  token: \(Self.text(of: .secret(token)))")
    let sections = [
      ("config", settings.clusterWideSettings), ("server-config", settings.servers),
      ("agent-config", settings.agents),
    ]
    for (key, section) in sections where !section.values.isEmpty {
      lines += ["  \(key):"] + Self.yamlLines(of: section).map { "    \($0)" }
    }
    if !cluster.upgradePlans.isEmpty { lines += ["upgrade:", "  strategy: external"] }
    return lines.map { "\($0)\n" }.joined()
  }

  /// A playbook that applies the k3s role to the cluster's nodes only.
  package var playbook: String {
    """
    - hosts: \(hostPattern([cluster.servers, cluster.agents].filter { !$0.isEmpty }))
      become: true
      roles: [\(RoleSpec.k3s.name)]

    """
  }

  /// The per-node settings, in inventory order.
  package var hostVariables: [HostVariable] {
    cluster.nodes.compactMap { node in
      guard let hostSettings = settings.hosts[node.host.name] else { return nil }
      let entries = hostSettings.values.sorted { $0.key < $1.key }
      let inline = entries.map { key, value in
        let words = value.words.map(Self.text).joined(separator: ", ")
        return "\(yamlText(key)): \(value.isList ? "[\(words)]" : words)"
      }
      return HostVariable(
        host: node.host.name, keys: entries.map(\.key),
        text: "k3s_config:\n" + Self.yamlLines(of: hostSettings).map { "  \($0)\n" }.joined(),
        inlineText: "k3s_config: { \(inline.joined(separator: ", ")) }")
    }
  }

  /// Returns a host pattern that matches the given sets of nodes, as a YAML scalar.
  ///
  /// A set is written as a group name if an inventory group matches it exactly, and as host names otherwise.
  private func hostPattern(_ sets: [[RunningNode]]) -> String {
    let inventory = cluster.inventory
    let groups = inventory.groups.filter { $0.name != "all" && $0.name != "ungrouped" }
    // Prefer leaf groups, because a parent group would also match hosts added later to its other child groups.
    let names = (groups.filter(\.children.isEmpty) + groups).map(\.name)
    let terms = sets.flatMap { nodes in
      let members = nodes.map(\.host.name)
      let group = names.first { name in
        inventory.hosts.filter { $0.groups.contains(name) }.map(\.name) == members
      }
      return group.map { [$0] } ?? members.map(\.rawValue)
    }
    // Join with commas, because colons are ambiguous with IPv6 addresses.
    return yamlText(terms.joined(separator: ","))
  }

  private static func yamlLines(of settings: K3sSettings) -> [String] {
    settings.values.sorted { $0.key < $1.key }.flatMap { key, value -> [String] in
      let words = value.words.map(text)
      if words.isEmpty { return ["\(yamlText(key)): []"] }
      return value.isList
        ? ["\(yamlText(key)):"] + words.map { "  - \($0)" }
        : words.map { "\(yamlText(key)): \($0)" }
    }
  }

  private static func text(of word: K3sConfigValue.Word) -> String {
    switch word {
    case .text(let text) where ["{{", "{%", "{#"].contains(where: { text.contains($0) }):
      "!unsafe \(yamlText(text))"
    case .text(let text): yamlScalar(text)
    case .secret(let name): "{ secret: \(yamlText(name.rawValue)) }"
    case .hidden(let fingerprint, _): yamlText(CredentialPatterns.fingerprintPrefix + fingerprint)
    }
  }
}
