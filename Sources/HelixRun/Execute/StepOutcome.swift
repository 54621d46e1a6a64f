package import HelixModel
package import HelixPlan

/// The outcome of a step.
package enum StepOutcome: Hashable, Sendable {
  case done
  case failed(Diagnostic)
  /// Not begun, since a step it waits for did not succeed; the one where the trouble started.
  case skipped(blame: StepID)
  /// Ended before its time because the run was stopped.
  case interrupted
  /// The run was stopped before its turn came.
  case notBegun

  /// The word for the outcome in records.
  package var name: String {
    switch self {
    case .done: "done"
    case .failed: "failed"
    case .skipped: "skipped"
    case .interrupted: "interrupted"
    case .notBegun: "not-begun"
    }
  }

  /// Whether the step failed, and its script restored the host to its previous, healthy state.
  package var isRolledBack: Bool {
    guard case .failed(let why) = self else { return false }
    return why.evidence?.status == BackgroundScript.rolledBackStatus
  }

  /// Returns the reason if the step failed in order to defer its change.
  func deferral(of step: Step) -> Diagnostic? {
    guard case .failed(let why) = self, why.evidence?.status == BackgroundScript.deferredStatus,
      step.mayDefer
    else { return nil }
    return why
  }
}

/// The outcome of a whole run.
package struct RunSummary: Hashable, Sendable {
  package struct End: Hashable, Sendable {
    package let step: StepID
    package let title: String
    package let host: HostName?
    package let outcome: StepOutcome
  }

  /// How the run went as a whole; exit codes follow from it.
  package enum Verdict: String, Hashable, Sendable, Codable {
    case done
    /// Something failed, and nothing was done.
    case failed
    /// Something failed, and something was done.
    case partlyDone = "partly-done"
    /// Stopped before all steps had ended.
    case interrupted

    /// What the outcomes of all steps come to.
    package init(of outcomes: [StepOutcome]) {
      if outcomes.contains(.interrupted) || outcomes.contains(.notBegun) {
        self = .interrupted
      } else if outcomes.contains(where: { if case .failed = $0 { true } else { false } }) {
        self = outcomes.contains(.done) ? .partlyDone : .failed
      } else {
        self = .done
      }
    }
  }

  /// Every step, in the order of the plan.
  package let ends: [End]
  package let seconds: Double
  /// What the plan or a step has left for a later run.
  package var leftOut: [LeftOut] = []
  /// The after and after-all hooks that the next run has to complete.
  var pendingHooks: [HookStep] = []
  /// The failed steps that deferred their change during the run.
  var deferredSteps: Set<StepID> = []
}

extension RunSummary {
  /// How many steps ended in each way, by the outcome's word.
  package var counts: [String: Int] {
    Dictionary(ends.map { ($0.outcome.name, 1) }, uniquingKeysWith: +)
  }

  package var verdict: Verdict {
    let verdict = Verdict(of: ends.map(\.outcome))
    if verdict == .failed, hasOnlyDeferrals { return .partlyDone }
    return verdict == .done && !leftOut.isEmpty ? .partlyDone : verdict
  }

  /// Whether steps were deferred during the run, and none failed for another reason.
  package var hasOnlyDeferrals: Bool {
    !deferredSteps.isEmpty && failures.count == deferredSteps.count
  }

  /// Records the steps that deferred their change, and adds their hosts and those that depend on them to `leftOut`.
  mutating func addDeferrals(in outcomes: [(step: Step, outcome: StepOutcome)]) {
    var found: [LeftOut] = []
    for (step, outcome) in outcomes {
      guard let why = outcome.deferral(of: step) else { continue }
      deferredSteps.insert(step.id)
      found.append(LeftOut(host: step.id.address.scope.name, reason: why.summary))
    }
    for (step, outcome) in outcomes {
      guard case .skipped(let blame) = outcome, deferredSteps.contains(blame) else { continue }
      found.append(LeftOut(host: step.id.address.scope.name))
    }
    var hosts = Set(leftOut.map(\.host))
    for entry in found where hosts.insert(entry.host).inserted { leftOut.append(entry) }
  }

  /// The hosts that have taken a change back.
  package var rolledBackHosts: [HostName] {
    Set(ends.filter(\.outcome.isRolledBack).compactMap(\.host)).sorted()
  }

  /// What failed, in the order of the plan.
  package var failures: [(step: StepID, diagnostic: Diagnostic)] {
    ends.compactMap { end in
      guard case .failed(let diagnostic) = end.outcome else { return nil }
      return (end.step, diagnostic)
    }
  }
}
