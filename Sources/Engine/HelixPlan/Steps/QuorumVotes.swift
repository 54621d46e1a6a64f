import HelixModel

extension QuorumTracker {
  /// The etcd members and their health, combined from the reports of all servers.
  package struct Votes: Hashable, Sendable {
    /// The node names of the voting members, sorted.
    package fileprivate(set) var voters: [String] = []
    /// Voters whose etcd is healthy and whose API is ready.
    package fileprivate(set) var healthyVoters: Set<String> = []
    /// Voters whose etcd or API reports successful quorum reads.
    package fileprivate(set) var activeVoters: Set<String> = []
    package fileprivate(set) var learners: [String] = []
    /// The servers with etcd data, plus unreachable servers, which may also have data.
    fileprivate(set) var serversWithData: [String] = []
    /// Servers that did not respond.
    fileprivate(set) var unreachableServers: [String] = []
    /// The voters that an in-cluster upgrade job may stop at any moment.
    ///
    /// These voters do not count as healthy.
    fileprivate(set) var upgradingVoters: Set<String> = []
    /// Whether any server returned a list of voting members.
    fileprivate(set) var hasMemberList = false
    /// The node names in etcd's member list, including learners; nil if the list is unavailable.
    package fileprivate(set) var members: Set<String>?
    /// Whether etcd reports that its members hold different data.
    package fileprivate(set) var isCorrupt = false
    /// Two servers that belong to different etcd clusters; nil if there is no split brain.
    package fileprivate(set) var splitBrain: [String]?

    package var majority: Int { voters.count / 2 + 1 }
    package var unhealthyVoters: [String] { voters.filter { !healthyVoters.contains($0) } }

    init() {}

    init(_ statuses: [HostName: EtcdStatus], servers: [QuorumCheck.Server]) {
      var listed: [String: Bool] = [:]
      var unhealthy: Set<String> = []
      for server in servers {
        guard let status = statuses[server.host], let list = status.voters else { continue }
        hasMemberList = true
        listed.merge(list) { $0 && $1 }
        unhealthy.formUnion(status.unhealthyVoters)
      }
      var names = Set(listed.keys)
      if let members = Self.votingStatusByNode(statuses, servers) {
        hasMemberList = true
        self.members = Set(members.keys)
        names = Set(members.filter(\.value).keys)
        learners = members.filter { !$0.value }.keys.sorted()
      }
      for server in servers {
        listed[server.node] = nil
        guard let status = statuses[server.host] else {
          serversWithData.append(server.node)
          unreachableServers.append(server.node)
          continue
        }
        if status.etcd != .absent { serversWithData.append(server.node) }
        if status.isLearner, !learners.contains(server.node) { learners.append(server.node) }
        // The API is ready only while quorum reads succeed, so a ready API proves that the member votes even if
        // etcd's own health check fails.
        guard status.etcd == .healthy || status.etcd == .unhealthy && status.isReady,
          !status.isLearner
        else { continue }
        names.insert(server.node)
        guard !unhealthy.contains(server.node) else { continue }
        activeVoters.insert(server.node)
        if status.isReady, status.etcd == .healthy { healthyVoters.insert(server.node) }
      }
      // Use node readiness for voters outside the inventory, because those voters are not queried directly.
      for (name, isReady) in listed where isReady && names.contains(name) {
        activeVoters.insert(name)
        healthyVoters.insert(name)
      }
      // Without a member list, assume that every server votes unless it is a learner or has no etcd.
      if !hasMemberList { names.formUnion(Set(serversWithData).subtracting(learners)) }
      voters = names.sorted()
      for status in statuses.values { upgradingVoters.formUnion(status.upgradingNodes) }
      upgradingVoters.formIntersection(names)
      healthyVoters.subtract(upgradingVoters)
      splitBrain = Self.detectSplitBrain(statuses, servers)
      isCorrupt = statuses.values.contains(where: \.isCorrupt)
    }

    /// Returns whether each etcd member votes, by node name; nil if no server returned etcd's member list.
    ///
    /// If the lists differ, a member that votes in any list counts as a voter.
    private static func votingStatusByNode(
      _ statuses: [HostName: EtcdStatus], _ servers: [QuorumCheck.Server]
    ) -> [String: Bool]? {
      var nodes: [String: String] = [:]
      for server in servers {
        if let member = statuses[server.host]?.member { nodes[member] = server.node }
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

    /// Returns two servers that each have quorum, but in different etcd clusters.
    private static func detectSplitBrain(
      _ statuses: [HostName: EtcdStatus], _ servers: [QuorumCheck.Server]
    ) -> [String]? {
      let healthy = servers.filter { server in
        statuses[server.host].map { $0.etcd == .healthy && !$0.isLearner } ?? false
      }
      // Return early in the common case: all healthy servers report the same member list and appear in that list.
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
          let knows = [one.listsAsMember(other), other.listsAsMember(one)].compactMap(\.self)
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

  /// Returns whether this server's etcd member list includes the other server; nil if unknown.
  fileprivate func listsAsMember(_ other: EtcdStatus) -> Bool? {
    guard let members, let member = other.member else { return nil }
    return members[member] != nil
  }
}

extension QuorumTracker.Votes {
  /// Counts a server as a voter that may be unhealthy.
  mutating func addUnhealthyVoter(_ node: String) {
    guard !voters.isEmpty, !voters.contains(node) else { return }
    voters = (voters + [node]).sorted()
  }

  /// Counts servers as healthy voters, whatever they report now.
  mutating func assumeHealthy(_ nodes: [String]) {
    voters = Set(voters + nodes).sorted()
    healthyVoters.formUnion(nodes)
    activeVoters.formUnion(nodes)
    upgradingVoters.subtract(nodes)
    learners.removeAll { nodes.contains($0) }
    hasMemberList = true
  }

  /// Clears a detected split brain, so that all servers count as one cluster.
  mutating func clearSplitBrain() { splitBrain = nil }

  mutating func remove(_ node: String) {
    voters.removeAll { $0 == node }
    healthyVoters.remove(node)
    upgradingVoters.remove(node)
    activeVoters.remove(node)
    learners.removeAll { $0 == node }
    serversWithData.removeAll { $0 == node }
    unreachableServers.removeAll { $0 == node }
  }
}
