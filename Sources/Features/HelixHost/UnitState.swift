import HelixModel
import HelixPlan

/// The state of a unit, as reported by systemd.
///
/// See `is-enabled` in systemctl(1) for the unit file states.
struct UnitState: Sendable {
  /// The canonical name, which is needed because systemctl cannot enable a unit by an alias.
  var id: String
  var loadState: String
  var activeState: String
  var unitFileState: String
  /// Whether the unit is not enabled but has no links for `systemctl enable` to create.
  var hasNothingToEnable: Bool
  /// Whether the unit's state is `indirect` and it has links for `systemctl disable` to remove.
  var hasIndirectLinks: Bool
  /// Whether the unit has `Type=oneshot` and `RemainAfterExit=no`.
  var isOneshot: Bool
  /// Whether this is a oneshot unit that a task has run successfully since the last boot.
  var hasCompleted: Bool
  /// Whether the task sets `daemon_reload` and systemd has not yet loaded the unit's changed files.
  var isOutdated: Bool

  var isMissing: Bool { loadState == "not-found" }
  /// Whether the unit is masked persistently.
  var isMasked: Bool { unitFileState == "masked" || loadState == "masked" && !isMaskedUntilReboot }
  var isMaskedUntilReboot: Bool { unitFileState == "masked-runtime" }
  var isActive: Bool { ["active", "activating", "reloading", "refreshing"].contains(activeState) }
  /// Whether the unit is enabled persistently; `enabled-runtime` does not survive a reboot.
  var isEnabled: Bool { ["enabled", "alias"].contains(unitFileState) }
  /// Whether `systemctl enable` has an effect.
  var canBeEnabled: Bool {
    !hasNothingToEnable && !["static", "generated", "transient"].contains(unitFileState)
  }

  var summary: String {
    let words = [
      "\(id) \(loadState)", isActive ? "running" : "stopped", unitFileState,
      isOneshot ? "runs once" : "",
      hasCompleted ? "completed" : "", isOutdated ? "outdated" : "",
    ]
    return words.filter { !$0.isEmpty }.joined(separator: ", ")
  }
}

extension UnitState {
  /// Returns the file that records the last completed run of a oneshot unit.
  static func oneshotMarkerPath(of unit: String) -> String { "/run/helix-infra-oneshots/\(unit)" }

  static func fact(of unit: String, checksDefinition: Bool) -> Fact<UnitState> {
    Fact(
      "unit:\(unit)",
      command: .serviceFact(name: unit, stamp: oneshotMarkerPath(of: unit)),
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard let load = lines["LoadState"] else {
          throw Diagnostic(
            "cannot query systemd", reason: "systemctl show exited with status \(answer.status)",
            remedy: "limit the task to hosts that run systemd")
        }
        let active = lines["ActiveState"] ?? ""
        let runsOnce = lines["Type"] == "oneshot" && lines["RemainAfterExit"] == "no"
        // Use the last UnitFileState line, because the query prints a second, overriding line for an init script.
        return UnitState(
          id: lines["Id"] ?? unit, loadState: load, activeState: active,
          unitFileState: lines.all("UnitFileState").last ?? "",
          hasNothingToEnable: lines.has("nothing-to-enable"),
          hasIndirectLinks: lines.has("indirect-links"), isOneshot: runsOnce,
          hasCompleted: runsOnce && active == "inactive" && lines.has("completed"),
          isOutdated: checksDefinition && lines["NeedDaemonReload"] == "yes")
      }, summary: \.summary)
  }
}
