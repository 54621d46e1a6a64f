/// The labels and annotations used during upgrades.
package enum NodeLabels {
  /// The label that every k3s server has, with the value `true`.
  package static let controlPlane = "node-role.kubernetes.io/control-plane"
  /// The former control-plane label, which recent versions no longer set.
  package static let legacyControlPlane = "node-role.kubernetes.io/master"
  package static let hostname = "kubernetes.io/hostname"
  /// The UpgradePlan annotation that is set once the nodes' cordon states have been recorded.
  ///
  /// Its value is the upgrade target.
  package static let cordonsRecorded = "helix.infra/cordons-noted"
  /// The annotation that marks an UpgradePlan whose version has not been resolved from the release channel yet.
  package static let channelUnresolved = "helix.infra/channel-unasked"
  /// The label value that excludes a node from an UpgradePlan.
  package static let disabled = "disabled"

  /// A node's state before its upgrade, recorded because the controller uncordons every node that it upgrades.
  ///
  /// The annotation `helix.infra/before-upgrade` stores it.
  package enum PreUpgradeState: String, Sendable {
    /// The node was already cordoned, and is cordoned again afterwards.
    case cordoned
    /// The node was schedulable, so a later cordon is attributed to the upgrade job.
    case open
  }

  /// Returns the label that records a node's progress in an UpgradePlan.
  package static func plan(_ name: String) -> String { "plan.upgrade.cattle.io/\(name)" }
}
