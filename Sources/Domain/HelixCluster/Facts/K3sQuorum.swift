import HelixModel

/// The check of etcd's quorum that a server runs while a plan is applied.
package enum K3sQuorum {
  /// The script whose output `EtcdStatus` parses.
  static let script = renderScript(
    PackageResources.quorum_status_sh, ["helix_voter_cell": EtcdMember.jsonPath],
    using: [.etcdStatus, .upgradeJobs])
}
