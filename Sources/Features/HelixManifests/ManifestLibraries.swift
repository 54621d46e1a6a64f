import HelixKubernetes
import HelixModel

/// The shell libraries shared by this module's facts and steps.
///
/// Each file documents its functions. A script that uses one of these libraries must also include the `kubectl`
/// library.
extension ScriptLibrary {
  /// A variant of the `kubectl` library that keeps Secret values out of error messages.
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
    ["helix_state_columns": ObjectRollout.appendedColumns.map { "|\($0.path)" }.joined()],
    using: [.workloadRollout])
  static let rolloutBatch = ScriptLibrary("rollout-batch.sh", PackageResources.rollout_batch_sh)
  static let chartState = ScriptLibrary(
    "chart-state.sh", PackageResources.chart_state_sh, using: [.apiTime, .helmReleases])
  static let helmReleases = ScriptLibrary("helm-releases.sh", PackageResources.helm_releases_sh)
  static let podDiagnosis = ScriptLibrary("pod-diagnosis.sh", PackageResources.pod_diagnosis_sh)
  static let chartDiagnosis = ScriptLibrary(
    "chart-diagnosis.sh", PackageResources.chart_diagnosis_sh)
}
