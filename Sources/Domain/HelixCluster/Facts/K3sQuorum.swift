import HelixModel

/// The etcd quorum check that runs on servers during an apply.
package enum K3sQuorum {
  /// The script that prints the status parsed by `EtcdStatus`.
  static let script = renderScript(
    PackageResources.quorum_status_sh, ["helix_voter_cell": EtcdMember.jsonPath],
    using: [.etcdStatus, .upgradeJobs])
}
