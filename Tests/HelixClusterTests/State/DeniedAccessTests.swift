import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("servers that respond but deny access")
struct DeniedAccessTests {
  @Test(
    "suggests correcting the password instead of marking the server as lost",
    arguments: [
      "ssh-upgrade-while-a-server-is-silent", "server-unreachable-before-the-first-start",
      "quorum-lost-servers-unreachable", "restore-while-a-server-is-silent",
    ])
  func suggestsPasswordFix(_ name: String) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    var failure = Diagnostic("sudo refused the password of ops", remedy: "correct the password")
    failure.isAccessDenied = true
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
    let name = "ssh-upgrade-while-a-server-is-silent"
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    let refusals = try planCluster(fixture.cluster, fixture.observation()).refusals
    #expect(refusals.map { $0.remedy?.hasSuffix("apply --lost master-3") } == [true])
  }
}
