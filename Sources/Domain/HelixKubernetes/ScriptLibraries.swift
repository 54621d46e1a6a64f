package import HelixModel

extension ScriptLibrary {
  /// Defines `helix_blocking_budgets` and `helix_report_blocking_budgets`.
  package static let disruptionBudgets = ScriptLibrary(
    .disruptionBudgets, ["helix_lifted_budget": DisruptionBudgets.longhornSelectorText])
  /// Defines `helix_list_volumes`, whose output `ClusterVolumes` parses.
  package static let volumeList = ScriptLibrary(
    .volumeList, ["helix_volume_template": ClusterVolumes.template])
}
