package import HelixModel
package import HelixPlan
package import HelixSpec

/// The declared cluster and its precomputed values, shared by all k3s resources.
package struct K3sCluster: Sendable {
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
  package let agents: [Member]
  /// The position of each host in `agents`.
  package let agentIndices: [HostName: Int]
  /// The hosts whose addresses must not appear in messages.
  package var hostsWithSecretAddress: Set<HostName> = []
  /// The hosts that this plan may change; all other hosts are read-only.
  package var managedHosts: Set<HostName>
  /// The server settings from cluster.yaml, merged with the cluster-wide settings from `k3s_config`.
  package var serverSettings: K3sSettings
  package var agentSettings: K3sSettings
  /// Per-host overrides from the `k3s_config` variable.
  var hostSettings: [HostName: K3sSettings] = [:]
  /// The cloud provider ID of each host, from `helix_provider_id` in the hosts file of a failover target.
  var providerIDs: [HostName: String] = [:]
  /// The keys of `serverSettings` that come from `k3s_config`, sorted.
  package var keysFromHostConfig: [String] = []
  /// The node name of each host, including those that are marked as lost.
  var nodeNames: [HostName: String] = [:]
  /// The upgrade settings; nil if cluster.yaml has none.
  @Indirect package var upgrade: UpgradeSpec?
  /// The canary period and the hooks of rollouts.
  @Indirect package var rollout = RolloutSpec()
  @Indirect package var kubeconfig: KubeconfigSpec?
  /// The image archives to preload in addition to the k3s images, or nil if preloading is disabled.
  package var images: [String]?
  /// The contents of every node's registries.yaml; nil if the file is not managed.
  @Indirect package var registries: RegistriesFile?
  /// The environment variables of the k3s service; nil if there are none.
  @Indirect package var environment: EnvironmentFile?
  var declaredFiles: [K3sFile] = []
  /// The names of all roles applied in this run.
  package var rolesInRun: Set<String> = []
  /// Nodes that are marked as permanently lost.
  @Indirect package var lostNodes = LostNodes()
  @Indirect package var facts = Facts(
    endpointProbes: EndpointProbe.fact([]), ports: [:], clusterState: [])

  /// The facts whose shell commands are built from the cluster's settings.
  package struct Facts: Sendable {
    package var endpointProbes: Fact<[String: EndpointProbe]>
    package var ports: [K3sNodeRole: Fact<[PortInUse]>]
    /// The queries to run on the servers to compute `ClusterState`.
    package var clusterState: [FactQuery]
    /// The subset of `clusterState` that reads the custom data directories.
    package var dataDirectoryQueries: [FactQuery] = []
    package var settings: SettingsFacts = .standard
  }

  package static func quorumDeferral(_ node: String) -> Diagnostic {
    Diagnostic(
      "\(node) is deferred until etcd regains quorum",
      reason: "no server of the cluster is responding",
      remedy: "apply this plan, then run \(.apply)")
  }

  package var endpointURL: String? { endpoint.map { "https://\(hostAndPort($0))" } }

  package func hostAndPort(_ address: String) -> String {
    let isBare = address.contains(":") && !address.hasPrefix("[")
    return "\(isBare ? "[\(address)]" : address):\(apiPort)"
  }

  /// Every `address:port` where the cluster may be served.
  var probeTargets: [String] {
    ([endpoint].compactMap(\.self) + servers.map(\.address)).map(hostAndPort).uniqued()
  }

  /// All cluster members, servers first.
  package var members: [Member] { servers + agents }

  /// Returns the node name of a member, or of a host that is marked as lost.
  package func nodeName(of host: HostName) -> String {
    nodeNames[host] ?? host.rawValue.lowercased()
  }

  package func members(_ role: K3sNodeRole) -> [Member] { role == .server ? servers : agents }

  package func node(
    _ member: Member, _ role: K3sNodeRole, at location: SourceLocation,
    for operation: K3sOperation
  ) -> K3sNode {
    K3sNode(cluster: self, member: member, role: role, location: location, operation: operation)
  }

  /// The members as nodes, servers first.
  package func nodes(at location: SourceLocation, for operation: K3sOperation) -> [K3sNode] {
    K3sNodeRole.allCases.flatMap { role in
      members(role).map { node($0, role, at: location, for: operation) }
    }
  }

  /// The servers that the plan may change, in order.
  package var managedServers: [Member] { servers.filter { managedHosts.contains($0.host) } }

  /// Returns a node's settings exactly as declared in the inventory.
  package func inventorySettings(of host: HostName, _ role: K3sNodeRole) -> K3sSettings {
    let settings = role == .server ? serverSettings : agentSettings
    return hostSettings[host].map(settings.overlaid(by:)) ?? settings
  }

  /// Returns the declared settings for a node's config file, excluding the settings for joining the cluster.
  package func settings(of host: HostName, _ role: K3sNodeRole) -> K3sSettings {
    var settings = inventorySettings(of: host, role).withoutRoleLabels.withSplitLabelsAndTaints
    if let id = providerIDs[host] { settings.append(["provider-id=\(id)"], to: "kubelet-arg") }
    return settings
  }

  /// Returns the entries of `k3s.files` for a role, sorted by path.
  package func files(of role: K3sNodeRole) -> [K3sFile] {
    declaredFiles.filter { $0.roles.contains(role) }
  }

  /// Returns a node's declared data directory.
  ///
  /// Planning refuses a host that uses a different directory.
  package func dataDirectory(of host: HostName, _ role: K3sNodeRole) -> K3sDataDirectory {
    let declared = inventorySettings(of: host, role)[K3sDataDirectory.key]?.texts.last
    return declared.map { K3sDataDirectory($0) } ?? .standard
  }

  /// The secret that holds the agent token, or nil if agents join with the cluster token.
  package var agentToken: SecretName? {
    if case .secret(let name) = serverSettings["agent-token"]?.words.first { name } else { nil }
  }

  /// Whether k3s provides the network plugin.
  ///
  /// If false, nodes are not ready until a plugin is installed.
  package var providesNetwork: Bool { serverSettings["flannel-backend"]?.texts != ["none"] }

  /// The quorum check to run before any step that may stop an etcd voting member.
  var quorumCheck: QuorumCheck {
    QuorumCheck(
      servers: servers.map { QuorumCheck.Server(host: $0.host, node: $0.nodeName) },
      script: K3sQuorum.script)
  }
}

// MARK: - Upgrades

extension K3sCluster {
  /// Whether helix-infra upgrades the nodes directly over SSH.
  ///
  /// Without an `upgrade` section, this is true and each node is restarted in place.
  package var upgradesOverSSH: Bool { upgrade.map { $0.strategy == .ssh } ?? true }

  /// Whether another tool upgrades the nodes, so that `version` may differ from the running version.
  package var isUpgradedExternally: Bool { upgrade?.strategy == .external }
}

extension UpgradeSpec {
  package func plan(for role: K3sNodeRole) -> PlanSpec { role == .server ? servers : agents }
}
