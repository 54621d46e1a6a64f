@testable import HelixCLI
import HelixModel
@testable import HelixStatus
import ResourceTestSupport
import Testing

@Suite("Linode pools in status")
struct StatusPoolTests {
  @Test("shows a pool as paused after a failover, and ignores its deleted machines")
  func showsPausedPool() throws {
    let status = try report(at: "pilot-light")
    #expect(status.pools.map(\.pausedBy) == ["pilot-light"])
    #expect(status.problems.map(\.summary) == [])
    #expect(
      StatusText().render(status).contains("burst: paused while the cluster is at pilot-light"))
  }

  @Test("counts and checks a pool's nodes at the primary site")
  func checksActivePool() throws {
    let status = try report(at: "home")
    #expect(status.pools.map(\.pausedBy) == [nil])
    #expect(status.problems.first?.summary == "node burst-1 is not ready")
    #expect(StatusText().render(status).contains("burst: 0 of 1 node ready (min 1, max 3)"))
  }

  @Test("explains why a pool has stopped, and how to resume it")
  func stoppedPool() throws {
    let evidence = #""burst.last-failed-join":"2027-01-02T03:04:05Z burst-2 unreached""#
    #expect(try report(record: #"{"burst.failed-joins":"2"}"#).pools.map(\.stoppedBy) == [nil])
    let status = try report(record: #"{"burst.failed-joins":"3",\#(evidence)}"#)
    let text = StatusText().render(status)
    #expect(text.contains("(min 1, max 3), stopped after failed joins"), "\(text)")
    #expect(text.contains("burst-2, was deleted at 2027-01-02T03:04:05Z; no server accepted"))
    #expect(text.contains("helix-infra pool check burst"))
  }

  @Test("reports that Linode rejects the autoscaler's token")
  func expiredToken() throws {
    let status = try report(
      record: #"{"autoscaler.refresh-error":"Linode rejected the API token"}"#)
    #expect(status.pools.map(\.stoppedBy) == [.apiError])
    let text = StatusText().render(status)
    #expect(text.contains("why: Linode rejected the API token") && text.contains("linode-token"))
  }

  private func report(at site: String = "home", record: String = "{}") throws -> StatusReport {
    var fixture = try #require(StatusCase.all.first { $0.testDescription == "healthy" })
    fixture.poolRecord = record
    fixture.applyLine("site", [site])
    fixture.applyLine("pool", ["burst"])
    fixture.applyLine(
      "node",
      ["burst-1", "agent", "pool=burst", "release=v1.28.5+k3s1", "not-ready", "NodeStatusUnknown"])
    return try fixture.report()
  }
}
