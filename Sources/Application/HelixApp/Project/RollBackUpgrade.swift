package import HelixCluster
import HelixK3s
package import HelixK3sOps
package import HelixModel
package import HelixPlan
package import HelixSpec
import HelixUpgradeController

/// `upgrade rollback`: returns all nodes to `k3s.version`; `successors` lists the phases.
///
/// Its own plan only reads the cluster. Each phase is a plan of its own, and is empty if an earlier run has completed it.
package struct RollBackUpgrade: ClusterOperation {
  private let request: RollbackRequest
  private let pools: (any PoolProvider)?
  package let purpose = OperationPurpose.convergence

  package init(_ request: RollbackRequest, pools: (any PoolProvider)?) {
    self.request = request
    self.pools = pools
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [RollbackCheck(request, of: try K3sCluster(spec, inventory: inventory, managed: []))]
  }

  package func successors(for spec: ClusterSpec, in inventory: Inventory, _ facts: inout FactReader)
    throws -> [any ClusterOperation]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let rollback = try UpgradeRollback(request, of: cluster, &facts)
    guard rollback.isNeeded else { return [] }
    let phases = RollbackPhases(rollback: rollback, spec: spec, inventory: inventory)
    let last: [(any ClusterOperation)?] = try [
      phases.restartNodes,  // followed by the UpgradePlans with the old version
      pools?.operation(.resetVersions),
      RollbackPhase([rollback.completion]),
    ]
    return try phases.servers + last.compactMap(\.self)
  }
}

/// Builds the plans of a rollback.
private struct RollbackPhases {
  let rollback: UpgradeRollback
  let spec: ClusterSpec
  let inventory: Inventory

  private var planRemoval: UpgradePlanRemoval { UpgradePlanRemoval(of: rollback.cluster) }

  private var preparation: [any Resource] {
    rollback.preparation(after: planRemoval, precedesRole: false)
  }

  /// The phases after which the servers can restart one at a time.
  var servers: [any ClusterOperation] {
    get throws {
      switch rollback.method {
      case .rollingRestart:
        // A lost server still votes, and the plan of a restart defers a node that has a Job.
        let lost: [String] = inventory.lostNodes.names.sorted()
        guard !lost.isEmpty else {
          return rollback.hasUpgradeJobs ? [RollbackPhase(preparation)] : []
        }
        let removal = RemoveNodes(names: lost, isLost: true)
        return [RollbackPhase(try preparation + removal.resources(for: spec, in: inventory))]
      case .coldStart:
        return [
          RollbackPhase(preparation + rollback.stoppedServers),
          RollbackPhase(try role(on: rollback.serversWithData)),
          RollbackPhase(preparation),
        ]
      case .restore(let snapshot):
        return [restore(snapshot)]
      case .resumedRestore:
        return [RollbackPhase(preparation + rollback.stoppedServers), restore(nil)]
      }
    }
  }

  private func restore(_ snapshot: String?) -> RollbackPhase {
    let restore: [any Resource] = rollback.restore(
      snapshot, in: inventory, beforeFirstWrite: UpgradePlanRemoval.instruction)
    var phase = RollbackPhase(preparation + restore)
    (phase.requiresClusterName, phase.leavesDrift) = (snapshot != nil, true)
    return phase
  }

  /// The rolling restart of the newer nodes, which also rejoins servers and restarts containers after a restore.
  var restartNodes: any ClusterOperation {
    get throws {
      var phase = RollbackPhase(try role(on: rollback.hosts))
      phase.next = planRemoval.replacements
      return phase
    }
  }

  private func role(on hosts: [HostName]) throws -> [any Resource] {
    try rollback.preparation(after: planRemoval, precedesRole: true)
      + K3sRole.rollback(on: hosts, in: inventory, at: rollback.cluster.version.location)
  }
}

/// One plan of a rollback.
private struct RollbackPhase: ClusterOperation {
  private let planned: [any Resource]
  var requiresClusterName: Bool = false
  /// Returns the resources of another plan that depends on the facts of this one.
  var next: @Sendable (inout FactReader) throws -> [any Resource] = { _ in [] }
  let purpose = OperationPurpose.convergence
  var leavesDrift: Bool = false

  init(_ resources: [any Resource]) { planned = resources }

  func resources(for spec: ClusterSpec, in inventory: Inventory) -> [any Resource] { planned }

  func successors(for spec: ClusterSpec, in inventory: Inventory, _ facts: inout FactReader) throws
    -> [any ClusterOperation]
  {
    let resources: [any Resource] = try next(&facts)
    return resources.isEmpty ? [] : [RollbackPhase(resources)]
  }
}
