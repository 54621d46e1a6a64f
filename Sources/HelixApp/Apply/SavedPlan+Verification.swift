import HelixModel
import HelixPlan
import HelixSecrets

/// The checks that refuse a saved plan unless it can be applied exactly as planned.
extension SavedPlan {
  /// Detects differences that fact summaries do not show, such as a changed secret or a cloned host.
  func refuseDifferingChanges(
    now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let addresses = differingChanges(now: plan)
    guard addresses.isEmpty else {
      if let why = keyMismatch(now: key) { throw Failure(.refused, why) }
      throw Failure(
        .refused,
        addresses.map { address in
          Diagnostic(
            "\(address) would now change differently than planned",
            reason: "something that the plan is based on has changed since",
            remedy: "plan again, review the new plan, and apply it", at: .resource(address))
        })
    }
  }

  func refuseChangedSources(now: [String: String]) throws {
    let changed = changedSources(now: now)
    guard changed.isEmpty else {
      throw Failure(
        .refused,
        changed.map { path in
          Diagnostic(
            "\(path) has changed since the plan was made",
            reason: "the plan is based on its earlier content",
            remedy: "plan again, review the new plan, and apply it")
        })
    }
  }

  func refuseApplied(now plan: Plan) throws {
    let left = Set(
      plan.changes.filter { $0.action != .none || $0.status != .planned }.map(\.address))
    let wanted = self.plan.pending.map(\.address)
    guard !wanted.isEmpty, left.isDisjoint(with: wanted) else { return }
    throw Failure(
      .refused,
      Diagnostic(
        "this plan has been applied already", reason: "nothing of it is left to do",
        remedy: "see when: helix-infra history"))
  }

  func refuseChangedFacts(
    now plan: Plan, key: KeyedFingerprinter
  ) throws {
    let changed = changedFacts(now: plan)
    guard changed.isEmpty else {
      throw Failure(
        .refused, [keyMismatch(now: key)].compactMap(\.self) + changed.map(\.diagnostic))
    }
  }
}
