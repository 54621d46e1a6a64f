package import HelixModel

extension ScriptLibrary {
  /// Defines `helix_blocking_budgets` and `helix_report_blocking_budgets`.
  package static let disruptionBudgets = ScriptLibrary(
    .disruptionBudgets(liftedBudget: DisruptionBudgets.longhornSelectorText))
  /// Defines `helix_list_volumes`, whose output `ClusterVolumes` parses.
  package static let volumeList = ScriptLibrary(
    .volumeList(volumeTemplate: ClusterVolumes.template))
}
