import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Adds a join address to an adopted server that has moved from SQLite to etcd.
///
/// Until the server's unit is migrated, replacing config.yaml requires a restart. The missing entries are therefore
/// appended to the file.
struct MissingJoinAddress {
  static let reason =
    "without a join address, this server would start a second cluster if it lost its data"

  private let node: K3sNode
  private var entries = K3sSettings()

  /// Returns nil if the server does not need a join address.
  ///
  /// The address is needed if the server moved from SQLite, has peers, and lacks both `server` and `cluster-init`.
  init?(_ node: K3sNode, _ state: K3sHostState, _ effective: EffectiveSettings, wanted: K3sSettings)
  {
    let installed = effective.all
    guard node.role == .server, state.wasMigratedFromSQLite, let url = wanted["server"],
      installed["server"] == nil,
      installed["cluster-init"]?.texts != ["true"], effective.dropIn(replacing: "server") == nil
    else { return nil }
    self.node = node
    entries["server"] = url
    // k3s ignores `server` without a token (pkg/cluster/managed.go, `assignManagedDriver`).
    if installed["token"] == nil, installed["token-file"] == nil {
      entries["token-file"] = .text(node.dataDirectory.serverToken)
    }
  }

  func outcome(of config: K3sConfig, _ installed: InstalledConfig) -> ComparisonOutcome {
    guard installed.isAppendable else {
      let lines = entries.displayText.split(separator: "\n").map { "\"\($0)\"" }.joined(
        separator: " and ")
      return .unchanged(
        reason: "k3s already has these settings",
        warning: Diagnostic(
          "\(node.host) has no join address", reason: Self.reason,
          remedy: "add \(lines) to \(K3sPaths.config) on that host", at: node.place,
          severity: .warning))
    }
    let script = renderScript(.appendConfig(entries: entries.displayText))
    return .change(
      ResourceChange(
        installed.exists ? .update : .create,
        fields: [FieldChange(K3sPaths.config, from: nil, to: RedactedText(entries))],
        reason: Self.reason,
        needsRestart: false,
        steps: [config.writeStep([.run(titled: "add the join address", script)])]))
  }
}
