package import HelixModel
package import HelixPlan
package import HelixSpec

/// The native role that makes hosts a highly available k3s cluster.
package enum K3sRole: BuiltInRole {
  package static let role = RoleSpec.k3s

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    try resources(for: call, inventory: inventory, rotation: nil)
  }

  static func resources(
    for call: RoleCall, inventory: Inventory, rotation: (any KeyRotation)?
  ) throws(Diagnostics) -> [any Resource] {
    let spec = try call.clusterSpec(in: inventory, for: role)
    let hosts = Set(call.hosts)
    var cluster = try K3sCluster(
      spec, inventory: inventory, managed: hosts.union(call.earlier[role.name] ?? []),
      given: call.given)
    cluster.rotation = rotation
    if rotation == nil { try cluster.refuseStrangers(call) }
    var all = cluster.nodes(of: call)
    // Agents have nothing to do with it.
    if rotation?.subject == .secretsKey { all.removeAll { $0.role == .agent } }
    let servers = all.filter { $0.role == .server }
    // The play that brings the last of the servers brings the file.
    let file = servers.isEmpty ? [] : kubeconfig(of: cluster, spec)
    let isFirst = !cluster.servers.contains { member in
      call.earlier[role.name]?.contains(member.host) ?? false
    }
    let whole = servers.isEmpty || !isFirst || !cluster.upgradesOverSSH ? nil : cluster
    let marks = K3sLabelsAndTaints.fact(of: cluster)
    let directories: [any Resource] = servers.compactMap { SnapshotDirectory(on: $0) }
    let rollout = all.flatMap(parts)
    let nodes =
      directories + address(of: cluster, spec, servers)
      + (whole.map { [ClusterSnapshot(cluster: $0)] } ?? [])
      + (rotation?.phases(of: cluster, restart: rollout) ?? rollout)
    return all.map { K3sPreflight(node: $0) as any Resource } + cluster.aroundAll(nodes, of: call)
      + all.map { K3sLabelsAndTaints(node: $0, fact: marks) } + (whole.map(ladder) ?? []) + file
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

  private static func ladder(of cluster: K3sCluster) -> [any Resource] {
    cluster.upgrade?.through.isEmpty ?? true ? [] : [RemainingUpgrades(cluster: cluster)]
  }

  /// What makes one host a node, in an order in which each stands behind what it waits for.
  private static func parts(of node: K3sNode) -> [any Resource] {
    let service = K3sService(node: node)
    let turn: [any Resource] = service.parts + [K3sStaleNode(node: node), service]
    return NodeHooks(restart: node).around(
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

extension K3sCluster {
  /// The nodes that a role's hosts are, servers first.
  package func nodes(of call: RoleCall) -> [K3sNode] {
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
