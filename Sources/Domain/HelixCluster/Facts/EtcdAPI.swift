import HelixModel
package import HelixPlan

/// Changes to etcd through the JSON API of a server's own member, with k3s's client certificate.
package enum EtcdAPI {
  /// Returns a script that removes the member of a node, unless it is a learner or still responds.
  package static func removalScript(ofMember node: String) -> String {
    "# remove the member \(node) from etcd\n"
      + renderScript(
        PackageResources.remove_etcd_member_sh,
        ["node": node, "node_pattern": node.replacing(".", with: #"\."#)], using: [.etcdMembers])
  }
}

/// Transfers etcd leadership away from a server before it stops.
///
/// Otherwise another server's k3s may lose its leases during the election and exit about ten seconds later: two of
/// three servers would be down at once.
package enum EtcdLeadership {
  /// A file that exists after a failed transfer.
  private static let failureMarker = "/run/helix-infra-etcd-leader"

  /// Transfers leadership if this server is the leader; a failed transfer does not prevent the stop.
  package static let transferScript =
    "# transfer etcd leadership to another server\n"
    + renderScript(
      PackageResources.transfer_etcd_leadership_sh, using: [.etcdMembers, .etcdLeadership])

  /// After a failed transfer, waits longer than k3s takes to exit on a server that has lost its leases.
  package static let electionWait = Wait(
    "the other servers are stable after the etcd leader election",
    script: """
      [ ! -e \(failureMarker) ] || [ $(($(date +%s) - $(stat -c %Y \(failureMarker)))) -ge 15 ]
      """, timeout: 60, interval: 1)
}
