import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// An existing cluster, discovered by reading two rounds of facts from the inventory's hosts.
package struct RunningCluster {
  /// The reasons why helix-infra cannot manage a cluster.
  package struct Refusal: Error {
    package let diagnostics: [Diagnostic]
  }

  /// The error for hosts that belong to more than one cluster.
  package struct SeveralClusters: Error {
    package let diagnostic: Diagnostic
    /// The nodes of each cluster, in inventory order.
    package let clusters: [[HostName]]
  }

  let inventory: Inventory
  /// The nodes in inventory order; at least one is a server.
  let nodes: [RunningNode]
  /// The newest version running on any node.
  let version: K3sVersion
  let token: SecretValue
  /// Diagnostics for the hosts that are not imported as nodes.
  private let skippedHostDiagnostics: [Diagnostic]

  var servers: [RunningNode] { nodes.filter { $0.role == .server } }
  var agents: [RunningNode] { nodes.filter { $0.role == .agent } }
  /// The UpgradePlans with which another tool upgrades k3s.
  var upgradePlans: [String] { Set(servers.flatMap(\.files.upgradePlans)).sorted() }

  /// The first round of facts, which identifies servers and agents.
  package static let requests = [K3sHostState.fact.request]

  /// Returns the second round of fact requests, for hosts that have not answered them yet.
  ///
  /// The output contains credentials and must not be recorded.
  package static func followUpRequests(_ observation: Observation) -> [HostName: [FactRequest]] {
    var requests: [HostName: [FactRequest]] = [:]
    for host in observation.hosts.keys
    where observation.answer(MachineFacts.fact.request.id, on: host) == nil {
      guard let state = observation.value(of: K3sHostState.fact, on: host),
        let role = RunningNode.role(in: state)
      else { continue }
      requests[host] = RunningNode.requests(role, state)
    }
    return requests
  }

  /// Finds the cluster among the hosts in `limit`, or among all hosts.
  ///
  /// - Throws: A `Refusal` if the layout is unsupported, `SeveralClusters`, or diagnostics if no cluster is readable.
  package init(_ whole: Inventory, _ observation: Observation, limit: Set<HostName>? = nil) throws {
    var inventory = whole
    inventory.hosts.removeAll { limit?.contains($0.name) == false }
    var skipped: [Diagnostic] = []
    var nodes = try Self.nodes(of: inventory, observation, skipped: &skipped)
    let servers = nodes.filter { $0.role == .server }
    guard let first = servers.first else {
      let unreachable = skipped.first { $0.severity == .warning }
      let invalid = inventory.hosts.flatMap(\.connectionProblems).uniqued()
      guard invalid.isEmpty || unreachable != nil else { throw Diagnostics(invalid) }
      throw Self.noServerError(hasAgents: !nodes.isEmpty, unreachable)
    }
    skipped += inventory.hosts.compactMap { host in
      host.connectionProblems.first.map {
        Self.skippedHostWarning(host, "whose connection settings are not supported", $0)
      }
    }
    let authority = first.state.serverCA
    if let other = servers.first(where: { $0.state.serverCA != authority }) {
      let clusters: [[HostName]] = servers.map(\.state.serverCA).uniqued().map { authority in
        nodes.filter { ($0.role == .server ? $0.state.serverCA : $0.state.agentCA) == authority }
          .map(\.host.name)
      }
      throw SeveralClusters(
        diagnostic: Self.multipleClustersError(first, other), clusters: clusters)
    }
    let lists = servers.compactMap { observation.value(of: NodeList.fact, on: $0.host.name) ?? nil }
    let names = Set(nodes.map(\.name))
    for index in nodes.indices {
      nodes[index].matchNodeObject(among: lists.first?.nodes ?? [:], namesInUse: names)
    }
    let isForeign = { (node: RunningNode) in
      node.role == .agent && node.liveNode == nil && node.state.agentCA != nil
        && node.state.agentCA != authority
    }
    skipped += nodes.filter(isForeign).map(Self.foreignAgentWarning)
    nodes.removeAll(where: isForeign)
    guard let version = nodes.compactMap(\.version).max() else {
      throw Self.unknownVersionError(first)
    }
    guard let token = servers.compactMap(\.files.token).first else {
      throw Self.missingTokenError(first)
    }
    // Keep all hosts, so that cluster.yaml never names a group that has hosts outside the limit.
    self.inventory = whole
    self.nodes = nodes
    self.version = version
    self.token = token
    self.skippedHostDiagnostics = skipped
  }

  private static func nodes(
    of inventory: Inventory, _ observation: Observation,
    skipped: inout [Diagnostic]
  ) throws -> [RunningNode] {
    var nodes: [RunningNode] = []
    var refusals: [Diagnostic] = []
    var hostsWithoutK3s: [String] = []
    for host in inventory.hosts where host.connectionProblems.isEmpty {
      if let failure = observation.unreachableReason(of: host.name) {
        skipped.append(skippedHostWarning(host, "which is unreachable", failure))
        continue
      }
      let state: K3sHostState
      do throws(Diagnostic) {
        state = try K3sHostState.fact.value(in: observation, of: host.name)
      } catch {
        // Skip the host instead of failing, because the inventory may list appliances that cannot run the script.
        skipped.append(skippedHostWarning(host, "whose state cannot be read", error))
        continue
      }
      guard let role = RunningNode.role(in: state) else {
        hostsWithoutK3s.append(host.name.rawValue)
        continue
      }
      let member = K3sCluster.Member(host: host.name, address: host.connection.address)
      let declarable = state.dataDirectory.problem == nil ? state.dataDirectory : .standard
      if let refusal = state.unsupportedLayout(of: member, role)
        ?? state.dataDirectoryConflict(of: member, role, declared: declarable, nil)
      {
        refusals.append(refusal)
        continue
      }
      let node = try RunningNode(host, role, state, observation)
      refusals += node.refusals
      nodes.append(node)
    }
    guard refusals.isEmpty else { throw Refusal(diagnostics: refusals) }
    if !hostsWithoutK3s.isEmpty {
      skipped.append(
        Diagnostic(
          "skipped the hosts that do not run k3s: \(hostsWithoutK3s.joined(separator: ", "))",
          severity: .note)
      )
    }
    return nodes
  }
}

// MARK: - Notes

extension RunningCluster {
  /// Diagnostics about skipped hosts, inconsistent nodes, and files and workloads that other tools manage.
  var notes: [Diagnostic] {
    skippedHostDiagnostics + nodes.compactMap(\.outdatedProcessWarning)
      + [externalUpgradesNote ?? mixedVersionsWarning].compactMap(\.self)
      + unmanagedResourceNotes
  }

  private var externalUpgradesNote: Diagnostic? {
    guard !upgradePlans.isEmpty else { return nil }
    return Diagnostic(
      "selected upgrade.strategy: external, because these UpgradePlans upgrade k3s: "
        + upgradePlans.joined(separator: ", "), severity: .note)
  }

  private var mixedVersionsWarning: Diagnostic? {
    let versions = Set(nodes.compactMap(\.version)).sorted()
    guard versions.count > 1 else { return nil }
    return Diagnostic(
      "the nodes run different k3s versions: \(versions.map(\.description).joined(separator: ", "))",
      reason: "cluster.yaml has one version, so the plan upgrades the older nodes to \(version)",
      severity: .warning)
  }

  private var unmanagedResourceNotes: [Diagnostic] {
    let lists = [
      ("these files in server/manifests", servers.flatMap(\.files.manifests)),
      ("these kube-vip and MetalLB DaemonSets", servers.flatMap(\.files.loadBalancers)),
      (
        "\(K3sPaths.registries) on these hosts",
        nodes.filter(\.files.hasRegistries).map(\.host.name.rawValue)
      ),
    ]
    return lists.filter { !$0.1.isEmpty }.map { subject, names in
      Diagnostic(
        "helix-infra leaves \(subject) unchanged: \(Set(names).sorted().joined(separator: ", "))",
        severity: .note)
    }
  }

  private static func skippedHostWarning(_ host: Host, _ cause: String, _ failure: Diagnostic)
    -> Diagnostic
  {
    Diagnostic(
      "skipped \(host.name), \(cause)", reason: failure.summary,
      remedy: (failure.remedy.map { "\($0); " } ?? "")
        + "if it is a node, add it to the playbook, and to k3s.servers or k3s.agents in cluster.yaml",
      at: failure.place, severity: .warning)
  }

  private static func foreignAgentWarning(_ node: RunningNode) -> Diagnostic {
    Diagnostic(
      "skipped \(node.host.name), which is an agent of another cluster",
      reason: "it trusts a different CA than the servers use", at: node.place, severity: .warning)
  }
}

// MARK: - Errors

extension RunningCluster {
  private static func noServerError(hasAgents: Bool, _ unreachable: Diagnostic?) -> Diagnostic {
    let summary = "no k3s server found in the inventory"
    if let unreachable {
      return Diagnostic(
        summary, reason: "\(unreachable.summary): \(unreachable.reason ?? "")",
        remedy: "check the connections, and run init again: \(.facts)",
        at: unreachable.place)
    }
    return Diagnostic(
      summary, reason: hasAgents ? "only agents were found" : "k3s is not running on any host",
      remedy: "add the servers to the inventory; for a new cluster, see"
        + " docs/getting-started/first-cluster.md")
  }

  private static func multipleClustersError(_ first: RunningNode, _ other: RunningNode)
    -> Diagnostic
  {
    Diagnostic(
      "\(first.host.name) and \(other.host.name) are not servers of the same cluster",
      reason: "they do not have the same CA, and cluster.yaml describes one cluster",
      remedy: "give each cluster its own inventory directory with the commands below",
      at: other.place)
  }

  private static func unknownVersionError(_ server: RunningNode) -> Diagnostic {
    Diagnostic(
      "cannot detect the k3s version",
      reason: "neither the API nor \(K3sPaths.binary) reports the tag of a k3s release",
      remedy: "check the binary: \(.asRoot("\(K3sPaths.binary) --version", on: server.host.name))",
      at: server.place)
  }

  private static func missingTokenError(_ server: RunningNode) -> Diagnostic {
    Diagnostic(
      "cannot import the cluster token",
      reason: "server/token is missing or empty; k3s writes it when"
        + " it starts",
      remedy: "check that k3s runs: \(.asRoot("systemctl status k3s", on: server.host.name))",
      at: server.place)
  }
}
