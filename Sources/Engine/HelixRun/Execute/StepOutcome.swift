package import HelixModel
package import HelixPlan

/// The outcome of a step.
package enum StepOutcome: Hashable, Sendable {
  case done
  case failed(Diagnostic)
  /// The step did not start because a dependency did not succeed; `blame` is the step that originally failed.
  case skipped(blame: StepID)
  /// The run was stopped while the step was running.
  case interrupted
  /// The run was stopped before the step started.
  case notStarted

  /// The name of the outcome in run records.
  package var name: String {
    switch self {
    case .done: "done"
    case .failed: "failed"
    case .skipped: "skipped"
    case .interrupted: "interrupted"
    case .notStarted: "not-begun"
    }
  }

  /// Whether the step failed, and its script restored the host to its previous, healthy state.
  package var isRolledBack: Bool {
    guard case .failed(let why) = self else { return false }
    return why.evidence?.status == BackgroundScript.rolledBackStatus
  }

  /// Returns the deferral reason if the step exited with the deferral status; nil otherwise.
  func deferral(of step: Step) -> Diagnostic? {
    guard case .failed(let why) = self, why.evidence?.status == BackgroundScript.deferredStatus,
      step.mayDefer
    else { return nil }
    return why
  }
}

/// The outcome of a whole run.
package struct RunSummary: Hashable, Sendable {
  package struct StepResult: Hashable, Sendable {
    package let step: StepID
    package let title: String
    package let host: HostName?
    package let outcome: StepOutcome
  }

  /// The overall result of a run, which determines the exit code.
  package enum Verdict: String, Hashable, Sendable, Codable {
    case done
    /// At least one step failed, and none succeeded.
    case failed
    /// Some changes failed or were deferred, so the plan is only partly applied.
    case partlyDone = "partly-done"
    /// The run was stopped before all steps finished.
    case interrupted

    /// Derives the verdict from the outcomes of all steps.
    package init(of outcomes: [StepOutcome]) {
      if outcomes.contains(.interrupted) || outcomes.contains(.notStarted) {
        self = .interrupted
      } else if outcomes.contains(where: { if case .failed = $0 { true } else { false } }) {
        self = outcomes.contains(.done) ? .partlyDone : .failed
      } else {
        self = .done
      }
    }
  }

  /// The result of every step, in plan order.
  package let stepResults: [StepResult]
  package let seconds: Double
  /// The hosts whose changes were deferred, at plan time or at run time.
  package var deferredScopes: [DeferredScope] = []
  /// The `after` and `after-all` hooks that the next run must complete.
  var pendingHooks: [HookStep] = []
  /// The failed steps that deferred their change during the run.
  var deferredSteps: Set<StepID> = []
}

extension RunSummary {
  /// The number of steps by outcome name.
  package var counts: [String: Int] {
    Dictionary(stepResults.map { ($0.outcome.name, 1) }, uniquingKeysWith: +)
  }

  package var verdict: Verdict {
    let verdict = Verdict(of: stepResults.map(\.outcome))
    if verdict == .failed, hasOnlyDeferrals { return .partlyDone }
    return verdict == .done && !deferredScopes.isEmpty ? .partlyDone : verdict
  }

  /// Whether steps were deferred during the run, and none failed for another reason.
  package var hasOnlyDeferrals: Bool {
    !deferredSteps.isEmpty && failures.count == deferredSteps.count
  }

  /// Records the steps deferred at run time.
  ///
  /// The hosts of those steps and of their skipped dependents are added to `deferredScopes`.
  mutating func addDeferrals(in outcomes: [(step: Step, outcome: StepOutcome)]) {
    var found: [DeferredScope] = []
    for (step, outcome) in outcomes {
      guard let why = outcome.deferral(of: step) else { continue }
      deferredSteps.insert(step.id)
      found.append(DeferredScope(host: step.id.address.scope.name, reason: why.summary))
    }
    for (step, outcome) in outcomes {
      guard case .skipped(let blame) = outcome, deferredSteps.contains(blame) else { continue }
      found.append(DeferredScope(host: step.id.address.scope.name))
    }
    var hosts = Set(deferredScopes.map(\.host))
    for entry in found where hosts.insert(entry.host).inserted { deferredScopes.append(entry) }
  }

  /// The hosts on which a change was rolled back.
  package var rolledBackHosts: [HostName] {
    Set(stepResults.filter(\.outcome.isRolledBack).compactMap(\.host)).sorted()
  }

  /// The failed steps, in plan order.
  package var failures: [(step: StepID, diagnostic: Diagnostic)] {
    stepResults.compactMap { end in
      guard case .failed(let diagnostic) = end.outcome else { return nil }
      return (end.step, diagnostic)
    }
  }
}
