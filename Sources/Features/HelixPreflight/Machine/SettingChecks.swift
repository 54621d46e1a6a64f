package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// The preflight checks of a node's settings, against Kubernetes' limits, the host and the other nodes.
package struct SettingChecks {
  private let node: K3sNode
  private let machine: MachineFacts
  private let clusterState: ClusterState
  private let startup: K3sStartup
  private let mayGainAddresses: Bool

  package init(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) {
    self.node = node
    machine = try facts.read(MachineFacts.fact, on: node.host)
    clusterState = try ClusterState.read(node, &facts)
    let servers = node.role == .server ? nil : node.cluster.servers.first.map(node.server)
    startup = K3sStartup(
      Self.settings(of: node, facts.observation),
      servers: try servers.map { (server) throws(Diagnostic) in
        try facts.sharedView(K3sStartup.Settings.self) { Self.settings(of: server, $0.observation) }
      }, version: clusterState.effectiveVersion)
    mayGainAddresses = facts.mayChange(HostProblem.networkKeywords, on: node.host)
  }

  /// Returns the settings that k3s will start with, including config.yaml.d if the run has read it.
  static func settings(of node: K3sNode, _ observation: Observation) -> K3sStartup.Settings {
    let declared = node.cluster.settings(of: node.host, node.role)
    guard let installed = EffectiveSettings(of: node.host, node.role, in: observation) else {
      return declared.startupSettings
    }
    return installed.migrated(to: declared).all.startupSettings
  }

  /// The error that refuses a restart, because k3s would not start again.
  package var restartError: Diagnostic? {
    (fatalSettings + missingOnHost(isNewNode: false) + [missingFamily].compactMap(\.self)).first {
      $0.blockedNodes != .noNode
    }?
    .diagnostic
  }

  /// Returns the problems of the node; the inventory's warnings already cover the settings of a running one.
  func problems(isNewNode: Bool, _ peers: ClusterPeers) -> [HostProblem] {
    let missing = missingOnHost(isNewNode: isNewNode)
    guard isNewNode else { return missing }
    return fatalSettings + [sharedAddress(peers), subnetShortage, missingFamily].compactMap(\.self)
      + missing
  }

  private func problem(_ name: String, _ diagnostic: Diagnostic) -> HostProblem {
    var diagnostic = diagnostic
    diagnostic.severity = .error
    diagnostic.place = node.place
    return HostProblem(name: name, diagnostic: diagnostic, host: node.host, fixKeywords: nil)
  }

  private var fatalSettings: [HostProblem] {
    startup.problems.filter(\.isFatal).prefix(1).map { problem($0.key, $0.diagnostic) }
  }

  private func missingOnHost(isNewNode: Bool) -> [HostProblem] {
    let usesEtcd =
      node.role == .server && clusterState.states[node.host]?.datastore != .sqlite
      && !node.cluster.startsWithSQLite
    let missing = startup.hostRequirements(usesEtcd: usesEtcd).filter(isMissing)
    guard let required = missing.first(where: \.isFatal) ?? missing.first else { return [] }
    let isAddress = required.subject == .address
    // The host's addresses are not listed, because its inventory address may be a secret.
    let choices =
      isAddress ? "the host's addresses" : shortList(machine.interfaces.map(\.name).uniqued())
    var problem = problem(
      "address",
      Diagnostic(
        "\(required.key) \(required.value) is not"
          + " \(isAddress ? "an address" : "an interface with an address") on \(node.host)",
        reason: required.isFatal
          ? "k3s would fail to start" : "the node would be unreachable at that address",
        remedy: "use one of \(choices), in the k3s_config variable of \(node.host)"
          + (isAddress ? "; the address of a NAT router belongs in node-external-ip" : "")))
    // A virtual IP comes and goes, and a failover must not stop for a setting that it may yet replace.
    let isUncertain =
      mayGainAddresses || required.value == node.cluster.endpoint && required.key != "node-ip"
      || node.operation.startsFromSnapshot
    let isBlocking = required.isFatal || isNewNode && required.isNodeAddress
    if !isBlocking || isUncertain { problem.blockedNodes = .noNode }
    return [problem]
  }

  /// The problem of a host on which k3s cannot detect an address for each pod network.
  private var missingFamily: HostProblem? {
    let addresses: [String] = machine.addresses + machine.interfaces.map(\.network.description)
    let own: [IPFamily] = addresses.filter { !$0.hasPrefix("fe80:") }.compactMap {
      IPAddress(String($0.prefix { $0 != "/" }))?.family
    }
    guard !own.isEmpty, startup.nodeAddresses.isEmpty,
      let family = startup.podFamilies.first(where: { !own.contains($0) })
    else { return nil }
    return node.problem(
      "ip-family", "\(node.host) has no \(family.rawValue) address",
      reason: "cluster-cidr has an \(family.rawValue) network, so k3s would fail to start",
      remedy:
        "give the host an \(family.rawValue) address, or remove that network from cluster-cidr and service-cidr",
      fixedBy: HostProblem.networkKeywords + ["/etc/sysctl"],
      blocks: node.operation.startsFromSnapshot ? .noNode : .newNode)
  }

  private func isMissing(_ required: K3sStartup.HostRequirement) -> Bool {
    switch required.subject {
    case .address: machine.lacksAddress(required.value)
    case .interface:
      !machine.interfaces.isEmpty && !machine.interfaces.contains { $0.name == required.value }
    }
  }

  private func sharedAddress(_ peers: ClusterPeers) -> HostProblem? {
    let hosts = startup.nodeAddresses.lazy.map { peers.hostsByAddress[$0] ?? [] }
      .first { $0.contains { $0 != node.host } }
    guard let hosts else { return nil }
    return problem("node-ip", K3sStartup.sharedAddressError(of: ([node.host] + hosts).uniqued()))
  }

  /// The problem of a new cluster that is too small for the inventory, or of a node that would get no subnet.
  private var subnetShortage: HostProblem? {
    let cluster = node.cluster
    var count = cluster.members.count
    if clusterState.isNew {
      guard node.host == cluster.managedServers.first?.host else { return nil }
    } else {
      let joining = cluster.members.lazy.filter { clusterState.nodes[$0.nodeName] == nil }
        .filter { cluster.managedHosts.contains($0.host) }
      guard joining.first?.host == node.host else { return nil }
      count =
        Set(clusterState.nodes.keys).subtracting(cluster.lostNodes.names).count + joining.count
    }
    return startup.subnetShortage(for: count, "\(count) nodes").map {
      problem($0.key, $0.diagnostic)
    }
  }
}

extension K3sSettings {
  var startupSettings: K3sStartup.Settings {
    K3sSettings().overlaid(by: self).values.mapValues { value in
      value.words.map { word -> String? in if case .text(let text) = word { text } else { nil } }
    }
  }
}
