@testable import HelixKubernetes
import HelixModel

/// A bound claim as `helix_list_volumes` prints it; by default a local-path volume on worker-1.
struct ListedVolume {
  let lines: String

  /// `claim` is `NAMESPACE/NAME`, and the volume is named `pv-NAME`; a backup must be less than a day old.
  init(
    _ claim: String, on node: String? = "worker-1",
    _ fields: [PersistentVolume.Column: String] = [:],
    owners: [ClaimOwners.Column: String] = [:], backupAge: Int? = nil
  ) {
    let name = claim.split(separator: "/").map(String.init)
    var values: [PersistentVolume.Column: String] = [
      .claimNamespace: name[0], .claimName: name[1], .claimUID: claim, .phase: "Bound",
      .reclaimPolicy: "Delete",
    ]
    if let node {
      values[.localPath] = "/var/lib/rancher/k3s/storage/\(name[1])"
      values[.nodeSelectors] =
        #"[{"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["\#(node)"]}]}]"#
    }
    values.merge(fields) { $1 }
    let volume =
      ["volume:PersistentVolume", "", "pv-\(name[1])"]
      + PersistentVolume.Column.allCases.map { values[$0] ?? "" }
    let claimRow =
      ["owners:PersistentVolumeClaim"] + name + ClaimOwners.Column.allCases.map { owners[$0] ?? "" }
    let backup = backupAge.map { age in
      let time = [(86_400 - age) / 3600, (86_400 - age) / 60 % 60, (86_400 - age) % 60]
      return "backup \(claim) 1970-01-01T"
        + time.map { String($0).zeroPadded(to: 2) }.joined(separator: ":") + "Z"
    }
    lines = [volume.joined(separator: "\t"), claimRow.joined(separator: "\t"), backup, "now 86400"]
      .compactMap(\.self).joined(separator: "\n")
  }

  /// Returns the output of the fact `k3s-volumes`.
  static func answer(_ volumes: [ListedVolume]) -> String {
    (volumes.map(\.lines) + ["answered"]).joined(separator: "\n")
  }
}
