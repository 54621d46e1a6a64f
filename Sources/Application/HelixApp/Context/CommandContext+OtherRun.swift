package import HelixModel
package import HelixPlan
import HelixRun
import HelixSpec

extension CommandContext {
  /// Returns a warning if a plan has differences while another run holds the cluster lock.
  package func otherRunWarning(for plan: Plan) async throws -> Diagnostic? {
    guard project.involvesCluster, let cluster = project.inventory.cluster,
      plan.changes.contains(where: \.isDifference)
    else { return nil }
    var requests: [HostName: [FactRequest]] = [:]
    for server in cluster.k3s.servers where plan.notes.unreachableHosts[server] == nil {
      requests[server] = [LockQuery.fact.request]
    }
    return Self.otherRunWarning(in: try await observeQuietly(requests))
  }

  static func otherRunWarning(in observation: Observation) -> Diagnostic? {
    let locks = observation.hosts.keys.sorted().compactMap {
      observation.value(of: LockQuery.fact, on: $0)
    }
    guard let holder = locks.first(where: \.isAlive)?.holder else { return nil }
    return Diagnostic(
      "the cluster is locked by \(holder.description)",
      reason: "that run may be changing or restarting nodes, so differences may be temporary",
      remedy: "repeat this command when the run has finished", severity: .warning)
  }
}
