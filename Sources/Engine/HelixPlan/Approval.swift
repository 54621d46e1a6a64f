import HelixModel

/// How a plan is approved, which decides whether the changes that need confirmation are deferred.
package enum Approval: Sendable {
  /// A person reads the plan, in a terminal or as a saved plan.
  case reviewed
  case unattended
  /// No person reads the plan, but the command itself is consent to its losses.
  case unattendedWithDataLoss
}

extension Approval {
  /// Returns the outcome with a confirmation reason if it loses data without consent.
  func requiringConsent(for outcome: ComparisonOutcome) -> ComparisonOutcome {
    guard self == .unattended, case .change(var change) = outcome, !change.losses.isEmpty,
      !change.isLossRequested
    else { return outcome }
    change.confirmationReason = Diagnostic(
      "the change \(change.losses.summary)",
      reason: "--auto-approve alone is no consent to a loss of data",
      remedy: "back up the data; then approve the plan in a terminal, or run: \(.allowDataLoss)",
      severity: .warning)
    change.confirmationReason?.kind = MissingConsent()
    return .change(change)
  }
}

/// The kind of the reason for which `Approval` defers a change.
private struct MissingConsent: DiagnosticKind {}

extension Plan {
  /// The data that the pending changes destroy.
  package var losses: [DataLoss] { pendingChanges.flatMap { $0.losses ?? [] }.uniqued() }

  /// The data that changes would destroy if they were not deferred for lack of consent.
  package var lossesWithoutConsent: [DataLoss] {
    changes.flatMap { (change: Change) -> [DataLoss] in
      guard case .deferred(let why) = change.status, why.kind is MissingConsent else { return [] }
      return change.losses ?? []
    }.uniqued()
  }
}
