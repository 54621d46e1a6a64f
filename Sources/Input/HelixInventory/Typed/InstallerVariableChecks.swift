internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Finds variables that configure other k3s installers and have no effect in helix-infra.
struct InstallerVariableChecks {
  /// Each helix-infra setting, with the equivalent variables of other installers.
  ///
  /// Sources: inventory-sample.yml of k3s-io/k3s-ansible, inventory/sample/group_vars/all.yml of
  /// timothystewart6/k3s-ansible, and README.md of PyratLabs/ansible-role-k3s.
  private static let variablesByClusterKey: [(key: String, variables: [String])] = [
    ("k3s.version", ["k3s_version", "k3s_release_version"]),
    ("k3s.endpoint", ["api_endpoint", "apiserver_endpoint", "k3s_registration_address"]),
    ("k3s.token", ["token", "k3s_token"]),
    ("k3s.config", ["extra_args", "flannel_iface"]),
    (
      "k3s.server-config",
      [
        "extra_server_args", "server_config_yaml", "k3s_server_location", "cluster_cidr",
        "k3s_master_taint", "k3s_server", "k3s_server_config_yaml_d_files",
      ]
    ),
    (
      "k3s.agent-config",
      ["extra_agent_args", "agent_config_yaml", "k3s_agent", "k3s_agent_config_yaml_d_files"]
    ),
    ("k3s_config", ["k3s_node_ip"]),
    ("k3s.registries", ["registries_config_yaml", "custom_registries", "k3s_registries"]),
    ("k3s.artifacts", ["airgap_dir", "k3s_airgap"]),
    (
      "manifests",
      ["extra_manifests", "k3s_server_manifests_urls", "k3s_server_manifests_templates"]
    ),
  ]

  /// Generic variable names, which are reported only if an installer-specific variable is also set.
  private static let genericVariableNames: Set<String> = ["token", "extra_args"]

  /// Maps installer variables to the k3s flags that they set.
  private static let flagsByVariable = [
    "flannel_iface": "flannel-iface", "cluster_cidr": "cluster-cidr", "k3s_node_ip": "node-ip",
    "k3s_server_location": "data-dir",
  ]

  private let k3s: K3sSpec
  private let variables: SharedVariables
  private let renderer = Renderer()

  init(_ k3s: K3sSpec, _ variables: SharedVariables) {
    self.k3s = k3s
    self.variables = variables
  }

  /// Returns a single warning that lists the ignored variables.
  ///
  /// The variables in `used` are excluded, because a template reads them. The warning has no source location,
  /// because the quoted line could contain a token.
  func warning(used: Set<String>) -> Diagnostic? {
    let nodes = (k3s.servers + k3s.agents).compactMap { variables.hosts[$0.rawValue] }
    var ignored: [Mapping.Entry] = []
    var advice: [String] = []
    for (key, names) in Self.variablesByClusterKey {
      let entries = names.filter { !used.contains($0) }.compactMap { name in
        nodes.first { isIgnored(name, replacedBy: key, on: $0) }?.variables.entry(name)
      }
      guard !entries.isEmpty else { continue }
      ignored += entries
      advice.append("\(entries.map(\.key).joined(separator: ", ")) (use \(key))")
    }
    guard ignored.contains(where: { !Self.genericVariableNames.contains($0.key) }) else {
      return nil
    }
    let files = ignored.map(\.keyLocation.file).uniqued().sorted()
    return Diagnostic(
      "variables of other k3s installers are ignored in \(files.joined(separator: ", "))",
      reason: "helix-infra does not read \(advice.joined(separator: "; "))",
      remedy: "remove each variable once cluster.yaml has its value, or reference it in a template"
        + " in cluster.yaml or k3s_config", severity: .warning)
  }

  /// Returns whether a host sets an installer variable whose value may differ from the cluster's configuration.
  private func isIgnored(_ name: String, replacedBy key: String, on host: Host) -> Bool {
    guard let node = host.variables[name], !Self.isEmpty(node.value) else { return false }
    let scope = HostScope(host, variables)
    guard let value = try? renderer.render(node, in: scope).value else { return true }
    if Self.isEmpty(value) || value.secrets == [k3s.token.value] { return false }
    let declared: String? =
      switch key {
      case "k3s.version": k3s.version.value.description
      case "k3s.endpoint": k3s.endpoint?.value
      default: Self.flagsByVariable[name].flatMap { k3sConfigValue($0, on: host.name) }
      }
    return declared.map(Value.text) != value
  }

  private func k3sConfigValue(_ key: String, on host: HostName) -> String? {
    let isServer = K3sFlags[key]?.nodes != .all || k3s.servers.contains(host)
    let role = isServer ? k3s.serverConfig : k3s.agentConfig
    return (k3s.hostConfig[host]?[key] ?? role[key] ?? k3s.config[key])?.scalarText
  }

  /// Returns whether a value is null, false or empty, like the installers' defaults.
  private static func isEmpty(_ value: Value) -> Bool {
    switch value {
    case .null, .bool(false): true
    case .text(let text): text.allSatisfy(\.isWhitespace)
    case .list(let elements): elements.isEmpty
    case .mapping(let mapping): mapping.isEmpty
    case .bool, .integer, .number, .sensitive: false
    }
  }
}
