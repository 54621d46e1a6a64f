import HelixModel
import HelixPlan

/// The state of a unit, according to systemd; systemctl(1) lists the unit file states under `is-enabled`.
struct UnitState: Sendable {
  /// The canonical name, which is needed because systemctl cannot enable a unit by an alias.
  var id: String
  var load: String
  var active: String
  var file: String
  /// Whether `systemctl enable` would create no link, although the unit is not reported as enabled.
  var hasNothingToEnable: Bool
  /// Whether the unit is indirect, and `systemctl disable` would remove a link.
  var hasIndirectLinks: Bool
  /// Whether it is a oneshot unit that does not remain active after it exits.
  var runsOnce: Bool
  /// Whether `runsOnce` is true, and a task has run the unit successfully since the host booted.
  var hasCompleted: Bool
  /// Whether systemd needs to reload the unit's files and the task sets `daemon_reload`.
  var isOutdated: Bool

  var isMissing: Bool { load == "not-found" }
  /// Whether the unit is masked persistently.
  var isMasked: Bool { file == "masked" || load == "masked" && !isMaskedUntilReboot }
  var isMaskedUntilReboot: Bool { file == "masked-runtime" }
  var isActive: Bool { ["active", "activating", "reloading", "refreshing"].contains(active) }
  /// Whether the unit is enabled persistently; `enabled-runtime` does not survive a reboot.
  var isEnabled: Bool { ["enabled", "alias"].contains(file) }
  /// Whether `systemctl enable` has an effect.
  var canBeEnabled: Bool {
    !hasNothingToEnable && !["static", "generated", "transient"].contains(file)
  }

  var summary: String {
    let words = [
      "\(id) \(load)", isActive ? "running" : "stopped", file, runsOnce ? "runs once" : "",
      hasCompleted ? "completed" : "", isOutdated ? "outdated" : "",
    ]
    return words.filter { !$0.isEmpty }.joined(separator: ", ")
  }
}

extension UnitState {
  /// Returns the file that records the last completed run of a oneshot unit.
  static func stampPath(of unit: String) -> String { "/run/helix-infra-oneshots/\(unit)" }

  static func fact(of unit: String, checksDefinition: Bool) -> Fact<UnitState> {
    Fact(
      "unit:\(unit)",
      command: renderScript(
        PackageResources.service_fact_sh, ["helix_name": unit, "helix_stamp": stampPath(of: unit)]),
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard let load = lines["LoadState"] else {
          throw Diagnostic(
            "cannot query systemd", reason: "systemctl show exited with status \(answer.status)",
            remedy: "limit the task to hosts that run systemd")
        }
        let active = lines["ActiveState"] ?? ""
        let runsOnce = lines["Type"] == "oneshot" && lines["RemainAfterExit"] == "no"
        // For an init script, the second UnitFileState replaces the first.
        return UnitState(
          id: lines["Id"] ?? unit, load: load, active: active,
          file: lines.all("UnitFileState").last ?? "",
          hasNothingToEnable: lines.has("nothing-to-enable"),
          hasIndirectLinks: lines.has("indirect-links"), runsOnce: runsOnce,
          hasCompleted: runsOnce && active == "inactive" && lines.has("completed"),
          isOutdated: checksDefinition && lines["NeedDaemonReload"] == "yes")
      }, summary: \.summary)
  }
}
