@testable import HelixAWS
@testable import HelixApp
@testable import HelixClusterRecord
@testable import HelixFailover
import HelixModel
@testable import HelixStatus
import ResourceTestSupport
import Testing

/// Tests how `--place` repairs a missing record, given the status of the primary site and of the target "aws".
@Suite("repair of the cluster record")
struct RecordRepairTests {
  private func statusReport(_ name: String) throws -> StatusReport {
    try #require(StatusCase.all.first { $0.testDescription == name }).report()
  }

  private func survey(home: String, target: String? = nil) throws -> SiteSurvey {
    SiteSurvey(
      home: try statusReport(home),
      targets: try target.map { ["aws": try statusReport($0)] } ?? [:],
      machines: ["aws": .success(TargetMachines(stage: nil, all: []))],
      evidence: RecordEvidence(generations: [7], targetsWithMachines: target == nil ? [] : ["aws"]),
      record: .failure(Diagnostic("missing")), version: nil)
  }

  private func repair(
    _ site: SiteName, _ survey: SiteSurvey, newestAt: String = "home"
  ) throws -> RecordRepair {
    let snapshot = ClusterRecord.Snapshot(name: "s", folder: "", saved: 1, from: newestAt)
    let request = RecordRepair.Request(
      cluster: "c", site: site, target: "aws", snapshots: [snapshot], preservedSnapshot: snapshot)
    let repair = try RecordRepair(request, survey)
    return try #require(repair)
  }

  @Test("a cluster record repair stops the inactive site even if that site has lost etcd quorum")
  func twoSites() throws {
    for home in ["healthy", "no-quorum"] {
      let repair = try repair("aws", survey(home: home, target: "healthy"))
      #expect(repair.sitesToStop == ["home"] && repair.confirmationReason == nil)
      #expect(repair.replacement.record.snapshot?.name == "s")
    }
  }

  @Test("a cluster record repair requires interactive approval to stop the only running site")
  func onlyRunningCluster() throws {
    let repair = try repair(
      "home", survey(home: "quorum-lost-servers-unreachable", target: "healthy"))
    #expect(repair.sitesToStop == ["aws"] && repair.confirmationReason != nil)
  }

  @Test(
    "--place refuses a site without cluster data, even if a failover has fenced its hosts",
    arguments: ["no-cluster-yet", "failed-over-without-data"])
  func emptyHome(status: String) throws {
    let survey = try survey(home: status, target: "healthy")
    #expect(try survey.state(of: "home") == .gone)
    #expect(throws: Failure.self) { try repair("home", survey) }
  }

  @Test("--place accepts a target without machines only if that target saved the newest snapshot")
  func emptyTarget() throws {
    let survey = try survey(home: "no-cluster-yet")
    #expect(throws: Failure.self) { try repair("aws", survey) }
    #expect(try repair("aws", survey, newestAt: "aws").replacement.record.place == "aws")
  }
}
