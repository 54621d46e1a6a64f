package import HelixCluster
package import HelixModel

/// The status of a cluster: its observed state and its problems.
///
/// The property names are the keys of the JSON document, except where `Key` renames them. Sizes are in bytes.
package struct StatusReport: Sendable, Hashable {
  package enum Status: String, Sendable, Hashable, Encodable {
    /// At least one server is serving the cluster's API.
    case running = "living"
    /// The cluster's data is on disk, but no server is serving the API.
    case stopped = "asleep"
    /// No server has cluster data or is serving the API.
    case new
    /// The facts are inconclusive, or do not describe a single cluster.
    case unclear
  }

  package var cluster: String
  package var status: Status
  /// The k3s version that the inventory declares.
  package var release: String
  /// `etcd` or `sqlite`; nil if no reachable server has data.
  package var datastore: String?
  package var etcd: Etcd?
  package var endpoint: Endpoint?
  /// The servers and then the agents, in inventory order.
  ///
  /// Nodes outside the inventory come last, sorted by name.
  package var nodes: [Node]
  package var upgradePlans: [UpgradePlanState]
  /// The declared pools, with their node counts in the cluster.
  package var pools: [Pool] = []
  /// The objects installed by the Flux and k3s controllers, or nil if there are none.
  package var components: Components?
  /// The newest snapshot in S3.
  ///
  /// This is set only if aws.yaml has a failover target that restores from a snapshot.
  package var snapshot: Snapshot?
  /// The newest snapshot on a reachable server or in S3; nil if none was found.
  package var latestSnapshot: LatestSnapshot?
  /// Whether a snapshot survives the loss of a host; nil if that is unknown.
  package var backup: Backup?
  /// The number of seconds that most hosts' clocks are ahead of the local clock.
  ///
  /// This is nil if the hosts have no common offset.
  package var clockReference: Int?
  /// The unready pods, or nil if the pods could not be listed.
  package var pods: Pods?
  /// The cluster's lock; nil if too few servers responded.
  package var lock: Lock?
  /// Whether all servers are reachable and have no datastore.
  ///
  /// This property is not part of the JSON document.
  package var hasNoData = false
  /// The node names that differ from their host names, by host.
  ///
  /// This property is not part of the JSON document.
  package var nodeNames: [HostName: String] = [:]
  /// All errors, followed by all warnings.
  package var problems: [Diagnostic] = []

  /// etcd's recommended limit for the 99th percentile of fsync latency, in milliseconds.
  package static let fsyncWarningMilliseconds = 10.0
  /// The clock offset in seconds above which a warning is reported.
  ///
  /// The value allows for the error from rounding clock readings to whole seconds.
  package static let clockWarningSeconds = 2
  /// The clock offset in seconds above which k3s rejects certificates as not yet valid.
  package static let clockTolerance = ClockReading.tolerance
  /// The warning period before a certificate expires, in days.
  ///
  /// Restarting k3s within this period renews the certificate.
  package static let certificateWarningDays = 30

  /// Whether there are no errors; warnings do not count.
  package var isHealthy: Bool { problems.allSatisfy { $0.severity != .error } }
}

extension StatusReport {
  /// The quorum of etcd.
  package struct Etcd: Sendable, Hashable, Encodable {
    package var voters: Int
    /// The number of voting members that report themselves healthy.
    package var well: Int
    /// The number of healthy members that can restart without losing quorum; negative if quorum is lost.
    package var spare: Int
    package var leader: String?
    /// The size of the largest member database.
    package var databaseBytes: Int?
  }

  /// The time of a snapshot in seconds since 1970, and its age in seconds.
  package struct Snapshot: Sendable, Hashable, Encodable {
    package var saved: Int
    package var age: Int
  }

  /// The time, age and location of a snapshot; see `Snapshot` for the units.
  package struct LatestSnapshot: Sendable, Hashable, Encodable {
    package var saved: Int
    package var age: Int
    /// The server that stores the snapshot; nil if it was found only in S3.
    package var server: String?
  }

  /// What remains of the snapshots after the loss of any one host.
  package struct Backup: Sendable, Hashable, Encodable {
    package var survivesHostLoss: Bool
    /// The newest snapshot that is not on the server with the latest one.
    package var remaining: LatestSnapshot?
  }

  /// A pool of autoscaled machines.
  package struct Pool: Sendable, Hashable, Encodable {
    package var name: String
    package var nodes: Int
    package var ready: Int
    package var minimum: Int
    package var maximum: Int
    /// The active failover target for which this pool is paused, or nil at the primary site.
    package var pausedBy: String?
    /// The reason why the pool does not scale at the primary site.
    package var stoppedBy: PoolHealth.Stop?
  }

  /// The cluster endpoint, which nodes use to register.
  package struct Endpoint: Sendable, Hashable, Encodable {
    package var address: String
    /// Whether the API responds to a request at the address; nil if it could not be checked.
    package var answers: Bool?
  }

  /// An inventory host, or a cluster node outside the inventory.
  package struct Node: Sendable, Hashable, Encodable {
    package enum Role: String, Sendable, Hashable, Encodable { case server, agent }

    package var name: String
    package var role: Role
    /// Whether the node is in the inventory.
    package var declared: Bool
    /// The pool that the node's machine belongs to.
    package var pool: String?
    /// The reason that the host could not be queried.
    ///
    /// This is nil for reachable hosts and for nodes outside the inventory.
    package var unreachable: Diagnostic?
    /// The version that the kubelet reports; `installed` is the version on disk.
    package var version: String?
    package var installed: String?
    package var service: Service?
    /// Whether the cluster lists the node as ready; nil if no API responded or the cluster has no such node.
    package var ready: Bool?
    package var reason: String?
    package var pressures: [String] = []
    package var cordoned = false
    /// The actor that cordoned the node, if known.
    package var cordonedBy: String?
    package var etcd: Member?
    /// The number of seconds that the node's clock is ahead of the local clock.
    package var clockOffset: Int?
    /// The certificate that expires first.
    package var certificate: Certificate?
    package var disk: DiskSpace?
    package var podsNotReady: Int?
  }

  package struct Service: Sendable, Hashable, Encodable {
    package var unit: String
    /// The state that systemd reports, such as `active` or `failed`.
    package var state: String
    package var restarts: Int?
    /// Whether the service is in a crash loop.
    ///
    /// The JSON document omits this property and lists the crash loop under `problems`.
    package var isCrashLooping = false

    private enum CodingKeys: String, CodingKey { case unit, state, restarts }
  }

  package struct Member: Sendable, Hashable, Encodable {
    package enum Part: String, Sendable, Hashable, Encodable { case leader, follower, learner }

    /// The member's role in etcd, or nil if the member does not respond.
    package var part: Part?
    package var healthy: Bool
    package var fsync99Milliseconds: Double?
    package var leaderChanges: Int?
    package var databaseBytes: Int?
    package var quotaBytes: Int?
  }

  package struct Certificate: Sendable, Hashable, Encodable {
    package var file: String
    /// The expiry time, in seconds since 1970.
    package var ends: Int
    /// The whole days until expiry; negative if the certificate has expired.
    package var days: Int
  }

  package struct DiskSpace: Sendable, Hashable, Encodable {
    package var total: Int
    package var free: Int

    /// Whether free space is so low that the kubelet may soon evict pods.
    package var isLow: Bool { free < max(total / 10, 1 << 30) }
  }

  package struct Pods: Sendable, Hashable, Encodable {
    package var notReady: Int
    /// The first 200 unready pods, plus any remaining unready pods in kube-system.
    package var unreadyPods: [Pod]

    private enum CodingKeys: String, CodingKey {
      case notReady
      case unreadyPods = "first"
    }
  }

  /// A pod that is not ready.
  package struct Pod: Sendable, Hashable, Encodable {
    package var namespace: String
    package var name: String
    /// The ready containers, for example `0/1`.
    package var ready: String
    /// The status that kubectl prints, such as `CrashLoopBackOff`.
    package var reason: String
    package var node: String?
    /// Whether the pod was created within the last two minutes, and may still be starting.
    package var isRecent: Bool

    private enum CodingKeys: String, CodingKey { case namespace, name, ready, reason, node }
  }
}

extension StatusReport: Encodable {
  private enum Key: String, CodingKey {
    case format, version, healthy, cluster, status = "standing", release, datastore, etcd,
      endpoint, nodes, upgradePlans, pools, components, snapshot, latestSnapshot, backup,
      clockReference, pods, lock, problems
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode("helix-infra/status", forKey: .format)
    try container.encode(1, forKey: .version)
    try container.encode(isHealthy, forKey: .healthy)
    try container.encode(cluster, forKey: .cluster)
    try container.encode(status, forKey: .status)
    try container.encode(release, forKey: .release)
    try container.encodeIfPresent(datastore, forKey: .datastore)
    try container.encodeIfPresent(etcd, forKey: .etcd)
    try container.encodeIfPresent(endpoint, forKey: .endpoint)
    try container.encode(nodes, forKey: .nodes)
    try container.encode(upgradePlans, forKey: .upgradePlans)
    if !pools.isEmpty { try container.encode(pools, forKey: .pools) }
    try container.encodeIfPresent(components, forKey: .components)
    try container.encodeIfPresent(snapshot, forKey: .snapshot)
    try container.encodeIfPresent(latestSnapshot, forKey: .latestSnapshot)
    try container.encodeIfPresent(backup, forKey: .backup)
    try container.encodeIfPresent(clockReference, forKey: .clockReference)
    try container.encodeIfPresent(pods, forKey: .pods)
    try container.encodeIfPresent(lock, forKey: .lock)
    try container.encode(problems, forKey: .problems)
  }
}
