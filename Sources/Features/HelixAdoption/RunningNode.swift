import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// An inventory host that runs k3s, with the settings and credentials that it uses.
struct RunningNode {
  let host: Host
  let role: K3sNodeRole
  let state: K3sHostState
  let machine: MachineFacts
  /// The node's unredacted settings, whose values must never appear in a diagnostic.
  let settings: EffectiveSettings
  let files: NodeFiles
  private let binary: InstalledBinary?
  /// The Kubernetes node name.
  private(set) var name: String
  private(set) var liveNode: LiveNode?

  var place: Diagnostic.Place { .host(host.name, address: host.connection.address) }
  /// The running k3s version, which may differ from the binary on disk until the next restart.
  var version: K3sVersion? { liveNode?.version ?? binary?.version }

  /// Returns the role of the running or enabled k3s unit, or nil if there is no such unit.
  static func role(in state: K3sHostState) -> K3sNodeRole? {
    // Prefer an active unit, because a leftover unit for the other role may be stuck in a restart loop.
    K3sNodeRole.allCases.first { state.unit($0).isActive }
      ?? K3sNodeRole.allCases.first { state.unit($0).isRunning }
      ?? K3sNodeRole.allCases.first { state.unit($0).isEnabled }
  }

  static func requests(_ role: K3sNodeRole, _ state: K3sHostState) -> [FactRequest] {
    [
      MachineFacts.fact.request, InstalledBinary.fact.request,
      InstalledConfig.unredactedFact.request,
      InstalledUnit.unredactedFact(role).request, NodeFiles.fact(role, state.dataDirectory).request,
    ] + (role == .server ? [NodeList.requestWithSecrets] : [])
  }

  init(
    _ host: Host, _ role: K3sNodeRole, _ state: K3sHostState, _ observation: Observation
  ) throws(Diagnostic) {
    let config = try InstalledConfig.unredactedFact.value(in: observation, of: host.name)
    let unit = try InstalledUnit.unredactedFact(role).value(in: observation, of: host.name)
    guard let settings = EffectiveSettings(config, unit, role) else {
      throw config.parseError(on: host.name, at: .host(host.name, address: host.connection.address))
    }
    self.host = host
    self.role = role
    self.state = state
    self.settings = settings
    machine = try MachineFacts.fact.value(in: observation, of: host.name)
    files = try NodeFiles.fact(role, state.dataDirectory).value(in: observation, of: host.name)
    binary = try InstalledBinary.fact.value(in: observation, of: host.name)
    // k3s pkg/util/net.go, `GetHostnameAndIPs`.
    name = (settings.all["node-name"]?.texts.first ?? machine.hostname).lowercased()
  }

  /// Finds the host's Node object by machine ID if the match is unique, and otherwise by the configured node name.
  ///
  /// Nodes named after other hosts are excluded, because cloned machines share a machine ID.
  mutating func matchNodeObject(among nodes: [String: LiveNode], namesInUse: Set<String>) {
    let matches = nodes.filter { key, node in
      !node.machineID.isEmpty && node.machineID == machine.machineID
        && (key == name || !namesInUse.contains(key))
    }
    if matches.count == 1, let match = matches.first { name = match.key }
    liveNode = nodes[name]
  }

  /// The errors for settings that the node needs but cluster.yaml does not support.
  var refusals: [Diagnostic] {
    settings.settingsToDeclare.values.sorted { $0.key < $1.key }.compactMap { key, value in
      guard settings.reasonIgnored(key) == nil else { return nil }
      if !SettingCredentials.canBeSecret(key),
        value.texts.contains(where: SettingCredentials.hasPassword)
      {
        return Diagnostic(
          "\(key) on \(host.name) contains a password",
          reason: "k3s does not authenticate with it, and cluster.yaml would show it in plain text",
          remedy: "remove the user and the password from that setting, and run init again",
          at: place)
      }
      guard let rule = K3sFlags[key]?.refusal, value != .text("false"), key != "with-node-id" else {
        return nil
      }
      return Diagnostic(
        "\(host.name) sets \(key), which is not supported", reason: rule.reason,
        remedy: "keep managing this cluster with your current tool, or reconfigure it without"
          + " \(key) and run init again", at: place)
    }
  }

  /// The warning to show if the config files have changed since k3s started.
  var outdatedProcessWarning: Diagnostic? {
    let keys = settings.differences(from: liveNode?.arguments)
    guard !keys.isEmpty else { return nil }
    return Diagnostic(
      "k3s on \(host.name) runs with other values than its files set for:"
        + " \(keys.joined(separator: ", "))",
      reason: "init imports the files, which take effect when k3s restarts",
      remedy: "compare them with the annotation k3s.io/node-args of node \(name)", at: place,
      severity: .warning)
  }
}
