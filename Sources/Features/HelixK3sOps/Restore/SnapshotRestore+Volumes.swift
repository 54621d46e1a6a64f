import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Names the claims whose data the restored cluster can no longer use.
extension SnapshotRestore {
  /// The creation time of each PersistentVolume, by name; empty if the API does not return them.
  private static let volumeTimesFact = Fact<[String: Int]>(
    "k3s-volume-times",
    command: """
      \(ScriptLibrary.kubectl)
      helix_row='created {.metadata.name} {.metadata.creationTimestamp}{"\\n"}'
      ! helix_served || helix_kubectl_within 20 get persistentvolumes -o jsonpath="{range .items[*]}$helix_row{end}" || :
      """,
    parse: { (answer) throws(Diagnostic) in
      var times: [String: Int] = [:]
      for cells in FactLines(answer.output).all("created").map({ words(of: $0) })
      where cells.count == 2 {
        times[cells[0]] = UTCTimestamp.seconds(cells[1])
      }
      return times
    }, summary: { _ in "creation times of volumes" })

  var volumeQueries: [FactQuery] {
    guard part == .whole else { return [] }
    return cluster.volumeQueries
      + cluster.servers.map { FactQuery(Self.volumeTimesFact, on: $0.host) }
  }

  /// Adds the claims that are on a dropped node or newer than the snapshot.
  func addVolumes(
    to change: inout ResourceChange, _ peers: Peers, _ clusterState: ClusterState,
    _ facts: inout FactReader
  ) throws(Diagnostic) {
    let volumes = try clusterState.volumes(&facts)
    let dropped = droppedNodes(peers, clusterState)
    if volumes == nil || !dropped.isEmpty {
      let impact = VolumeImpact(ofRemoving: dropped, disk: .abandoned, from: volumes)
      change.fields += impact.fields
      change.disruption = impact.disruption(after: change.disruption)
    }
    guard let volumes else { return }
    var times: [String: Int] = [:]
    for server in clusterState.runningServers where times.isEmpty {
      times = (try? facts.read(Self.volumeTimesFact, on: server.host)) ?? [:]
    }
    let newer = volumes.entries.compactMap { fieldIfNewer($0, createdAt: times[$0.volume.name]) }
    guard !newer.isEmpty else { return }
    change.fields += newer
    let claims = shortList(newer.map(\.name))
    change.disruption = change.disruption.map { "\($0); can strand the data of \(claims)" }
  }

  /// Returns the nodes that `deleteStaleNodes` is expected to delete.
  private func droppedNodes(_ peers: Peers, _ clusterState: ClusterState) -> [String] {
    let declared = Set(cluster.members.map(\.nodeName))
    let dropped = clusterState.nodes.filter { (node, live) -> Bool in
      guard declared.contains(node) else {
        return !live.isReporting || cluster.lostNodes.names.contains(node)
      }
      return !live.machineID.isEmpty
        && peers.machines.contains { $0.name == node && $0.id != live.machineID }
    }
    return dropped.keys.sorted()
  }

  /// Returns nil only if the volume is known to be older than the snapshot.
  private func fieldIfNewer(_ entry: ClusterVolumes.Entry, createdAt: Int?) -> FieldChange? {
    var cause = "if it is newer than the snapshot,"
    if let createdAt, let savedAt = EtcdSnapshot.time(inName: name) {
      guard createdAt >= savedAt else { return nil }
      cause = "it is newer than the snapshot, so"
    }
    return FieldChange(
      entry.title,
      note:
        "\(cause) its data is stranded in \(entry.volume.dataLocation); \(entry.backupDescription)")
  }
}
