package import HelixClusterRecord

/// The phases that a move (a failover or failback) runs at individual sites.
///
/// Every phase is idempotent, even after an interruption.
package protocol ClusterSites {
  /// Whether the data of node-bound volumes moves with the cluster.
  var restoresVolumes: Bool { get }
  /// Whether traffic is switched without checking that the destination works.
  var skipsChecks: Bool { get }
  /// The names of the targets that can be the active site.
  var siteTargets: [SiteName] { get }

  /// Returns whether the site is restored from an etcd snapshot.
  ///
  /// An EKS target restores namespaces from a backup instead.
  func hasEtcd(_ site: SiteName) -> Bool
  /// Starts the site's machines if necessary, and logs in to its servers.
  func prepare(_ site: SiteName) async throws
  /// Installs k3s on the server that will restore the snapshot, but does not start k3s.
  ///
  /// On EKS, this phase installs Velero instead.
  func install(at site: SiteName) async throws
  /// Throws unless the current token can decrypt the snapshot.
  func verify(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws
  func saveLastSnapshot(at site: SiteName) async throws -> ClusterRecord.Snapshot
  /// Copies a snapshot to a directory that k3s does not prune.
  func preserveSnapshot(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot
  /// Stops the cluster on the site's reachable hosts, and keeps its data.
  func stop(_ site: SiteName, movedTo destination: SiteName) async throws
  /// Replaces the site's data with a snapshot, without starting k3s.
  ///
  /// If the move includes volumes, this phase first marks the site as awaiting a volume restore. With volumes or
  /// hooks, it disables the scheduler until `join`.
  func restore(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws
  /// Starts the cluster on one server.
  func start(_ site: SiteName, keepsPoolNodes: Bool) async throws
  /// Powers on the pool machines that can rejoin the primary site, because it has their nodes.
  func startPoolMachines() async throws
  /// Powers off the pool machines that may have volumes, and deletes the others.
  func stopPoolMachines(runningAt target: SiteName) async throws
  /// Returns whether a hook must adapt the snapshot to the site.
  func hasHooks(for snapshot: ClusterRecord.Snapshot?, at site: SiteName) -> Bool
  /// Runs the hooks, unless they have succeeded since the site last restored a snapshot.
  func runPendingHooks(at site: SiteName) async throws
  /// Joins the other nodes.
  func join(_ site: SiteName) async throws
  /// Returns whether the site is marked as awaiting the restore of its volumes.
  func awaitsRestore(at site: SiteName) async throws -> Bool
  /// Marks a site as awaiting a volume restore, without replacing its etcd data.
  func markVolumeRestorePending(at site: SiteName) async throws
  /// Backs up all volumes included in the move, and returns the backup's name.
  func backUpVolumes(at site: SiteName) async throws -> String
  /// Returns whether the backup has every claim with data on the site's disks; false if that is unknown.
  func isEveryClaimBackedUp(at site: SiteName, by backup: String?) async -> Bool
  /// Pauses everything that could use, recreate or back up an empty volume.
  func pauseWorkloads(at site: SiteName) async throws
  /// Returns the name of the backup to restore.
  ///
  /// Throws if the backup is missing a required volume.
  func selectBackup(at site: SiteName, recorded: String?) async throws -> String
  /// Prevents a site from deleting the volumes and backups whose data was not restored there.
  func protectDataLeftBehind(at site: SiteName) async throws
  /// Asks the operator to approve the data loss, unless an earlier prompt listed the backup and the affected claims.
  func approveDataLoss(at site: SiteName) async throws
  /// Replaces the claims, restores and verifies their data, and removes the site's restore mark.
  func restoreVolumes(from backup: String, at site: SiteName) async throws
  func resumeWorkloads(at site: SiteName) async throws
  /// Starts the site's elastic group or Linode pools.
  ///
  /// Pool machines that cannot join the site are deleted, or powered off if they may have volumes.
  func moveAutoscaling(to site: SiteName) async throws
  /// Waits until the site passes its checks, and switches traffic to it.
  func switchTraffic(to site: SiteName) async throws
  /// Saves the primary site's data, so that the next failover does not restore outdated data.
  func backUpAfterFailback() async throws
  /// Returns whether a target has running or stopped machines, or restored namespaces.
  func hasDisks(_ target: SiteName) async throws -> Bool
  /// Snapshots the disks that `terminateMachines` would delete, and returns false if AWS denies that.
  func snapshotDisks(of target: SiteName) async throws -> Bool
  /// Stops a target without deleting its disks.
  func keepDisks(of target: SiteName) async throws
  func terminateMachines(of target: SiteName) async throws
  /// Starts an isolated copy of the cluster for a drill.
  func drill(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws
}
