import HelixCluster
import HelixModel
package import HelixPlan

/// Finds the agents that a restart would downgrade; see `NodeBinary`.
///
/// A restore is urgent, so it is not refused. It skips these agents, and the next apply reinstalls their binary before
/// it restarts them.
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

  /// Moves these agents from `peers.agents` to `peers.olderBinaries`.
  func skipAgentsWithOlderBinary(in peers: inout Peers, _ source: Source, _ facts: inout FactReader)
    throws(Diagnostic)
  {
    let version: K3sVersion = try serverVersion(after: source, &facts)
    for agent in cluster.agents where peers.agents.contains(agent.host) {
      let binary = try NodeBinary.read(node(agent, .agent), restoringTo: version, &facts)
      guard binary.replacement != nil else { continue }
      peers.agents.removeAll { $0 == agent.host }
      peers.olderBinaries.append((agent.host, binary))
    }
  }

  func olderBinaryWarning(_ host: HostName, _ binary: NodeBinary) -> Diagnostic {
    Diagnostic(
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
