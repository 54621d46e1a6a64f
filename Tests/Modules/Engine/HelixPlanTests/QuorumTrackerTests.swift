import HelixModel
import HelixPlan
import Testing

@Suite("the quorum tracker")
struct QuorumTrackerTests {
  private func host(_ number: Int) -> HostName { HostName("m\(number)") }

  private func claim(_ number: Int) -> QuorumTracker.Claim {
    .init(.voter(host(number)), subject: host(number))
  }

  private func grantedClaim(
    _ number: Int, _ state: QuorumTracker.GrantedClaim.State = .running
  ) -> QuorumTracker.GrantedClaim { .init(claim(number), state) }

  /// Returns the etcd statuses of `count` servers, which are healthy voting members unless listed otherwise.
  private func etcdStatuses(
    _ count: Int, down: Set<Int> = [], unreachable: Set<Int> = [], absent: Set<Int> = [],
    learner: Int? = nil
  ) -> [HostName: EtcdStatus] {
    var list: [String: Bool] = [:]
    for number in 1...count where !absent.contains(number) && number != learner {
      list["m\(number)"] = !down.contains(number) && !unreachable.contains(number)
    }
    var statuses: [HostName: EtcdStatus] = [:]
    for number in 1...count where !unreachable.contains(number) {
      let isUp = !down.contains(number) && !absent.contains(number)
      statuses[host(number)] = EtcdStatus(
        etcd: absent.contains(number) ? .absent : isUp ? .healthy : .unhealthy,
        isLearner: number == learner, isReady: isUp, voters: isUp ? list : nil)
    }
    return statuses
  }

  private func tracker(
    _ count: Int, _ statuses: [HostName: EtcdStatus], at times: [Duration] = [.zero]
  ) -> QuorumTracker {
    var tracker = QuorumTracker(
      servers: (1...count).map { .init(host: host($0), node: "m\($0)") })
    for time in times { tracker.record(statuses, at: time) }
    return tracker
  }

  private func isGranted(_ decision: QuorumTracker.Decision) -> Bool { decision == .granted }

  @Test(
    "allows a restart only if a majority stays up, counting failed and restarting members as down",
    arguments: [(3, 1), (4, 1), (5, 2), (6, 2), (7, 3)])
  func majorityRequired(voters: Int, spare: Int) {
    for down in 0...spare {
      for claimed in 0...spare {
        let tracker = tracker(voters, etcdStatuses(voters, down: Set(1..<(1 + down))))
        let held = (0..<claimed).map { self.grantedClaim(voters - $0) }
        let decision = tracker.decide(claim(voters - claimed), held: held)
        #expect(isGranted(decision) == (down + claimed < spare), "\(down) down, \(claimed) claimed")
      }
    }
  }

  @Test("the error for an unsafe restart includes the healthy and required etcd member counts")
  func refusalMessage() {
    let tracker = tracker(5, etcdStatuses(5, down: [4]))
    #expect(
      tracker.decide(claim(1), held: [grantedClaim(2)])
        == .refused(
          "4 of 5 etcd members are healthy (not healthy: m4); a step is in progress on m2; "
            + "stopping m1 would leave 2, but quorum requires 3"
        ))
  }

  @Test("with one or two etcd members, allows a restart only if no peer is down or restarting")
  func fewVoters() {
    #expect(isGranted(tracker(1, etcdStatuses(1)).decide(claim(1), held: [])))
    #expect(isGranted(tracker(1, etcdStatuses(1, down: [1])).decide(claim(1), held: [])))
    #expect(isGranted(tracker(2, etcdStatuses(2)).decide(claim(1), held: [])))
    #expect(!isGranted(tracker(2, etcdStatuses(2)).decide(claim(1), held: [grantedClaim(2)])))
    #expect(!isGranted(tracker(2, etcdStatuses(2, down: [2])).decide(claim(1), held: [])))
    #expect(isGranted(tracker(2, etcdStatuses(2, down: [2])).decide(claim(2), held: [])))
  }

  @Test("when etcd has lost quorum, allows restarting a member that stays unhealthy")
  func repairWithoutQuorum() {
    let lost = etcdStatuses(3, down: [1, 2, 3])
    #expect(!isGranted(tracker(3, lost).decide(claim(1), held: [])))
    let later = tracker(3, lost, at: [.zero, .seconds(16), .seconds(31)])
    #expect(isGranted(later.decide(claim(1), held: [])))
    #expect(!isGranted(later.decide(claim(1), held: [grantedClaim(2)])))
    #expect(later.blockingReason(to: claim(1)) == nil)
    let unreachable = tracker(
      3, etcdStatuses(3, down: [2, 3], unreachable: [1]), at: [.zero, .seconds(16), .seconds(31)])
    #expect(!isGranted(unreachable.decide(claim(1), held: [])))
  }

  @Test("allows an etcd membership change only while the cluster is healthy and idle")
  func membership() {
    let join = QuorumTracker.Claim(.membership, subject: host(4))
    func canJoin(_ statuses: [HostName: EtcdStatus], held: [QuorumTracker.GrantedClaim] = [])
      -> Bool
    {
      isGranted(tracker(4, statuses).decide(join, held: held))
    }
    #expect(canJoin(etcdStatuses(4, absent: [4])))
    #expect(!canJoin(etcdStatuses(4, absent: [4]), held: [grantedClaim(1)]))
    #expect(!canJoin(etcdStatuses(4, down: [1], absent: [4])))
    #expect(!canJoin(etcdStatuses(4, absent: [4], learner: 3)))
    #expect(canJoin(etcdStatuses(4, down: [4])))
    #expect(canJoin(etcdStatuses(4, unreachable: [4])))
    #expect(!isGranted(tracker(4, etcdStatuses(4)).decide(claim(1), held: [.init(join)])))
  }

  @Test("allows removing one of two failed members while etcd has quorum")
  func removal() {
    let removal = QuorumTracker.Claim(.removal, subject: host(5))
    #expect(isGranted(tracker(5, etcdStatuses(5, down: [4, 5])).decide(removal, held: [])))
    #expect(!isGranted(tracker(5, etcdStatuses(5, down: [3, 4, 5])).decide(removal, held: [])))
    #expect(
      !isGranted(
        tracker(5, etcdStatuses(5, down: [4, 5])).decide(removal, held: [grantedClaim(1)])))
  }

  @Test("in a new cluster, members join one at a time")
  func newCluster() {
    let begin = QuorumTracker.Claim(.membership, subject: host(1))
    let none = etcdStatuses(3, absent: [1, 2, 3])
    #expect(isGranted(tracker(3, none).decide(begin, held: [])))
    let other = QuorumTracker.GrantedClaim(.init(.membership, subject: host(2)))
    #expect(!isGranted(tracker(3, none).decide(begin, held: [other])))
    let notReady = etcdStatuses(3, down: [2, 3], absent: [1])
    #expect(
      tracker(3, notReady).decide(begin, held: [])
        == .refused("no server's API is responding, so etcd quorum cannot be checked"))
  }

  @Test("the server of a failed step counts as unavailable until it passes several health checks")
  func failedClaim() {
    var tracker = tracker(3, etcdStatuses(3), at: [.zero, .seconds(30), .seconds(60)])
    tracker.resetHistory(host(2))
    tracker.record(etcdStatuses(3), at: .seconds(61))
    #expect(!isGranted(tracker.decide(claim(1), held: [grantedClaim(2, .failed)])))
    tracker.record(etcdStatuses(3), at: .seconds(77))
    tracker.record(etcdStatuses(3), at: .seconds(92))
    #expect(isGranted(tracker.decide(claim(1), held: [grantedClaim(2, .failed)])))
    #expect(!isGranted(tracker.decide(claim(1), held: [grantedClaim(2, .outcomeUnknown)])))
    #expect(tracker.isRefusedEvenIfHealthy(claim(1), held: [grantedClaim(2, .outcomeUnknown)]))
  }

  @Test("at plan time, allows restarting an unhealthy server but not an unreachable one")
  func planTimeRepair() {
    let tracker = tracker(5, etcdStatuses(5, down: [4, 5]))
    #expect(tracker.blockingReason(to: claim(1)) != nil)
    #expect(tracker.blockingReason(to: claim(4)) == nil)
    let unreachable = self.tracker(3, etcdStatuses(3, down: [2, 3], unreachable: [1]))
    #expect(unreachable.blockingReason(to: claim(1)) != nil)
    #expect(unreachable.blockingReason(to: claim(2)) == nil)
  }

  @Test("without an etcd member list, counts every server that may run etcd as a voting member")
  func withoutMemberList() {
    var reports = etcdStatuses(3, down: [3])
    for host in reports.keys { reports[host]?.voters = nil }
    let tracker = tracker(3, reports, at: [.zero, .seconds(30), .seconds(60)])
    #expect(tracker.votes.voters == ["m1", "m2", "m3"])
    #expect(!isGranted(tracker.decide(claim(1), held: [])))
    var notReady = reports
    for host in notReady.keys { notReady[host]?.isReady = false }
    #expect(
      !isGranted(
        self.tracker(3, notReady, at: [.zero, .seconds(30), .seconds(60)]).decide(
          claim(1), held: []))
    )
    var unreachable = reports
    unreachable[host(3)] = nil
    #expect(
      !isGranted(
        self.tracker(3, unreachable, at: [.zero, .seconds(30), .seconds(60)]).decide(
          claim(1), held: []))
    )
    var newcomer = reports
    newcomer[host(3)]?.etcd = .absent
    #expect(self.tracker(3, newcomer).votes.voters == ["m1", "m2"])
  }

  /// Returns the statuses with an etcd member list added on the given hosts.
  private func withMemberList(
    _ statuses: [HostName: EtcdStatus], _ members: [String: Bool], on hosts: [Int]
  ) -> [HostName: EtcdStatus] {
    var statuses = statuses
    for number in hosts {
      statuses[host(number)]?.member = "m\(number)-0000000\(number)"
      statuses[host(number)]?.members = members
    }
    return statuses
  }

  private let threeVoters = ["m1-00000001": true, "m2-00000002": true, "m3-00000003": true]

  @Test("reads voters from etcd's member list, falling back to the Kubernetes nodes")
  func memberLists() {
    // A node can keep its voter condition after removal from etcd, and a voter may have no node.
    var reports = withMemberList(etcdStatuses(3), threeVoters, on: [1, 2, 3])
    for host in reports.keys { reports[host]?.voters = ["m1": true, "m2": true, "m4": false] }
    #expect(tracker(3, reports).votes.voters == ["m1", "m2", "m3"])
    #expect(isGranted(tracker(3, reports).decide(claim(1), held: [])))
    for host in reports.keys { reports[host]?.members = nil }
    #expect(tracker(3, reports).votes.voters == ["m1", "m2", "m3", "m4"])
    #expect(!isGranted(tracker(3, reports).decide(claim(1), held: [])))
    // If the lists differ, a member that votes in any list counts as a voter.
    var differing = withMemberList(etcdStatuses(3), threeVoters, on: [1, 2, 3])
    differing[host(2)]?.members?["m5-00000005"] = true
    #expect(tracker(3, differing).votes.voters == ["m1", "m2", "m3", "m5"])
    let learner = threeVoters.merging(["m4-00000004": false]) { $1 }
    let learning = tracker(3, withMemberList(etcdStatuses(3), learner, on: [1, 2, 3])).votes
    #expect(learning.voters.count == 3 && learning.learners == ["m4"])
  }

  @Test("matches a member to its server even if the member name differs from the node name")
  func renamedNode() {
    var reports = withMemberList(
      etcdStatuses(2), ["old-name-12345678": true, "m2-00000002": true], on: [1, 2])
    reports[host(1)]?.member = "old-name-12345678"
    #expect(tracker(2, reports).votes.voters == ["m1", "m2"])
  }

  @Test("counts a voting member as unhealthy if it does not respond to the etcd leader")
  func unresponsiveVoter() {
    var reports = etcdStatuses(3)
    reports[host(1)]?.unhealthyVoters = ["m3"]
    #expect(tracker(3, reports).votes.unhealthyVoters == ["m3"])
    #expect(!isGranted(tracker(3, reports).decide(claim(1), held: [])))
  }

  @Test("detects a split brain and refuses to stop a server")
  func twoClusters() {
    #expect(
      tracker(3, withMemberList(etcdStatuses(3), threeVoters, on: [1, 2, 3])).votes.splitBrain
        == nil)
    var reset = withMemberList(etcdStatuses(3), threeVoters, on: [2, 3])
    reset[host(1)]?.member = "m1-00000001"
    reset[host(1)]?.members = ["m1-00000001": true]
    #expect(tracker(3, reset).votes.splitBrain == ["m1", "m2"])
    #expect(!isGranted(tracker(3, reset).decide(claim(3), held: [])))
    // Without member lists, two healthy leaders indicate a split brain. An unhealthy leader may just be stale.
    var leaders = etcdStatuses(3)
    leaders[host(1)]?.isLeader = true
    #expect(tracker(3, leaders).votes.splitBrain == nil)
    leaders[host(3)]?.isLeader = true
    #expect(tracker(3, leaders).votes.splitBrain == ["m1", "m3"])
    leaders[host(3)]?.etcd = .unhealthy
    #expect(tracker(3, leaders).votes.splitBrain == nil)
  }

  @Test("counts a server as voting while its API is ready, even if the local etcd check fails")
  func localCheckFails() {
    var reports = etcdStatuses(3)
    for host in reports.keys { reports[host]?.etcd = .unhealthy }
    let times: [Duration] = [.zero, .seconds(30), .seconds(60)]
    #expect(isGranted(tracker(3, reports, at: times).decide(claim(1), held: [])))
    #expect(!isGranted(tracker(3, reports, at: times).decide(claim(1), held: [grantedClaim(2)])))
    reports[host(3)] = etcdStatuses(3, down: [3])[host(3)]
    #expect(!isGranted(tracker(3, reports, at: times).decide(claim(1), held: [])))
    #expect(isGranted(tracker(3, reports, at: times).decide(claim(3), held: [])))
  }

  @Test("counts a voter as unhealthy while an upgrade job may restart it")
  func upgradeJob() {
    var reports = etcdStatuses(3)
    reports[host(1)]?.upgradingNodes = ["m2", "w1"]
    let tracker = tracker(3, reports, at: [.zero, .seconds(30), .seconds(60)])
    #expect(tracker.votes.unhealthyVoters == ["m2"])
    guard case .refused(let message) = tracker.decide(claim(1), held: []) else {
      Issue.record("the restart of m1 was granted")
      return
    }
    #expect(message.contains("m2, which an upgrade job may restart"))
    // The fix must refer to the upgrade job, because the server is running and needs no recovery.
    #expect(tracker.remedy.text.hasSuffix(": helix-infra upgrade status"))
    #expect(
      self.tracker(3, self.etcdStatuses(3, down: [2])).remedy.text.hasPrefix(
        "recover the unhealthy"))
    #expect(tracker.blockingReason(to: claim(1)) != nil)
    #expect(isGranted(tracker.decide(claim(2), held: [])))
    var five = self.etcdStatuses(5)
    five[host(4)]?.upgradingNodes = ["m4"]
    #expect(isGranted(self.tracker(5, five).decide(claim(1), held: [])))
  }

  @Test("a server's health counts as stable only after several closely spaced checks")
  func sparseReadings() {
    let notReady = etcdStatuses(3, down: [1, 2, 3])
    for times in [[0, 59], [0, 75, 150], [0, 10, 80]] as [[Int]] {
      let tracker = tracker(3, notReady, at: times.map { .seconds($0) })
      #expect(!isGranted(tracker.decide(claim(1), held: [])), "\(times)")
    }
    let steady = tracker(3, notReady, at: [.zero, .seconds(30), .seconds(60)])
    #expect(isGranted(steady.decide(claim(1), held: [])))
  }

  @Test("rejects a truncated etcd status")
  func truncatedStatus() {
    let text = "etcd healthy\nready\nvoters\nvoter m1 True\nvoter m2 Unknown\n"
    #expect(EtcdStatus(text) == nil)
    #expect(
      EtcdStatus(text + "whole\n")
        == EtcdStatus(
          etcd: .healthy, isLearner: false, isReady: true, voters: ["m1": true, "m2": false]))
  }
}
