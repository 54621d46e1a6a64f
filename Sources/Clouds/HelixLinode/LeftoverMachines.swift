import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixRollout

/// Removes machines that belong to no pool of linode.yaml.
struct LeftoverMachines: Resource {
  enum Selection: Equatable {
    /// The machines of pools that are no longer declared, and those of expired pool checks.
    case all
    case expiredChecks
    /// The machines of a pool's checks, even if they are kept or have not expired.
    case checks(ofPool: String)
  }

  let api: ClusterAPI
  /// The pools that linode.yaml still declares.
  let pools: [String]
  let selection: Selection
  var after: [ResourceAddress] = []

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: selection == .all ? "former-pools" : "former-checks")
  }
  private var machinesFact: Fact<PoolMachines> {
    PoolMachines.fact(cluster: api.cluster.name, pools: pools)
  }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] {
    api.requiredFacts + api.cluster.clockQueries + api.cluster.volumeQueries
      + [FactQuery(machinesFact, on: .linode)]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let clusterState = try ClusterState.read(api.cluster, for: .apply, &facts)
    let mark = clusterState.identity.map(LinodeMachine.caHashPrefix)
    let now = api.cluster.servers.compactMap {
      facts.observation.value(of: ClockReading.fact, on: $0.host)?.hostTime
    }.min()
    let machines = try facts.read(machinesFact, on: .linode).machines
    let leftovers = machines.filter {
      $0.cluster == mark && !$0.isLeaving && isSelected($0, now: now ?? 0)
    }
    let lostNodes = clusterState.nodes.filter { _, node in
      node.pool?.hasSuffix(LinodeMachine.checkSuffix) == true && !node.isReporting
        && !machines.contains { $0.providerID == node.providerID }
    }.sorted { $0.key < $1.key }
    guard !leftovers.isEmpty || !lostNodes.isEmpty else {
      let origin = selection == .all ? "a removed pool" : "an earlier check"
      return .unchanged(reason: "no instances belong to \(origin)")
    }
    guard case .available(let server) = try api.availability(&facts) else {
      return .deferred(LinodePool.nodeListUnavailable(of: api.cluster))
    }
    let names = (leftovers.map(\.name) + lostNodes.map(\.key)).joined(separator: ", ")
    let listed = try clusterState.volumes(&facts)
    let volumes = VolumeImpact(ofRemoving: leftovers.map(\.name), disk: .deleted, from: listed)
    let areChecks = leftovers.allSatisfy { $0.checkedPool != nil }
    let nodeSteps = lostNodes.map { name, node in
      step(
        "delete-\(name)", "delete node \(name), whose instance no longer exists", on: server,
        NodeDeletion(name: name).instructions(machineID: node.machineID))
    }
    var change = ResourceChange(
      .delete, fields: [FieldChange(names, before: "Linode instance")] + volumes.fields,
      reason: areChecks ? "left by an earlier pool check" : "pool was removed from linode.yaml",
      disruption: volumes.disruption(after: "drains \(names)"), warnings: volumes.warnings,
      steps: nodeSteps
        + leftovers.map { machine in
          MachineRemoval(machine, in: clusterState, volumes: listed)
            .step(of: address, on: server, after: [])
        })
    // The machine of a check runs none of the user's pods.
    if !areChecks { change.losses = volumes.dataLosses }
    return .change(change)
  }

  private func isSelected(_ machine: LinodeMachine, now: Int) -> Bool {
    switch selection {
    case .all: machine.isExpired(at: now) || !pools.contains(machine.checkedPool ?? machine.pool)
    case .expiredChecks: machine.isExpired(at: now)
    case .checks(let pool): machine.checkedPool == pool
    }
  }
}
