import HelixModel
import HelixPlan
import HelixSpec

/// Retries a Helm release whose newest revision has failed.
///
/// Under `failurePolicy: abort`, the Job does nothing while the newest revision has failed, and a failed first install
/// has no revision to roll back to. Without the records of the failed revisions, the Job upgrades the deployed
/// revision, or installs the chart again and adopts its objects (k3s-io/klipper-helm `entry`; helm
/// pkg/action/validate.go). An uninstall would delete the release's claims.
///
/// The records are deleted between two Jobs. The old Job would otherwise retry the old content, and a new Job expects
/// the revision that was the newest at its creation (k3s-io/helm-controller v0.17 pkg/controllers/chart/chart.go,
/// `EXPECTED_RELEASE_REVISION`).
enum FailedRelease {
  /// Makes a chart's update start by stopping the Job and deleting the failed revisions.
  static func addRetry(of chart: ManifestObject, to change: inout ResourceChange) {
    guard let target = ChartRollout.targetNamespace(of: chart) else { return }
    let script = renderScript(
      .clearFailedRelease(namespace: chart.namespace ?? "default", name: chart.name, target: target)
    )
    change.fields.append(
      FieldChange(
        "Helm release", before: "failed", after: "retried, without the records of failed revisions")
    )
    change.steps[0].instructions.insert(
      .run(titled: "delete the failed revisions of \(chart.title)", script), at: 0)
  }

  /// Deletes the Job that a retry has stopped, which helm-controller then creates again.
  ///
  /// Every resumed wait does this, because a run may be interrupted after it has stopped the Job.
  static func restartJob(of chart: ManifestObject) -> Instruction {
    .run(
      titled: "restart the Job of \(chart.title) if it is suspended",
      renderScript(
        .deleteSuspendedJob(
          namespace: chart.namespace ?? "default", name: ChartRollout.jobName(of: chart))))
  }
}
