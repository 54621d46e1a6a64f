import HelixKubernetes
import HelixModel

/// The shell functions that facts and steps of manifests share; each file documents its functions.
///
/// A script that includes one also includes `kubectl`.
extension ScriptLibrary {
  /// A replacement for `kubectl` whose errors contain no values of a Secret.
  static let secretKubectl: ScriptLibrary = ScriptLibrary(
    "kubectl.sh", PackageResources.secret_kubectl_sh, using: [.kubectl])
  static let serverSideApply = ScriptLibrary(
    "server-side-apply.sh", PackageResources.server_side_apply_sh,
    ["helix_manual_managers": LiveObject.manualManagers.joined(separator: "|")])
  static let objectOwnership = ScriptLibrary(
    "object-ownership.sh", PackageResources.object_ownership_sh)
  static let phaseRecord = ScriptLibrary("phase-record.sh", PackageResources.phase_record_sh)
  static let rolloutState = ScriptLibrary(
    "rollout-state.sh", PackageResources.rollout_state_sh,
    ["helix_state_path": ObjectRollout.stateJSONPath])
  static let chartState = ScriptLibrary("chart-state.sh", PackageResources.chart_state_sh)
  static let podDiagnosis = ScriptLibrary("pod-diagnosis.sh", PackageResources.pod_diagnosis_sh)
  static let chartDiagnosis = ScriptLibrary(
    "chart-diagnosis.sh", PackageResources.chart_diagnosis_sh)
}
