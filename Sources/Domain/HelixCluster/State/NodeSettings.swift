package import HelixModel
package import HelixPlan
import HelixSpec

/// Builds a node's config from the inventory's settings and the settings added by helix-infra.
package struct NodeSettings {
  let node: K3sNode
  private let joinConfig: NodeMembership.JoinConfig
  let declaredSettings: K3sSettings
  /// The current settings in the host's config file and unit.
  let installedSettings: K3sSettings
  let state: K3sHostState
  let clusterState: ClusterState
  let machine: MachineFacts
  let flannel: FlannelNetwork
  /// Whether the config file was deleted after helix-infra installed the node.
  let isConfigMissing: Bool

  package static func facts(of node: K3sNode) -> [FactQuery] {
    node.settingsQueries + [FactQuery(MachineFacts.fact, on: node.host)]
  }

  package init(
    _ node: K3sNode, _ joinConfig: NodeMembership.JoinConfig, _ facts: inout FactReader
  ) throws(Diagnostic) {
    let config = try facts.read(InstalledConfig.fact, on: node.host)
    let unit = try facts.read(InstalledUnit.fact(node.role), on: node.host)
    self.node = node
    self.joinConfig = joinConfig
    declaredSettings = node.cluster.settings(of: node.host, node.role)
    installedSettings =
      (EffectiveSettings(config, unit, node.role) ?? EffectiveSettings(unit, node.role))
      .replaceableSettings
    state = try facts.read(K3sHostState.fact, on: node.host)
    clusterState = try ClusterState.read(node, &facts)
    machine = try facts.read(MachineFacts.fact, on: node.host)
    flannel = try FlannelNetwork.read(in: clusterState, &facts)
    isConfigMissing = !config.exists && unit.isManaged
  }

  /// The host's own addresses; empty if it could not report them.
  private var addresses: [String] { machine.addresses }

  var hasRegistered: Bool {
    clusterState.isMember(node.role, state) || state.agentCA != nil && state.hasNodePassword
  }

  package func settings(_ corrections: Corrections) -> K3sSettings {
    var settings = declaredSettings
    if corrections == .postponed {
      for key in keysWithDecimalModes { settings[key] = installedSettings[key] }
    }
    settings["token-file"] = .text(K3sPaths.token)
    settings["node-name"] = .text(node.name)
    settings["node-ip"] = declaredSettings["node-ip"] ?? nodeIP(corrections)
    if let name = flannelInterface(for: settings["node-ip"]) {
      settings["flannel-iface"] = .text(name)
    }
    if node.role == .server { settings["tls-san"] = certificateNames(settings, corrections) }
    // Version 0.3 wrote the spaces after commas.
    for key in K3sSettings.addressLists
    where corrections == .postponed && installedSettings[key]?.items == settings[key]?.items
      && installedSettings[key]?.texts != settings[key]?.texts
    {
      settings[key] = installedSettings[key]
    }
    switch joinConfig {
    case .clusterInit:
      // With `cluster-init`, k3s would migrate SQLite to etcd (pkg/etcd/etcd.go, `migrateFromSQLite`).
      settings["cluster-init"] = node.cluster.startsWithSQLite ? nil : .text("true")
    case .server(let url): settings["server"] = .text(url)
    case .standalone: break
    }
    return settings
  }
}

// MARK: - Modes

extension NodeSettings {
  /// The keys whose file modes are declared in octal but installed in decimal.
  ///
  /// Early builds of version 0.1 converted modes to decimal if they came from variables.
  private var keysWithDecimalModes: [String] {
    declaredSettings.values.compactMap { key, value in
      let decimal = value.texts.map { text in
        // The regular expression is compiled on each use, so skip text that cannot match.
        let numbers = text.split { !("0"..."9").contains($0) }
        guard numbers.contains(where: { $0.hasPrefix("0") && $0.count > 2 }) else { return text }
        return text.replacing(/\b0[0-7]{2,}\b/.wordBoundaryKind(.simple)) { match in
          Int(match.output, radix: 8).map { "\($0)" } ?? String(match.output)
        }
      }
      return decimal != value.texts && decimal == installedSettings[key]?.texts ? key : nil
    }
  }

  /// The warning for a server whose `write-kubeconfig-mode` correction is postponed.
  package var kubeconfigModeWarning: Diagnostic? {
    let key = "write-kubeconfig-mode"
    guard node.role == .server, keysWithDecimalModes.contains(key),
      let wanted = declaredSettings[key]?.joinedText
    else { return nil }
    return Diagnostic(
      "\(key) on \(node.host) is \(installedSettings[key]?.joinedText ?? "") instead of \(wanted)",
      reason: "other users on the host may be able to read the admin kubeconfig; helix-infra"
        + " corrects the setting the next time it restarts k3s there",
      remedy: "until then, change the mode:"
        + " \(.asRoot("chmod \(shellQuoted(wanted)) \(K3sPaths.kubeconfig)", on: node.host))",
      at: node.place,
      severity: .warning)
  }
}

// MARK: - node-ip

extension NodeSettings {
  /// Returns the `node-ip` to configure: a registered node's current address, or a new node's inventory address.
  private func nodeIP(_ corrections: Corrections) -> K3sConfigValue? {
    let required = addressOfFlannelInterface
    let automatic = required ?? defaultNodeIP.map(K3sConfigValue.text)
    if node.cluster.startsWithSQLite, required == nil { return nil }
    guard hasRegistered else { return automatic }
    if let words = installedSettings["node-ip"]?.words {
      let current = K3sConfigValue(words: words, isList: words.count > 1)
      if preventsStart(current) { return nil }
      let isOnHost = addresses.isEmpty || current.items.contains(where: addresses.contains)
      if isOnHost { return current }
      return automatic ?? (state.datastore == .sqlite && corrections == .written ? nil : current)
    }
    // A node in a crash loop may be failing for lack of the setting, so it cannot wait for a restart.
    if let required, corrections == .written || state.unit(node.role).crashLoop != nil {
      return required
    }
    // Leave `node-ip` unset with SQLite, so that k3s adapts to address changes. Only etcd needs a fixed address.
    if state.datastore == .sqlite, !isConfigMissing { return nil }
    let live = clusterState.nodes[node.name]?.addresses ?? []
    if isConfigMissing { return live.isEmpty ? automatic : .text(live.joined(separator: ",")) }
    // Pin the address only if k3s already uses it. With `node-ip` unset, k3s detects the same address as before.
    return corrections == .written && live == automatic?.items ? automatic : nil
  }

  /// The inventory address to use as the default `node-ip`, or nil if k3s cannot use it.
  ///
  /// The address must be assigned to the host itself, which excludes NAT addresses.
  private var defaultNodeIP: String? {
    let address = node.member.address
    guard isIPAddress(address), !isLoopback(address),
      addresses.isEmpty || addresses.contains(address),
      // Setting `node-ip` would stop k3s from using the address of `flannel-iface` (pkg/cli/agent/agent.go).
      declaredSettings["flannel-iface"] == nil,
      state.settings.valueOutsideConfigFile(node.role, "flannel-iface") == nil
    else { return nil }
    return matchesPodIPFamily(address) ? address : nil
  }

  /// Whether the node is down because an early build of version 0.1 added a `node-ip` that k3s rejects.
  private func preventsStart(_ current: K3sConfigValue) -> Bool {
    current.items == [node.member.address] && !matchesPodIPFamily(node.member.address)
      && !state.unit(node.role).isActive
      && state.settings.valueOutsideConfigFile(node.role, "node-ip") == nil
  }

  /// Returns whether an address has the same IP family as every network in `cluster-cidr`.
  ///
  /// k3s exits if `node-ip` lacks an IP family used by `cluster-cidr` (pkg/agent/run.go). If `node-ip` is unset, k3s
  /// detects an address for each family (pkg/util/net.go, `GetHostnameAndIPs`).
  private func matchesPodIPFamily(_ address: String) -> Bool {
    podNetworks.allSatisfy { $0.contains(":") == address.contains(":") }
  }

  /// The networks in `cluster-cidr`; empty if it is not set.
  var podNetworks: [String] {
    let onServers = node.cluster.servers.lazy.compactMap { [clusterState] server in
      clusterState.states[server.host]?.settings.valueOutsideConfigFile(.server, "cluster-cidr")
    }
    let networks =
      onServers.first.map(K3sConfigValue.text) ?? node.cluster.serverSettings["cluster-cidr"]
    return networks?.items ?? []
  }
}

// MARK: - tls-san

extension NodeSettings {
  /// Returns the `tls-san` value: the declared names, the endpoint and the server's inventory address.
  ///
  /// Peers and the kubeconfig connect to the inventory address. By default, k3s adds only the servers' node names and
  /// node addresses to its certificate (pkg/cluster/address_controller.go, `filterCN`).
  private func certificateNames(
    _ settings: K3sSettings, _ corrections: Corrections
  ) -> K3sConfigValue? {
    var names = declaredSettings["tls-san"]
    if let endpoint = node.cluster.endpoint {
      let texts = names?.texts ?? []
      names = .list(texts.contains(endpoint) ? texts : texts + [endpoint])
    }
    // The node's name, which is always in the certificate, marks an address from the SSH configuration. That differs
    // between operators, so it is kept. Version 0.3 wrote the alias itself.
    let declared: [String] = names?.items ?? []
    if corrections == .postponed, let installed = installedSettings["tls-san"],
      installed.items.dropLast() == (declared + [node.name])[...]
        || node.member.sshAddress.map({ declared + [$0] }) == installed.items
    {
      return installed
    }
    guard let address = node.tlsSANAddress, names?.items.contains(address) != true else {
      return names
    }
    let isAdded =
      switch corrections {
      case .written:
        !["node-ip", "node-external-ip"].contains { settings[$0]?.items.contains(address) == true }
      case .postponed: installedSettings["tls-san"]?.items.contains(address) == true
      }
    guard isAdded else { return names }
    let isMarked: Bool = corrections == .written && node.member.sshAddress != nil
    let added: [String] = isMarked ? [node.name, address] : [address]
    return K3sConfigValue(words: (names?.words ?? []) + added.map { .text($0) }, isList: true)
  }
}

extension K3sNode {
  /// The server's inventory address to add to `tls-san`.
  ///
  /// Nil if the certificate always includes the address, or if the address is not a valid name.
  package var tlsSANAddress: String? {
    let address = member.address.lowercased()
    guard role == .server, address != name, !isLoopback(address),
      isIPAddress(address) || isNodeName(address)
    else { return nil }
    return member.address
  }
}

/// Returns whether an address refers to the local machine.
package func isLoopback(_ address: String) -> Bool {
  address.hasPrefix("127.") || address == "::1" || address == "localhost"
}

/// Whether non-urgent corrections to a node are written now or postponed.
///
/// Corrections are values derived by helix-infra and files missing from an adopted node. They are postponed until k3s
/// restarts for another reason, because adopting a cluster or upgrading helix-infra must not cause a restart.
package enum Corrections {
  case written, postponed
}
