import HelixModel
import HelixPlan

/// Diagnostics for a lock that cannot be acquired or was lost.
extension LockService {
  /// Returns the error for a lock that another run holds.
  func lockHeldError(by holder: LockHolder, _ lockState: LockState) -> ClusterLock.AcquireError {
    let places = servers.filter { lockState.locks[$0]?.holder?.run.id == holder.run.id }
    let place = places.isEmpty ? "" : " on \(commaSeparated(places))"
    return .taken(
      Diagnostic(
        "cluster \(cluster) is locked by another run",
        reason:
          "\(holder.description) holds the lock\(place) and renewed it \(holder.renewedSeconds) s ago",
        remedy: "wait for that run to finish; if it was killed, the lock expires"
          + " \(holder.timeToLive) s after its last renewal; to see the lock holder:"
          + " \(.unlock)"))
  }

  /// Returns the error for too few reachable servers.
  func unreachableError(_ lockState: LockState, lost: [String] = []) -> ClusterLock.AcquireError {
    let missing = servers.filter { lockState.locks[$0] == nil }
    let errors = missing.compactMap { lockState.connectionErrors[$0] }
    let denying = missing.filter { lockState.connectionErrors[$0]?.isAccessDenied == true }
    let offline = missing.filter { !denying.contains($0) }
    // Report an access problem if the servers that denied access would complete the majority.
    if !denying.isEmpty, servers.count - offline.count >= majority {
      // Unknown host keys have already been reported, together with their fix.
      let unreported = errors.first { $0.isAccessDenied && !$0.isReported }
      let cause =
        unreported == nil
        ? "an unknown host key prevents the login to \(commaSeparated(denying))"
        : "helix-infra has no access to \(commaSeparated(denying))"
      let refusal = Diagnostic(
        "cannot acquire the lock on cluster \(cluster)",
        reason: "the lock requires a quorum of servers (\(majority) of \(servers.count)), but"
          + " \(cause)",
        remedy: unreported == nil
          ? "verify and accept the host keys listed above" : unreported?.remedy)
      return .unreachable([refusal] + errors)
    }
    let verb = offline.count == 1 ? "is unreachable" : "are unreachable"
    let otherwise =
      offline.count < servers.count
      ? LostServers.recoveryRemedy(from: lost + offline.map(\.rawValue))
      : "if all are permanently lost, restore a snapshot on new hosts; see"
        + " docs/guides/backup-and-restore.md"
    return .unreachable(
      [
        Diagnostic(
          "cannot acquire the lock on cluster \(cluster)",
          reason: "the lock requires a quorum of servers (\(majority) of \(servers.count)), but"
            + " \(commaSeparated(offline)) \(verb)",
          remedy: "make the servers reachable; \(otherwise)")
      ] + errors)
  }

  /// Returns the error for too many failed lock requests on reachable servers.
  func lockRequestsFailedError(_ errors: [Diagnostic]) -> ClusterLock.AcquireError {
    .unreachable(
      [
        Diagnostic(
          "cannot acquire the lock on cluster \(cluster)",
          reason: "the lock requires a quorum of servers (\(majority) of \(servers.count)), but"
            + " locking failed on too many of them")
      ] + errors)
  }

  /// Returns the diagnostic for a lost lock.
  ///
  /// `suspension` is the time for which this process was suspended, if any. `errors` are those of the last renewals.
  func lossDiagnostic(
    kept: [HostName], to newHolder: LockHolder?, taken: [HostName],
    after suspension: Duration? = nil, errors: [HostName: Diagnostic] = [:]
  ) -> Diagnostic {
    let need = "the lock requires \(majority) of \(servers.count) servers"
    let left =
      kept.isEmpty
      ? "this run no longer holds it on any" : "this run holds it only on \(commaSeparated(kept))"
    let summary = "lost the lock on cluster \(cluster); no further steps were started"
    if let newHolder {
      return Diagnostic(
        summary,
        reason:
          "\(newHolder.description) now holds the lock on \(commaSeparated(taken)); \(need), and \(left)",
        remedy: "wait for that run to finish, then run \(.resume)")
    }
    if let suspension, taken.isEmpty {
      return Diagnostic(
        summary,
        reason: "this machine or the process was suspended for \(suspension.components.seconds) s,"
          + " and the lock expires after \(LockService.timeToLive) s without renewal",
        remedy: "keep the machine awake, and run \(.resume)")
    }
    let failures: [String] = servers.filter { !kept.contains($0) }.map { server in
      let cause: [String] = [errors[server]?.summary ?? "no response", errors[server]?.reason]
        .compactMap(\.self)
      return "\(server) (\(cause.joined(separator: ": ")))"
    }
    return Diagnostic(
      summary,
      reason: taken.isEmpty
        ? "the renewal failed on \(failures.joined(separator: ", ")); \(need), and \(left)"
        : "the lock was removed on \(commaSeparated(taken)); \(need), and \(left)",
      remedy: "when no other run holds the lock, run \(.resume); to check it: \(.status)")
  }

  /// Returns a warning that the lock may still be held on `hosts` after the run.
  func unreleasedLockWarning(on hosts: [HostName]) -> Diagnostic {
    Diagnostic(
      "could not release the lock on cluster \(cluster)",
      reason:
        "\(commaSeparated(hosts)) did not confirm the release, so the lock may block other users"
        + " for up to \(Self.timeToLive) s",
      remedy: "wait for the lock to expire; to show its state: \(.unlock)",
      severity: .warning)
  }

  private func commaSeparated(_ hosts: [HostName]) -> String {
    hosts.map(\.rawValue).joined(separator: ", ")
  }
}
