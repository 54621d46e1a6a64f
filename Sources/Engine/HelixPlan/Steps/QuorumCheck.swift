package import HelixModel

/// The etcd health check that runs immediately before a step that may affect quorum.
package struct QuorumCheck: Hashable, Sendable, Codable {
  /// A server's inventory host name and Kubernetes node name.
  package struct Server: Hashable, Sendable, Codable {
    package var host: HostName
    package var node: String

    package init(host: HostName, node: String) {
      self.host = host
      self.node = node
    }
  }

  /// Every declared server, in inventory order; they are queried concurrently.
  package var servers: [Server]
  /// A read-only POSIX shell script that prints one server's view of etcd, which `EtcdStatus` parses.
  package var script: String
  /// The maximum time that a step waits for the check to pass, in seconds.
  package var timeoutSeconds: Int

  private enum CodingKeys: String, CodingKey {
    case servers = "seats"
    case script
    case timeoutSeconds = "patience"
  }

  package init(servers: [Server], script: String, timeoutSeconds: Int = 600) {
    self.servers = servers
    self.script = script
    self.timeoutSeconds = timeoutSeconds
  }
}

/// The state of etcd on one server, as `QuorumCheck.script` prints it.
package struct EtcdStatus: Hashable, Sendable {
  /// The placeholder name of a member that has been added to etcd but has not started yet.
  package static let unnamedMember = "unnamed"

  /// The health of the server's local etcd member.
  package enum Health: String, Hashable, Sendable {
    case healthy, unhealthy
    /// The server does not run etcd.
    case absent
  }

  package var etcd: Health
  package var isLearner: Bool
  package var isLeader = false
  /// Whether etcd has detected inconsistent data between its members.
  package var isCorrupt = false
  /// The server's etcd member name; nil if unknown.
  package var member: String?
  /// The etcd member list, which maps each name to whether the member votes; nil if unavailable.
  package var members: [String: Bool]?
  /// The voting members known to the server's etcd member; empty unless that member has no leader.
  package var peers: Set<String> = []
  /// Whether the server's Kubernetes API is ready.
  package var isReady: Bool
  /// The readiness of each voting member's node, according to the Kubernetes API; nil if the API does not respond.
  package var voters: [String: Bool]?
  /// The voting members that the etcd leader reports as unresponsive.
  package var unhealthyVoters: Set<String> = []
  /// The nodes on which an in-cluster upgrade job may restart k3s at any time.
  package var upgradingNodes: Set<String> = []

  package init(etcd: Health, isLearner: Bool, isReady: Bool, voters: [String: Bool]?) {
    self.etcd = etcd
    self.isLearner = isLearner
    self.isReady = isReady
    self.voters = voters
  }
}

extension EtcdStatus {
  /// Parses the output of `QuorumCheck.script`; returns nil if it is truncated.
  ///
  /// The lines are `etcd healthy|unhealthy|absent`, `corrupt`, `learner`, `leader`, `self MEMBER`,
  /// `member MEMBER voter|learner`, `peer MEMBER`, `ready`, `voters`, `voter NODE True|Unhealthy|…`, `upgrading NODE`
  /// and the end marker `whole`.
  package init?(_ output: String) {
    var status = EtcdStatus(etcd: .absent, isLearner: false, isReady: false, voters: nil)
    var isComplete = false
    for line in output.split(separator: "\n") {
      let fields = line.split(separator: " ", omittingEmptySubsequences: true)
      switch fields.first {
      case "etcd": status.etcd = fields.last.flatMap { Health(rawValue: String($0)) } ?? .absent
      case "corrupt": status.isCorrupt = true
      case "learner": status.isLearner = true
      case "leader": status.isLeader = true
      case "self" where fields.count == 2: status.member = String(fields[1])
      case "member" where fields.count == 3:
        status.members = status.members ?? [:]
        status.members?[String(fields[1])] = fields[2] == "voter"
      case "peer" where fields.count == 2: status.peers.insert(String(fields[1]))
      case "ready": status.isReady = true
      case "voters": status.voters = status.voters ?? [:]
      case "voter" where fields.count >= 2:
        status.voters = status.voters ?? [:]
        status.voters?[String(fields[1])] = fields.count > 2 && fields[2] == "True"
        if fields.last == "Unhealthy" { status.unhealthyVoters.insert(String(fields[1])) }
      case "upgrading" where fields.count == 2: status.upgradingNodes.insert(String(fields[1]))
      case "whole": isComplete = true
      default: break
      }
    }
    guard isComplete else { return nil }
    self = status
  }
}

/// The effect of a running step on etcd quorum.
package enum QuorumCost: Hashable, Sendable {
  /// The step may stop the voting member on a host.
  case voter(HostName)
  /// The step adds or removes an etcd member; no other step that affects quorum may run at the same time.
  case membership
  /// The step removes a member that is permanently down.
  case removal

  package var changesMembers: Bool { self == .membership || self == .removal }
}

extension QuorumCost: StringCodable {
  package static let displayName = "a budget"

  private static let voterPrefix = "voter:"

  package init?(_ text: String) {
    switch text {
    case "membership": self = .membership
    case "removal": self = .removal
    default:
      guard text.hasPrefix(Self.voterPrefix) else { return nil }
      self = .voter(HostName(String(text.dropFirst(Self.voterPrefix.count))))
    }
  }

  package var description: String {
    switch self {
    case .voter(let host): Self.voterPrefix + host.rawValue
    case .membership: "membership"
    case .removal: "removal"
    }
  }
}

/// A cluster's etcd quorum at plan time, and the check that reads it again during apply.
package struct Quorum: Sendable {
  /// The check that runs before each step that affects quorum.
  package let check: QuorumCheck
  /// The state of the members at plan time.
  package let tracker: QuorumTracker

  package init(check: QuorumCheck, tracker: QuorumTracker) {
    self.check = check
    self.tracker = tracker
  }
}
