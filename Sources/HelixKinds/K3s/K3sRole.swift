package import HelixModel
package import HelixPlan

/// The native role that makes hosts a highly available k3s cluster.
package enum K3sRole: RoleKind {
  package static let role = RoleSpec(name: "helix.infra.k3s")

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let spec = try call.clusterSpec(in: inventory, for: role)
    let hosts = Set(call.hosts)
    var cluster = try K3sCluster(
      spec, inventory: inventory, managed: hosts.union(call.earlier[role.name] ?? []),
      given: call.given)
    cluster.request = call.request
    if call.request == nil { try cluster.refuseStrangers(call) }
    var all = cluster.nodes(of: call)
    // Agents have nothing to do with it.
    if case .rotateSecretsKey = call.request { all.removeAll { $0.role == .agent } }
    let servers = all.filter { $0.role == .server }
    // The play that brings the last of the servers brings the file.
    let file = servers.isEmpty ? [] : kubeconfig(of: cluster, spec)
    let isFirst = !cluster.servers.contains { member in
      call.earlier[role.name]?.contains(member.host) ?? false
    }
    let whole = servers.isEmpty || !isFirst || !cluster.upgradesOverSSH ? nil : cluster
    let marks = K3sLabelsAndTaints.fact(of: cluster)
    let directories: [any Resource] = servers.compactMap { SnapshotDirectory(on: $0) }
    let nodes =
      directories + address(of: cluster, spec, servers)
      + (whole.map { [ClusterSnapshot(cluster: $0)] } ?? [])
      + cluster.aroundRotation(all.flatMap(parts))
    return all.map { K3sPreflight(node: $0) as any Resource } + cluster.aroundAll(nodes, of: call)
      + all.map { K3sLabelsAndTaints(node: $0, fact: marks) } + (whole.map(ladder) ?? []) + file
      + (try placeChecks(on: servers, spec, inventory))
  }

  /// Before k3s, so that whoever joins finds the address.
  private static func address(
    of cluster: K3sCluster, _ spec: ClusterSpec, _ servers: [K3sNode]
  ) -> [any Resource] {
    guard spec.k3s.holdsEndpoint, let endpoint = spec.k3s.endpoint else { return [] }
    return servers.map {
      SharedAddress(
        cluster: cluster, member: $0.member, value: endpoint.value, location: endpoint.location)
    }
  }

  /// Where failovers are possible, servers find out by themselves when one has happened.
  private static func placeChecks(
    on servers: [K3sNode], _ spec: ClusterSpec, _ inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let aws = inventory.aws, aws.version >= 2,
      aws.targets.contains(where: { $0.platform == .ec2 }),
      let bucket = try SnapshotBucket(spec, inventory), bucket.hasKeys
    else { return [] }
    return servers.map {
      PlaceCheck(
        host: $0.host, bucket: bucket, cluster: spec.name.value,
        place: inventory.target ?? "home", after: [$0.address(K3sUnit.kind)])
    }
  }

  private static func ladder(of cluster: K3sCluster) -> [any Resource] {
    cluster.upgrade?.through.isEmpty ?? true ? [] : [RemainingUpgrades(cluster: cluster)]
  }

  /// What makes one host a node, in an order in which each stands behind what it waits for.
  private static func parts(of node: K3sNode) -> [any Resource] {
    let service = K3sService(node: node)
    let turn: [any Resource] = service.parts + [K3sStaleNode(node: node), service]
    return NodeTurn(restart: node).around(
      node.cluster.cordons(node.role)
        ? [K3sDrain(node: node)] + turn + [K3sUncordon(node: node)] : turn)
  }

  /// A run limited to some hosts leaves the operator's files alone.
  private static func kubeconfig(
    of cluster: K3sCluster, _ spec: ClusterSpec
  ) -> [any Resource] {
    guard let kubeconfig = spec.kubeconfig,
      cluster.servers.allSatisfy({ cluster.managed.contains($0.host) })
    else { return [] }
    return [ClusterKubeconfig(cluster: cluster, spec: kubeconfig)]
  }
}

extension RoleCall {
  /// What the inventory says of the cluster that a role works on.
  func clusterSpec(
    in inventory: Inventory, for role: RoleSpec
  ) throws(Diagnostics) -> ClusterSpec {
    if let spec = inventory.cluster { return spec }
    throw Diagnostics(
      Diagnostic(
        "\(role.name) has no cluster to work on",
        reason: "there is no cluster.yaml in the inventory",
        remedy: "write one with cluster: and k3s:", at: location))
  }
}

extension K3sCluster {
  /// The nodes that a role's hosts are, servers first.
  func nodes(of call: RoleCall) -> [K3sNode] {
    let hosts = Set(call.hosts)
    return nodes(at: call.location).filter { hosts.contains($0.host) }
  }

  /// A host that would silently get nothing is a mistake in the play or in the cluster.
  func refuseStrangers(_ call: RoleCall) throws(Diagnostics) {
    let members = Set(members.map(\.host))
    let strangers = call.hosts.filter { !members.contains($0) }
    guard !strangers.isEmpty else { return }
    throw Diagnostics(
      Diagnostic(
        "\(shortList(strangers.map(\.rawValue))): neither server nor agent of \(name)",
        reason:
          "the play gives \(call.role) to them, and k3s.servers and k3s.agents select others",
        remedy: "name in hosts: only what cluster.yaml selects, or add them to a group it selects",
        at: call.location))
  }
}

/// The releases of a ladder that follow the hop of this run, each in a run of its own, where nodes
/// are upgraded over SSH.
struct RemainingUpgrades: Resource {
  let cluster: K3sCluster

  var address: ResourceAddress { UpgradePath.address }
  var location: SourceLocation? { cluster.version.location }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let round = try UpgradeRound.read(cluster, &facts)
    guard let hop = round.hop, !hop.isLast else {
      return .unchanged(reason: "no upgrade is left for a later run")
    }
    let clusterState = try ClusterState.read(cluster, &facts)
    var why = hop.later(at: cluster.version.location)
    let left = left(behind: hop, round, clusterState)
    guard !left.isEmpty else { return .deferred(why) }
    let told = left.map { "\($0.name) runs \($0.version) and stays there in this run" }
    why.reason = told.joined(separator: "; ")
    why.remedy =
      "bring \(left.map(\.name).joined(separator: ", ")) back, or take it out of the"
      + " inventory and delete its node"
    return .deferred(why)
  }

  /// Nodes that the ladder waits for and that this run does not bring on.
  private func left(
    behind hop: UpgradePath.Hop, _ round: UpgradeRound, _ clusterState: ClusterState
  ) -> [(name: String, version: K3sVersion)] {
    cluster.members.compactMap { member in
      guard let version = clusterState.nodes[member.nodeName]?.version, version < hop.to,
        round.changes[member.host] == nil || !cluster.managed.contains(member.host)
      else { return nil }
      return (member.nodeName, version)
    }
  }
}
