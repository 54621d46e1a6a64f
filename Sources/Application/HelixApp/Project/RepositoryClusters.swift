import HelixCluster
import HelixInventory
import HelixModel
import HelixPlan
import HelixRun
package import HelixSpec
import HelixSystem

/// One inventory directory and the other clusters in the working directory.
struct RepositoryClusters {
  let directory: String
  let others: [ClusterDirectory]

  init(selecting path: String) {
    directory = InventoryLayout.normalized(path, workingDirectory: LocalFile.workingFolder)
    others =
      directory.hasPrefix("/")
      ? [] : ClusterDirectory.others(than: directory, reader: DiskSourceReader())
  }

  var isDefault: Bool { directory == InventorySelection.defaultDirectory }

  /// Whether the repository has other clusters, or is laid out for them.
  var isShared: Bool {
    !others.isEmpty || directory.hasPrefix("\(ClusterDirectory.suggestedParent)/")
  }

  func refuseDuplicate(name: String) throws(Diagnostic) {
    guard let other = others.first(where: { $0.name == name }) else { return }
    throw Diagnostic(
      "\(other.path)/cluster.yaml already defines the cluster \"\(name)\"",
      reason: "the name identifies a cluster's secrets, kubeconfig context and cloud resources",
      remedy: "put another name directly after init")
  }

  /// Returns an error if the servers would start to upload their snapshots to another cluster's location.
  ///
  /// k3s prunes scheduled snapshots by prefix and date, whichever node saved them (k3s pull request 8177).
  func sharedSnapshotLocationError(_ state: ClusterState, _ observation: Observation) -> Diagnostic?
  {
    let name: String = state.cluster.name
    guard let bucket = SnapshotBucket(state.cluster.serverSettings),
      let other = others.first(where: {
        let settings = K3sSettings($0.s3Settings.mapValues(K3sConfigValue.text))
        return $0.name != name && SnapshotBucket(settings)?.location == bucket.location
      }),
      !state.installedServerSettings(observation).contains(where: {
        SnapshotBucket($0)?.location == bucket.location
      })
    else { return nil }
    return Diagnostic(
      "cluster \(other.name) in \(other.path)/ also uploads its snapshots to s3://\(bucket.name)/\(bucket.folder)",
      reason: "the retention of each cluster would delete the snapshots of the other",
      remedy: "set a folder of its own in k3s.server-config of \(directory)/cluster.yaml:"
        + " etcd-s3-folder: \(bucket.folder == name ? "\(name)-2" : name)")
  }

  func refuseNodes(at addresses: [String]) throws(Diagnostic) {
    for other in others {
      let used = Set(other.nodeAddresses(reader: DiskSourceReader()))
      guard let address = addresses.first(where: { used.contains($0) }) else { continue }
      throw Diagnostic(
        "\(address) is a node of cluster \(other.name) in \(other.path)/",
        reason: "a host can belong to only one cluster", remedy: "use the address of another host")
    }
  }
}

extension Inventory {
  /// The directory that distinguishes this cluster from others in the repository; nil for the default or only one.
  var distinguishingDirectory: String? {
    guard source != nil, directory != InventorySelection.defaultDirectory else { return nil }
    let clusters = RepositoryClusters(selecting: directory)
    return clusters.isShared && !clusters.isDefault ? clusters.directory : nil
  }

  /// Returns the path of a failover file in the state directory that no other cluster in the repository uses.
  package func stateFile(_ name: String) -> String {
    let path = "\(StateDirectory.path)/\(name)"
    guard let cluster, let own = distinguishingDirectory,
      ClusterDirectory.hasOtherFailoverCluster(than: own, reader: DiskSourceReader())
    else { return path }
    return "\(path).\(cluster.name.value)"
  }
}
