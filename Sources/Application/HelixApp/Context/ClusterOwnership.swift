import HelixCluster
import HelixInventory
import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets
import HelixSpec
import HelixSystem

/// Detects that the inventory's servers run a different cluster than cluster.yaml describes.
///
/// A different token alone proves nothing, because rotations and restores start with one. Neither does a different
/// name, because a cluster can be renamed. See docs/decisions/0034-one-directory-per-cluster.md.
struct ClusterOwnership {
  let name: String
  let server: HostName
  /// Whether no server has the token in the cluster's secret.
  let hasOtherToken: Bool
  /// The cluster names in the servers' history, oldest first.
  let recordedNames: [String]
  /// The names of the repository's other clusters.
  let otherNames: [String]
  /// Another hosts file to which the same cluster.yaml applies.
  let alternativeFile: String?

  /// An error if the servers belong to another cluster, or a warning if only their token suggests it.
  var problem: Diagnostic? {
    guard !recordedNames.contains(name) else { return nil }
    if let owner = recordedNames.last, hasOtherToken || otherNames.contains(owner) {
      return Diagnostic(
        "\(server) is a server of cluster \"\(owner)\", not of \"\(name)\"",
        reason: "the servers' history has no run for \(name), and "
          + (hasOtherToken ? "their token differs" : "this repository also defines \(owner)"),
        remedy: "correct the hosts, or select another inventory; if they do belong to \(name),"
          + " move \(HostPaths.state)/history aside on each server")
    }
    guard hasOtherToken else { return nil }
    let summary = "\(server) does not have the token of cluster \(name)"
    guard let alternativeFile else {
      return Diagnostic(
        summary, reason: "it may belong to another cluster, unless you changed the secret",
        remedy: "check the hosts in the inventory before you continue", severity: .warning)
    }
    return Diagnostic(
      summary, reason: "cluster.yaml may describe the hosts in \(alternativeFile) instead",
      remedy: "give each cluster its own directory; see docs/guides/several-clusters.md")
  }
}

extension CommandContext {
  /// Throws if the observed servers belong to another cluster, and otherwise returns any warnings.
  func checkOwnership(_ observation: Observation) async throws -> [Diagnostic] {
    guard let cluster = project.inventory.cluster else { return [] }
    var servers: [HostName] = []
    var tokens: [String] = []
    for host in cluster.k3s.servers {
      guard let state = observation.value(of: K3sHostState.fact, on: host), state.datastore != nil
      else { continue }
      servers.append(host)
      if let token = state.tokenPasswordFingerprint { tokens.append(token) }
    }
    guard let server = servers.first else { return [] }
    // Commands such as `reset` must work without the secret.
    let declared: String? = (try? fingerprints.trimmed(cluster.k3s.token.value)).flatMap {
      try? fingerprints.fingerprint(of: "\(secret: $0)")
    }
    let hasOtherToken: Bool = declared.map { !tokens.isEmpty && !tokens.contains($0) } ?? false
    let others = RepositoryClusters(selecting: project.inventory.directory).others
    guard hasOtherToken || !others.isEmpty else { return [] }

    let history = await ClusterHistory(servers: servers, shells: connections.shells).read()
    let layout = InventoryLayout(
      project.request.inventory, workingDirectory: LocalFile.workingFolder,
      reader: DiskSourceReader())
    let ownership = ClusterOwnership(
      name: cluster.name.value, server: server, hasOtherToken: hasOtherToken,
      recordedNames: (history.runs ?? []).compactMap { $0.start?.cluster },
      otherNames: others.map(\.name), alternativeFile: layout?.alternatives.first)
    guard let problem = ownership.problem else { return [] }
    if problem.severity == .error { throw Failure(.refused, problem) }
    return [problem]
  }
}
