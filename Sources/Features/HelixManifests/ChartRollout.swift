import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// Waits for a HelmChart's install Job and for the workloads of its release.
///
/// k3s's helm-controller runs helm in the Job `helm-install-NAME`, and recreates the Job when the chart's content
/// changes. The wait ignores a Job that is older than the change. It has to compare times, because the chart's status
/// has no `observedGeneration`, and the inputs of the Job's `configHash` differ between controller versions.
/// Source: k3s-io/helm-controller pkg/controllers/chart/chart.go; `jobPatcher` and `hashObjects` in v0.15.4,
/// `reconcileJob` and `hashObjects` in v0.17.7.
///
/// From v0.17.0, a complete Job does not prove that helm succeeded. A failed upgrade adds a revision, so the restarted
/// container finds another revision than it expects, and exits with 0 (k3s-io/klipper-helm v0.9.15 `entry`,
/// `check_revision`). Only v0.17.4 and later replace such a Job. The wait therefore also reads the release's status.
package enum ChartRollout {
  /// The spec fields that determine what helm installs.
  ///
  /// Each field is part of the Job's pod template or of the Job's hash.
  private static let contentFields = [
    "chart", "chartContent", "repo", "version", "targetNamespace", "set", "values", "valuesContent",
    "valuesSecrets",
  ]

  /// Returns whether this change to a HelmChart makes helm-controller replace the install Job.
  static func replacesJob(of manifest: ManifestObject, from live: Mapping, to after: Mapping)
    -> Bool
  {
    guard HelmChartSpec.isHelmChart(manifest) else { return false }
    return contentFields.contains { value(of: $0, in: live) != value(of: $0, in: after) }
  }

  /// Returns a spec field as JSON, or nil if the field is empty.
  ///
  /// helm-controller treats empty fields as absent.
  private static func value(of field: String, in chart: Mapping) -> String? {
    guard let node = chart["spec"]?.mapping?[field] else { return nil }
    let json = JSONText.write(node)
    return ["null", #""""#, "{}", "[]"].contains(json) ? nil : json
  }

  /// Returns a rollout that waits for both the chart's Job and the chart's workloads.
  ///
  /// The Job alone is not enough, because helm runs without `--wait`.
  ///
  /// Restarts of the Job's pod are not a failure. The controller allows 1,000 restarts by default, so that a chart can
  /// wait for DNS or for the CRDs of another chart.
  static func rollout(of manifest: ManifestObject, replacesJob: Bool) -> ObjectRollout {
    var job = manifest
    (job.apiVersion, job.kind, job.name) = ("batch/v1", "Job", jobName(of: manifest))
    let namespace = manifest.namespace ?? "default"
    let target = targetNamespace(of: manifest)
    return ObjectRollout(
      check: .chart, subject: job,
      chartArguments: [namespace, manifest.name, target ?? "", replacesJob ? "replaced" : ""])
  }

  static func jobName(of chart: ManifestObject) -> String { "helm-install-\(chart.name)" }

  /// Returns the namespace of the release; nil for a readiness check, which has no spec and searches all namespaces.
  static func targetNamespace(of chart: ManifestObject) -> String? {
    guard let spec = chart.body["spec"]?.mapping else { return nil }
    let target: String = spec["targetNamespace"]?.text ?? ""
    return target.isEmpty ? chart.namespace ?? "default" : target
  }
}

// MARK: - Diagnosis

extension ChartRollout {
  /// Diagnoses why a chart is not ready.
  ///
  /// The script takes the same arguments as `helix_chart`.
  package static let diagnosis = TimeoutDiagnosis(
    name: "chart", script: script, knownErrors: knownErrors + PodDiagnosis.knownErrors)

  private static let script = renderScript(
    """
    \(ScriptLibrary.chartDiagnosis)
    helix_diagnose_chart "$@"
    """)

  private static let retry: Remedy =
    "read the error with helm history, correct the chart, and run \(.resume), which retries a failed"
    + " release and keeps its objects; for a pending release, or a chart that is not in the manifests,"
    + " run helm rollback first"

  private static let knownErrors = [
    TimeoutDiagnosis.KnownError(
      "has not been created for the current chart",
      cause: "k3s's helm-controller has not processed the chart",
      remedy: "check that disable-helm-controller is not set, that the chart is not annotated as"
        + " unmanaged, and that the clocks of the servers agree"),
    TimeoutDiagnosis.KnownError(
      "is still suspended",
      cause: "k3s's helm-controller has not resumed the chart's Job",
      remedy: "delete the Job, which helm-controller then creates again"),
    TimeoutDiagnosis.KnownError(
      "completed without deploying the release",
      cause: "the last Helm operation on the release did not succeed", remedy: retry),
    TimeoutDiagnosis.KnownError(
      "waiting for operator intervention",
      cause: "the Helm release has failed, and failurePolicy: abort prevents another attempt",
      remedy: retry, fatal: true),
    TimeoutDiagnosis.KnownError(
      "values don't meet the specifications", cause: "Helm rejected the chart's values",
      remedy: "correct the values listed in the error", fatal: true),
    TimeoutDiagnosis.KnownError(
      "helm: Error: ", cause: "Helm cannot install the chart",
      remedy: "fix the error that Helm reported, then run \(.resume)"),
  ]
}
