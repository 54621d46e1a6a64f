import HelixModel
import HelixPlan
import Testing

@Suite("predicting etcd quorum at plan time")
struct QuorumForecastTests {
  /// Returns a tracker for `count` servers, with the servers in `down` unhealthy.
  private static func quorumTracker(_ count: Int, down: Set<Int>) -> QuorumTracker {
    let hosts = (1...count).map { HostName("m\($0)") }
    var tracker = QuorumTracker(servers: hosts.map { .init(host: $0, node: $0.rawValue) })
    var list: [String: Bool] = [:]
    for number in 1...count { list["m\(number)"] = !down.contains(number) }
    var reports: [HostName: EtcdStatus] = [:]
    for number in 1...count {
      let isUp = !down.contains(number)
      reports[hosts[number - 1]] = EtcdStatus(
        etcd: isUp ? .healthy : .unhealthy, isLearner: false, isReady: isUp,
        voters: isUp ? list : nil)
    }
    tracker.record(reports, at: .zero)
    return tracker
  }

  /// Returns a resource with the given address whose change has one step.
  private func changedResource(
    _ text: String, quorumCost: QuorumCost? = nil, healthyVoterOnSuccess: HostName? = nil,
    after: [String] = [],
    requires: [String] = [], votes: QuorumTracker?
  ) -> StubResource {
    let address = StubResource.address(text)
    var step = StubResource.step(address)
    (step.quorumCost, step.healthyVoterOnSuccess) = (quorumCost, healthyVoterOnSuccess)
    let work = ResourceChange(
      .update, reason: "differs",
      dependencies: Dependency.on(after.map(StubResource.address), .succeededIfChanged)
        + Dependency.on(requires.map(StubResource.address), .planned), steps: [step])
    return StubResource(address: address, tracker: votes) { _ in .change(work) }
  }

  private func restartResource(_ number: Int, after: [String] = [], _ votes: QuorumTracker)
    -> StubResource
  {
    let host = HostName("m\(number)")
    return changedResource(
      "m\(number)/restart", quorumCost: .voter(host), healthyVoterOnSuccess: host, after: after,
      votes: votes)
  }

  private func changeStatuses(_ plan: Plan) -> [String] {
    plan.changes.map { change in
      switch change.status {
      case .planned: "\(change.address): \(change.action.rawValue)"
      case .deferred(let why): "\(change.address): deferred, \(why.reason ?? "")"
      case .refused(let why): "\(change.address): refused, \(why.reason ?? "")"
      }
    }
  }

  @Test(
    "refuses any change that would lose quorum, and reports the member counts"
  )
  func quorumLoss() throws {
    let votes = Self.quorumTracker(3, down: [3])
    let result = try plan([
      [
        [restartResource(1, votes), .new("m1/file", after: ["m1/restart"]), .new("m2/file")],
        [
          changedResource(
            "m2/join", quorumCost: .membership, healthyVoterOnSuccess: "m2", votes: votes)
        ],
      ]
    ])
    let tally = "2 of 3 etcd members are healthy (not healthy: m3); "
    #expect(
      changeStatuses(result) == [
        "m1/restart: refused, \(tally)stopping m1 would leave 1, but quorum requires 2",
        "m1/file: deferred, it depends on m1/restart: restarting k3s on m1 would make the cluster unavailable",
        "m2/file: create",
        "m2/join: refused, \(tally)etcd membership can change only while all voting members are healthy",
      ])
    #expect(dependencyLines(result) == ["m2/file#make"])
    #expect(result.refusals.count == 2)
    #expect(
      result.refusals.first?.summary == "restarting k3s on m1 would make the cluster unavailable")
  }

  @Test(
    "with one of three etcd members down, allows a restart only after that member recovers")
  func recoveredMember() throws {
    let votes = Self.quorumTracker(3, down: [3])
    let start = changedResource("m3/start", healthyVoterOnSuccess: "m3", votes: votes)
    #expect(try plan([[[start, restartResource(1, votes)]]]).refusals.isEmpty)
    #expect(try plan([[[restartResource(1, votes), start]]]).refusals.isEmpty)
    #expect(try plan([[[start]], [[restartResource(1, votes)]]]).refusals.isEmpty)
    #expect(try plan([[[restartResource(1, votes)]], [[start]]]).refusals.count == 1)
  }

  @Test("restarts unhealthy members before healthy members")
  func repairsFirst() throws {
    let votes = Self.quorumTracker(5, down: [4, 5])
    let repairs = ["m4/restart", "m5/restart"]
    let result = try plan([
      [
        [
          restartResource(1, after: repairs, votes),
          restartResource(2, after: repairs + ["m1/restart"], votes),
          restartResource(4, votes), restartResource(5, after: ["m4/restart"], votes),
        ]
      ]
    ])
    #expect(result.refusals.isEmpty)
    #expect(
      dependencyLines(result) == [
        "m4/restart#make", "m5/restart#make < m4/restart#make",
        "m1/restart#make < m4/restart#make m5/restart#make",
        "m2/restart#make < m1/restart#make m4/restart#make m5/restart#make",
      ])
    #expect(result.changes.map(\.address.description).first == "m1/restart")
  }

  @Test("a change still runs if an optional dependency (succeededIfChanged) is refused or missing")
  func refusedDependency() throws {
    let votes = Self.quorumTracker(3, down: [3])
    let result = try plan([
      [
        [
          restartResource(1, votes),
          restartResource(3, after: ["m1/restart", "m2/restart"], votes),
        ]
      ]
    ])
    #expect(
      result.refusals.map(\.summary) == ["restarting k3s on m1 would make the cluster unavailable"])
    #expect(dependencyLines(result) == ["m3/restart#make"])
  }

  @Test("defers a change that requires a refused restart")
  func requiresRefusedRestart() throws {
    let votes = Self.quorumTracker(3, down: [3])
    let file = changedResource("m1/file", requires: ["m1/restart"], votes: votes)
    let result = try plan([[[file, restartResource(1, votes)], [.new("m1/other")]]])
    #expect(result.graph.steps.isEmpty)
    #expect(
      changeStatuses(result).first
        == "m1/file: deferred, it requires m1/restart: restarting k3s on m1 would make the cluster unavailable"
    )
    let healthy = Self.quorumTracker(3, down: [])
    let allowed = changedResource("m1/file", requires: ["m1/restart"], votes: healthy)
    #expect(try plan([[[allowed, restartResource(1, healthy)]]]).graph.steps.count == 2)
  }

  @Test("a cluster of one or two members allows a restart once every other member is healthy")
  func fewVoters() throws {
    let single = Self.quorumTracker(1, down: [])
    #expect(try plan([[[restartResource(1, single)]]]).refusals.isEmpty)
    let two = Self.quorumTracker(2, down: [2])
    #expect(try plan([[[restartResource(1, two)]]]).refusals.count == 1)
    #expect(try plan([[[restartResource(1, two), restartResource(2, two)]]]).refusals.isEmpty)
  }

  @Test("allows a restart after a failed member is removed and rejoins")
  func replacedMember() throws {
    let votes = Self.quorumTracker(3, down: [3])
    let forget = changedResource("m3/forget", quorumCost: .membership, votes: votes)
    let join = changedResource(
      "m3/join", quorumCost: .membership, healthyVoterOnSuccess: "m3", votes: votes)
    #expect(try plan([[[restartResource(1, votes), forget, join]]]).refusals.isEmpty)
  }

  @Test("refuses a step that affects quorum if the voting members are unknown")
  func unknownQuorum() throws {
    let withoutQuorum = changedResource(
      "m1/restart", quorumCost: .voter("m1"), healthyVoterOnSuccess: "m1", votes: nil)
    let result = try plan([[[withoutQuorum], [.new("m1/other")]]])
    #expect(result.graph.steps.isEmpty)
    #expect(
      result.refusals.map(\.summary) == [
        "cannot check etcd quorum for this step: \(StubResource.step(withoutQuorum.address).title)"
      ])
    let reported = Self.quorumTracker(3, down: [])
    let counted = try plan([[[restartResource(2, reported)], [withoutQuorum]]])
    #expect(counted.refusals.isEmpty)
    #expect(counted.quorum?.servers.map(\.node) == ["m1", "m2", "m3"])
  }
}
