package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// Checks that a host can run k3s and belongs to this cluster; it never changes anything.
package struct K3sPreflight: NodeResource {
  package static let kind = "k3s-host"
  package let node: K3sNode
  /// The resources that are no longer declared but may still exist on hosts.
  ///
  /// They all read the same facts. Only one node per plan sets this property.
  package var leftovers: [any LeftoverResource] = []

  package init(node: K3sNode) {
    self.node = node
  }

  private var portsFact: Fact<[PortInUse]>? { node.cluster.facts.ports[node.role] }
  private var dataDirectoryFact: Fact<DeclaredDirectory>? {
    DeclaredDirectory.fact(node.dataDirectory)
  }

  package var ownFacts: [FactQuery] {
    [FactQuery(MachineFacts.fact, on: node.host), FactQuery(ClockReading.fact, on: node.host)]
      + (portsFact.map { [FactQuery($0, on: node.host)] } ?? []) + directoryQueries
      + FirewallCheck.facts(of: node) + (leftovers.first?.requiredFacts ?? [])
  }

  private var directoryQueries: [FactQuery] {
    dataDirectoryFact.map { [FactQuery($0, on: node.host)] } ?? []
  }

  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    JoinAddressCheck(node, &facts)?.fact.map { [FactQuery($0, on: node.host)] } ?? []
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let first = try results(&facts).first { return first.outcome }
    let machine = try facts.read(MachineFacts.fact, on: node.host)
    return .unchanged(
      reason: "\(machine.architecture), \(machine.system), clock in sync, ports available")
  }

  /// Returns resources for the node's additional preflight problems and leftovers.
  ///
  /// The first server also reports nodes that are missing from the inventory.
  package func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    var additional: [any Resource] = Array(((try? results(&facts)) ?? []).dropFirst())
    for leftover in leftovers where leftover.exists(in: facts.observation) {
      additional.append(leftover)
    }
    guard node.host == node.cluster.servers.first?.host else { return additional }
    let undeclared = UndeclaredNodes(server: node)
    return try undeclared.names(&facts).isEmpty ? additional : additional + [undeclared]
  }

  /// Returns the results of the checks that failed, the most severe first.
  private func results(_ facts: inout FactReader) throws(Diagnostic) -> [PreflightResult] {
    try facts.sharedView([PreflightResult].self, for: address) { (facts) throws(Diagnostic) in
      try self.check(&facts)
    }
  }

  private func check(_ facts: inout FactReader) throws(Diagnostic) -> [PreflightResult] {
    var machine = try facts.read(MachineFacts.fact, on: node.host)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let clusterState = try ClusterState.read(node, &facts)
    if let layout = clusterState.unsupportedLayout(for: node.member, node.role, state) {
      return refusedResults(layout)
    }
    if let dataDirectoryFact {
      let found = try facts.read(dataDirectoryFact, on: node.host)
      machine.data = found.space
      let conflict = state.dataDirectoryConflict(
        of: node.member, node.role, declared: node.dataDirectory, found)
      if let conflict { return refusedResults(conflict) }
    }
    if case .inconsistent(let diagnostic) = clusterState.status {
      return refusedResults(diagnostic)
    }
    let peers = try ClusterPeers.read(node.cluster, &facts)
    let refusals = [
      membershipConflict(state, clusterState), unsupportedMachineError(machine),
      duplicateMachineIDError(machine, peers),
      try clockSkew(&facts),
      try portConflictError(&facts),
    ]
    if let refusal = refusals.compactMap(\.self).first { return refusedResults(refusal) }
    let isNewNode = !clusterState.isMember(node.role, state) && !state.unit(node.role).isActive
    if MemoryCgroup.reboots(node.host, facts) { machine.hasMemoryController = true }
    let problems: [[HostProblem]] = [
      MachineChecks(
        node: node, machine: machine, state: state, isNewNode: isNewNode,
        version: clusterState.effectiveVersion
      ).problems,
      try SettingChecks(node, &facts).problems(isNewNode: isNewNode, peers),
      try FirewallCheck.problems(of: node, isNewNode: isNewNode, &facts),
      BackupSettings(node, clusterState, facts.observation).problems,
      isNewNode
        ? [JoinAddressCheck(node, &facts)?.problem(facts.observation)].compactMap(\.self) : [],
      [try sharedHostname(machine, &facts)].compactMap(\.self),
    ]
    return problems.joined().map { problem in
      PreflightResult(
        address: ResourceAddress(host: node.host, kind: Self.kind, name: problem.name),
        outcome: problem.outcome(isNewNode: isNewNode, facts))
    }.sorted { $0.rank < $1.rank }
  }

  private func refusedResults(_ diagnostic: Diagnostic) -> [PreflightResult] {
    [PreflightResult(address: address, outcome: .refused(diagnostic))]
  }

  private func refusal(_ summary: String, _ reason: String, _ remedy: Remedy) -> Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: node.place)
  }
}

/// A resource that was removed from the inventory.
///
/// A plan includes the resource only if it still exists on a host.
package protocol LeftoverResource: Resource {
  func exists(in observation: Observation) -> Bool
}

// MARK: - The machine

extension K3sPreflight {
  private func unsupportedMachineError(_ machine: MachineFacts) -> Diagnostic? {
    if ArtifactReference.k3s(node.cluster.version.value, machine: machine.architecture) == nil {
      return refusal(
        "the architecture of \(node.host) is not supported",
        "k3s has no build for \(machine.architecture)",
        "use a host with x86_64, aarch64, or 32-bit ARM (ARMv7 or later)")
    }
    if !machine.hasSystemd {
      return refusal(
        "\(node.host) does not use systemd", "helix-infra runs k3s as a systemd service",
        "use a distribution with systemd")
    }
    return nil
  }

  private func duplicateMachineIDError(_ machine: MachineFacts, _ peers: ClusterPeers)
    -> Diagnostic?
  {
    let duplicates = (peers.hostsByMachineID[machine.machineID] ?? []).filter { $0 != node.host }
    guard !duplicates.isEmpty else { return nil }
    let all = ([node.host] + duplicates).sorted().map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "\(all) have the same machine-id",
      reason: "the hosts are clones, so their nodes and leases would conflict",
      remedy:
        "on all but one of these hosts, run as root:"
        + " \(.shell("rm /etc/machine-id; systemd-machine-id-setup; reboot"))"
    )
  }

  /// Servers identify themselves in leader elections by their hostnames (rancher/wrangler pkg/leader/leader.go).
  private func sharedHostname(_ machine: MachineFacts, _ facts: inout FactReader) throws(Diagnostic)
    -> HostProblem?
  {
    guard node.role == .server, !machine.hostname.isEmpty else { return nil }
    let hosts: [HostName] = node.cluster.servers.map(\.host).filter {
      facts.observation.value(of: MachineFacts.fact, on: $0)?.hostname == machine.hostname
    }
    // A task may be about to rename the hosts.
    guard hosts.count > 1, hosts.last == node.host,
      hosts.allSatisfy({
        facts.changing("hostname", on: $0).isEmpty && !facts.mayChange(["/etc/hostname"], on: $0)
      })
    else { return nil }
    return node.problem(
      "hostname", "\(shortList(hosts.map(\.rawValue))) have the same hostname, \(machine.hostname)",
      reason:
        "each would act as the leader of k3s's controllers, which can make Helm Jobs restart repeatedly",
      remedy:
        "give each server its own hostname, for example with the hostname module, and restart k3s",
      fixedBy: [], blocks: .noNode)
  }

  private func clockSkew(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    let clock = try facts.read(ClockReading.fact, on: node.host)
    guard let median = try ClusterPeers.read(node.cluster, &facts).medianClockOffset else {
      return nil
    }
    let offset = clock.offset(closestTo: median) - median
    guard abs(offset) > ClockReading.tolerance else { return nil }
    return refusal(
      "the clock of \(node.host) is \(abs(offset)) s \(offset > 0 ? "ahead" : "behind")",
      "certificates issued by other nodes would not be valid on this host",
      "synchronize the clocks of all hosts, for example with systemd-timesyncd")
  }

  private func portConflictError(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard let portsFact, let port = try facts.read(portsFact, on: node.host).first else {
      return nil
    }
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
        return conflictingUnitRefusal(other, as: otherRole, nextTo: own)
      }
      return refusal(
        "\(node.host) runs k3s as \(otherRole.rawValue), not as \(node.role.rawValue)",
        "the role of an existing node cannot be changed",
        "drain and delete the node, then \(otherRole.uninstallAdvice)")
    }
    guard node.role == .agent, let own = state.agentCA else { return nil }
    guard !clusterState.isClusterCA(own) else { return nil }
    switch clusterState.status {
    case .undetermined: return nil
    case .running(let ca), .stopped(let ca):
      return foreignClusterRefusal(
        "its CA hash is \(abbreviatedHash(own)), but cluster \(node.cluster.name) has \(abbreviatedHash(ca))"
      )
    case .new, .inconsistent:
      return refusal(
        "\(node.host) belongs to another cluster",
        "its CA hash is \(abbreviatedHash(own)), and no server of cluster \(node.cluster.name) has data",
        "if its servers were lost, restore a snapshot: \(.etcdRestore("SNAPSHOT")); otherwise check"
          + " the inventory, or \(K3sNodeRole.agent.uninstallAdvice)")
    }
  }

  /// Returns the error for a leftover agent unit on a server, or vice versa (k3s-ansible issue 476).
  private func conflictingUnitRefusal(
    _ other: K3sHostState.Unit, as role: K3sNodeRole, nextTo own: K3sHostState.Unit
  ) -> Diagnostic {
    let unit = "\(other.name).service"
    let script = "systemctl disable \(unit)" + (other.isRunning ? " --now" : "")
    return refusal(
      "\(node.host) has a second k3s unit, \(unit), which is \(other.isRunning ? "running" : "enabled")",
      "it starts a k3s \(role.rawValue), which uses the same ports as the \(node.role.rawValue) in"
        + " \(own.name).service",
      "disable it: \(.asRoot(script, on: node.host))")
  }

  private func foreignClusterRefusal(_ reason: String) -> Diagnostic {
    refusal(
      "\(node.host) belongs to another cluster", reason,
      "check the inventory; to remove the host from the other cluster, \(K3sNodeRole.agent.uninstallAdvice)"
    )
  }
}
