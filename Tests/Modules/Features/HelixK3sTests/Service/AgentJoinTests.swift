import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the order in which agents join")
struct AgentJoinTests {
  /// Returns, for each agent, the agents that must finish before its service starts.
  private func agentDependencies(
    server: String, agents: [String], argument: String = "image-gc-high-threshold=55"
  ) throws -> [Set<String>] {
    let names = agents.indices.map { "worker-\($0 + 1)" }
    let plan = try K3sScenario(
      "endpoint 192.0.2.10", "server-config disable [traefik,servicelb]",
      "server-config secrets-encryption true",
      "config kubelet-arg [\(argument)]",
      "upgrade ssh", "upgrade-agents concurrency=1", "server master-1 \(server)",
      zip(names, agents).map { "agent \($0) \($1)" }.joined(separator: "\n")
    ).plan()
    return try names.map { name in
      let steps = plan.graph.steps.filter { "\($0.id.address)" == "\(name)/k3s-service" }
      try #require(!steps.isEmpty)
      let earlier: [StepID] = steps.flatMap { $0.after + $0.follows }
      return Set(earlier.map(\.address.scope.name)).intersection(names).subtracting([name])
    }
  }

  @Test("new agents join in parallel", arguments: ["fresh", "server"])
  func joinsInParallel(server: String) throws {
    #expect(
      try agentDependencies(server: server, agents: ["fresh", "fresh", "fresh"]) == [[], [], []])
  }

  @Test("during a rolling restart, new agents join as soon as the canary agent has restarted")
  func joinsDuringRollout() throws {
    let waits = try agentDependencies(
      server: "server", agents: ["fresh", "agent", "agent", "agent", "fresh"],
      argument: "max-pods=99")
    #expect(waits[0] == ["worker-2"] && waits[4] == ["worker-2"])
    #expect(waits[3] == ["worker-2", "worker-3"])
  }
}
