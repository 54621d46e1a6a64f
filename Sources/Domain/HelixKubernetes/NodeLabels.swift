/// The labels and annotations that upgrades use.
package enum NodeLabels {
  /// The label that every k3s server has, with the value `true`.
  package static let controlPlane = "node-role.kubernetes.io/control-plane"
  /// The former control-plane label, which recent versions no longer set.
  package static let legacyControlPlane = "node-role.kubernetes.io/master"
  package static let hostname = "kubernetes.io/hostname"
  /// The node annotation that records its state before the upgrade job; see `PreUpgradeState`.
  package static let preUpgradeState = "helix.infra/before-upgrade"
  /// The UpgradePlan annotation with the upgrade target for which the nodes' cordon states were recorded.
  package static let cordonsRecorded = "helix.infra/cordons-noted"
  /// The UpgradePlan annotation that marks the version in its status as not yet resolved from the channel.
  package static let channelUnresolved = "helix.infra/channel-unasked"
  /// The label value that excludes a node from a plan.
  package static let disabled = "disabled"

  /// A node's state before its upgrade, recorded because the controller uncordons every node that it upgrades.
  package enum PreUpgradeState: String, Sendable {
    /// The node was already cordoned, and is cordoned again afterwards.
    case cordoned
    /// The node was schedulable, so any cordon comes from a job.
    case open
  }

  /// Returns the label that records a node's progress in an UpgradePlan.
  package static func plan(_ name: String) -> String { "plan.upgrade.cattle.io/\(name)" }
}
