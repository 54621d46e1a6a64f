import HelixCluster
import HelixK3s
import HelixK3sOps
import HelixModel
import HelixPlan
import HelixPreflight
import HelixSpec

/// Installs k3s on the server that will restore a snapshot, without starting it.
struct InstallFirstServer: ClusterOperation {
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    try restoringCluster(spec, inventory).installation
  }
}

/// Downloads a snapshot on the first server, and checks that the token can decrypt it.
struct VerifySnapshot: ClusterOperation {
  let snapshot: ClusterRecord.Snapshot

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let (cluster, installation) = try restoringCluster(spec, inventory)
    return installation + [
      SnapshotCheck(
        cluster: cluster, name: snapshot.name, folder: snapshot.folder, location: spec.name.location
      )
    ]
  }
}

/// Replaces the data of a site with a snapshot from the cluster's bucket, and starts nothing.
struct RestoreSiteData: ClusterOperation {
  let snapshot: ClusterRecord.Snapshot
  var disablesScheduler = false
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    var spec = spec
    // No pod starts and no snapshot is saved until the next apply of the k3s role removes these settings.
    for key in disablesScheduler ? ["disable-scheduler", "etcd-disable-snapshots"] : [] {
      let location = spec.name.location
      spec.k3s.serverConfig.set(
        .init(key: key, keyLocation: location, value: YAMLNode(.bool(true), at: location)))
    }
    let (cluster, installation) = try restoringCluster(spec, inventory)
    return installation + [
      SnapshotRestore(
        cluster: cluster, name: snapshot.name, part: .data(folder: snapshot.folder),
        location: spec.name.location)
    ]
  }
}

/// Starts the server that has restored a snapshot.
struct StartRestoredServer: ClusterOperation {
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return [SnapshotRestore(cluster: cluster, name: "", part: .start, location: spec.name.location)]
  }
}

/// Stops k3s on every reachable host of a site, or allows it to run again.
struct FenceSite: ClusterOperation {
  /// The new active site; nil removes the fence.
  let movedTo: SiteName?
  /// The generation of the cluster record with this decision, which servers store.
  let generation: Int
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let generations = cluster.servers.map {
      StoredGeneration(host: $0.host, generation: generation)
    }
    return generations + cluster.members.map { K3sStop(host: $0.host, movedTo: movedTo) }
  }
}

/// Stops the workloads of a drill's cluster that would affect production.
struct IsolateCopy: ClusterOperation {
  /// Further workloads to stop, as `namespace/name`.
  let others: [String]
  let keepsVelero: Bool

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    spec.k3s.servers.prefix(1).map {
      DrillIsolation(host: $0, others: others, keepsVelero: keepsVelero)
    }
  }
}

/// Returns a cluster that starts from another site's snapshot, and the files of its first server.
private func restoringCluster(
  _ spec: ClusterSpec, _ inventory: Inventory
) throws(Diagnostics) -> (cluster: K3sCluster, installation: [any Resource]) {
  var cluster = try K3sCluster(spec, inventory: inventory, managed: [])
  cluster.startsFromSnapshot = true
  let first = cluster.servers.prefix(1).map { cluster.node($0, .server, at: spec.name.location) }
  return (cluster, first.flatMap { [K3sPreflight(node: $0)] + K3sService(node: $0).parts })
}
