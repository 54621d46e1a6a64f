import HelixAWS
import HelixClusterRecord
import HelixPlan
import HelixModel
import HelixSpec
import HelixVolumes

/// The queries and phases that differ between a site that runs k3s and an EKS target.
///
/// See `ClusterSites` for a description of each phase. The `move` parameter provides the phase runner and the phases
/// shared by all platforms.
protocol SitePlatform {
  // MARK: - All sites

  /// Whether the site restores an etcd snapshot, instead of only some namespaces from a backup.
  var hasEtcd: Bool { get }

  /// Returns the `Site` whose inventory is used to run the phases.
  func hosts() throws -> Site
  func objects() async throws -> ClusterObjects
  func awaitsRestore() async throws -> Bool
  /// Writes the local files that the operator needs to manage the site.
  func connect(to cluster: String, _ survey: SiteSurvey, _ ui: any FailoverInterface) async throws

  func prepare(in move: FailoverSites) async throws
  func install(in move: FailoverSites) async throws
  func stop(movedTo destination: SiteName, in move: FailoverSites) async throws
  func restoreVolumes(from backup: String, in move: FailoverSites) async throws

  // MARK: - Failover targets only

  var access: FailoverNotice.Access { get }
  /// The platform's additional checks for `failover status`.
  ///
  /// Each check throws if it finds a problem.
  var readinessChecks: [() async throws -> Void] { get }

  /// Returns the target's machines, and the state of its cluster if AWS manages the control plane.
  func cloudState() async throws -> (machines: TargetMachines, cluster: ManagedClusterState?)
  /// Adds the number of machines and the platform's problems to the result of `failover status`.
  func addState(_ observation: Observation, to status: inout TargetStatus) async throws
  /// Returns the addresses that receive the target's traffic.
  func addresses() async throws -> [String]

  func startAutoscaling(_ group: ElasticGroup, in move: FailoverSites) async throws
  func terminateMachines(in move: FailoverSites) async throws
  /// Snapshots the EBS disks that `terminateMachines` would delete, and waits until the snapshots are complete.
  ///
  /// - Returns: false if AWS denies a request.
  func snapshotDisks(in move: FailoverSites) async throws -> Bool
  /// Stops the target, but unlike `terminateMachines`, does not delete its disks.
  func keepDisks(in move: FailoverSites) async throws
  /// Lists the instances or EBS volumes that `keepDisks` has retained.
  func keptDisks(by record: ClusterRecord?) async throws -> [RetainedResource]
  /// Starts an isolated copy of the cluster, and restores its data.
  func startDrill(_ snapshot: ClusterRecord.Snapshot, in move: FailoverSites) async throws
}

/// The state of a cluster whose control plane is managed by AWS, and cannot be examined over SSH.
struct ManagedClusterState {
  let siteState: ClusterRecord.SiteState
  /// Whether nodes are running the workloads of a failover.
  let isServing: Bool
}

extension Site {
  /// Returns the platform of a site; the receiver must be the primary site.
  func platform(of site: SiteName) -> any SitePlatform {
    guard let target = try? FailoverTarget(site, in: inventory), target.target.platform == .eks
    else {
      return K3sSite(name: site, home: self)
    }
    return EKSSite(target: target, home: self)
  }
}
