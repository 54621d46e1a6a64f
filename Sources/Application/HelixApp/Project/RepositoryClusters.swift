import HelixInventory
import HelixModel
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
