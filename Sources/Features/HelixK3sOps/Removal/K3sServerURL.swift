import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Updates a node's join address if it points to a server that is being removed.
///
/// A running node ignores the address, but needs it to find the cluster after a restart.
struct K3sServerURL: Resource {
  let node: K3sNode
  let leavingNodeNames: [String]

  var address: ResourceAddress { node.address("k3s-server-url") }

  var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + node.settingsQueries
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let config = try facts.read(InstalledConfig.fact, on: node.host)
    let url = config.settings?["server"]?.texts.first
    let unit = try facts.read(InstalledUnit.fact(node.role), on: node.host)
    if let effective = EffectiveSettings(config, unit, node.role)?.joinURL, effective != url,
      let removed = leavingServer(at: effective)
    {
      return .unchanged(
        reason: "its join address is not in the config", warning: staleAddressWarning(removed))
    }
    guard let url, let removed = leavingServer(at: url) else {
      return .unchanged(reason: "config does not point to a server that is being removed")
    }
    let remaining = try ClusterState.read(node, &facts).runningServers.filter {
      !leavingNodeNames.contains($0.nodeName) && $0.host != node.host
    }
    guard let server = remaining.first else {
      return .unchanged(reason: "no other server is available")
    }
    let other = node.cluster.joinURL(server)
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("server", before: url, after: other)],
        reason: "\(removed.host) is being removed from the cluster",
        steps: [
          step(
            "write", "point the config of \(node.host) to \(server.host)", on: node.host,
            run: Self.replacementScript(from: url, to: other))
        ]))
  }

  private func leavingServer(at url: String) -> K3sCluster.Member? {
    node.cluster.servers.first {
      leavingNodeNames.contains($0.nodeName)
        && node.cluster.urls(of: $0).contains(where: url.hasPrefix)
    }
  }

  /// Returns the warning for a join address that is set outside config.yaml.
  ///
  /// This is only a warning, so that a lost server can still be removed. Fixing the address requires a unit migration,
  /// which needs all servers running.
  private func staleAddressWarning(_ removed: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "\(node.host) keeps the join address of \(removed.host), which is being removed",
      reason:
        "another tool set it outside config.yaml, so k3s may not find the cluster after a restart",
      remedy: "after the removal, migrate all nodes with a rolling restart: \(.restartAll)",
      at: node.member.place, severity: .warning)
  }

  /// Returns a script that replaces the `server` URL in config.yaml.
  ///
  /// The script preserves the file's mode. It also preserves the modification time, so that no restart appears pending.
  static func replacementScript(from old: String, to new: String) -> String {
    renderScript(
      """
      set -e
      umask 077
      cp -p \(K3sPaths.config) \(K3sPaths.config).new
      awk -v old=\(shellQuoted(old)) -v new=\(shellQuoted(new)) '
        { start = match($0, /(^|[{,])[ \\t]*["\\047]?server["\\047]?[ \\t]*:/); if (start) is_due = 1 }
        is_due && (at = index(substr($0, start + 1), old)) {
          $0 = substr($0, 1, start + at - 1) new substr($0, start + at + length(old)); is_due = 0 }
        { print }' \(K3sPaths.config) >\(K3sPaths.config).new
      touch -r \(K3sPaths.config) \(K3sPaths.config).new
      \(ScriptLibrary.selinuxLabel)
      helix_keep_label \(K3sPaths.config).new \(K3sPaths.config)
      sync \(K3sPaths.config).new 2>/dev/null || sync
      mv -f \(K3sPaths.config).new \(K3sPaths.config)
      """)
  }
}
