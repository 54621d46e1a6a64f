import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
import HelixStatus
@testable import ResourceTestSupport
import Testing

@Suite("the diagnosis of crash loops in status")
struct CrashLoopFollowUpTests {
  @Test("queries a node once more only if systemd has restarted k3s", arguments: [0, 3])
  func followsUp(restarts: Int) throws {
    let host = try ShellHost()
    try host.stub("systemctl", "echo Id=k3s-agent.service; echo NRestarts=\(restarts)")
    try host.stub("journalctl", "true")
    let inventory = try K3sCaseCluster("server master-1 server\nagent worker-1 agent").inventory
    let query = try StatusQuery(
      try #require(inventory.cluster), inventory: inventory, shown: ["worker-1"])
    func next(after request: FactRequest) throws -> [FactRequest] {
      let answers = [request.id: try host.answer(to: request)]
      return query.followUp(to: Observation(hosts: ["worker-1": .answered(answers)]))["worker-1"]
        ?? []
    }
    let full = K3sHostState.requestWithoutUpgradingNodes
    let expected: [FactRequest] = restarts == 0 ? [] : [full]
    #expect(try next(after: K3sHostState.requestWithoutCrashLoops) == expected)
    #expect(try next(after: full).isEmpty)
  }
}
