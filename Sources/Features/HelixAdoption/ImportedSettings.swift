import HelixCluster
import HelixModel
import HelixSpec

/// The settings of a running cluster, divided between cluster.yaml and the variables of its hosts.
struct ImportedSettings {
  private(set) var clusterWideSettings = K3sSettings()
  private(set) var servers = K3sSettings()
  private(set) var agents = K3sSettings()
  /// The host-specific settings of each node that has any.
  private(set) var hosts: [HostName: K3sSettings] = [:]
  /// The credentials that the settings refer to.
  private(set) var secrets: [SecretName: SecretValue] = [:]
  private(set) var notes: [Diagnostic] = []

  private let cluster: RunningCluster
  private let secretPrefix: String

  /// The machine-specific keys, which are stored per host even if a role has only one node.
  private static let machineKeys: Set<String> = [
    "advertise-address", "bind-address", "node-external-dns", "node-external-ip",
    "node-internal-dns", "node-ip", "node-name",
  ]

  init(_ cluster: RunningCluster, secretPrefix: String) {
    self.cluster = cluster
    self.secretPrefix = secretPrefix
    var serverSettings = cluster.servers.map { importableSettings(of: $0) }
    importAgentToken(into: &serverSettings)
    unifySharedSettings(&serverSettings)
    let agentSettings = cluster.agents.map { importableSettings(of: $0) }
    var server = extractSharedSettings(serverSettings, among: cluster.servers)
    // By default, disable every component that any server disables, so that a new server does not install it.
    let disabled = serverSettings.flatMap { $0["disable"]?.items ?? [] }.uniqued()
    if server["disable"] == nil, !disabled.isEmpty { server["disable"] = .list(disabled) }
    let agent = extractSharedSettings(agentSettings, among: cluster.agents)
    let both = Self.commonSettings([server, agent])
    let keys = Set(both.values.keys)
    clusterWideSettings = extractingSecrets(both)
    servers = extractingSecrets(server.without(keys))
    agents = extractingSecrets(agent.without(keys), suffix: "-agents")
  }

  // MARK: - One node

  private mutating func importableSettings(of node: RunningNode) -> K3sSettings {
    var settings = node.settings.settingsToDeclare
    for (key, value) in settings.values.sorted(by: { $0.key < $1.key }) {
      if K3sFlags[key]?.refusal != nil, value == .text("false") {
        settings[key] = nil
      } else if let reason = reasonToOmit(key, on: node) {
        settings[key] = nil
        // A malformed key is not printed, because it may be part of an unquoted credential.
        let subject = Self.isFlagName(key) ? "the setting \"\(key)\"" : "a malformed setting"
        notes.append(
          Diagnostic(
            "\(subject) of \(node.host.name) is not imported", reason: reason,
            remedy: "check whether the plan restarts the node to remove it", at: node.place,
            severity: .warning))
      }
    }
    // Omit an unsupported `data-dir`. `RunningCluster` has verified that the directory is also mounted at the default
    // path.
    if node.state.dataDirectory.problem != nil { settings[K3sDataDirectory.key] = nil }
    correctKubeconfigMode(in: &settings, of: node)
    if settings["node-ip"]?.items == [node.host.connection.address] { settings["node-ip"] = nil }
    if node.name != node.host.name.rawValue.lowercased() {
      settings["node-name"] = .text(node.name)
    }
    return settings
  }

  private static func isFlagName(_ key: String) -> Bool {
    isPlain(key, and: "-_") && key == key.lowercased()
  }

  private func reasonToOmit(_ key: String, on node: RunningNode) -> String? {
    let version = cluster.version
    if key == "with-node-id" { return "node-name keeps the name \(node.name) instead" }
    guard K3sFlags.type(of: key) != nil else {
      return K3sFlags.isNewerThanTable(version) && Self.isFlagName(key)
        ? nil : "it is not a documented flag of k3s"
    }
    let isAgent = node.role == .agent
    if let reason = node.settings.reasonIgnored(key) { return reason }
    return K3sFlags.firstRelease(with: key, after: version, onAgents: isAgent).map {
      "k3s supports it only from \($0)"
    }
  }

  /// Restores the intended octal `write-kubeconfig-mode` if YAML converted it to decimal.
  ///
  /// `NodeSettings` applies the corrected mode at the next restart.
  private mutating func correctKubeconfigMode(in settings: inout K3sSettings, of node: RunningNode)
  {
    let key = "write-kubeconfig-mode"
    guard let decimal = settings[key]?.joinedText, let octal = K3sFlags.mode(convertedTo: decimal)
    else {
      return
    }
    settings[key] = .text(octal)
    notes.append(
      Diagnostic(
        "\(key) of \(node.host.name) is imported as \"\(octal)\" instead of \(decimal)",
        reason: "YAML converts an unquoted \(octal) to \(decimal), which k3s then reads as octal",
        remedy: "check the mode, which takes effect at the next restart", at: node.place,
        severity: .warning))
  }

  // MARK: - Settings that all servers share

  /// Replaces `agent-token-file` with `agent-token`, because a new server would not have the file.
  private func importAgentToken(into servers: inout [K3sSettings]) {
    guard let token = cluster.servers.compactMap(\.files.agentToken).first,
      servers.contains(where: { $0["agent-token"] != nil || $0["agent-token-file"] != nil })
    else { return }
    for index in servers.indices {
      servers[index]["agent-token"] = .text(String(decoding: token.reveal(), as: UTF8.self))
      servers[index]["agent-token-file"] = nil
    }
  }

  /// Gives all servers the same value for each key that must match across servers.
  private mutating func unifySharedSettings(_ servers: inout [K3sSettings]) {
    for key in K3sFlags.names(where: { $0.sharing == .required }) {
      let values = servers.compactMap { $0[key] }
      guard let first = values.first else { continue }
      let differ = Set(servers.map { $0.canonicalValues(key) }).count > 1
      if differ, Set(servers.map { SharedSetting.comparableValue($0[key], of: key) }).count == 1 {
        if key == "disable" { keepDisabledComponents(of: &servers) }
        continue
      }
      let value = differ && key == "disable" ? .list(values.flatMap(\.items).uniqued()) : first
      for index in servers.indices { servers[index][key] = value }
      guard differ else { continue }
      notes.append(
        Diagnostic(
          "the servers have different values for \"\(key)\"",
          reason: "it must be the same on all servers, so the plan restarts those that differ",
          remedy: "check \(key) in k3s.server-config before you apply", severity: .warning))
    }
  }

  /// Keeps a separate `disable` list for each server.
  ///
  /// Merging the lists would restart servers and delete components that are in use.
  private mutating func keepDisabledComponents(of servers: inout [K3sSettings]) {
    for index in servers.indices where servers[index]["disable"] == nil {
      servers[index]["disable"] = .list([])
    }
    notes.append(
      Diagnostic(
        "the servers have different values for \"disable\"",
        reason: "each keeps its list, so a server that starts may install or delete a component",
        remedy:
          "check disable in k3s.server-config, and remove it from the k3s_config of the hosts",
        severity: .warning))
  }

  // MARK: - Shared and per-host settings

  /// Returns the settings that all nodes of a role share, and stores the rest per host.
  private mutating func extractSharedSettings(_ settings: [K3sSettings], among nodes: [RunningNode])
    -> K3sSettings
  {
    let shared = Self.commonSettings(settings).without(nodes.count > 1 ? [] : Self.machineKeys)
    for (node, settings) in zip(nodes, settings) {
      let hostSettings = settings.without(Set(shared.values.keys))
      guard !hostSettings.values.isEmpty else { continue }
      let hidden = extractingSecrets(hostSettings, suffix: "-\(node.name)")
      hosts[node.host.name] = hidden
    }
    return shared
  }

  private static func commonSettings(_ settings: [K3sSettings]) -> K3sSettings {
    guard let first = settings.first else { return K3sSettings() }
    return K3sSettings(
      first.values.filter { key, _ in
        settings.allSatisfy {
          $0[key] != nil && $0.canonicalValues(key) == first.canonicalValues(key)
        }
      })
  }

  /// Moves credentials to `secrets` and replaces them with references named after their keys.
  private mutating func extractingSecrets(_ settings: K3sSettings, suffix: String = "")
    -> K3sSettings
  {
    var settings = settings
    for key in K3sFlags.names(where: { $0.secrecy == .always }) {
      guard let value = settings[key] else { continue }
      let name = SecretName(secretPrefix + key + suffix)
      secrets[name] = SecretValue(value.joinedText)
      settings[key] = K3sConfigValue(words: [.secret(name)], isList: false)
    }
    for (key, value) in settings.values where SettingCredentials.canBeSecret(key) {
      for case (let index, .text(let text)) in value.words.enumerated()
      where SettingCredentials.isCredential(text, of: key) {
        let name = SecretName(secretPrefix + key + (value.isList ? "-\(index + 1)" : "") + suffix)
        secrets[name] = SecretValue(text)
        settings[key]?.words[index] = .secret(name)
      }
    }
    return settings
  }
}
