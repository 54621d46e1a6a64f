import HelixModel
import HelixPlan
import Testing

@Suite("etcd's voters are counted before a step that needs quorum")
struct QuorumTrackerTests {
  private func host(_ number: Int) -> HostName { HostName("m\(number)") }

  private func claim(_ number: Int) -> QuorumTracker.Claim {
    .init(.voter(host(number)), subject: host(number))
  }

  private func held(
    _ number: Int, _ state: QuorumTracker.GrantedClaim.State = .running
  ) -> QuorumTracker.GrantedClaim { .init(claim(number), state) }

  /// What `count` servers say of which some vote, some are down, and some cannot be asked.
  private func words(
    _ count: Int, down: Set<Int> = [], silent: Set<Int> = [], absent: Set<Int> = [],
    learner: Int? = nil
  ) -> [HostName: EtcdStatus] {
    var list: [String: Bool] = [:]
    for number in 1...count where !absent.contains(number) && number != learner {
      list["m\(number)"] = !down.contains(number) && !silent.contains(number)
    }
    var words: [HostName: EtcdStatus] = [:]
    for number in 1...count where !silent.contains(number) {
      let isUp = !down.contains(number) && !absent.contains(number)
      words[host(number)] = EtcdStatus(
        etcd: absent.contains(number) ? .absent : isUp ? .healthy : .unhealthy,
        isLearner: number == learner, isReady: isUp, voters: isUp ? list : nil)
    }
    return words
  }

  private func tracker(
    _ count: Int, _ words: [HostName: EtcdStatus], at moments: [Duration] = [.zero]
  ) -> QuorumTracker {
    var tracker = QuorumTracker(
      seats: (1...count).map { .init(host: host($0), node: "m\($0)") })
    for moment in moments { tracker.take(words, at: moment) }
    return tracker
  }

  private func isGranted(_ decision: QuorumTracker.Decision) -> Bool { decision == .granted }

  @Test(
    "as many voters may be down as a majority can spare, by our steps or by themselves",
    arguments: [(3, 1), (4, 1), (5, 2), (6, 2), (7, 3)])
  func arithmetic(voters: Int, spare: Int) {
    for down in 0...spare {
      for claimed in 0...spare {
        let tracker = tracker(voters, words(voters, down: Set(1..<(1 + down))))
        let held = (0..<claimed).map { self.held(voters - $0) }
        let decision = tracker.decide(claim(voters - claimed), held: held)
        #expect(isGranted(decision) == (down + claimed < spare), "\(down) down, \(claimed) claimed")
      }
    }
  }

  @Test("a refusal gives the number of voters")
  func words() {
    let tracker = tracker(5, words(5, down: [4]))
    #expect(
      tracker.decide(claim(1), held: [held(2)])
        == .refused(
          "4 of 5 etcd members are healthy (not healthy: m4); a step is in progress on m2; "
            + "stopping m1 would leave 2, but quorum requires 3"
        ))
  }

  @Test("one or two voters are restarted alone, and only while the other is healthy")
  func fewVoters() {
    #expect(isGranted(tracker(1, words(1)).decide(claim(1), held: [])))
    #expect(isGranted(tracker(1, words(1, down: [1])).decide(claim(1), held: [])))
    #expect(isGranted(tracker(2, words(2)).decide(claim(1), held: [])))
    #expect(!isGranted(tracker(2, words(2)).decide(claim(1), held: [held(2)])))
    #expect(!isGranted(tracker(2, words(2, down: [2])).decide(claim(1), held: [])))
    #expect(isGranted(tracker(2, words(2, down: [2])).decide(claim(2), held: [])))
  }

  @Test("a voter that has been unhealthy for a while can always be repaired")
  func mending() {
    let lost = words(3, down: [1, 2, 3])
    #expect(!isGranted(tracker(3, lost).decide(claim(1), held: [])))
    let later = tracker(3, lost, at: [.zero, .seconds(16), .seconds(31)])
    #expect(isGranted(later.decide(claim(1), held: [])))
    #expect(!isGranted(later.decide(claim(1), held: [held(2)])))
    #expect(later.obstacle(to: claim(1)) == nil)
    let silent = tracker(
      3, words(3, down: [2, 3], silent: [1]), at: [.zero, .seconds(16), .seconds(31)])
    #expect(!isGranted(silent.decide(claim(1), held: [])))
  }

  @Test("members change alone, and only while all others are healthy and none is a learner")
  func membership() {
    let join = QuorumTracker.Claim(.membership, subject: host(4))
    func joins(_ words: [HostName: EtcdStatus], held: [QuorumTracker.GrantedClaim] = []) -> Bool {
      isGranted(tracker(4, words).decide(join, held: held))
    }
    #expect(joins(words(4, absent: [4])))
    #expect(!joins(words(4, absent: [4]), held: [held(1)]))
    #expect(!joins(words(4, down: [1], absent: [4])))
    #expect(!joins(words(4, absent: [4], learner: 3)))
    #expect(joins(words(4, down: [4])))
    #expect(joins(words(4, silent: [4])))
    #expect(!isGranted(tracker(4, words(4)).decide(claim(1), held: [.init(join)])))
  }

  @Test("members that are down are taken out while others are down, as long as there is a quorum")
  func removal() {
    let removal = QuorumTracker.Claim(.removal, subject: host(5))
    #expect(isGranted(tracker(5, words(5, down: [4, 5])).decide(removal, held: [])))
    #expect(!isGranted(tracker(5, words(5, down: [3, 4, 5])).decide(removal, held: [])))
    #expect(!isGranted(tracker(5, words(5, down: [4, 5])).decide(removal, held: [held(1)])))
  }

  @Test("in a new cluster, members join one at a time")
  func beginning() {
    let begin = QuorumTracker.Claim(.membership, subject: host(1))
    let none = words(3, absent: [1, 2, 3])
    #expect(isGranted(tracker(3, none).decide(begin, held: [])))
    let other = QuorumTracker.GrantedClaim(.init(.membership, subject: host(2)))
    #expect(!isGranted(tracker(3, none).decide(begin, held: [other])))
    let asleep = words(3, down: [2, 3], absent: [1])
    #expect(
      tracker(3, asleep).decide(begin, held: [])
        == .refused("no server's API is responding, so etcd quorum cannot be checked"))
  }

  @Test("a voter that a failed step stopped counts as down until it has been healthy for a while")
  func doubt() {
    var tracker = tracker(3, words(3), at: [.zero, .seconds(30), .seconds(60)])
    tracker.doubt(host(2))
    tracker.take(words(3), at: .seconds(61))
    #expect(!isGranted(tracker.decide(claim(1), held: [held(2, .failed)])))
    tracker.take(words(3), at: .seconds(77))
    tracker.take(words(3), at: .seconds(92))
    #expect(isGranted(tracker.decide(claim(1), held: [held(2, .failed)])))
    #expect(!isGranted(tracker.decide(claim(1), held: [held(2, .adrift)])))
    #expect(tracker.isHopeless(claim(1), held: [held(2, .adrift)]))
  }

  @Test("a plan can repair an unhealthy server, but not a silent one")
  func obstacles() {
    let tracker = tracker(5, words(5, down: [4, 5]))
    #expect(tracker.obstacle(to: claim(1)) != nil)
    #expect(tracker.obstacle(to: claim(4)) == nil)
    let silent = self.tracker(3, words(3, down: [2, 3], silent: [1]))
    #expect(silent.obstacle(to: claim(1)) != nil)
    #expect(silent.obstacle(to: claim(2)) == nil)
  }

  @Test("without a list of voters every server counts, except learners and new ones")
  func unlisted() {
    var said = words(3, down: [3])
    for host in said.keys { said[host]?.voters = nil }
    let tracker = tracker(3, said, at: [.zero, .seconds(30), .seconds(60)])
    #expect(tracker.votes.voters == ["m1", "m2", "m3"])
    #expect(!isGranted(tracker.decide(claim(1), held: [])))
    var asleep = said
    for host in asleep.keys { asleep[host]?.isReady = false }
    #expect(
      !isGranted(
        self.tracker(3, asleep, at: [.zero, .seconds(30), .seconds(60)]).decide(claim(1), held: []))
    )
    var silent = said
    silent[host(3)] = nil
    #expect(
      !isGranted(
        self.tracker(3, silent, at: [.zero, .seconds(30), .seconds(60)]).decide(claim(1), held: []))
    )
    var newcomer = said
    newcomer[host(3)]?.etcd = .absent
    #expect(self.tracker(3, newcomer).votes.voters == ["m1", "m2"])
  }

  /// What `words` say, with etcd's own lists of members beside it.
  private func listing(
    _ words: [HostName: EtcdStatus], _ members: [String: Bool], on hosts: [Int]
  ) -> [HostName: EtcdStatus] {
    var words = words
    for number in hosts {
      words[host(number)]?.member = "m\(number)-0000000\(number)"
      words[host(number)]?.members = members
    }
    return words
  }

  private let three = ["m1-00000001": true, "m2-00000002": true, "m3-00000003": true]

  @Test("voters come from etcd's member list, or from the nodes when there is none")
  func memberLists() {
    // A node may keep its condition after it was taken out, and a voter may have no node.
    var said = listing(words(3), three, on: [1, 2, 3])
    for host in said.keys { said[host]?.voters = ["m1": true, "m2": true, "m4": false] }
    #expect(tracker(3, said).votes.voters == ["m1", "m2", "m3"])
    #expect(isGranted(tracker(3, said).decide(claim(1), held: [])))
    for host in said.keys { said[host]?.members = nil }
    #expect(tracker(3, said).votes.voters == ["m1", "m2", "m3", "m4"])
    #expect(!isGranted(tracker(3, said).decide(claim(1), held: [])))
    // Where lists differ, whoever votes in one of them votes.
    var differing = listing(words(3), three, on: [1, 2, 3])
    differing[host(2)]?.members?["m5-00000005"] = true
    #expect(tracker(3, differing).votes.voters == ["m1", "m2", "m3", "m5"])
    let learner = three.merging(["m4-00000004": false]) { $1 }
    let learning = tracker(3, listing(words(3), learner, on: [1, 2, 3])).votes
    #expect(learning.voters.count == 3 && learning.learners == ["m4"])
  }

  @Test("a member is found by the name its server reports, even if the node has another")
  func renamedNode() {
    var said = listing(words(2), ["old-name-12345678": true, "m2-00000002": true], on: [1, 2])
    said[host(1)]?.member = "old-name-12345678"
    #expect(tracker(2, said).votes.voters == ["m1", "m2"])
  }

  @Test("a voter that does not answer etcd's leader is unhealthy")
  func unhealthy() {
    var said = words(3)
    said[host(1)]?.unhealthy = ["m3"]
    #expect(tracker(3, said).votes.unwell == ["m3"])
    #expect(!isGranted(tracker(3, said).decide(claim(1), held: [])))
  }

  @Test("servers with two separate majorities are two clusters, and none is stopped")
  func twoClusters() {
    #expect(tracker(3, listing(words(3), three, on: [1, 2, 3])).votes.apart == nil)
    var reset = listing(words(3), three, on: [2, 3])
    reset[host(1)]?.member = "m1-00000001"
    reset[host(1)]?.members = ["m1-00000001": true]
    #expect(tracker(3, reset).votes.apart == ["m1", "m2"])
    #expect(!isGranted(tracker(3, reset).decide(claim(3), held: [])))
    // Without lists two leaders tell; a lost one may think for a moment that it still leads.
    var leaders = words(3)
    leaders[host(1)]?.isLeader = true
    #expect(tracker(3, leaders).votes.apart == nil)
    leaders[host(3)]?.isLeader = true
    #expect(tracker(3, leaders).votes.apart == ["m1", "m3"])
    leaders[host(3)]?.etcd = .unhealthy
    #expect(tracker(3, leaders).votes.apart == nil)
  }

  @Test("without etcd's local listener a server is still healthy while its API is ready")
  func listenerElsewhere() {
    var said = words(3)
    for host in said.keys { said[host]?.etcd = .unhealthy }
    let moments: [Duration] = [.zero, .seconds(30), .seconds(60)]
    #expect(isGranted(tracker(3, said, at: moments).decide(claim(1), held: [])))
    #expect(!isGranted(tracker(3, said, at: moments).decide(claim(1), held: [held(2)])))
    said[host(3)] = words(3, down: [3])[host(3)]
    #expect(!isGranted(tracker(3, said, at: moments).decide(claim(1), held: [])))
    #expect(isGranted(tracker(3, said, at: moments).decide(claim(3), held: [])))
  }

  @Test("a voter that an upgrade job may restart is not counted as healthy")
  func upgradeJob() {
    var said = words(3)
    said[host(1)]?.upgrading = ["m2", "w1"]
    let tracker = tracker(3, said, at: [.zero, .seconds(30), .seconds(60)])
    #expect(tracker.votes.unwell == ["m2"])
    guard case .refused(let words) = tracker.decide(claim(1), held: []) else {
      Issue.record("it may restart m1")
      return
    }
    #expect(words.contains("m2, which an upgrade job may restart"))
    // That server is up: bringing it back would mend nothing.
    #expect(tracker.remedy.hasSuffix(": helix-infra upgrade status"))
    #expect(self.tracker(3, self.words(3, down: [2])).remedy.hasPrefix("recover the unhealthy"))
    #expect(tracker.obstacle(to: claim(1)) != nil)
    #expect(isGranted(tracker.decide(claim(2), held: [])))
    var five = self.words(5)
    five[host(4)]?.upgrading = ["m4"]
    #expect(isGranted(self.tracker(5, five).decide(claim(1), held: [])))
  }

  @Test("readings that are far apart prove nothing about the time between")
  func sparseReadings() {
    let asleep = words(3, down: [1, 2, 3])
    for moments in [[0, 59], [0, 75, 150], [0, 10, 80]] as [[Int]] {
      let tracker = tracker(3, asleep, at: moments.map { .seconds($0) })
      #expect(!isGranted(tracker.decide(claim(1), held: [])), "\(moments)")
    }
    let steady = tracker(3, asleep, at: [.zero, .seconds(30), .seconds(60)])
    #expect(isGranted(steady.decide(claim(1), held: [])))
  }

  @Test("an incomplete answer is ignored")
  func brokenOff() {
    let text = "etcd healthy\nready\nvoters\nvoter m1 True\nvoter m2 Unknown\n"
    #expect(EtcdStatus(text) == nil)
    #expect(
      EtcdStatus(text + "whole\n")
        == EtcdStatus(
          etcd: .healthy, isLearner: false, isReady: true, voters: ["m1": true, "m2": false]))
  }
}
