import HelixInventory
import HelixModel
package import HelixRun

/// Selects the local runs of one inventory, because all clusters of a repository share the run records.
package struct RunSelection {
  private let name: String?
  /// The names of the other clusters; nil excludes every other name.
  private let otherNames: [String]?

  /// Unless the user named the inventory, runs under a former name of its cluster are included too.
  package init(_ inventory: String, isExplicit: Bool) {
    let reader = DiskSourceReader()
    let isDirectory: Bool = (try? reader.isDirectory(at: inventory)) == true
    let directory: String = isDirectory ? inventory : inventory.parentPath
    let clusters = RepositoryClusters(selecting: directory.isEmpty ? "." : directory)
    name = ClusterDirectory(clusters.directory, reader: reader)?.name
    otherNames = isExplicit ? nil : clusters.others.map(\.name)
  }

  package func includes(_ run: RunExcerpt) -> Bool {
    guard let name, let cluster = run.start?.cluster, cluster != name else { return true }
    return otherNames?.contains(cluster) == false
  }
}
