import HelixModel

/// Where the data of a PersistentVolume is stored.
package enum VolumeStorage: Sendable, Hashable {
  /// On the disk of one node; nil if the volume does not identify the node by name.
  case nodeLocal(String?)
  /// On the disks of several nodes, managed by the named storage system, such as Longhorn.
  case replicated(String)
  /// Outside the cluster.
  case external
  /// Possibly on the disk of any node; the value describes the type of the volume.
  case unknown(String)

  init(of volume: PersistentVolume, _ clusterHosts: InClusterHosts) {
    if volume.isNodeBound {
      self = .nodeLocal(
        volume.isPinnedByName ? volume.node : volume.node.flatMap { clusterHosts.nodeNames[$0] })
    } else if let server = volume.nfsServer {
      self =
        clusterHosts.contains(server) ? .unknown("NFS server \(server) in the cluster") : .external
    } else if let driver = volume.driver {
      self =
        Self.replicatingProduct(of: driver).map(Self.replicated)
        ?? (Self.cloudDrivers.contains(driver) ? .external : .unknown("driver \(driver)"))
    } else {
      self = .unknown(volume.isHostPath ? "hostPath without node affinity" : "unknown volume type")
    }
  }

  /// The CSI drivers of the supported clouds.
  private static let cloudDrivers: Set<String> = [
    "ebs.csi.aws.com", "efs.csi.aws.com", "linodebs.csi.linode.com",
  ]

  /// Returns the name of the replicated storage system that a CSI driver belongs to.
  ///
  /// Rook prefixes Ceph's driver names with its namespace (rook/rook pkg/operator/ceph/csi, `driverPrefix`).
  private static func replicatingProduct(of driver: String) -> String? {
    switch driver {
    case "driver.longhorn.io": "Longhorn"
    case "io.openebs.csi-mayastor": "Mayastor"
    default: driver.hasSuffix(".csi.ceph.com") ? "Ceph" : nil
    }
  }
}
