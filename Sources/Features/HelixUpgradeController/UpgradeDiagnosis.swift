import HelixKubernetes
import HelixManifests
import HelixModel
package import HelixPlan

/// Diagnoses why a node has not been upgraded, using Jobs, pods and events.
///
/// The script's arguments are an UpgradePlan and an optional node. Jobs of other plans and nodes are ignored, because
/// they can fail for unrelated reasons.
package enum UpgradeDiagnosis {
  static let name = "upgrade"

  package static let diagnosis = TimeoutDiagnosis(
    name: name, script: script, knownErrors: knownErrors)

  /// Returns the known error that matches a line of a pod's output.
  static func knownError(in line: String?) -> TimeoutDiagnosis.KnownError? {
    line.flatMap { line in knownErrors.first { line.contains($0.pattern) } }
  }

  private static let script = renderScript(
    .diagnoseUpgrade(
      lifted: DisruptionBudgets.longhornSelectorText,
      notRestarted: UnrestartedNode.knownError.pattern))

  // Sources: k3s-upgrade's scripts/upgrade.sh, kubectl drain, and the controller's pkg/upgrade/controller.go. The
  // "DeadlineExceeded" pattern has the prefix "failed: " so that it matches only failed Jobs. The kubelet reports the
  // same word when the container runtime is temporarily slow.
  private static let knownErrors: [TimeoutDiagnosis.KnownError] =
    PodDiagnosis.imagePullErrors.map {
      TimeoutDiagnosis.KnownError(
        $0, cause: "an image cannot be pulled",
        remedy:
          "check that the nodes can reach the registry, or set"
          + " upgrade.controller.registry in cluster.yaml"
      )
    } + [
      UnrestartedNode.knownError,
      TimeoutDiagnosis.KnownError(
        "is more recent than", cause: "the target k3s version was built before the running version",
        remedy:
          "choose a version built in the same month or later, such as the latest patch of the"
          + " target minor version",
        fatal: true),
      TimeoutDiagnosis.KnownError(
        "is higher than", cause: "the node already runs a newer k3s version",
        remedy: "set k3s.version in cluster.yaml to that version or a newer one", fatal: true),
      TimeoutDiagnosis.KnownError(
        "No K3s pids found", cause: "the node has no \"k3s server\" or \"k3s agent\" process",
        remedy: "set upgrade.strategy: ssh in cluster.yaml to upgrade over SSH", fatal: true),
      TimeoutDiagnosis.KnownError(
        "Found multiple K3s pids", cause: "several k3s processes are running on the node",
        remedy: "stop the processes that do not belong to this cluster", fatal: true),
      TimeoutDiagnosis.KnownError(
        "failed: DeadlineExceeded", cause: "the upgrade Job exceeded its deadline",
        remedy:
          "raise deadline in upgrade.plans, then run \(.resume); to find the delay:"
          + " \(.upgradeStatus)",
        fatal: true),
      TimeoutDiagnosis.KnownError(
        "failed: BackoffLimitExceeded", cause: "the upgrade Job reached its backoff limit",
        remedy: "read the logs of the Job's pods, fix the error, then run \(.resume)", fatal: true),
      TimeoutDiagnosis.KnownError(
        "ImageInspectError", cause: "an image cannot be read on the node",
        remedy: "remove the image from the node with crictl rmi, then run \(.resume)"),
      TimeoutDiagnosis.KnownError(
        "Cannot evict pod as it would violate",
        cause: "a PodDisruptionBudget prevents the eviction of a pod",
        remedy: "add replicas to the protected workload, or relax the budget"),
      TimeoutDiagnosis.KnownError(
        "terminating: global timeout reached",
        cause: "a pod did not terminate before the drain timed out",
        remedy: "check why the reported pod does not terminate, or raise drain.timeout"),
      TimeoutDiagnosis.KnownError(
        "allows no disruption", cause: "a PodDisruptionBudget prevents the eviction of pods",
        remedy: "add replicas to the protected workload, or relax the budget"),
      TimeoutDiagnosis.KnownError(
        "untolerated taint",
        cause: "a taint prevents the Job's pod from being scheduled on the node",
        remedy: "add a toleration for the taint in upgrade.plans"),
      TimeoutDiagnosis.KnownError(
        "Waiting for all control-plane nodes",
        cause: "the Job is waiting for all servers to be upgraded",
        remedy: "upgrade the servers first"),
      TimeoutDiagnosis.KnownError(
        "not within configured window", cause: "the UpgradePlan is outside its maintenance window",
        remedy: "wait for the window to open, or change window in upgrade.plans"),
      TimeoutDiagnosis.KnownError(
        "controller available: none", cause: "system-upgrade-controller is not running",
        remedy: "check the controller: \(.upgradeStatus)"),
      TimeoutDiagnosis.KnownError(
        "k3s is not running on this host", cause: "k3s stopped and did not restart",
        remedy: "find the cause: \(.status)"),
    ]
}
