import HelixCluster
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Stops or starts the pools' machines while the primary site keeps its own data, as in a failover to EKS.
///
/// Such a failover restores only some namespaces, so a machine may have the only copy of a volume.
package enum SwitchPoolMachines: ClusterOperation {
  /// Deletes the named machines, which must have no volumes, and powers off the others.
  ///
  /// `recordedCAHash` identifies the machines if no server reports its CA.
  case off(deleting: Set<String>, recordedCAHash: String?)
  /// Powers on the machines, except those whose nodes are missing from a restored snapshot.
  ///
  /// Those cannot rejoin, and the cluster may not know their volumes. They are powered off, which prevents their deletion.
  case on

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    guard let linode = inventory.linode else { return [] }
    let machines = PoolMachines.fact(
      cluster: spec.name.value, pools: linode.pools.map(\.name.value))
    return [MachinePower(request: self, servers: spec.k3s.servers, machinesFact: machines)]
  }
}

/// The power state of the cluster's machines, which can be changed while k3s is stopped.
private struct MachinePower: Resource {
  let request: SwitchPoolMachines
  let servers: [HostName]
  let machinesFact: Fact<PoolMachines>

  var address: ResourceAddress { ResourceAddress(.provider("linode"), kind: "machines") }
  var requiredFacts: [FactQuery] {
    let queries = servers.flatMap { (server: HostName) -> [FactQuery] in
      let state = FactQuery(K3sHostState.fact, on: server)
      guard case .on = request else { return [state] }
      return [
        state, FactQuery(NodeList.fact, on: server), FactQuery(ClockReading.fact, on: server),
      ]
    }
    return queries + [FactQuery(machinesFact, on: .linode)]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .refused(failure) }
    let listed = try facts.read(machinesFact, on: .linode)
    let identified =
      listed.machines(ofClusterOn: servers, facts.observation) ?? recordedMachines(in: listed)
    let machines = (identified ?? listed.machines).filter { !$0.isLeaving }.sorted {
      $0.name < $1.name
    }
    let stranded = try machinesWithoutNode(among: machines, &facts)
    // The name alone proves nothing: if this cluster's pools are empty, every listed machine belongs to another one.
    guard identified != nil || machines.allSatisfy({ change(of: $0, stranded) == nil }) else {
      return .refused(ambiguityError(machines))
    }
    let steps = machines.compactMap { machine in
      change(of: machine, stranded).map {
        Step(
          StepID(address, machine.name), title: $0.summary, on: .controller, [.linode($0)],
          timeout: 300)
      }
    }
    let warning = stranded.isEmpty ? billingWarning(machines) : strandedWarning(stranded)
    guard !steps.isEmpty else {
      return .unchanged(
        reason: "no Linode instance needs to be started or stopped", warning: warning)
    }
    var update = ResourceChange(
      .update, fields: steps.map { FieldChange($0.id.name, after: $0.title) },
      reason: "pools run only while the primary site is active", steps: steps)
    if let warning { update.warnings = [warning] }
    return .change(update)
  }

  /// Returns the machines that have the recorded CA; nil if none has it, because the record may predate a rebuild.
  private func recordedMachines(in listed: PoolMachines) -> [LinodeMachine]? {
    guard case .off(_, let hash?) = request else { return nil }
    let machines = listed.machines.filter { $0.cluster == LinodeMachine.caHashPrefix(hash) }
    return machines.isEmpty ? nil : machines
  }

  /// Returns the machines that have no node and are not joining.
  ///
  /// The result is empty while k3s is stopped: a site that has restored a snapshot is running by now.
  /// If k3s is running but lists no nodes, no machine is safe to start.
  private func machinesWithoutNode(among machines: [LinodeMachine], _ facts: inout FactReader)
    throws(Diagnostic) -> [LinodeMachine]
  {
    guard case .on = request else { return [] }
    for server in servers where facts.isReachable(server) {
      guard let list = try facts.read(NodeList.fact, on: server) else { continue }
      let now = try facts.read(ClockReading.fact, on: server).hostTime
      let nodeIDs = Set(list.nodes.values.compactMap(\.providerID))
      return machines.filter { (machine: LinodeMachine) -> Bool in
        let isJoining = !machine.isPoweredOff && now - machine.created < PoolState.joinTimeout
        return !isJoining && !nodeIDs.contains(machine.providerID)
      }
    }
    guard machines.contains(where: \.isPoweredOff) else { return [] }
    for server in servers where facts.isReachable(server) {
      let unit = try facts.read(K3sHostState.fact, on: server).unit(.server)
      guard unit.isRunning || unit.crashLoop != nil else { continue }
      throw Diagnostic(
        "cannot determine which Linode instances have a node: the API on \(server) does not respond",
        reason:
          "an instance without a node cannot rejoin, and must stay powered off to keep its disk",
        remedy: "find the cause with: \(.status)")
    }
    return []
  }

  private func change(of machine: LinodeMachine, _ stranded: [LinodeMachine]) -> LinodeChange? {
    let isOff = machine.isPoweredOff
    switch request {
    case .off(let deleted, _) where deleted.contains(machine.name):
      return .delete(id: machine.id, name: machine.name)
    case .on where !stranded.contains(machine):
      return isOff ? .power(.boot, id: machine.id, name: machine.name) : nil
    case .off, .on: return isOff ? nil : .power(.shutdown, id: machine.id, name: machine.name)
    }
  }

  private func billingWarning(_ machines: [LinodeMachine]) -> Diagnostic? {
    guard case .off(let deleted, _) = request else { return nil }
    let kept = machines.map(\.name).filter { !deleted.contains($0) }
    guard !kept.isEmpty else { return nil }
    return Diagnostic(
      "powered-off Linode instances are still billed: \(kept.joined(separator: ", "))",
      reason: "they are kept because their disks may have the only copy of a volume",
      remedy:
        "the failback starts them again; if their data may be lost, delete them in Linode Cloud Manager",
      severity: .warning)
  }

  private func strandedWarning(_ machines: [LinodeMachine]) -> Diagnostic {
    let names = machines.map(\.name).joined(separator: ", ")
    return Diagnostic(
      "Linode instances without a node stay powered off, and are still billed: \(names)",
      reason: "they cannot rejoin the cluster, and their disks may have the only copy of a volume",
      remedy: "in Linode Cloud Manager, clone the disks that you need to another instance;"
        + " deleting an instance deletes its data", severity: .warning)
  }

  private func ambiguityError(_ machines: [LinodeMachine]) -> Diagnostic {
    Diagnostic(
      "cannot determine which Linode instances belong to the cluster: "
        + machines.map(\.name).joined(separator: ", "),
      reason:
        "another cluster may have its name, and neither a server nor the cluster record confirms their CA",
      remedy: "power its instances off or on in Linode Cloud Manager")
  }
}
