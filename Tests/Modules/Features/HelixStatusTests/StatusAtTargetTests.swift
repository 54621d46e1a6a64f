@testable import HelixCLI
import HelixModel
@testable import HelixStatus
import ResourceTestSupport
import Testing

@Suite("snapshots in the status of an active failover target")
struct StatusAtTargetTests {
  @Test(
    "suggests saving a snapshot at the target until it has a recent one",
    arguments: [
      ("none", "site pilot-light has no usable snapshot of its own in S3 yet"),
      ("1600000000", "the latest snapshot in S3 is older than the rpo of target pilot-light"),
    ])
  func afterFailover(saved: String, summary: String) throws {
    let found = try problems(saved: saved)
    #expect(found.map(\.summary) == [summary])
    let remedy = try #require(found.first?.remedy)
    let printed = RunCommands(["status", "-i", "hosts-pilot-light.yaml"]).render(remedy).text
    #expect(printed.hasSuffix(": helix-infra etcd save --inventory hosts-pilot-light.yaml"))
    #expect(try problems(saved: "\(StatusCase.now)").isEmpty)
  }

  private func problems(saved: String) throws -> [Diagnostic] {
    var fixture = try #require(StatusCase.all.first { $0.testDescription == "healthy" })
    fixture.applyLine("site", ["pilot-light"])
    fixture.applyLine("snapshot", [saved, "21600"])
    return try fixture.report().problems
  }
}
