import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixStatus
@testable import ResourceTestSupport
import Testing

@Suite("clock skew and slow logins")
struct ClockSkewTests {
  private static let requestTime = 1_700_000_000
  private let cluster: K3sCaseCluster

  init() throws {
    cluster = try K3sCaseCluster(
      "server master-1 fresh\nagent worker-1 fresh\nagent worker-2 fresh")
  }

  /// Returns the clock fact output of a host whose login takes `login` seconds.
  private func clockAnswer(offset: Int = 0, login: Int = 0) -> String {
    "\(Self.requestTime + login + offset) \(Self.requestTime)\n\(Self.requestTime + login)\n"
  }

  private func refusalSummaries(_ answers: [String]) throws -> [String] {
    let clocks = Dictionary(uniqueKeysWithValues: zip(cluster.hosts.map(\.name), answers))
    let observation = try cluster.observation { $1 == "k3s-clock" ? clocks[$0] : nil }
    return try planCluster(cluster, observation).refusals.map(\.summary)
  }

  private func status(_ answers: [String]) throws -> StatusReport {
    let (inventory, hosts) = (cluster.inventory, cluster.hosts.map(\.name))
    var observation = Observation()
    for (host, answer) in zip(hosts, answers) {
      observation.hosts[host] = .answered(["k3s-clock": FactAnswer(status: 0, output: answer)])
    }
    let query = try StatusQuery(
      #require(inventory.cluster), inventory: inventory, shown: hosts, pools: nil)
    return StatusFacts(query, observation).report(now: Self.requestTime)
  }

  @Test(
    "does not report slow logins as clock skew, even if the local machine's clock is wrong",
    arguments: [0, 3600, -3600], [[0, 0, 35], [0, 35, 90]])
  func slowLogins(offset: Int, logins: [Int]) throws {
    let answers = logins.map { clockAnswer(offset: offset, login: $0) }
    #expect(try refusalSummaries(answers) == [])
    let report = try status(answers)
    #expect(report.nodes.map(\.clockOffset) == [offset, offset, offset])
    #expect(report.clockReference == (offset == 0 ? nil : offset))
  }

  @Test("does not report the local machine's clock as wrong when all logins are slow")
  func allLoginsSlow() throws {
    let report = try status([20, 21, 22].map { clockAnswer(login: $0) })
    #expect(report.clockReference == nil && report.nodes.map(\.clockOffset) == [0, 0, 0])
  }

  @Test(
    "detects clock skew despite a slow login and reports the minimum offset",
    arguments: [(31, 31, "31 s ahead"), (-300, -265, "265 s behind")])
  func wrongClock(offset: Int, minimumOffset: Int, text: String) throws {
    let answers = [clockAnswer(), clockAnswer(login: 50), clockAnswer(offset: offset, login: 35)]
    #expect(try refusalSummaries(answers) == ["the clock of worker-2 is \(text)"])
    #expect(try status(answers).nodes.map(\.clockOffset) == [0, 0, minimumOffset])
  }

  @Test("a slow login does not invalidate a saved plan")
  func savedPlanStaysValid() throws {
    let reading = try ClockReading.fact.parse(FactAnswer(status: 0, output: clockAnswer(login: 35)))
    #expect(ClockReading.fact.summary(reading) == "in sync" && reading.offset() == 0)
  }
}
