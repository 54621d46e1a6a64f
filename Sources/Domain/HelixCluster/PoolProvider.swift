package import HelixModel
package import HelixPlan
package import HelixSpec

/// The cloud that creates the machines of `Inventory.primaryPools`.
package protocol PoolProvider: Sendable {
  /// The role that applies the pools.
  var role: RoleSpec { get }
  /// The resource types that change without an edit by the user, because the pools scale.
  var selfDriftingTypes: Set<String> { get }

  /// Returns the address of the pool that a resource is a part of, or else the address itself.
  func poolAddress(of address: ResourceAddress) -> ResourceAddress
  /// Returns the fact that reads the health of the pools on a server; its value is nil if the API does not respond.
  func healthFact(in inventory: Inventory) -> Fact<PoolHealth?>?
  /// Returns a resource that reports the pools that an upgrade by this call leaves at the old version.
  func upgradeCheck(after call: RoleCall, in inventory: Inventory) throws(Diagnostics) -> (
    any Resource
  )?
  /// Returns the resources of a reset: one that refuses it while pools have machines, and the autoscaler's removal.
  func resetResources(of cluster: K3sCluster, in inventory: Inventory) -> (
    check: any Resource, removals: [any Resource]
  )
  func operation(_ action: PoolAction) -> any ClusterOperation
}

/// A change to all pools that is part of a rollback, a failover or a failback.
package enum PoolAction: Sendable {
  /// Returns the pools and their autoscaler to `k3s.version`.
  case resetVersions
  /// Deletes the machines, which cannot join the active site. One that may have volumes is only powered off.
  case delete(disposableNodes: Set<String>)
  /// Deletes the disposable machines and powers off the others. The CA hash identifies them if no server responds.
  case powerOff(disposableNodes: Set<String>, caHash: String?)
  case powerOn
}

/// The reasons why pools do not scale.
package struct PoolHealth: Sendable {
  package enum Stop: String, Sendable, Encodable {
    case failedJoins = "failed-joins"
    case apiError = "linode-error"
  }

  /// The stopped pools, by name.
  package var stops: [String: Stop] = [:]
  package var warnings: [Diagnostic] = []

  package init() {}
}
