import HelixCluster
import HelixInventory
import HelixK3s
package import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets
package import HelixSpec
import HelixSystem

/// Detects that the inventory's servers run a different cluster than cluster.yaml describes.
///
/// A different token alone proves nothing, because rotations and restores start with one. Neither does a different
/// name, because a cluster can be renamed. See docs/design/hosts.md#one-directory-per-cluster.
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

  /// An error if the servers belong to another cluster, or a warning if only their token differs.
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
      remedy:
        "give each cluster its own directory; see docs/guides/teams.md#manage-several-clusters")
  }

  /// Returns an error if the history and the token do not prove that the servers are this cluster.
  ///
  /// Default names are common, so a different token is outweighed only by a run that this project recorded.
  func unprovenOwnerError(isTokenKnown: Bool, hasOwnRun: Bool) -> Diagnostic? {
    guard !hasOwnRun, hasOtherToken || !isTokenKnown && !recordedNames.contains(name) else {
      return nil
    }
    return Diagnostic(
      hasOtherToken
        ? "\(server) does not have the token of cluster \(name)"
        : "cannot compare the token of \(server) with that of cluster \(name)",
      reason: "the server may belong to another cluster, whose data this command would delete",
      remedy: Self.unprovenOwnerRemedy)
  }

  static let unprovenOwnerRemedy: Remedy =
    "check the hosts in the inventory, and the secret that k3s.token names; if the hosts are yours"
    + " and the token is lost, run: \(.resumeWith(["--without-token"]))"
}

extension ClusterOwnership {
  /// Returns whether a run reads the servers' token; plays that only configure hosts do not.
  static func readsToken(on servers: [HostName], reading facts: [HostName: [FactRequest]]) -> Bool {
    let id: FactID = K3sHostState.fact.request.id
    return servers.contains { server in (facts[server] ?? []).contains { $0.id == id } }
  }

  /// Returns a warning for each host whose address is also a node of a cluster with another name.
  static func claimWarnings(
    for hosts: [HostName: String], of name: String, others: [(name: String, addresses: [String])]
  ) -> [Diagnostic] {
    hosts.sorted { $0.key < $1.key }.compactMap { host -> Diagnostic? in
      let owner = others.first { $0.name != name && $0.addresses.contains(host.value) }
      guard let owner else { return nil }
      return Diagnostic(
        "\(host.key) has the address \(host.value), which is also a node of cluster \(owner.name)",
        reason: "this plan starts k3s there for \(name), and a host can belong to only one cluster",
        remedy: "if both inventories list the same machine, remove it from one of them",
        severity: .warning)
    }
  }

  /// Returns an error only if a fully readable history names another cluster of the repository, and not this one.
  static func problem(
    in history: ClusterHistory.Contents, on server: HostName, name: String, otherNames: [String]
  ) -> Diagnostic? {
    guard history.problems.isEmpty else { return nil }
    return ClusterOwnership(
      name: name, server: server, hasOtherToken: false,
      recordedNames: (history.runs ?? []).compactMap { $0.start?.cluster },
      otherNames: otherNames, alternativeFile: nil
    ).problem
  }
}

extension Inventory {
  /// Throws if the history of `servers` shows that they belong to another cluster of the repository.
  ///
  /// The token is ignored, because a failover site may have any token. A connection error skips the check.
  package func refuseServersOfOtherCluster(
    _ servers: [HostName], connect: () async throws -> HostConnections
  ) async throws {
    guard let name = cluster?.name.value, let server = servers.first else { return }
    let others: [String] = RepositoryClusters(selecting: directory).others.map(\.name)
    guard others.contains(where: { $0 != name }), let connections = try? await connect() else {
      return
    }
    let history = await ClusterHistory(servers: servers, shells: connections.shells).read()
    await connections.close()
    let problem = ClusterOwnership.problem(in: history, on: server, name: name, otherNames: others)
    if let problem { throw Failure(.refused, problem) }
  }
}
