import HelixModel
import HelixPlan

/// Messages about a lock that cannot be taken or was lost.
extension LockService {
  /// Somebody else has it.
  func taken(by holder: LockHolder, _ lockState: LockState) -> ClusterLock.AcquireError {
    let places = servers.filter { lockState.locks[$0]?.holder?.run.id == holder.run.id }
    let place = places.isEmpty ? "" : " on \(listed(places))"
    return .taken(
      Diagnostic(
        "another run holds the lock of cluster \(cluster)",
        reason: "\(holder.description) has it\(place), and renewed it \(holder.renewed) s ago",
        remedy: """
          wait until that run has ended; the lock of a killed run is free \
          \(holder.timeToLive) s after its last renewal (helix-infra unlock shows it)
          """))
  }

  /// Too few servers answer.
  func unreachable(_ lockState: LockState, lost: [String] = []) -> ClusterLock.AcquireError {
    let silent = servers.filter { lockState.locks[$0] == nil }
    let verb = silent.count == 1 ? "does not answer" : "do not answer"
    let otherwise =
      silent.count < servers.count
      ? LostServers.recovery(from: lost + silent.map(\.rawValue))
      : "if all are gone for good, restore a snapshot on new machines: docs/backup-and-restore.md"
    return .unreachable(
      [
        Diagnostic(
          "the lock of cluster \(cluster) cannot be taken",
          reason: """
            the lock is held on a majority: \(majority) of \(servers.count), and \
            \(listed(silent)) \(verb)
            """,
          remedy: "make them reachable; \(otherwise)")
      ] + silent.compactMap { lockState.connectionErrors[$0] })
  }

  /// Servers that answered failed when the lock was to be taken.
  func serversFailed(_ faults: [Diagnostic]) -> ClusterLock.AcquireError {
    .unreachable(
      [
        Diagnostic(
          "the lock of cluster \(cluster) cannot be taken",
          reason: """
            the lock is held on a majority: \(majority) of \(servers.count), and too many \
            of them failed at it
            """)
      ] + faults)
  }

  /// It was held and is no more; the run may have stood still meanwhile.
  func lost(
    kept: [HostName], to thief: LockHolder?, taken: [HostName], after pause: Duration? = nil
  ) -> Diagnostic {
    let need = "it needs \(majority) of \(servers.count) servers"
    let left = kept.isEmpty ? "none is left" : "\(listed(kept)) alone is left"
    let summary = "the lock of cluster \(cluster) was lost, so no further step was started"
    if let thief {
      return Diagnostic(
        summary,
        reason: "\(thief.description) has it now on \(listed(taken)): \(need), and \(left)",
        remedy: "wait until that run has ended, then run apply again")
    }
    if let pause, taken.isEmpty {
      return Diagnostic(
        summary,
        reason: """
          this machine slept, or the run was stopped, for \(pause.components.seconds) s, and the lock \
          is kept for \(LockService.timeToLive) s without a renewal
          """,
        remedy: "run apply again, and keep the machine awake")
    }
    return Diagnostic(
      summary,
      reason: taken.isEmpty
        ? "the servers could not be reached to renew it: \(need), and \(left)"
        : "it was removed on \(listed(taken)): \(need), and \(left)",
      remedy: "check the lock with helix-infra unlock, then run apply again")
  }

  private func listed(_ hosts: [HostName]) -> String {
    hosts.map(\.rawValue).joined(separator: ", ")
  }
}
