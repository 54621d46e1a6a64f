import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// Follows the Job with which k3s's helm-controller installs a HelmChart, and the workloads of the release.
///
/// The controller runs helm in the Job `helm-install-NAME`. When the chart's content changes, it deletes
/// that Job and creates a new one. Nothing names the generation of the chart that a Job belongs to: the
/// chart's status has no `observedGeneration`, and the Job's `configHash` covers different inputs in each
/// version of the controller. So a Job counts only if it is not older than the change.
/// Source: k3s-io/helm-controller pkg/controllers/chart/chart.go; `jobPatcher` and `hashObjects` in v0.15.4,
/// `reconcileJob` and `hashObjects` in v0.17.7.
package enum ChartRollout {
  /// The fields that decide what helm installs; each is part of the Job's pod template or of its hash.
  private static let content = [
    "chart", "chartContent", "repo", "version", "targetNamespace", "set", "values", "valuesContent",
    "valuesSecrets",
  ]

  /// Whether the object is a HelmChart whose Job the controller replaces after this change.
  static func replacesJob(of manifest: ManifestObject, from live: Mapping, to after: Mapping)
    -> Bool
  {
    guard HelmChartSpec.isHelmChart(manifest) else { return false }
    return content.contains { value(of: $0, in: live) != value(of: $0, in: after) }
  }

  /// Returns a field as JSON; nil if it is empty, which the controller treats as absent.
  private static func value(of field: String, in chart: Mapping) -> String? {
    guard let node = chart["spec"]?.mapping?[field] else { return nil }
    let json = JSONText.write(node)
    return ["null", #""""#, "{}", "[]"].contains(json) ? nil : json
  }

  /// Returns the rollout of a chart's Job and of its workloads, because helm runs without `--wait`.
  ///
  /// Restarts of the Job's pod are not a failure. The controller allows 1,000 of them by default, so that a chart can
  /// wait for DNS or for the CRDs of another chart.
  static func rollout(of manifest: ManifestObject, replacesJob: Bool) -> ObjectRollout {
    var job = manifest
    (job.apiVersion, job.kind, job.name) = ("batch/v1", "Job", "helm-install-\(manifest.name)")
    let namespace = manifest.namespace ?? "default"
    // A ready check has only the chart's name, so its workloads can be in any namespace.
    let target = manifest.body["spec"]?.mapping.map { $0["targetNamespace"]?.text ?? namespace }
    return ObjectRollout(
      check: .chart, subject: job,
      chartArguments: [namespace, manifest.name, target ?? "", replacesJob ? "replaced" : ""])
  }
}

// MARK: - Diagnosis

extension ChartRollout {
  /// Finds why a chart is not ready; its subject is the arguments of `helix_chart`.
  package static let diagnosis = TimeoutDiagnosis(
    name: "chart", script: script, knownErrors: knownErrors + PodDiagnosis.knownErrors)

  private static let script = """
    \(ScriptLibrary.kubectl)
    \(ScriptLibrary.rolloutState)
    \(ScriptLibrary.chartState)
    \(ScriptLibrary.podDiagnosis)
    \(ScriptLibrary.chartDiagnosis)
    helix_diagnose_chart "$@"
    """

  private static let knownErrors = [
    TimeoutDiagnosis.KnownError(
      "has not been created for the current chart",
      cause: "k3s's helm-controller has not processed the chart",
      remedy: "check that disable-helm-controller is not set, that the chart is not annotated as"
        + " unmanaged, and that the clocks of the servers agree"),
    TimeoutDiagnosis.KnownError(
      "waiting for operator intervention",
      cause: "the Helm release has failed, and failurePolicy: abort prevents another attempt",
      remedy:
        "read the error with helm history, correct the chart, and run helm rollback or helm upgrade",
      fatal: true),
    TimeoutDiagnosis.KnownError(
      "values don't meet the specifications", cause: "Helm rejected the chart's values",
      remedy: "correct the values listed in the error", fatal: true),
    TimeoutDiagnosis.KnownError(
      "helm: Error: ", cause: "Helm cannot install the chart",
      remedy: "fix the error that Helm reported, then run apply again"),
  ]
}
