import HelixCluster
import HelixClusterRecord
import HelixK3s
import HelixK3sOps
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// Installs k3s on the server that will restore a snapshot, but does not start k3s.
struct InstallFirstServer: ClusterOperation {
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    try clusterForRestore(spec, inventory).installation
  }
}

/// Downloads a snapshot on the first server, and checks that the token can decrypt it.
struct VerifySnapshot: ClusterOperation {
  let snapshot: ClusterRecord.Snapshot
  var isTokenVerified = false

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let (cluster, installation) = try clusterForRestore(spec, inventory)
    return installation + [
      SnapshotCheck(
        cluster: cluster, name: snapshot.name, folder: snapshot.folder,
        isTokenVerified: isTokenVerified, location: spec.name.location)
    ]
  }
}

/// Replaces a site's data with a snapshot from the cluster's bucket, without starting k3s.
struct RestoreSiteData: ClusterOperation {
  let snapshot: ClusterRecord.Snapshot
  var disablesScheduler = false
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    var spec = spec
    // These settings prevent pod scheduling and snapshots. The next apply of the k3s role removes them.
    for key in disablesScheduler ? ["disable-scheduler", "etcd-disable-snapshots"] : [] {
      let location = spec.name.location
      spec.k3s.serverConfig.set(
        .init(key: key, keyLocation: location, value: YAMLNode(.bool(true), at: location)))
    }
    let (cluster, installation) = try clusterForRestore(spec, inventory)
    return installation + [
      SnapshotRestore(
        cluster: cluster, name: snapshot.name, part: .data(folder: snapshot.folder),
        location: spec.name.location)
    ]
  }
}

/// Starts the server that has restored a snapshot.
struct StartRestoredServer: ClusterOperation {
  var keepsPoolNodes = false
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    var start = SnapshotRestore(
      cluster: cluster, name: "", part: .start, location: spec.name.location)
    // A webhook without pods could reject the deletion of Nodes and their passwords, and the server's registration.
    start.beforeFirstWrite = [WebhookPause.instruction]
    start.keepsPoolNodes = keepsPoolNodes
    return [start]
  }
}

/// Stops k3s on every reachable host of a site, or allows it to run again.
struct FenceSite: ClusterOperation {
  /// The new active site; nil removes the fence.
  let movedTo: SiteName?
  /// The current generation of the cluster record, to be stored on each server.
  let generation: Int
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let generations = cluster.servers.map {
      StoredGeneration(host: $0.host, generation: generation)
    }
    return generations
      + cluster.nodes(at: spec.name.location, for: .apply).map {
        K3sStop(host: $0.host, movedTo: movedTo, cleanup: NetworkCleanup($0))
      }
  }
}

/// Returns the cluster, and the resources that install its first server.
private func clusterForRestore(
  _ spec: ClusterSpec, _ inventory: Inventory
) throws(Diagnostics) -> (cluster: K3sCluster, installation: [any Resource]) {
  let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
  return (cluster, cluster.firstServerInstallation(at: spec.name.location))
}
