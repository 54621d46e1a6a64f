package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `etcd save`: saves a snapshot now.
package struct SaveSnapshot: ClusterOperation {
  let name: String
  /// The local directory to download the snapshot to, if any.
  let copyDirectory: String?
  package let purpose = OperationPurpose.recovery

  package init(name: String, copyDirectory: String?) {
    self.name = name
    self.copyDirectory = copyDirectory
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return [
      SnapshotSave(cluster: cluster, name: name, copyDirectory: copyDirectory, isBackup: true)
    ]
  }
}

/// `etcd prune`: deletes the oldest snapshots with the given name on every server.
package struct PruneSnapshots: ClusterOperation {
  let name: String
  let keep: Int
  package let purpose = OperationPurpose.removal

  package init(name: String, keep: Int) {
    self.name = name
    self.keep = keep
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return cluster.servers.map {
      SnapshotPrune(cluster: cluster, host: $0.host, name: name, retentionCount: keep)
    }
  }
}

/// `etcd restore`: restores the cluster from a snapshot.
package struct RestoreSnapshot: ClusterOperation {
  /// The name of a snapshot, or the path of a local file.
  let name: String
  /// The checksum of the local file, or nil if `name` is a snapshot name.
  let sha256: String?
  let allowsNewerVersion: Bool
  /// Whether a running cluster is stopped for a snapshot in S3 that could not be verified.
  package var allowsUnverified = false
  package let leavesDrift = true
  package let purpose = OperationPurpose.recovery

  package init(name: String, sha256: String?, allowsNewerVersion: Bool) {
    self.name = name
    self.sha256 = sha256
    self.allowsNewerVersion = allowsNewerVersion
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let restore: SnapshotRestore = try restore(spec, inventory)
    var resources = RestoreInstallation.resources(for: restore, at: spec.name.location)
    resources.append(restore)
    if let kubeconfig = RestoredKubeconfig(after: restore) { resources.append(kubeconfig) }
    return resources
  }

  package func successors(for spec: ClusterSpec, in inventory: Inventory, _ facts: inout FactReader)
    throws -> [any ClusterOperation]
  {
    try restore(spec, inventory).completion(&facts).map { [$0] } ?? []
  }

  private func restore(_ spec: ClusterSpec, _ inventory: Inventory) throws(Diagnostics)
    -> SnapshotRestore
  {
    var restore = SnapshotRestore(
      cluster: try K3sCluster(spec, inventory: inventory, managed: []), name: name, sha256: sha256,
      allowsNewerVersion: allowsNewerVersion, location: spec.name.location)
    restore.cloudAgents = inventory.sitePools
    restore.allowsUnverified = allowsUnverified
    return restore
  }
}

/// `etcd defragment`: defragments one member at a time.
package struct DefragmentEtcd: ClusterOperation {
  package init() {}

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return [EtcdDefragmentation(cluster: cluster, location: spec.name.location)]
  }
}
