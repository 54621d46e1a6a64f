import HelixCluster
import HelixModel
package import HelixPlan

/// Finds the agents that a restart would downgrade; see `NodeBinary`.
///
/// A restore is urgent, so it is not refused. It does not restart these agents; the next apply does, after it has
/// reinstalled their binary.
extension SnapshotRestore {
  var agentBinaryQueries: [FactQuery] {
    cluster.agents.flatMap {
      [FactQuery(K3sHostState.fact, on: $0.host), FactQuery(InstalledBinary.fact, on: $0.host)]
    }
  }

  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    guard part == .whole, let source = try? source(&facts),
      let version = try? serverVersion(after: source, &facts)
    else { return [] }
    return cluster.agents.flatMap {
      NodeBinary.followUpFacts(node($0, .agent), restoringTo: version, &facts)
    }
  }

  func olderBinaries(among hosts: [HostName], _ source: Source, _ facts: inout FactReader)
    throws(Diagnostic) -> [HostName: NodeBinary]
  {
    let version: K3sVersion = try serverVersion(after: source, &facts)
    var binaries: [HostName: NodeBinary] = [:]
    for agent in cluster.agents where hosts.contains(agent.host) {
      let binary = try NodeBinary.read(node(agent, .agent), restoringTo: version, &facts)
      if binary.replacement != nil { binaries[agent.host] = binary }
    }
    return binaries
  }

  func olderBinaryWarning(_ host: HostName, _ peers: Peers) -> Diagnostic? {
    guard let binary = peers.olderBinaries[host] else { return nil }
    return Diagnostic(
      binary.mismatch(on: host),
      reason: "a restart would downgrade the node, so the restore does not restart k3s or the"
        + " containers there",
      remedy: "after the restore, reinstall the binary and restart them: helix-infra apply",
      severity: .warning)
  }

  /// Returns the version with which the restored server starts.
  private func serverVersion(after source: Source, _ facts: inout FactReader) throws(Diagnostic)
    -> K3sVersion
  {
    let installed: K3sVersion? = try ClusterState.read(cluster, &facts).versions[source.server.host]
    return (source.installsK3s ? nil : installed) ?? cluster.version.value
  }
}
