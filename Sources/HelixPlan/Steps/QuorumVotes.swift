import HelixModel

extension QuorumTracker {
  /// The voters, as all servers together report them.
  package struct Votes: Hashable, Sendable {
    /// Node names, sorted.
    package fileprivate(set) var voters: [String] = []
    /// Voters whose etcd is healthy and whose API is ready.
    package fileprivate(set) var well: Set<String> = []
    /// Voters whose etcd or API says that it reads through the majority.
    package fileprivate(set) var voting: Set<String> = []
    package fileprivate(set) var learners: [String] = []
    /// Servers that hold data of etcd, or cannot tell.
    fileprivate(set) var holders: [String] = []
    /// Servers that said nothing.
    fileprivate(set) var silent: [String] = []
    /// Voters that a job in the cluster may stop at any moment; they are not counted as healthy.
    fileprivate(set) var upgrading: Set<String> = []
    /// Whether any server told who votes.
    fileprivate(set) var isListed = false
    /// The nodes of all members as etcd itself lists them, learners too; nil where it does not.
    package fileprivate(set) var members: Set<String>?
    /// Whether etcd reports that its members hold different data.
    package fileprivate(set) var isCorrupt = false
    /// Two servers that are in two clusters of etcd; nil where none are.
    package fileprivate(set) var apart: [String]?

    package var majority: Int { voters.count / 2 + 1 }
    package var unwell: [String] { voters.filter { !well.contains($0) } }

    init() {}

    init(_ statuses: [HostName: EtcdStatus], seats: [QuorumCheck.Server]) {
      var listed: [String: Bool] = [:]
      var unhealthy: Set<String> = []
      for seat in seats {
        guard let status = statuses[seat.host], let list = status.voters else { continue }
        isListed = true
        listed.merge(list) { $0 && $1 }
        unhealthy.formUnion(status.unhealthy)
      }
      var names = Set(listed.keys)
      if let members = Self.members(statuses, seats) {
        isListed = true
        self.members = Set(members.keys)
        names = Set(members.filter(\.value).keys)
        learners = members.filter { !$0.value }.keys.sorted()
      }
      for seat in seats {
        listed[seat.node] = nil
        guard let status = statuses[seat.host] else {
          holders.append(seat.node)
          silent.append(seat.node)
          continue
        }
        if status.etcd != .absent { holders.append(seat.node) }
        if status.isLearner, !learners.contains(seat.node) { learners.append(seat.node) }
        // An API is ready only while its etcd reads through the majority: then the vote is there,
        // though etcd's own listener does not say so.
        guard status.etcd == .healthy || status.etcd == .unhealthy && status.isReady,
          !status.isLearner
        else { continue }
        names.insert(seat.node)
        guard !unhealthy.contains(seat.node) else { continue }
        voting.insert(seat.node)
        if status.isReady, status.etcd == .healthy { well.insert(seat.node) }
      }
      // Of a voter that is not declared, its node is all that is known.
      for (name, isReady) in listed where isReady && names.contains(name) {
        voting.insert(name)
        well.insert(name)
      }
      // Where nobody can tell who votes, everybody may who has not said otherwise.
      if !isListed { names.formUnion(Set(holders).subtracting(learners)) }
      voters = names.sorted()
      for status in statuses.values { upgrading.formUnion(status.upgrading) }
      upgrading.formIntersection(names)
      well.subtract(upgrading)
      apart = Self.apart(statuses, seats)
      isCorrupt = statuses.values.contains(where: \.isCorrupt)
    }

    /// Whether each member of etcd votes, by its node, as etcd itself lists them; nil where no etcd does.
    ///
    /// Where lists differ, a voter to one is a voter.
    private static func members(
      _ statuses: [HostName: EtcdStatus], _ seats: [QuorumCheck.Server]
    ) -> [String: Bool]? {
      var nodes: [String: String] = [:]
      for seat in seats {
        if let member = statuses[seat.host]?.member { nodes[member] = seat.node }
      }
      var lists: [[String: Bool]] = []
      for status in statuses.values {
        if let list = status.members, !lists.contains(list) { lists.append(list) }
      }
      guard !lists.isEmpty else { return nil }
      return lists.joined().reduce(into: [:]) { members, member in
        let node = nodes[member.key] ?? EtcdStatus.nodeName(ofMember: member.key)
        members[node] = members[node] == true || member.value
      }
    }

    /// Two servers that each read through a majority, and not through the same one.
    private static func apart(
      _ statuses: [HostName: EtcdStatus], _ seats: [QuorumCheck.Server]
    ) -> [String]? {
      let healthy = seats.filter { seat in
        statuses[seat.host].map { $0.etcd == .healthy && !$0.isLearner } ?? false
      }
      // Mostly all have one list, in which all of them are.
      let lists = healthy.compactMap { statuses[$0.host]?.members }
      if lists.count == healthy.count, let list = lists.first,
        lists.dropFirst().allSatisfy({ $0 == list }),
        healthy.allSatisfy({ statuses[$0.host]?.member.map { list[$0] != nil } ?? false })
      {
        return nil
      }
      for (position, first) in healthy.enumerated() {
        for second in healthy.dropFirst(position + 1) {
          guard let one = statuses[first.host], let other = statuses[second.host] else { continue }
          let knows = [one.knows(other), other.knows(one)].compactMap(\.self)
          if knows.contains(false) || knows.isEmpty && one.isLeader && other.isLeader {
            return [first.node, second.node]
          }
        }
      }
      return nil
    }
  }
}

extension EtcdStatus {
  /// Removes the suffix that k3s adds to a node's name (k3s pkg/etcd/etcd.go, `setName`).
  package static func nodeName(ofMember member: String) -> String {
    String(member[..<(member.utf8.lastIndex(of: UInt8(ascii: "-")) ?? member.endIndex)])
  }

  /// Whether its etcd lists another server's as a member; nil when it cannot be told.
  fileprivate func knows(_ other: EtcdStatus) -> Bool? {
    guard let members, let member = other.member else { return nil }
    return members[member] != nil
  }
}

extension QuorumTracker.Votes {
  /// Counts a server as a voter that may be unhealthy.
  mutating func doubt(_ node: String) {
    guard !voters.isEmpty, !voters.contains(node) else { return }
    voters = (voters + [node]).sorted()
  }

  /// Counts servers as healthy voters, whatever they report now.
  mutating func count(_ nodes: [String]) {
    voters = Set(voters + nodes).sorted()
    well.formUnion(nodes)
    voting.formUnion(nodes)
    upgrading.subtract(nodes)
    learners.removeAll { nodes.contains($0) }
    isListed = true
  }

  /// Takes servers that seemed to be in two clusters for those of one.
  mutating func comeTogether() { apart = nil }

  /// Forgets a member that was taken out.
  mutating func remove(_ node: String) {
    voters.removeAll { $0 == node }
    well.remove(node)
    upgrading.remove(node)
    voting.remove(node)
    learners.removeAll { $0 == node }
    holders.removeAll { $0 == node }
    silent.removeAll { $0 == node }
  }
}
