import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The k3s binary of a cluster member that another tool upgrades.
struct ExternalBinary {
  private let node: K3sNode
  private let clusterState: ClusterState
  /// The binary, or nil if the file is missing.
  let installed: InstalledBinary?
  let binary: NodeBinary

  /// Returns nil if helix-infra manages upgrades, or if the host has yet to join the cluster.
  static func read(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> ExternalBinary?
  {
    guard node.cluster.isUpgradedExternally else { return nil }
    let clusterState = try ClusterState.read(node, &facts)
    guard clusterState.isMember(node.role, try node.plannedState(&facts)) else { return nil }
    return ExternalBinary(
      node: node, clusterState: clusterState,
      installed: try facts.read(InstalledBinary.fact, on: node.host),
      binary: try NodeBinary.read(node, &facts))
  }

  /// The outcome that leaves the binary unchanged, or nil if it is missing or older than the Node reports.
  var outcome: ComparisonOutcome? {
    guard let installed, binary.replacement == nil else { return nil }
    guard let version = installed.version else {
      return .unchanged(reason: "another tool manages upgrades", warning: unknownVersionWarning)
    }
    return .unchanged(
      reason: "keeping \(version); another tool manages upgrades",
      warning: clusterState.declaredVersionWarning)
  }

  /// The warning for a restart that would also start another version.
  var restartWarning: Diagnostic? {
    guard let next = binary.startingVersion, let running = clusterState.nodes[node.name]?.version,
      next != running
    else { return nil }
    return Diagnostic(
      "the restart of \(node.host) also changes k3s from \(running) to \(next)",
      reason: "another tool has replaced the binary, and a rollback does not restore it",
      remedy: "complete the upgrade with that tool first, unless \(next) needs this change",
      at: node.place, severity: .warning)
  }

  /// An upgrade Job overwrites the file in place (k3s-io/k3s-upgrade scripts/upgrade.sh, `replace_binary`).
  private var unknownVersionWarning: Diagnostic {
    Diagnostic(
      "\(K3sPaths.binary) on \(node.host) does not report a k3s version",
      reason: "the file is damaged, is a custom build, or is being replaced by an upgrade",
      remedy: "if it is damaged, move it aside and run apply to install the servers' version",
      at: node.place, severity: .warning)
  }
}
