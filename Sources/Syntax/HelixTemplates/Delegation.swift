package import HelixModel

/// Whether delegating the play to `ansible-playbook` avoids a problem.
package enum Delegation: DiagnosticKind {
  case never, always
  /// Delegating avoids the problem only if Ansible also runs the earlier plays, which may define a missing variable.
  case afterOthers
}

extension Diagnostic {
  package var delegation: Delegation { kind as? Delegation ?? .never }

  /// Returns a copy marked as avoidable by delegating the play to `ansible-playbook`.
  package func delegated(_ delegation: Delegation = .always) -> Diagnostic {
    var diagnostic = self
    diagnostic.kind = delegation == .never ? nil : delegation
    return diagnostic
  }
}

extension [Diagnostic] {
  /// Returns the first problem that can be resolved by delegating the play to `ansible-playbook`.
  ///
  /// Set `afterOthers` if an earlier play is delegated, because that play may define a missing variable.
  package func reasonForAnsible(afterOthers: Bool = false) -> Diagnostic? {
    first { $0.delegation == .always || $0.delegation == .afterOthers && afterOthers }
  }
}
