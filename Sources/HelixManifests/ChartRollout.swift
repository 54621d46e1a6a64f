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
    guard HelmChartSpec.describes(manifest) else { return false }
    return content.contains { value(of: $0, in: live) != value(of: $0, in: after) }
  }

  /// The controller treats an empty field as an absent one.
  private static func value(of field: String, in chart: Mapping) -> String? {
    guard let node = chart["spec"]?.mapping?[field] else { return nil }
    let json = JSONText.write(node)
    return ["null", #""""#, "{}", "[]"].contains(json) ? nil : json
  }

  /// A chart is ready when its Job is complete and its workloads are rolled out: helm runs without `--wait`.
  ///
  /// Restarts of the Job's pod are not a failure. The controller allows 1,000 of them by default, so that a
  /// chart can wait for DNS or for the CRDs of another chart.
  static func rollout(of manifest: ManifestObject, replacesJob: Bool) -> ObjectRollout {
    var job = manifest
    (job.apiVersion, job.kind, job.name) = ("batch/v1", "Job", "helm-install-\(manifest.name)")
    let namespace = manifest.namespace ?? "default"
    // A ready check has only the chart's name, so its workloads can be in any namespace.
    let target = manifest.body["spec"]?.mapping.map { $0["targetNamespace"]?.text ?? namespace }
    let arguments = [namespace, manifest.name, target ?? "", replacesJob ? "replaced" : ""]
    var rollout = ObjectRollout(
      end: "is installed and ready", subject: job,
      isSo: #"[ "$complete" = True ] && [ -z "$behind" ]"#, hasFailed: #"[ "$failed" = True ]"#,
      wasLeft: #"[ "$complete" != True ]"#,
      story: "the Job \(job.name): ${reason:-${complete:+complete}}"
        + #"$([ -n "$reason$complete" ] || echo not complete)${message:+: $message}"#
        + "${behind:+; not ready: $behind}",
      canRecover: true)
    rollout.inquiry = "\(shell)\nhelix_chart \(arguments.map(shellQuoted).joined(separator: " "))"
    rollout.diagnosis = (diagnosis, arguments)
    return rollout
  }

  /// Seconds by which the clocks of two API servers may differ.
  private static let clockSkew = 2

  /// POSIX sh that defines `helix_chart NAMESPACE NAME TARGET-NAMESPACE [replaced]`.
  ///
  /// It follows `ObjectRollout.split` of the Job. For a Job of earlier content it sets `outdated` and clears
  /// the result; for a complete Job it sets `behind` to the workloads that are not rolled out.
  private static let shell = """
    helix_seconds() { [ -n "$1" ] && date -u -d "$(echo "$1" | tr T ' ' | tr -d Z)" +%s; }
    helix_chart() {
      outdated=$deleted behind=
      if [ -n "$4" ] && [ -n "$helix_object" ]; then
        helix_changed=$(helix_seconds "$(helix_kubectl -n "$1" get helmcharts.helm.cattle.io "$2" \\
          --show-managed-fields -o jsonpath=\(shellQuoted(changes)) | sort | tail -n 1)") || exit 1
        [ "$(helix_seconds "$created")" -ge "$((helix_changed - \(clockSkew)))" ] || outdated=yes
      fi
      [ -z "$outdated" ] || complete= failed= message= reason='not replaced yet'
      [ "$complete" = True ] || return 0
      helix_place=${3:+--namespace=$3}
      helix_workloads=$(helix_kubectl get deployments,daemonsets,statefulsets "${helix_place:--A}" \\
        -o jsonpath=\(shellQuoted(workloads))) || exit 1
      behind=$(printf '%s\\n' "$helix_workloads" | awk -F '|' -v release="$2" '
        $1 == release && ($3 != $4 || $5 + 0 < $6 + 0 || $7 + 0 < $6 + 0) { print $2 }' |
        head -n 5 | tr '\\n' ' ')
    }
    """

  /// When helix-infra last changed the object.
  private static let changes =
    #"{range .metadata.managedFields[?(@.manager=="\#(LiveObject.manager)")]}{.time}{"\n"}{end}"#

  /// The release, the object, and the progress of its rollout.
  private static let workloads =
    #"{range .items[*]}{.metadata.annotations.meta\.helm\.sh/release-name}"#
    + "|{.kind}/{.metadata.namespace}/{.metadata.name}"
    + "|{.metadata.generation}|{.status.observedGeneration}"
    + "|{.status.updatedReplicas}{.status.updatedNumberScheduled}"
    + "|{.spec.replicas}{.status.desiredNumberScheduled}"
    + #"|{.status.readyReplicas}{.status.numberReady}{"\n"}{end}"#
}

// MARK: - Diagnosis

extension ChartRollout {
  /// Finds why a chart is not ready; its subject is the arguments of `helix_chart`.
  package static let diagnosis = TimeoutDiagnosis(
    name: "chart", script: script, knownErrors: knownErrors + PodDiagnosis.knownErrors)

  // The Job's log traces its commands with their `--set` values, so only the last error is printed
  // (k3s-io/klipper-helm `entry`). A container that has just restarted has the error in its previous log.
  private static let script = """
    \(ScriptLibrary.kubectl)
    \(PodDiagnosis.shell)
    \(shell)
    helix_job=helm-install-$2
    helix_states=$(helix_kubectl -n "$1" get jobs --field-selector "metadata.name=$helix_job" \\
      -o jsonpath=\(shellQuoted(ObjectRollout.states))) || exit 1
    \(ObjectRollout.split("$helix_states"))
    helix_chart "$@"
    if [ -z "$helix_object" ] || [ -n "$outdated" ]; then
      echo "the Job $helix_job \(noJob)"
    elif [ "$complete" = True ]; then
      for helix_workload in $behind; do
        echo "$helix_workload is not rolled out"
        helix_workload=${helix_workload#*/}
        helix_pods "${helix_workload%/*}" "${helix_workload#*/}"
      done
    else
      echo "the Job $helix_job is not complete; its log: kubectl -n $1 logs job/$helix_job"
      helix_pods "$1" "$helix_job"
      for helix_previous in true false; do
        helix_kubectl -n "$1" logs "job/$helix_job" --tail=50 --previous=$helix_previous \\
          --pod-running-timeout=1s 2>/dev/null
      done | awk '
        /^[+]/ { more = 0 }
        /^(Error: |Release status is )/ { error = ""; more = 5 }
        more-- > 0 && NF { error = error " " $0 }
        END { if (error != "") print "\(helmPrefix)" error }'
    fi
    """

  private static let noJob = "has not been created for the current chart"
  private static let helmPrefix = "helm:"

  private static let knownErrors = [
    TimeoutDiagnosis.KnownError(
      noJob, cause: "k3s's helm-controller has not processed the chart",
      remedy: "check that disable-helm-controller is not set, that the chart is not annotated as"
        + " unmanaged, and that the clocks of the servers agree"),
    TimeoutDiagnosis.KnownError(
      "waiting for operator intervention",
      cause: "the helm release has failed, and failurePolicy: abort prevents another attempt",
      remedy:
        "read the error with helm history, correct the chart, and run helm rollback or helm upgrade",
      fatal: true),
    TimeoutDiagnosis.KnownError(
      "values don't meet the specifications", cause: "helm rejects the chart's values",
      remedy: "correct the values that the error names", fatal: true),
    TimeoutDiagnosis.KnownError(
      "\(helmPrefix) Error: ", cause: "helm cannot install the chart",
      remedy: "correct what helm's error names, then run apply again"),
  ]
}
