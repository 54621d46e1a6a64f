import HelixCluster
import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets

/// Checks that a saved plan can still be applied exactly as planned.
extension SavedPlan {
  /// Refuses the saved plan if its changes differ from the current plan's changes.
  ///
  /// This check catches differences that fact summaries miss, such as a changed secret or a cloned host.
  func refuseDifferingChanges(
    now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let addresses = differingChanges(now: plan)
    guard addresses.isEmpty else {
      if let diagnostic = keyMismatchError(now: key) { throw Failure(.refused, diagnostic) }
      throw staleFailure(addresses.map(Self.differentChangeError))
    }
  }

  /// Also reports if another version wrote the plan, because its facts and steps may differ.
  private func staleFailure(_ differences: [Diagnostic]) -> Failure {
    guard writtenBy != Build.description else { return Failure(.refused, differences) }
    let version = Diagnostic(
      "another version of helix-infra wrote the saved plan",
      reason: "it is from \(writtenBy ?? "0.3.0 or earlier"), and this is \(Build.description)",
      remedy: "run \(.plan), then review and apply the new plan")
    return Failure(.refused, differences + [version])
  }

  private static func differentChangeError(_ address: ResourceAddress) -> Diagnostic {
    Diagnostic(
      "saved plan is stale: \(address) now needs a different change",
      reason: "the state that the plan is based on has changed",
      remedy: "run \(.plan), then review and apply the new plan",
      at: .resource(address))
  }

  func refuseChangedSources(now: [String: String]) throws {
    let changed = changedSources(now: now)
    guard changed.isEmpty else {
      throw staleFailure(
        changed.map { path in
          Diagnostic(
            "saved plan is stale: \(path) has changed",
            reason: "the plan was created from an earlier version of the file",
            remedy: "run \(.plan), then review and apply the new plan")
        })
    }
  }

  func refuseIfAlreadyApplied(now plan: Plan, pools: (any PoolProvider)?) throws {
    func whole(_ address: ResourceAddress) -> ResourceAddress {
      pools?.poolAddress(of: address) ?? address
    }
    let remaining = Set(plan.changes.filter(\.isDifference).map { whole($0.address) })
    let wanted = self.plan.pendingChanges.map { whole($0.address) }
    guard !wanted.isEmpty, remaining.isDisjoint(with: wanted) else { return }
    throw Failure(
      .refused,
      Diagnostic(
        "this plan has already been applied", reason: "none of its changes are still pending",
        remedy: "list past runs: \(.history)"))
  }

  func refuseChangedFacts(
    now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let changed = changedFacts(now: plan)
    guard changed.isEmpty else {
      throw staleFailure(
        [keyMismatchError(now: key)].compactMap(\.self) + changed.map(\.diagnostic))
    }
  }
}
