package import HelixModel
package import HelixPlan
import HelixSpec

/// Checks that a host can run k3s and belongs to this cluster; it never changes anything.
package struct K3sPreflight: K3sResource {
  package static let kind = "k3s-host"
  package let node: K3sNode
  /// The servers' keepalived configurations to look for; one node of a plan has them.
  var undeclaredVirtualIPs: [UndeclaredVirtualIP] = []

  package init(node: K3sNode) {
    self.node = node
  }

  private var ports: Fact<[TakenPort]>? { node.cluster.facts.ports[node.role] }
  private var directory: Fact<DeclaredDirectory>? { DeclaredDirectory.fact(node.dataDirectory) }

  package var ownFacts: [FactQuery] {
    [FactQuery(MachineFacts.fact, on: node.host), FactQuery(ClockReading.fact, on: node.host)]
      + (ports.map { [FactQuery($0, on: node.host)] } ?? []) + directoryQueries
      + FirewallCheck.facts(of: node) + (undeclaredVirtualIPs.first?.requiredFacts ?? [])
  }

  private var directoryQueries: [FactQuery] {
    directory.map { [FactQuery($0, on: node.host)] } ?? []
  }

  package func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let first = try results(&facts).first { return first.outcome }
    let machine = try facts.read(MachineFacts.fact, on: node.host)
    return .unchanged(
      reason: "\(machine.machine), \(machine.system), clock in sync, ports available")
  }

  /// Returns the node's further problems, and on the first server the undeclared nodes, which are the same for all.
  package func discovered(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    var further: [any Resource] = Array(((try? results(&facts)) ?? []).dropFirst())
    for leftover in undeclaredVirtualIPs where leftover.exists(in: facts.observation) {
      further.append(leftover)
    }
    let cluster = node.cluster
    guard node.host == cluster.servers.first?.host else { return further }
    let undeclared = UndeclaredNodes(cluster: cluster)
    return try undeclared.names(&facts).isEmpty ? further : further + [undeclared]
  }

  /// Returns the results of the checks that failed, the most severe first.
  private func results(_ facts: inout FactReader) throws(Diagnostic) -> [PreflightResult] {
    try facts.shared([PreflightResult].self, for: address) { (facts) throws(Diagnostic) in
      try self.check(&facts)
    }
  }

  private func check(_ facts: inout FactReader) throws(Diagnostic) -> [PreflightResult] {
    var machine = try facts.read(MachineFacts.fact, on: node.host)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let clusterState = try ClusterState.read(node.cluster, &facts)
    if let layout = clusterState.unsupportedLayout(for: node.member, node.role, state) {
      return refused(layout)
    }
    if let directory {
      let found = try facts.read(directory, on: node.host)
      machine.data = found.space
      let conflict = state.dataDirectoryConflict(
        of: node.member, node.role, declared: node.dataDirectory, found)
      if let conflict { return refused(conflict) }
    }
    if case .unclear(let diagnostic) = clusterState.status { return refused(diagnostic) }
    let refusals = [
      membershipConflict(state, clusterState), unsupportedMachine(machine),
      clones(machine, try ClusterPeers.read(node.cluster, &facts)), try skew(&facts),
      try portConflict(&facts),
    ]
    if let refusal = refusals.compactMap(\.self).first { return refused(refusal) }
    let isNewNode = !clusterState.isMember(node.role, state) && !state.unit(node.role).isActive
    let problems: [[HostProblem]] = [
      MachineChecks(node: node, machine: machine, state: state, isNewNode: isNewNode).problems,
      try FirewallCheck.problems(of: node, isNewNode: isNewNode, &facts),
    ]
    return problems.joined().map { problem in
      PreflightResult(
        address: ResourceAddress(host: node.host, kind: Self.kind, name: problem.name),
        outcome: problem.outcome(isNewNode: isNewNode, facts))
    }.sorted { $0.rank < $1.rank }
  }

  private func refused(_ diagnostic: Diagnostic) -> [PreflightResult] {
    [PreflightResult(address: address, outcome: .refused(diagnostic))]
  }

  private func refusal(_ summary: String, _ reason: String, _ remedy: String) -> Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: node.place)
  }
}

// MARK: - The machine

extension K3sPreflight {
  private func unsupportedMachine(_ machine: MachineFacts) -> Diagnostic? {
    if ArtifactReference.k3s(node.cluster.version.value, machine: machine.machine) == nil {
      return refusal(
        "the architecture of \(node.host) is not supported",
        "k3s has no build for \(machine.machine)",
        "use a host with x86_64, aarch64, or 32-bit ARM (ARMv7 or later)")
    }
    if !machine.hasSystemd {
      return refusal(
        "\(node.host) does not use systemd", "helix-infra runs k3s as a systemd service",
        "use a distribution with systemd")
    }
    return nil
  }

  private func clones(_ machine: MachineFacts, _ peers: ClusterPeers) -> Diagnostic? {
    let duplicates = (peers.byMachineID[machine.machineID] ?? []).filter { $0 != node.host }
    guard !duplicates.isEmpty else { return nil }
    let all = ([node.host] + duplicates).sorted().map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "\(all) have the same machine-id",
      reason: "the hosts are clones, so their nodes and leases would conflict",
      remedy:
        "on all but one of these hosts, run as root: rm /etc/machine-id; systemd-machine-id-setup; reboot"
    )
  }

  private func skew(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    let clock = try facts.read(ClockReading.fact, on: node.host)
    guard let median = try ClusterPeers.read(node.cluster, &facts).medianClock else { return nil }
    let apart = clock.offset(closestTo: median) - median
    guard abs(apart) > ClockReading.tolerance else { return nil }
    return refusal(
      "the clock of \(node.host) is \(abs(apart)) s \(apart > 0 ? "ahead" : "behind")",
      "certificates issued by other nodes would not be valid on this host",
      "synchronize the clocks of all hosts, for example with systemd-timesyncd")
  }

  private func portConflict(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard let ports, let port = try facts.read(ports, on: node.host).first else { return nil }
    return refusal(
      "port \(port.port) is already in use on \(node.host)",
      "\(port.process ?? "a process") is listening on this port, which k3s requires",
      "stop \(port.process ?? "that process") on \(node.host)")
  }
}

// MARK: - The cluster

extension K3sPreflight {
  /// Returns an error if the k3s installation on the host has another role or belongs to another cluster.
  private func membershipConflict(_ state: K3sHostState, _ clusterState: ClusterState)
    -> Diagnostic?
  {
    let otherRole: K3sNodeRole = node.role == .server ? .agent : .server
    let other = state.unit(otherRole)
    if other.isActive || other.isStarting || other.isEnabled {
      let own = state.unit(node.role)
      if own.isActive || !other.isActive && (own.isStarting || own.isEnabled) {
        return secondUnit(other, as: otherRole, nextTo: own)
      }
      return refusal(
        "\(node.host) runs k3s as \(otherRole.rawValue), not as \(node.role.rawValue)",
        "the role of an existing node cannot be changed",
        "drain and delete the node, then \(NodeScripts.uninstalling(otherRole))")
    }
    guard node.role == .agent, let own = state.agentCA else { return nil }
    guard !clusterState.isOurs(own) else { return nil }
    switch clusterState.status {
    case .unseen: return nil
    case .running(let ca), .stopped(let ca):
      return foreign(
        "its CA hash is \(short(own)), but cluster \(node.cluster.name) has \(short(ca))")
    case .new, .unclear:
      return foreign(
        "its CA hash is \(short(own)), and cluster \(node.cluster.name) does not exist yet")
    }
  }

  /// Returns the refusal for a leftover unit of the other role (k3s-ansible issue 476).
  private func secondUnit(
    _ other: K3sHostState.Unit, as role: K3sNodeRole, nextTo own: K3sHostState.Unit
  ) -> Diagnostic {
    let unit = "\(other.name).service"
    let script = "systemctl disable \(unit)" + (other.isRunning ? " --now" : "")
    return refusal(
      "\(node.host) has a second k3s unit, \(unit), which is \(other.isRunning ? "running" : "enabled")",
      "it starts a k3s \(role.rawValue), which uses the same ports as the \(node.role.rawValue) in"
        + " \(own.name).service",
      "disable it: \(FixCommand.asRoot(script, on: node.host))")
  }

  private func foreign(_ reason: String) -> Diagnostic {
    refusal(
      "\(node.host) belongs to another cluster", reason,
      "check the inventory; to remove the host from the other cluster, \(NodeScripts.uninstalling(.agent))"
    )
  }
}

/// Nodes that are in the cluster but in no inventory; a plan reports them and never removes them.
struct UndeclaredNodes: Resource {
  let cluster: K3sCluster

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "undeclared-nodes") }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func names(_ facts: inout FactReader) throws(Diagnostic) -> [String] {
    let clusterState = try ClusterState.read(cluster, &facts)
    let declared = cluster.lost.names.union(cluster.members.map(\.nodeName))
      .union(clusterState.misnamedNodes.keys)
    return clusterState.nodes
      .filter { !declared.contains($0.key) && $0.value.pool == nil }.keys.sorted()
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let names = try names(&facts)
    let list = shortList(names)
    let are = names.count == 1 ? "is" : "are"
    return .unchanged(
      reason: "not managed: \(list)",
      warning: Diagnostic(
        "\(list) \(are) in cluster \(cluster.name) but not in the inventory",
        reason: "helix-infra does not compare or change nodes that are not in the inventory",
        remedy:
          "add the host to the inventory, or remove the node: helix-infra node remove \(shellQuoted(names[0]))",
        severity: .warning))
  }
}

/// The machine IDs and the median clock offset of the cluster's hosts.
///
/// It reads the observation directly: if every host recorded a dependency on every other host's facts, a plan would
/// grow quadratically with the number of hosts.
struct ClusterPeers: Sendable {
  var byMachineID: [String: [HostName]] = [:]
  var medianClock: Int?

  static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> ClusterPeers {
    try facts.shared(ClusterPeers.self) { (facts) throws(Diagnostic) in
      ClusterPeers(cluster, facts.observation)
    }
  }

  private init(_ cluster: K3sCluster, _ observation: Observation) {
    var clocks: [ClockReading] = []
    for host in cluster.members.map(\.host) {
      if let machine = observation.value(of: MachineFacts.fact, on: host),
        !machine.machineID.isEmpty
      {
        byMachineID[machine.machineID, default: []].append(host)
      }
      if let clock = observation.value(of: ClockReading.fact, on: host) {
        clocks.append(clock)
      }
    }
    medianClock = ClockReading.medianOffset(of: clocks)
  }
}

extension K3sNode {
  /// Returns an error if the node's disks cannot hold k3s; callers check this before they drain the node.
  package func obstacle(to purpose: MachineFacts.Purpose, on machine: MachineFacts) -> Diagnostic? {
    var threshold = EvictionThreshold(cluster.settings(of: host, role)).kibibytes(on: machine.data)
    // An upgrade starts no evictions on a node that is already below the threshold. A single node would lose DNS: the
    // new CoreDNS pod does not tolerate the disk-pressure taint (k3s manifests/coredns.yaml).
    if purpose == .upgrade, cluster.members.count > 1, (machine.data.free ?? 0) < threshold {
      threshold = 0
    }
    return machine.obstacle(to: purpose, threshold: threshold).map { obstacle in
      Diagnostic(
        "\(host) \(obstacle.summary)", reason: obstacle.reason,
        remedy: "\(obstacle.advice): \(FixCommand.asRoot(obstacle.script, on: host))",
        at: .host(host, address: member.address))
    }
  }
}
