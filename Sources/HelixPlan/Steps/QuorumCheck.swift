package import HelixModel

/// How the votes of a cluster are counted just before a step that may cost one.
package struct QuorumCheck: Hashable, Sendable, Codable {
  /// A server and the node it is.
  package struct Server: Hashable, Sendable, Codable {
    package var host: HostName
    package var node: String

    package init(host: HostName, node: String) {
      self.host = host
      self.node = node
    }
  }

  /// Every declared server, in inventory order; all are asked at once.
  package var seats: [Server]
  /// POSIX sh that changes nothing and prints what one server knows; `EtcdStatus` reads it.
  package var script: String
  /// Seconds to wait for a unit before the step is given up.
  package var patience: Int

  package init(seats: [Server], script: String, patience: Int = 600) {
    self.seats = seats
    self.script = script
    self.patience = patience
  }
}

/// The state of etcd on one server, as `QuorumCheck.script` prints it.
package struct EtcdStatus: Hashable, Sendable {
  /// What a member is called that has been added to etcd and has not started yet.
  package static let joining = "unnamed"

  /// What its own etcd says.
  package enum Etcd: String, Hashable, Sendable {
    case healthy, unhealthy
    /// There is none on it.
    case absent
  }

  package var etcd: Etcd
  package var isLearner: Bool
  package var isLeader = false
  /// Whether members of etcd have found that they hold different data.
  package var isCorrupt = false
  /// What its etcd is called among the members; nil where nobody can tell.
  package var member: String?
  /// Whether each member of etcd votes, by name, as its etcd lists them; nil when it does not.
  package var members: [String: Bool]?
  /// The voting members that its etcd knows while it has no leader; empty otherwise.
  package var peers: Set<String> = []
  /// Whether its API answers as ready.
  package var isReady: Bool
  /// The nodes that its API lists as voters, and whether each is ready; nil when it does not answer.
  package var voters: [String: Bool]?
  /// Those of them of which etcd's leader says that they do not answer.
  package var unhealthy: Set<String> = []
  /// Nodes whose k3s a job of the cluster's own may restart at any moment.
  package var upgrading: Set<String>

  package init(
    etcd: Etcd, isLearner: Bool, isReady: Bool, voters: [String: Bool]?,
    upgrading: Set<String> = []
  ) {
    self.etcd = etcd
    self.isLearner = isLearner
    self.isReady = isReady
    self.voters = voters
    self.upgrading = upgrading
  }
}

extension EtcdStatus {
  /// Reads `etcd healthy|unhealthy|absent`, `corrupt`, `learner`, `leader`, `self MEMBER`, `member MEMBER voter|learner`,
  /// `peer MEMBER`, `ready`, `voters`, `voter NODE True|Unhealthy|…`, `upgrading NODE` and the closing `whole`; nil when the
  /// answer broke off.
  package init?(_ output: String) {
    var word = EtcdStatus(etcd: .absent, isLearner: false, isReady: false, voters: nil)
    var isWhole = false
    for line in output.split(separator: "\n") {
      let cells = line.split(separator: " ", omittingEmptySubsequences: true)
      switch cells.first {
      case "etcd": word.etcd = cells.last.flatMap { Etcd(rawValue: String($0)) } ?? .absent
      case "corrupt": word.isCorrupt = true
      case "learner": word.isLearner = true
      case "leader": word.isLeader = true
      case "self" where cells.count == 2: word.member = String(cells[1])
      case "member" where cells.count == 3:
        word.members = word.members ?? [:]
        word.members?[String(cells[1])] = cells[2] == "voter"
      case "peer" where cells.count == 2: word.peers.insert(String(cells[1]))
      case "ready": word.isReady = true
      case "voters": word.voters = word.voters ?? [:]
      case "voter" where cells.count >= 2:
        word.voters = word.voters ?? [:]
        word.voters?[String(cells[1])] = cells.count > 2 && cells[2] == "True"
        if cells.last == "Unhealthy" { word.unhealthy.insert(String(cells[1])) }
      case "upgrading" where cells.count == 2: word.upgrading.insert(String(cells[1]))
      case "whole": isWhole = true
      default: break
      }
    }
    guard isWhole else { return nil }
    self = word
  }
}

/// What a step takes from etcd's majority while it runs.
package enum QuorumCost: Hashable, Sendable {
  /// It may stop the voter on a host: one unit.
  case voter(HostName)
  /// It adds a member to etcd or takes one out: alone among all steps that spend.
  case membership
  /// It takes a member out that is down for good.
  case removal

  package var changesMembers: Bool { self == .membership || self == .removal }
}

extension QuorumCost: StringCodable {
  package static let noun = "a budget"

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

/// The votes of a cluster that steps may cost.
package struct Quorum: Sendable {
  /// How they are counted just before such a step.
  package let counting: QuorumCheck
  /// What was seen of them while planning.
  package let seen: QuorumTracker

  package init(counting: QuorumCheck, seen: QuorumTracker) {
    self.counting = counting
    self.seen = seen
  }
}
