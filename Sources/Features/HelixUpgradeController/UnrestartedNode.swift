import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The messages about a node whose upgrade Job has completed without restarting k3s; see unrestarted-nodes.sh.
struct UnrestartedNode {
  let node: UpgradeNode
  let cluster: K3sCluster
  /// The systemd unit of k3s, if it is known.
  var unit: String?

  static let knownError = TimeoutDiagnosis.KnownError(
    "completed without restarting k3s",
    cause: "the upgrade Job completed, but k3s still runs the previous version",
    remedy: "restart k3s on that node, then run \(.resume)", fatal: true)

  /// An adopted agent may run in k3s.service or k3s-node.service; `try-restart` affects only a running unit.
  private var command: String {
    let restart = "systemctl restart \(unit ?? node.role.service)"
    guard unit == nil, !node.isServer else { return restart }
    return #"\#(restart) || systemctl try-restart "k3s*.service""#
  }

  /// The restart that the Job has omitted.
  ///
  /// `node restart` is no fix: it refuses to change a node's version, and selects only inventory hosts.
  private var remedy: Remedy {
    let hasPeers = node.isServer && cluster.servers.count > 1
    let advice: Remedy =
      "restart k3s on \(node.name)" + (hasPeers ? " while the other servers are healthy" : "")
      + (cluster.isUpgradedExternally ? "" : ", then retry")
    guard let member = cluster.members.first(where: { $0.nodeName == node.name }) else {
      return "\(advice); on that machine, run as root: \(.shell(command))"
    }
    return "\(advice): \(.asRoot(command, on: member.host))"
  }

  var error: Diagnostic {
    Diagnostic(
      "the upgrade Job on \(node.name) \(Self.knownError.pattern)",
      reason: "the controller has marked the node as done, and creates no other Job for it",
      remedy: remedy)
  }

  /// Returns a wait for the node's upgrade that reports this node's fix.
  func addingRemedy(to wait: Wait) -> Wait {
    var wait = wait
    wait.knownRemedies = [Self.knownError.pattern: remedy]
    return wait
  }
}
