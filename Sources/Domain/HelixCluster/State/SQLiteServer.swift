import HelixModel
import HelixSpec

/// The only server of a cluster whose datastore is SQLite.
package struct SQLiteServer: Sendable {
  package let node: K3sNode
  package let isRunning: Bool

  /// The file name suffix of a SQLite snapshot.
  package static let snapshotSuffix = ".sqlite.tar"
  /// The documentation page for SQLite snapshots and the migration to etcd.
  package static let guide = "docs/guides/sqlite.md"
}

extension K3sCluster {
  /// Makes the first server of a new cluster use SQLite, as a restore of a SQLite snapshot requires.
  ///
  /// cluster.yaml cannot set this key.
  package mutating func useSQLite() { serverSettings["cluster-init"] = .text("false") }

  package var startsWithSQLite: Bool { serverSettings["cluster-init"]?.texts == ["false"] }
}

extension ClusterState {
  /// The server whose datastore is SQLite; nil in a cluster with etcd or without data.
  package var sqliteServer: SQLiteServer? {
    guard let server = serversWithData.first(where: { states[$0.host]?.datastore == .sqlite })
    else { return nil }
    return SQLiteServer(
      node: cluster.node(server, .server, at: cluster.version.location, for: operation),
      isRunning: states[server.host]?.unit(.server).isRunning == true)
  }

  /// Whether the cluster uses SQLite instead of etcd, in which case the etcd checks do not apply.
  package var usesSQLite: Bool {
    serversWithData.contains { states[$0.host]?.datastore == .sqlite }
  }
}
