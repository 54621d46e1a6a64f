import HelixCluster
import HelixKubernetes
package import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixSpec

extension PoolRecord {
  /// The fact that reads the record on a server; its value is nil if the API does not respond.
  package static let fact = Fact<PoolRecord?>(
    "linode-pool-record",
    command: .poolRecordFact(name: name),
    parse: { (answer) throws(Diagnostic) in
      guard let list = FactLines(answer.output)["record"],
        let configMaps = try JSONReader.read(list).mapping?["items"]?.list
      else { return nil }
      let entries = configMaps.first?.mapping?["data"]?.mapping?.entries ?? []
      return PoolRecord(Dictionary(entries.map { ($0.key, $0.value.text ?? "") }) { $1 })
    },
    // Omit the entries, because the autoscaler changes them all the time.
    summary: { $0 == nil ? "no response" : "readable" })

  func health(of spec: LinodeSpec) -> PoolHealth {
    var health = PoolHealth()
    health.warnings = (spec.pools.map(stopWarning) + [refreshWarning(for: spec)]).compactMap(\.self)
    for pool in spec.pools {
      if isStopped(pool.name.value) {
        health.stops[pool.name.value] = .failedJoins
      } else if refreshError != nil, pool.isAutoscaled {
        health.stops[pool.name.value] = .apiError
      }
    }
    return health
  }

  /// Returns why a pool creates no machines, and how to resume it; nil unless too many have failed to join.
  package func stopWarning(for pool: LinodeSpec.Pool) -> Diagnostic? {
    let name = pool.name.value
    guard isStopped(name) else { return nil }
    let evidence = lastFailedJoin(of: name).map { (last: FailedJoin) -> String in
      "the last one, \(last.machine), was deleted at \(last.time); "
        + (last.hasReachedServer
          ? "it reached a server, but its node never became ready"
          : "no server accepted a request from it")
    }
    return Diagnostic(
      "pool \(name) has stopped creating instances, because \(failedJoins(of: name)) in a row failed to join",
      reason: evidence,
      remedy: "fix the cause, then resume the pool with a check, whose option --keep leaves the"
        + " instance for inspection: \(.checkPool(name))", at: pool.name.location,
      severity: .warning)
  }

  /// Returns a warning if the autoscaler cannot use the Linode API.
  package func refreshWarning(for spec: LinodeSpec) -> Diagnostic? {
    // Without an autoscaler, nothing clears the last error.
    guard let refreshError, spec.pools.contains(where: \.isAutoscaled) else { return nil }
    return Diagnostic(
      "the autoscaler cannot list the Linode instances, so pools neither grow nor shrink",
      reason: refreshError,
      remedy: "if the token has expired, store a new one as the secret"
        + " \"\(spec.token.value.rawValue)\", and apply the role \(LinodePoolRole.role.name)",
      at: spec.token.location, severity: .warning)
  }
}
