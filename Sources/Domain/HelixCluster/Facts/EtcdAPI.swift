import HelixModel
package import HelixPlan

/// Scripts that modify etcd through the local member's JSON API, using the k3s client certificate.
package enum EtcdAPI {
  /// Returns a script that removes a node's etcd member, unless the member is a learner or still responds.
  package static func removalScript(ofMember node: String) -> String {
    "# remove the member \(node) from etcd\n"
      + renderScript(.removeEtcdMember(node: node, nodePattern: node.replacing(".", with: #"\."#)))
  }
}

/// Transfers etcd leadership away from a server before it stops.
///
/// Without the transfer, k3s on a second server may lose its leases during the election and exit about ten seconds
/// later. Two of three servers would then be down at once.
package enum EtcdLeadership {
  /// The path of the file that records a failed leadership transfer.
  private static let transferFailureMarkerPath = "/run/helix-infra-etcd-leader"

  /// The script that transfers leadership if this server is the leader.
  ///
  /// The server is stopped even if the transfer fails.
  package static let transferScript =
    "# transfer etcd leadership to another server\n"
    + renderScript(.transferEtcdLeadership)

  /// The delay after a failed leadership transfer.
  ///
  /// The delay is long enough for k3s to exit on any server that lost its leases during the election.
  package static let electionWait = Wait(
    "the other servers are stable after the etcd leader election",
    script: """
      [ ! -e \(transferFailureMarkerPath) ] || [ $(($(date +%s) - $(stat -c %Y \(transferFailureMarkerPath)))) -ge 15 ]
      """, timeout: 60, interval: 1)
}
