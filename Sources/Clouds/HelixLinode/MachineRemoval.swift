import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Removes a pool machine: drains its node, deletes the node, and then deletes the machine.
struct MachineRemoval {
  let cluster: K3sCluster
  let machine: LinodeMachine
  /// The machine's node; nil if the machine is not a node of the cluster.
  let node: LiveNode?
  /// The volumes at the time of the plan; nil if the plan reports them as unknown.
  let volumes: ClusterVolumes?

  init(_ machine: LinodeMachine, in clusterState: ClusterState, volumes: ClusterVolumes?) {
    self.volumes = volumes
    cluster = clusterState.cluster
    self.machine = machine
    let node = clusterState.nodes[machine.name]
    self.node = node?.providerID == machine.providerID ? node : nil
  }

  private var drain: NodeDrain {
    let location = SourceLocation(file: machine.name, line: 1, column: 1)
    return NodeDrain(
      node: K3sNode(
        cluster: cluster, member: .init(host: HostName(machine.name), address: ""), role: .agent,
        location: location, operation: .apply), purpose: "removal", drain: UpgradeSpec.Drain())
  }

  private var newVolumeCheck: [Instruction] {
    guard let volumes else { return [] }
    let planned = volumes.entries.filter { $0.mayHaveData(on: machine.name) }.map(\.volume.name)
    let script = renderScript(
      .checkNewVolumes(node: machine.name, planned: planned.joined(separator: " ")))
    return [.run(titled: "check that \(machine.name) has no new volume", script)]
  }

  /// Returns the step that removes the machine.
  ///
  /// The step belongs to the resource at `address` and runs on `server`, which must be reachable.
  func step(of address: ResourceAddress, on server: HostName, after: [StepID]) -> Step {
    let deletion = NodeDeletion(name: machine.name)
    var instructions: [Instruction] = []
    if let node {
      if node.isReporting { instructions += drain.cordonAndDrain }
      instructions += newVolumeCheck + deletion.instructions(machineID: node.machineID)
    } else {
      // Delete the node password. k3s stores it when a machine requests certificates, even if the machine never joins.
      instructions.append(.run(script: deletion.deletePassword))
    }
    return Step(
      StepID(address, "remove-\(machine.name)"), title: "remove \(machine.name)", on: server,
      after: after, instructions + [.linode(.delete(id: machine.id, name: machine.name))],
      undo: node?.isReporting == true ? [drain.uncordon] : [], timeout: 300)
  }
}

/// Refuses a cluster reset while any pool has machines.
///
/// After the reset, helix-infra could no longer delete those machines.
struct PoolEmptinessCheck: Resource {
  let cluster: K3sCluster

  var address: ResourceAddress { ResourceAddress(.provider("linode"), kind: "machines") }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let nodes = try ClusterState.read(cluster, for: .apply, &facts).nodes
      .filter { $0.value.pool != nil && $0.value.providerID?.hasPrefix("linode://") == true }
    guard !nodes.isEmpty else { return .unchanged(reason: "no nodes belong to a Linode pool") }
    let labels = nodes.values.compactMap(\.pool)
    let pools = Set(labels.map { $0.replacing(LinodeMachine.checkSuffix, with: "") }).sorted()
    return .refused(
      Diagnostic(
        "the cluster still has Linode instances, which would continue to be billed: "
          + nodes.keys.sorted().joined(separator: ", "),
        reason: "after a reset, helix-infra can no longer find or delete them",
        remedy: "remove \(pools.joined(separator: ", ")) from linode.yaml and apply the role"
          + " \(LinodePoolRole.role.name) first"))
  }
}
