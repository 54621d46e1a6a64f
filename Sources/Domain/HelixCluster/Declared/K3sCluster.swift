package import HelixModel
package import HelixPlan
package import HelixSpec

/// The declared cluster and its precomputed values, shared by all k3s resources.
package struct K3sCluster: Sendable {
  package struct Member: Sendable, Hashable {
    package var host: HostName
    /// The host's connection address: a DNS name or an IP address.
    package var address: String
    /// The name of its Node object, which may differ from the host's name.
    package var nodeName: String

    package init(host: HostName, address: String, nodeName: String? = nil) {
      self.host = host
      self.address = address
      self.nodeName = nodeName ?? host.rawValue.lowercased()
    }

    package var place: Diagnostic.Place { .host(host, address: address) }
  }

  package var name: String
  package var version: Located<K3sVersion>
  package var token: SecretName
  /// The registration address, without a port.
  package var endpoint: String?
  /// Whether the endpoint is a virtual IP that the servers hold.
  package var usesVirtualIP = false
  package var apiPort: Int
  /// The servers, in inventory order.
  package var servers: [Member]
  package var agents: [Member]
  /// The hosts whose addresses must not appear in messages.
  package var hostsWithSecretAddress: Set<HostName> = []
  /// The hosts that this plan may change; the others are only read.
  package var managed: Set<HostName>
  /// The servers' settings from cluster.yaml, and the cluster-wide ones from their `k3s_config`.
  package var serverSettings: K3sSettings
  package var agentSettings: K3sSettings
  /// Per-host overrides from the `k3s_config` variable.
  var hostSettings: [HostName: K3sSettings] = [:]
  /// The cloud's ID of each host that has `helix_provider_id` in the hosts file of a failover target.
  var providerIDs: [HostName: String] = [:]
  /// The keys of `serverSettings` that come from `k3s_config`, sorted.
  package var keysFromHosts: [String] = []
  /// The node name of each host, including those that are marked as lost.
  var nodeNames: [HostName: String] = [:]
  /// The upgrade settings; nil if cluster.yaml has none.
  package var upgrade: UpgradeSpec?
  /// The canary period and the hooks of rollouts.
  package var rollout = RolloutSpec()
  package var kubeconfig: KubeconfigSpec?
  /// Image archives in addition to those of k3s; nil if nodes get none.
  package var images: [String]?
  /// The contents of every node's registries.yaml; nil if the file is not managed.
  package var registries: RegistriesFile?
  /// The variables of the k3s service; nil if there are none.
  package var environment: EnvironmentFile?
  /// Every role that the run applies to any host.
  package var rolesInRun: Set<String> = []
  /// The rotation that this run performs, if any.
  package var rotation: (any KeyRotation)?
  /// Whether the cluster is restored from another site's snapshot, so existing data on its servers is ignored.
  package var startsFromSnapshot = false
  /// Nodes that are marked as permanently lost.
  package var lost = LostNodes()
  package var facts: Facts

  /// The facts whose commands depend on the cluster.
  package struct Facts: Sendable {
    package var endpointProbes: Fact<[String: EndpointProbe]>
    package var ports: [K3sNodeRole: Fact<[PortInUse]>]
    /// The queries on all servers from which `ClusterState` is computed.
    package var clusterState: [FactQuery]
    /// The subset of `clusterState` that reads the custom data directories.
    package var directories: [FactQuery] = []
    package var settings: SettingsFacts = .standard
  }

  package static func quorumDeferral(_ node: String) -> Diagnostic {
    Diagnostic(
      "\(node) is deferred until etcd regains quorum",
      reason: "no server of the cluster is responding",
      remedy: "apply this plan, then run apply again")
  }

  package func url(_ server: Member) -> String { "https://\(hostAndPort(server.address))" }

  package var endpointURL: String? { endpoint.map { "https://\(hostAndPort($0))" } }

  package func hostAndPort(_ address: String) -> String {
    let isBare = address.contains(":") && !address.hasPrefix("[")
    return "\(isBare ? "[\(address)]" : address):\(apiPort)"
  }

  /// Every `address:port` where the cluster may be served.
  var probeTargets: [String] {
    ([endpoint].compactMap(\.self) + servers.map(\.address)).map(hostAndPort).uniqued()
  }

  /// Servers, then agents.
  package var members: [Member] { servers + agents }

  /// Returns the node name of a member, or of a host that is marked as lost.
  package func nodeName(of host: HostName) -> String {
    nodeNames[host] ?? host.rawValue.lowercased()
  }

  package func members(_ role: K3sNodeRole) -> [Member] { role == .server ? servers : agents }

  package func node(_ member: Member, _ role: K3sNodeRole, at location: SourceLocation) -> K3sNode {
    K3sNode(cluster: self, member: member, role: role, location: location)
  }

  /// The members as nodes, servers first.
  package func nodes(at location: SourceLocation) -> [K3sNode] {
    K3sNodeRole.allCases.flatMap { role in
      members(role).map { node($0, role, at: location) }
    }
  }

  /// The servers that the plan may change, in order.
  package var managedServers: [Member] { servers.filter { managed.contains($0.host) } }

  /// Returns a node's settings as the inventory has them.
  package func inventorySettings(of host: HostName, _ role: K3sNodeRole) -> K3sSettings {
    (role == .server ? serverSettings : agentSettings)
      .overlaid(by: hostSettings[host] ?? K3sSettings())
  }

  /// Returns the declared settings of a node's config, without those that depend on how it joins the cluster.
  package func settings(of host: HostName, _ role: K3sNodeRole) -> K3sSettings {
    var settings = inventorySettings(of: host, role).withoutRoleLabels.withSplitLabelsAndTaints
    if let id = providerIDs[host] { settings.append(["provider-id=\(id)"], to: "kubelet-arg") }
    return settings
  }

  /// Returns a node's declared data directory; a host that uses another one is refused.
  package func dataDirectory(of host: HostName, _ role: K3sNodeRole) -> K3sDataDirectory {
    let declared = settings(of: host, role)[K3sDataDirectory.key]?.texts.last
    return declared.map { K3sDataDirectory($0) } ?? .standard
  }

  /// The secret that agents join with, if it is not the cluster's token.
  package var agentToken: SecretName? {
    if case .secret(let name) = serverSettings["agent-token"]?.words.first { name } else { nil }
  }

  /// Whether k3s provides the network plugin; otherwise nodes are not ready until one is installed.
  package var providesNetwork: Bool { serverSettings["flannel-backend"]?.texts != ["none"] }

  /// The check that counts etcd's voting members just before a step that may stop one.
  var quorumCheck: QuorumCheck {
    QuorumCheck(
      seats: servers.map { QuorumCheck.Server(host: $0.host, node: $0.nodeName) },
      script: K3sQuorum.script)
  }
}

// MARK: - Upgrades

extension K3sCluster {
  /// Whether helix-infra upgrades nodes itself; without an `upgrade` section it restarts each in place.
  package var upgradesOverSSH: Bool { upgrade.map { $0.strategy == .ssh } ?? true }
}

extension UpgradeSpec {
  package func plan(for role: K3sNodeRole) -> PlanSpec { role == .server ? servers : agents }
}
