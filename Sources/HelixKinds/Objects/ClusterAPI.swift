import HelixModel
import HelixPlan

/// Access to the cluster's API: on a server, through its own kubectl.
struct ClusterAPI: Sendable {
  /// Whose managed hosts are those that the plan makes nodes.
  let cluster: K3sCluster

  /// How the cluster can be reached in this plan.
  enum Availability: Sendable {
    /// A server answers now.
    case available(HostName)
    /// A server answers once its k3s has been started by this plan.
    case starting(HostName)
    case unavailable(Diagnostic)
  }

  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  /// The API may be gone for a moment while a server is restarted, so those come first.
  var waits: [ResourceAddress] { cluster.managedServers.map { ClusterState.service($0.host) } }

  func availability(_ facts: inout FactReader) throws(Diagnostic) -> Availability {
    let clusterState = try ClusterState.read(cluster, &facts)
    switch clusterState.status {
    case .running:
      return clusterState.runningServers.first.map { .available($0.host) }
        ?? .unavailable(nobodyAnswers)
    case .stopped: return starting(clusterState.serversWithData.first)
    case .new: return starting(cluster.servers.first)
    case .unseen(let silence), .unclear(let silence): return .unavailable(silence)
    }
  }

  private func starting(_ server: K3sCluster.Member?) -> Availability {
    guard let server, cluster.managed.contains(server.host) else {
      return .unavailable(nobodyAnswers)
    }
    return .starting(server.host)
  }

  private var nobodyAnswers: Diagnostic {
    Diagnostic(
      "no server of \(cluster.name) answers",
      reason: "objects are applied through a running server",
      remedy: "start the cluster first: give its servers \(K3sRole.role.name) in an earlier play")
  }

  /// The words that run k3s's kubectl, through its link where the host has one.
  ///
  /// k3s-upgrade fails when a second command line has "k3s " and then "server" or "agent"
  /// (k3s-io/k3s-upgrade scripts/upgrade.sh, `get_k3s_process_info`), as a node's name may.
  static let kubectl =
    "$([ \(link) -ef \(K3sPaths.binary) ] && echo \(link) || echo \(K3sPaths.binary) kubectl)"
  private static let link = "/usr/local/bin/kubectl"

  /// `helix_kubectl` is a server's kubectl, which never waits long for an API that hangs, and
  /// `helix_served` tells whether the server runs at all.
  static let shell = """
    helix_kubectl() { timeout 60 \(kubectl) --request-timeout=20s "$@"; }
    helix_served() { [ -x \(K3sPaths.binary) ] && systemctl is-active --quiet k3s.service; }
    """
}
