package import HelixModel

extension ScriptLibrary {
  /// Defines `helix_kubectl`, `helix_kubectl_within` and `helix_served`.
  package static let kubectl = ScriptLibrary(
    "kubectl.sh", PackageResources.kubectl_sh, using: [.withoutDebug])
  /// Defines `helix_without_debug`; `kubectl` includes it.
  package static let withoutDebug = ScriptLibrary(
    "without-debug.sh", PackageResources.without_debug_sh)
  package static let apiTime = ScriptLibrary("api-time.sh", PackageResources.api_time_sh)
  /// Pauses and resumes admission webhooks; needs `kubectl`.
  package static let webhooks = ScriptLibrary("webhooks.sh", PackageResources.webhooks_sh)
  /// Defines `helix_blocking_budgets` and `helix_report_blocking_budgets`.
  package static let disruptionBudgets = ScriptLibrary(
    "disruption-budgets.sh", PackageResources.disruption_budgets_sh,
    ["helix_lifted_budget": DisruptionBudgets.longhornSelectorText], using: [.kubectl])
  /// Defines `helix_list_volumes`, whose output `ClusterVolumes` parses.
  package static let volumeList = ScriptLibrary(
    "volume-list.sh", PackageResources.volume_list_sh,
    ["helix_volume_template": ClusterVolumes.template], using: [.kubectl])
}
