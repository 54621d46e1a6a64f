import Foundation
import TestSupport
import Testing

extension WorkingCopy {
  /// What `Tests/Lab/programs/host-cost` reports for one node.
  private struct HostCost: Decodable {
    let processes: Int
    let kubectl: Int
    let hashes: Int
    let scriptBytes: Int
  }

  /// Expects a command to stay within its limits on the first server and agent, and not to hash the k3s binary.
  func expectCost(of command: String, processes: (server: Int, agent: Int), kubectl: Int) throws {
    let program = repository.appending(path: "Tests/Lab/programs/host-cost").path
    let result = try runInLab(program, ["master-1,worker-1", helixInfra, command])
    try #require(!result.output.isEmpty, "\(result.all)")
    let costs = try JSONDecoder().decode([String: HostCost].self, from: Data(result.output.utf8))
    let limits = [("master-1", processes.server, kubectl), ("worker-1", processes.agent, 0)]
    for (node, processes, kubectl) in limits {
      let cost = try #require(costs[node])
      let details: Comment = "\(command) on \(node): \(result.all)"
      #expect((1...90_000).contains(cost.scriptBytes), details)
      #expect(cost.processes <= processes, details)
      #expect(cost.kubectl <= kubectl, details)
      #expect(cost.hashes == 0, details)
    }
  }
}
