package import HelixModel

/// Messages about clusters that another tool upgrades.
package enum ExternalUpgrades {
  /// The remedy for a conflict between such a tool and the other strategies.
  package static let remedy: Remedy =
    "if another tool manages upgrades, set upgrade.strategy: external in cluster.yaml"

  /// Returns a warning if `k3s.version` is not the newest of the servers' versions.
  package static func versionWarning(declared: Located<K3sVersion>, servers: [K3sVersion])
    -> Diagnostic?
  {
    guard let newest = servers.max(), newest != declared.value else { return nil }
    let versions = Set(servers).sorted().map(\.description).joined(separator: " and ")
    return Diagnostic(
      "k3s.version is \(declared.value), but the servers have \(versions)",
      reason: "with upgrade.strategy: external, it upgrades no node, but a failover or a restore"
        + " onto new hosts installs it",
      remedy: "set k3s.version to \(newest)"
        + (newest < declared.value ? ", or upgrade with the tool that manages upgrades" : ""),
      at: declared.location, severity: .warning)
  }
}

extension ClusterState {
  /// The versions of the running servers or, if there are none, of the servers that have data.
  package var serverVersions: [K3sVersion] {
    (runningServers.isEmpty ? serversWithData : runningServers).compactMap {
      nodes[$0.nodeName]?.version ?? versions[$0.host]
    }
  }

  /// The cluster's version: `k3s.version` or, if another tool manages upgrades, that of the oldest server.
  ///
  /// A kubelet must not be newer than any API server (kubernetes.io/releases/version-skew-policy).
  package var effectiveVersion: K3sVersion {
    let declared = cluster.version.value
    guard cluster.isUpgradedExternally else { return declared }
    guard operation.startsFromSnapshot else { return serverVersions.min() ?? declared }
    // A failback must not downgrade a server, which still needs its data if the snapshot is refused.
    let installed = versions.filter { states[$0.key]?.datastore != nil }.values
    return max(declared, installed.max() ?? declared)
  }

  /// The warning if another tool manages upgrades, and `k3s.version` differs from the servers' version.
  package var declaredVersionWarning: Diagnostic? {
    guard cluster.isUpgradedExternally else { return nil }
    return ExternalUpgrades.versionWarning(declared: cluster.version, servers: serverVersions)
  }
}
