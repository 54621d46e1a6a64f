package import HelixModel
package import HelixPlan
package import HelixSpec

/// The work of one command, such as `etcd restore`: an action that no playbook can declare.
package protocol ClusterOperation: Sendable {
  /// Whether the operation connects to inventory hosts, and therefore acquires the cluster lock.
  var connectsToHosts: Bool { get }
  /// Whether hosts may differ from the inventory afterwards.
  var leavesDrift: Bool { get }
  /// Returns the operation's resources in dependency order.
  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
}

extension ClusterOperation {
  package var connectsToHosts: Bool { true }
  package var leavesDrift: Bool { false }
}
