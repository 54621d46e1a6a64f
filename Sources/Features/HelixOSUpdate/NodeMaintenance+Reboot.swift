import HelixCluster
import HelixModel

/// The reasons why k3s may not start after a reboot.
extension NodeMaintenance {
  func unsafeStartDeferral(_ state: K3sHostState) -> Diagnostic? {
    let unit = state.unit(node.role)
    guard unit.isActive, state.hasUnverifiedFiles || !unit.isEnabled else { return nil }
    return Diagnostic(
      "k3s on \(node.host) may not start after a reboot",
      reason: unit.isEnabled
        ? "a change by an interrupted run has not passed its health check"
        : "\(unit.name) is not enabled",
      remedy: Self.applyClusterRemedy, at: node.place)
  }

  func untestedFilesDeferral(_ paths: [String]) -> Diagnostic {
    Diagnostic(
      "k3s on \(node.host) may not start after a reboot",
      reason: "\(shortList(paths)) changed after k3s started",
      remedy: "review the change, then restart k3s while the pods keep running:"
        + " \(.restart(node.host))", at: node.place)
  }

  func changedFileWarnings(_ state: K3sHostState) -> [Diagnostic] {
    guard !state.filesChangedSinceStart.isEmpty else { return [] }
    return [
      Diagnostic(
        "the reboot of \(node.host) activates files that were modified after k3s started",
        reason: "k3s has not run with the current \(shortList(state.filesChangedSinceStart))",
        remedy: "to test them while the pods keep running: \(.restart(node.host))",
        at: node.place, severity: .warning)
    ]
  }
}
