import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

/// Deletes the machines of the cluster's pools after a failover, because Linode also bills idle machines.
///
/// A machine that may have a volume is powered off instead, because its disk can have data that no backup has.
/// Nodes are not drained, because the machines belong to the stopped site and cannot reach the failover site's API.
package struct DeletePoolMachines: ClusterOperation {
  /// The nodes that had no volumes when the primary site stopped; only their machines can be deleted.
  ///
  /// The restored cluster cannot prove this: it lacks newer volumes, and those of machines that had lost their nodes.
  private let disposableNodes: Set<String>

  package init(disposableNodes: Set<String>) { self.disposableNodes = disposableNodes }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    guard let linode = inventory.linode else { return [] }
    // Refuse to run in a drill. The drill cluster has the same name and CA as the live cluster, so the live cluster's
    // machines would be deleted.
    guard PoolPause(inventory) != .drill else {
      throw Diagnostics(
        Diagnostic(
          "cannot delete Linode instances in a drill",
          reason: "they belong to the cluster that is still running at the primary site"))
    }
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return [
      StrandedMachines(
        api: ClusterAPI(cluster: cluster, operation: .apply), pools: linode.pools.map(\.name.value),
        disposableNodes: disposableNodes)
    ]
  }
}

/// Deletes the pool machines left behind by a failover, together with their nodes and node passwords.
struct StrandedMachines: Resource {
  let api: ClusterAPI
  /// The pools declared in linode.yaml.
  ///
  /// Machines are also deleted if their pool is no longer declared.
  let pools: [String]
  let disposableNodes: Set<String>

  var address: ResourceAddress { ResourceAddress(.provider("linode"), kind: "machines") }
  private var machinesFact: Fact<PoolMachines> {
    PoolMachines.fact(cluster: api.cluster.name, pools: pools)
  }
  var requiredFacts: [FactQuery] {
    api.requiredFacts + api.cluster.volumeQueries + [FactQuery(machinesFact, on: .linode)]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    // Refuse instead of deferring, so that the caller reports that the machines are still billed.
    if let failure = facts.observation.unreachableReason(of: .linode) { return .refused(failure) }
    let clusterState = try ClusterState.read(api.cluster, for: .apply, &facts)
    guard let identity = clusterState.identity, let server = clusterState.runningServers.first
    else { return .refused(noServerError) }
    let clusterTag = LinodeMachine.caHashPrefix(identity)
    let clusterMachines = try facts.read(machinesFact, on: .linode).machines
      .filter { $0.cluster == clusterTag && !$0.isLeaving }.sorted { $0.name < $1.name }
    let nodes = clusterState.nodes.filter { _, node in
      node.pool != nil && node.providerID?.hasPrefix("linode://") == true
    }
    let listed = try clusterState.volumes(&facts)
    // A machine that is already off was kept by an earlier move, so the cluster may no longer list its volumes.
    let kept = clusterMachines.filter { (machine: LinodeMachine) -> Bool in
      !disposableNodes.contains(machine.name) || machine.isPoweredOff
        || listed?.entries.contains { $0.mayHaveData(on: machine.name) } != false
    }
    let deleted = clusterMachines.filter { !kept.contains($0) }
    let stopped = kept.filter { !$0.isPoweredOff }
    let steps =
      stopped.map(shutdownStep) + deletionSteps(deleted, nodes, clusterState, on: server.host)
    guard !steps.isEmpty else {
      return .unchanged(
        reason: "the cluster has no running Linode instances", warning: billingWarning(kept))
    }
    let names = deleted.map(\.name).joined(separator: ", ")
    var fields = stopped.map { FieldChange($0.name, before: $0.status, after: "powered off") }
    if !deleted.isEmpty { fields.append(FieldChange(names, before: "Linode instance")) }
    if !nodes.isEmpty {
      fields.append(FieldChange(nodes.keys.sorted().joined(separator: ", "), before: "node"))
    }
    let volumes = VolumeImpact(
      ofRemoving: Set(stopped.map(\.name)).union(nodes.keys).sorted(), disk: .abandoned,
      from: listed)
    return .change(
      ResourceChange(
        .delete, fields: fields + volumes.fields, reason: "the cluster has moved to another site",
        disruption: volumes.disruption(
          after: deleted.isEmpty ? nil : "deletes \(names) without draining"),
        warnings: [billingWarning(kept)].compactMap(\.self), steps: steps))
  }

  private func shutdownStep(_ machine: LinodeMachine) -> Step {
    let change = LinodeChange.power(.shutdown, id: machine.id, name: machine.name)
    return Step(
      StepID(address, "stop-\(machine.name)"), title: change.summary, on: .controller,
      [.linode(change)], timeout: 300)
  }

  private func billingWarning(_ machines: [LinodeMachine]) -> Diagnostic? {
    guard !machines.isEmpty else { return nil }
    return Diagnostic(
      "powered-off Linode instances are still billed: \(machines.map(\.name).joined(separator: ", "))",
      reason: "they are kept because their disks may have volume data that no backup has",
      remedy: "in Linode Cloud Manager, clone the disks that you need, then delete the instances",
      severity: .warning)
  }

  /// Returns the deletion steps.
  ///
  /// Machines are deleted before their nodes, so billing stops even if the Kubernetes API fails.
  private func deletionSteps(
    _ machines: [LinodeMachine], _ nodes: [String: LiveNode], _ clusterState: ClusterState,
    on server: HostName
  ) -> [Step] {
    var steps: [Step] = []
    for machine in machines {
      steps.append(
        Step(
          deletionID(machine), title: "delete Linode instance \(machine.name)", on: .controller,
          [.linode(.delete(id: machine.id, name: machine.name))], timeout: 300))
    }
    for (name, node) in nodes.sorted(by: { $0.key < $1.key }) {
      steps.append(
        Step(
          StepID(address, "node-\(name)"), title: "delete node \(name)", on: server,
          after: machines.filter { $0.providerID == node.providerID }.map(deletionID),
          NodeDeletion(name: name).instructions(machineID: node.machineID), timeout: 300))
    }
    for machine in machines where clusterState.nodes[machine.name] == nil {
      steps.append(
        Step(
          StepID(address, "password-\(machine.name)"),
          title: "delete the node password of \(machine.name)", on: server,
          after: [deletionID(machine)],
          [.run(script: NodeDeletion(name: machine.name).deletePassword)]))
    }
    return steps
  }

  private func deletionID(_ machine: LinodeMachine) -> StepID {
    StepID(address, "delete-\(machine.name)")
  }

  private var noServerError: Diagnostic {
    Diagnostic(
      "no server of cluster \(api.cluster.name) is responding",
      reason: "Linode instances are deleted only after the cluster is running at its new site")
  }
}
