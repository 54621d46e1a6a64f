import HelixModel
import HelixPlan
import Testing

@Suite("a plan that could never keep quorum is refused")
struct QuorumForecastTests {
  /// The votes of servers of which some are down.
  private static func votes(_ count: Int, down: Set<Int>) -> QuorumTracker {
    let hosts = (1...count).map { HostName("m\($0)") }
    var tracker = QuorumTracker(seats: hosts.map { .init(host: $0, node: $0.rawValue) })
    var list: [String: Bool] = [:]
    for number in 1...count { list["m\(number)"] = !down.contains(number) }
    var words: [HostName: EtcdStatus] = [:]
    for number in 1...count {
      let isUp = !down.contains(number)
      words[hosts[number - 1]] = EtcdStatus(
        etcd: isUp ? .healthy : .unhealthy, isLearner: false, isReady: isUp,
        voters: isUp ? list : nil)
    }
    tracker.take(words, at: .zero)
    return tracker
  }

  /// A change of one step on a server, of whatever kind.
  private func change(
    _ text: String, spends: QuorumCost? = nil, brings: HostName? = nil, behind: [String] = [],
    leadsTo: [String] = [], votes: QuorumTracker?
  ) -> StubResource {
    let address = StubResource.address(text)
    var step = StubResource.step(address)
    (step.spends, step.brings) = (spends, brings)
    let work = ResourceChange(
      .update, reason: "differs",
      dependencies: Dependency.on(behind.map(StubResource.address), .succeededIfChanged)
        + Dependency.on(leadsTo.map(StubResource.address), .planned), steps: [step])
    return StubResource(address: address, seen: votes) { _ in .change(work) }
  }

  private func restart(_ number: Int, behind: [String] = [], _ votes: QuorumTracker) -> StubResource
  {
    let host = HostName("m\(number)")
    return change(
      "m\(number)/restart", spends: .voter(host), brings: host, behind: behind, votes: votes)
  }

  private func statuses(_ plan: Plan) -> [String] {
    plan.changes.map { change in
      switch change.status {
      case .planned: "\(change.address): \(change.action.rawValue)"
      case .deferred(let why): "\(change.address): deferred, \(why.reason ?? "")"
      case .refused(let why): "\(change.address): refused, \(why.reason ?? "")"
      }
    }
  }

  @Test(
    "a change of any kind that would lose quorum is refused, with the number of voters"
  )
  func anyKind() throws {
    let votes = Self.votes(3, down: [3])
    let made = try plan([
      [
        [restart(1, votes), .new("m1/file", after: ["m1/restart"]), .new("m2/file")],
        [
          change("m2/join", spends: .membership, brings: "m2", votes: votes)
        ],
      ]
    ])
    let tally = "2 of 3 etcd members are healthy (not healthy: m3); "
    #expect(
      statuses(made) == [
        "m1/restart: refused, \(tally)stopping m1 would leave 1, but quorum requires 2",
        "m1/file: deferred, it depends on m1/restart: restarting k3s on m1 would make the cluster unavailable",
        "m2/file: create",
        "m2/join: refused, \(tally)etcd membership can change only while all voting members are healthy",
      ])
    #expect(waits(made) == ["m2/file#make"])
    #expect(made.refusals.count == 2)
    #expect(
      made.refusals.first?.summary == "restarting k3s on m1 would make the cluster unavailable")
  }

  @Test("a voter counts if a step brings it back before or in parallel, not after")
  func bringing() throws {
    let votes = Self.votes(3, down: [3])
    let start = change("m3/start", brings: "m3", votes: votes)
    #expect(try plan([[[start, restart(1, votes)]]]).refusals.isEmpty)
    #expect(try plan([[[restart(1, votes), start]]]).refusals.isEmpty)
    #expect(try plan([[[start]], [[restart(1, votes)]]]).refusals.isEmpty)
    #expect(try plan([[[restart(1, votes)]], [[start]]]).refusals.count == 1)
  }

  @Test("repairs go first and make the other restarts possible")
  func mendingFirst() throws {
    let votes = Self.votes(5, down: [4, 5])
    let mended = ["m4/restart", "m5/restart"]
    let made = try plan([
      [
        [
          restart(1, behind: mended, votes), restart(2, behind: mended + ["m1/restart"], votes),
          restart(4, votes), restart(5, behind: ["m4/restart"], votes),
        ]
      ]
    ])
    #expect(made.refusals.isEmpty)
    #expect(
      waits(made) == [
        "m4/restart#make", "m5/restart#make < m4/restart#make",
        "m1/restart#make < m4/restart#make m5/restart#make",
        "m2/restart#make < m1/restart#make m4/restart#make m5/restart#make",
      ])
    #expect(made.changes.map(\.address.description).first == "m1/restart")
  }

  @Test("a change that should go first blocks nobody when it is refused, deferred or missing")
  func refusedTurns() throws {
    let votes = Self.votes(3, down: [3])
    let made = try plan([
      [[restart(1, votes), restart(3, behind: ["m1/restart", "m2/restart"], votes)]]
    ])
    #expect(
      made.refusals.map(\.summary) == ["restarting k3s on m1 would make the cluster unavailable"])
    #expect(waits(made) == ["m3/restart#make"])
  }

  @Test("a change that needs a refused step is not started either")
  func leading() throws {
    let votes = Self.votes(3, down: [3])
    let file = change("m1/file", leadsTo: ["m1/restart"], votes: votes)
    let made = try plan([[[file, restart(1, votes)], [.new("m1/other")]]])
    #expect(made.graph.steps.isEmpty)
    #expect(
      statuses(made).first
        == "m1/file: deferred, it requires m1/restart: restarting k3s on m1 would make the cluster unavailable"
    )
    let well = Self.votes(3, down: [])
    let fine = change("m1/file", leadsTo: ["m1/restart"], votes: well)
    #expect(try plan([[[fine, restart(1, well)]]]).graph.steps.count == 2)
  }

  @Test("one or two voters are restarted alone, after a second one that is down is repaired")
  func fewVoters() throws {
    let single = Self.votes(1, down: [])
    #expect(try plan([[[restart(1, single)]]]).refusals.isEmpty)
    let two = Self.votes(2, down: [2])
    #expect(try plan([[[restart(1, two)]]]).refusals.count == 1)
    #expect(try plan([[[restart(1, two), restart(2, two)]]]).refusals.isEmpty)
  }

  @Test("a removed member no longer counts, and one that joins counts")
  func members() throws {
    let votes = Self.votes(3, down: [3])
    let forget = change("m3/forget", spends: .membership, votes: votes)
    let join = change("m3/join", spends: .membership, brings: "m3", votes: votes)
    #expect(try plan([[[restart(1, votes), forget, join]]]).refusals.isEmpty)
  }

  @Test("a step that needs quorum is refused when no resource reports the voters")
  func uncounted() throws {
    let forgetful = change("m1/restart", spends: .voter("m1"), brings: "m1", votes: nil)
    let made = try plan([[[forgetful], [.new("m1/other")]]])
    #expect(made.graph.steps.isEmpty)
    #expect(
      made.refusals.map(\.summary) == [
        "cannot check etcd quorum for this step: \(StubResource.step(forgetful.address).title)"
      ])
    let told = Self.votes(3, down: [])
    let counted = try plan([[[restart(2, told)], [forgetful]]])
    #expect(counted.refusals.isEmpty)
    #expect(counted.quorum?.seats.map(\.node) == ["m1", "m2", "m3"])
  }
}
