import HelixCluster
package import HelixModel

/// The status of a cluster: its observed state and its problems.
///
/// The property names are the keys of the JSON document, except where `Key` renames them. Sizes are in bytes.
package struct StatusReport: Sendable, Hashable {
  package enum Status: String, Sendable, Hashable, Encodable {
    /// At least one server serves the cluster.
    case running = "living"
    /// The cluster's data is on disk, and no server serves it.
    case stopped = "asleep"
    /// No server holds or serves a cluster.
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
  /// Servers, then agents, in inventory order; then nodes that are in no inventory, by name.
  package var nodes: [Node]
  package var upgradePlans: [UpgradePlanState]
  /// The pools of linode.yaml, with their node counts in the cluster.
  package var pools: [Pool] = []
  /// Nil if no controller installs anything.
  package var components: Components?
  /// The newest snapshot in S3, if aws.yaml has targets that start from it.
  package var snapshot: Snapshot?
  /// The seconds by which most hosts' clocks are ahead of the local clock; nil if they have no common offset.
  package var clockReference: Int?
  /// Nil if no API listed the pods.
  package var pods: Pods?
  /// The cluster's lock; nil if too few servers responded.
  package var lock: Lock?
  /// Whether every server was reached and none has a datastore; not part of the JSON document.
  package var hasNoData = false
  /// The node name of each host whose own name differs from it; not part of the JSON document.
  package var nodeNames: [HostName: String] = [:]
  /// All errors, followed by all warnings.
  package var problems: [Diagnostic] = []

  /// The fsync latency in milliseconds that etcd recommends as the limit for the 99th percentile.
  package static let fsyncWarningMilliseconds = 10.0
  /// The clock offset in seconds above which a warning is reported; it allows for rounding to seconds.
  package static let clockWarning = 2
  /// The clock offset in seconds above which k3s rejects certificates as not yet valid.
  package static let clockTolerance = ClockReading.tolerance
  /// The number of days before a certificate expires at which a warning is reported; restarting k3s renews it.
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
    /// The largest of the members' databases.
    package var databaseBytes: Int?
  }

  /// The time of a snapshot in seconds since 1970, and its age in seconds.
  package struct Snapshot: Sendable, Hashable, Encodable {
    package var saved: Int
    package var age: Int
  }

  /// A pool of autoscaled machines.
  package struct Pool: Sendable, Hashable, Encodable {
    package var name: String
    package var nodes: Int
    package var ready: Int
    package var minimum: Int
    package var maximum: Int
    /// The failover target at which the cluster runs without this pool; nil at the primary site.
    package var pausedBy: String?
  }

  /// The registration address.
  package struct Endpoint: Sendable, Hashable, Encodable {
    package var address: String
    /// Whether the API responds to a request at the address; nil if it could not be checked.
    package var answers: Bool?
  }

  /// A declared host, or a node that is in no inventory.
  package struct Node: Sendable, Hashable, Encodable {
    package enum Role: String, Sendable, Hashable, Encodable { case server, agent }

    package var name: String
    package var role: Role
    /// Whether the node is in the inventory.
    package var declared: Bool
    /// The pool that the node's machine belongs to.
    package var pool: String?
    /// The reason that the host could not be queried; nil if it was, and for nodes that are in no inventory.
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
    /// The seconds by which the node's clock is ahead of the local one.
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
    /// Not part of the JSON document, which reports a crash loop among its problems.
    package var isCrashLooping = false

    private enum CodingKeys: String, CodingKey { case unit, state, restarts }
  }

  package struct Member: Sendable, Hashable, Encodable {
    package enum Part: String, Sendable, Hashable, Encodable { case leader, follower, learner }

    /// Nil if the member does not respond.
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

    /// Whether the kubelet may soon evict pods.
    package var isLow: Bool { free < max(total / 10, 1 << 30) }
  }

  package struct Pods: Sendable, Hashable, Encodable {
    package var notReady: Int
    /// The first 200 pods, and any further pods of kube-system.
    package var first: [Pod]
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
      endpoint, nodes, upgradePlans, pools, components, snapshot,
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
    try container.encodeIfPresent(clockReference, forKey: .clockReference)
    try container.encodeIfPresent(pods, forKey: .pods)
    try container.encodeIfPresent(lock, forKey: .lock)
    try container.encode(problems, forKey: .problems)
  }
}
