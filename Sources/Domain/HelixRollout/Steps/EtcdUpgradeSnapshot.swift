package import HelixCluster
package import HelixModel
package import HelixPlan

/// The etcd snapshot saved for an upgrade, with a second copy that survives the loss of the server that saved it.
package struct EtcdUpgradeSnapshot {
  /// The timeout for copying the snapshot, in seconds.
  ///
  /// After a timeout, the upgrade continues without the copy.
  private static let copyTimeout = 900

  private let cluster: K3sCluster
  private let name: String
  private let server: HostName
  /// The server that receives the copy.
  ///
  /// This is nil if no other member is running, or if the snapshot can no longer roll back the upgrade.
  private let secondServer: HostName?

  /// Returns nil if no etcd member is responding.
  package init?(
    of cluster: K3sCluster, _ state: ClusterState, for release: K3sVersion?, hasBegun: Bool
  ) {
    let members = state.runningServers.map(\.host).filter { state.states[$0]?.datastore == .etcd }
    guard let first = members.first else { return nil }
    self.cluster = cluster
    name = ClusterSnapshot.name(for: release, hasBegun: hasBegun)
    server = first
    secondServer = hasBegun ? nil : members.dropFirst().last
  }

  /// The snapshot's name and the servers that store it, as shown in the plan.
  package var summary: String {
    "\(name)-… on \(server)" + (secondServer.map { ", with a copy on \($0)" } ?? "")
  }

  package func step(_ id: StepID) -> Step {
    let save = BackgroundScript(
      "save an etcd snapshot", script: SnapshotList.saveScript(name, of: cluster, on: server),
      timeout: 600, keepsResult: true)
    let title = "\(save.title) on \(server)"
    guard let secondServer else { return Step(id, title: title, on: server, [.launch(save)]) }
    let copy = FileReplica(
      "copy the snapshot to \(secondServer)",
      script: SnapshotList.newestPathScript(name, of: cluster, on: server),
      destination: secondServer, directory: SnapshotList.directory(of: cluster, on: secondServer),
      timeout: Self.copyTimeout)
    return Step(
      id, title: "\(title), with a copy on \(secondServer)", on: server,
      [.launch(save), .replicate(copy)])
  }
}
