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

  private func report(at site: String) throws -> StatusReport {
    var fixture = try #require(StatusCase.all.first { $0.testDescription == "healthy" })
    fixture.applyLine("site", [site])
    fixture.applyLine("pool", ["burst"])
    fixture.applyLine(
      "node",
      ["burst-1", "agent", "pool=burst", "release=v1.28.5+k3s1", "not-ready", "NodeStatusUnknown"])
    return try fixture.report()
  }
}
