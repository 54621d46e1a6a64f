import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("servers that respond but are slow or deny access")
struct DeniedAccessTests {
  @Test(
    "suggests the fix of the failure instead of marking the server as lost",
    arguments: [
      "ssh-upgrade-while-a-server-is-unreachable", "server-unreachable-before-the-first-start",
      "quorum-lost-servers-unreachable", "restore-while-a-server-is-unreachable",
    ], [false, true])
  func suggestsOwnFix(_ name: String, isSlow: Bool) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    var failure =
      isSlow
      ? Diagnostic("timed out", remedy: "check the load")
      : Diagnostic("sudo refused the password of ops", remedy: "correct the password")
    failure.kind = isSlow ? HostFailure.slow : .accessDenied
    var observation = try fixture.observation()
    for host in observation.hosts.keys where observation.unreachableReason(of: host) != nil {
      observation.hosts[host] = .unreachable(failure)
    }
    let refusals = try planCluster(fixture.cluster, observation).refusals
    #expect(refusals.contains { $0.remedy == failure.remedy }, "\(refusals)")
    #expect(!"\(refusals)".contains("--lost") && !"\(refusals)".contains("is unreachable"))
  }

  @Test("suggests --lost for an unreachable server")
  func suggestsLostFlag() throws {
    let name = "ssh-upgrade-while-a-server-is-unreachable"
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    let refusals = try planCluster(fixture.cluster, fixture.observation()).refusals
    #expect(refusals.map { $0.remedy?.text.hasSuffix("apply --lost master-3") } == [true])
  }
}
