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
  func expectCost(
    of command: String..., processes: (server: Int, agent: Int), kubectl: Int, scriptBytes: Int
  ) throws {
    let program = repository.appending(path: "Tests/Lab/programs/host-cost").path
    let result = try runInLab(program, ["master-1,worker-1", helixInfra] + command)
    try #require(!result.output.isEmpty, "\(result.all)")
    let costs = try JSONDecoder().decode([String: HostCost].self, from: Data(result.output.utf8))
    let limits = [("master-1", processes.server, kubectl), ("worker-1", processes.agent, 0)]
    for (node, processes, kubectl) in limits {
      let cost = try #require(costs[node])
      let details: Comment = "\(command) on \(node): \(result.all)"
      #expect((1...scriptBytes).contains(cost.scriptBytes), details)
      #expect(cost.processes <= processes, details)
      #expect(cost.kubectl <= kubectl, details)
      #expect(cost.hashes == 0, details)
    }
  }

  /// Expects a command to send at most this many SSH requests to the first server and agent.
  ///
  /// On a slow machine, a command that holds the lock may also renew it every ten seconds.
  func expectRequests(of command: String..., server: Int, agent: Int) throws {
    let start = ContinuousClock.now
    let result = try runInLab(helixInfra, command + ["--log-level", "debug"])
    let renewals = command[0] == "apply" ? Int((ContinuousClock.now - start) / .seconds(10)) : 0
    #expect(result.status == 0, "\(result.all)")
    let requests = result.errors.split(separator: "\n").filter { $0.contains("command sent") }
    for (node, limit) in [("master-1", server + renewals), ("worker-1", agent)] {
      #expect((1...limit).contains(requests.count { $0.contains("host=\(node) ") }), "\(requests)")
    }
  }
}
