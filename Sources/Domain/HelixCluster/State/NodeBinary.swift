package import HelixModel
package import HelixPlan
package import HelixSpec

/// A node's k3s binary, compared with the version that its Node reports.
///
/// k3s must never start with an older binary, which would downgrade the node. The k3s role reinstalls the reported
/// version before it starts k3s, and any other change that starts k3s passes `K3sNode.outcome(startingK3s:_:)`. Only a
/// rollback and the servers of a restore are exempt.
package struct NodeBinary: Sendable {
  /// The version of the file; nil if the file is missing or reports none.
  package let installed: K3sVersion?
  /// The oldest version that k3s may start with; nil if it is unknown.
  package let minimum: K3sVersion?
  /// Whether `minimum` comes from the host's journal, because no server lists its Node.
  private let isFromJournal: Bool

  package init(
    _ binary: InstalledBinary?, of member: K3sCluster.Member, _ role: K3sNodeRole,
    _ state: K3sHostState, in clusterState: ClusterState, _ observation: Observation
  ) {
    installed = binary?.version
    isFromJournal = clusterState.needsJournal(of: member, role, state)
    let reported: K3sVersion? =
      isFromJournal
      ? observation.value(of: Self.lastVersionFact(state.unit(role)), on: member.host) ?? nil
      : clusterState.nodes[member.nodeName]?.version
    if let reported, binary?.isRolledBack != true, clusterState.binds(reported, state) {
      minimum = reported
    } else {
      minimum = nil
    }
  }

  private init(installed: K3sVersion?, minimum: K3sVersion?, isFromJournal: Bool) {
    self.installed = installed
    self.minimum = minimum
    self.isFromJournal = isFromJournal
  }

  /// Reads the binary; the caller must have requested `K3sHostState.fact` and `InstalledBinary.fact`.
  package static func read(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> Self {
    let binary = try facts.read(InstalledBinary.fact, on: node.host)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let clusterState = try ClusterState.read(node.cluster, &facts)
    return NodeBinary(
      binary, of: node.member, node.role, state, in: clusterState, facts.observation)
  }

  /// The version to reinstall, if the file is older.
  package var replacement: K3sVersion? {
    guard let installed, let minimum, installed < minimum else { return nil }
    return minimum
  }

  /// The version that k3s starts with, unless the node is upgraded.
  package var startingVersion: K3sVersion? { replacement ?? installed }

  /// Describes the difference between the file and `minimum`.
  package func mismatch(on host: HostName) -> String {
    "\(host) has installed \(installed?.description ?? "no working k3s binary"), but "
      + (isFromJournal ? "k3s last ran as " : "its Node reports ")
      + (minimum?.description ?? "no version")
  }
}

// MARK: - A stopped cluster, or a missing Node

extension NodeBinary {
  static func lastVersionFact(_ unit: K3sHostState.Unit) -> Fact<K3sVersion?> {
    Fact(
      "k3s-last-version",
      command: renderScript(
        PackageResources.last_version_fact_sh, ["unit": "\(unit.name).service"]),
      parse: { FactLines($0.output)["version"].flatMap { K3sVersion($0) } },
      summary: { $0?.description ?? "unknown" })
  }

  /// Returns the query that replaces a Node that no server lists.
  package static func followUpFacts(_ node: K3sNode, _ facts: inout FactReader) -> [FactQuery] {
    guard let clusterState = try? ClusterState.read(node.cluster, &facts),
      let state = try? facts.read(K3sHostState.fact, on: node.host),
      clusterState.needsJournal(of: node.member, node.role, state)
    else { return [] }
    return [FactQuery(lastVersionFact(state.unit(node.role)), on: node.host)]
  }
}

extension ClusterState {
  /// Returns whether no server lists the Node of a member: all are stopped, or a restored snapshot lacks it.
  fileprivate func needsJournal(
    of member: K3sCluster.Member, _ role: K3sNodeRole, _ state: K3sHostState
  ) -> Bool {
    nodes[member.nodeName] == nil && isMember(role, state)
  }

  /// Returns whether a node's reported version applies to its host, and not to an earlier installation.
  fileprivate func binds(_ reported: K3sVersion, _ state: K3sHostState) -> Bool {
    // A server keeps its Node when it rejoins without its etcd data.
    let keepsNode = state.serverCA.map(isClusterCA) == true || isMember(.agent, state)
    guard keepsNode, !cluster.startsFromSnapshot else { return false }
    // A restore may have returned the cluster to an older version, which this node has yet to start.
    guard let restored = states.values.compactMap(\.restoreTime).max(),
      let since = state.earliestContainerStartTime, since < restored
    else { return true }
    return serverVersions.contains { $0 >= reported }
  }
}

// MARK: - A restore

extension NodeBinary {
  /// Reads an agent's binary for a restore after which the servers run `serverVersion`.
  ///
  /// A restore that returns the servers to an older version also lets the agent return to it.
  package static func read(
    _ agent: K3sNode, restoringTo serverVersion: K3sVersion, _ facts: inout FactReader
  ) throws(Diagnostic) -> Self {
    let binary = try facts.read(InstalledBinary.fact, on: agent.host)
    let unit = try facts.read(K3sHostState.fact, on: agent.host).unit(agent.role)
    let listed = try ClusterState.read(agent.cluster, &facts).nodes[agent.name]?.version
    let logged = facts.observation.value(of: lastVersionFact(unit), on: agent.host) ?? nil
    let reported: K3sVersion? = binary?.isRolledBack == true ? nil : listed ?? logged
    return NodeBinary(
      installed: binary?.version, minimum: reported.flatMap { $0 <= serverVersion ? $0 : nil },
      isFromJournal: listed == nil)
  }

  /// Returns the query of the journal, if the agent's binary is older than `serverVersion`.
  package static func followUpFacts(
    _ agent: K3sNode, restoringTo serverVersion: K3sVersion, _ facts: inout FactReader
  ) -> [FactQuery] {
    guard let installed = (try? facts.read(InstalledBinary.fact, on: agent.host))?.version,
      installed < serverVersion, let state = try? facts.read(K3sHostState.fact, on: agent.host)
    else { return [] }
    return [FactQuery(lastVersionFact(state.unit(agent.role)), on: agent.host)]
  }
}

// MARK: - Changes that start k3s

extension K3sNode {
  /// Returns the outcome of a change that starts k3s or reboots the host, outside the k3s service resource.
  ///
  /// If the binary is older than the Node reports, the change waits for the reinstallation, or is refused without one.
  package func outcome(startingK3s change: ResourceChange, _ facts: inout FactReader)
    throws(Diagnostic) -> ComparisonOutcome
  {
    let binary = try NodeBinary.read(self, &facts)
    guard let reported = binary.replacement else { return .change(change) }
    let artifact = address(K3sResourceType.artifact)
    guard facts.changing(artifact) != nil else {
      return .refused(
        Diagnostic(
          binary.mismatch(on: host),
          reason: "this change starts k3s again, which would downgrade the node",
          remedy:
            "first reinstall \(reported) with the role \(RoleSpec.k3s.name): helix-infra apply",
          at: place))
    }
    var change = change
    change.dependencies += Dependency.on([artifact])
    return .change(change)
  }
}
