import Foundation
@testable import HelixLinode
import HelixModel
import HelixPlan
@testable import ResourceTestSupport

/// A test cluster with one server and a fixed-size pool named `burst`.
///
/// Tests add configuration as lines in the cluster.txt format.
struct PoolPlanCase {
  var cluster: K3sCaseCluster

  init(_ lines: String..., server: String = "server") throws {
    let base = ["endpoint 192.0.2.10", "server master-1 \(server)", "pool burst 1 1"]
    cluster = try K3sCaseCluster((base + lines).joined(separator: "\n"))
  }

  /// Returns the plan; `uptime` is the number of seconds since k3s started on the server.
  func makePlan(uptime: Int? = nil, answering facts: [String: String] = [:]) throws -> Plan {
    let file = fixtureDirectory(of: "ResourceTestSupport").appending(
      path: "k3s-hosts/server/k3s-state.txt")
    let state = try String(contentsOf: file, encoding: .utf8)
    let observation = try cluster.observation { _, fact in
      guard let uptime, fact.rawValue == "k3s-state" else { return facts[fact.rawValue] }
      return "started \(1_700_000_000 - uptime)\n" + state
    }
    return try planCluster(cluster, observation)
  }

  /// Returns the first request to create machines in a plan.
  static func creation(in plan: Plan) -> MachineCreation? {
    for case .provider(let change) in plan.graph.steps.flatMap(\.instructions) {
      if case .create(let creation)? = change.base as? LinodeChange { return creation }
    }
    return nil
  }

  /// Returns the names of a plan's steps, sorted.
  static func stepNames(of plan: Plan) -> [String] { plan.graph.steps.map(\.id.name).sorted() }
}
