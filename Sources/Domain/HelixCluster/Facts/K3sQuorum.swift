import HelixModel

/// The etcd quorum check that runs on servers during an apply.
package enum K3sQuorum {
  /// The script that prints the status parsed by `EtcdStatus`.
  static let script = renderScript(.quorumStatus(voterCell: EtcdMember.jsonPath))
}
