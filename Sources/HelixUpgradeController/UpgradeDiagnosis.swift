import HelixKubernetes
import HelixManifests
import HelixModel
package import HelixPlan

/// Finds why a node is not upgraded, from Jobs, their pods and events.
///
/// Its subject is an UpgradePlan and, if the wait is for one node, that node. Jobs of other plans and nodes can fail
/// for unrelated reasons.
package enum UpgradeDiagnosis {
  static let name = "upgrade"

  package static let diagnosis = TimeoutDiagnosis(
    name: name, script: script, knownErrors: knownErrors)

  /// Returns the known error that matches a line of a pod's output.
  static func knownError(in line: String?) -> TimeoutDiagnosis.KnownError? {
    line.flatMap { line in knownErrors.first { line.contains($0.pattern) } }
  }

  private static let script = renderScript(
    PackageResources.diagnose_upgrade_sh, ["lifted": DisruptionBudgets.liftedInDrain],
    using: [.kubectl])

  // Sources: k3s-upgrade's scripts/upgrade.sh, kubectl drain, and the controller's pkg/upgrade/controller.go. The
  // kubelet also reports "DeadlineExceeded" for a temporarily slow container runtime, so the pattern matches only a
  // Job's failure.
  private static let knownErrors: [TimeoutDiagnosis.KnownError] =
    PodDiagnosis.images.map {
      TimeoutDiagnosis.KnownError(
        $0, cause: "an image cannot be pulled",
        remedy: "see that nodes reach the registry, or name one: upgrade.controller.registry")
    } + [
      TimeoutDiagnosis.KnownError(
        "is more recent than", cause: "the release was built before the one that runs",
        remedy:
          "choose one that was built in the same month or later: the last release of a minor is"
          + " newest", fatal: true),
      TimeoutDiagnosis.KnownError(
        "is higher than", cause: "the node runs a newer release already",
        remedy: "write k3s.version: that release or a newer one", fatal: true),
      TimeoutDiagnosis.KnownError(
        "No K3s pids found", cause: "k3s on the node was not started as k3s server or k3s agent",
        remedy: "upgrade it over SSH: upgrade.strategy: ssh", fatal: true),
      TimeoutDiagnosis.KnownError(
        "Found multiple K3s pids", cause: "several k3s run on the node",
        remedy: "stop those that do not belong to this cluster", fatal: true),
      TimeoutDiagnosis.KnownError(
        "failed: DeadlineExceeded", cause: "the job ran out of time",
        remedy: "see what took so long with helix-infra upgrade status; raise deadline in"
          + " upgrade.plans, and apply again", fatal: true),
      TimeoutDiagnosis.KnownError(
        "failed: BackoffLimitExceeded", cause: "the job has failed too often",
        remedy: "see what its pods said, fix it and apply again", fatal: true),
      TimeoutDiagnosis.KnownError(
        "ImageInspectError", cause: "an image cannot be read on the node",
        remedy: "remove it there: crictl rmi, and apply again"),
      TimeoutDiagnosis.KnownError(
        "Cannot evict pod as it would violate",
        cause: "a PodDisruptionBudget prevents the eviction of a pod",
        remedy: "run more replicas of what it protects, or relax the budget"),
      TimeoutDiagnosis.KnownError(
        "terminating: global timeout reached",
        cause: "a pod did not end before the drain's time was up",
        remedy: "see what holds the pod that the line names, or raise drain.timeout"),
      TimeoutDiagnosis.KnownError(
        "allows no disruption", cause: "a PodDisruptionBudget prevents the eviction of pods",
        remedy: "run more replicas of what it protects, or relax the budget"),
      TimeoutDiagnosis.KnownError(
        "untolerated taint", cause: "a taint keeps the job's pod off the node",
        remedy: "add a toleration for it in upgrade.plans"),
      TimeoutDiagnosis.KnownError(
        "Waiting for all control-plane nodes", cause: "the job waits until every server is done",
        remedy: "bring the servers to the release first"),
      TimeoutDiagnosis.KnownError(
        "not within configured window", cause: "the window of the UpgradePlan is not open",
        remedy: "wait for it, or change window in upgrade.plans"),
      TimeoutDiagnosis.KnownError(
        "controller available: none", cause: "the system-upgrade-controller does not run",
        remedy: "see why: kubectl -n system-upgrade describe pods"),
      TimeoutDiagnosis.KnownError(
        "k3s does not run here", cause: "k3s has stopped and did not come back",
        remedy: "see its journal: journalctl -u k3s"),
    ]
}
