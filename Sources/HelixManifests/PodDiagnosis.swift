import HelixKubernetes
import HelixModel
package import HelixPlan

/// Finds why the pods of an object do not become ready, from events and container states.
///
/// Its subject is the object's namespace and name.
package enum PodDiagnosis {
  static let name = "pods"

  package static let diagnosis = TimeoutDiagnosis(
    name: name, script: "\(ScriptLibrary.kubectl)\n\(shell)\nhelix_pods \"$1\" \"$2\"",
    knownErrors: knownErrors)

  /// POSIX sh that defines `helix_pods NAMESPACE NAME`, which prints the evidence.
  ///
  /// The last line with a known error wins, so events come first: they outlive their cause. The suffixes of
  /// generated names are numbers, or letters without vowels (apimachinery pkg/util/rand). Of lines that
  /// differ only in a pod's name, UID or address, the last one is printed.
  static let shell = """
    helix_own() {
      awk -F '\\t' -v name="$1" '
        index($1, name) == 1 && substr($1, length(name) + 1) ~ /^(-[0-9bcdfghjklmnpqrstvwxz]+)?(-[0-9bcdfghjklmnpqrstvwxz]+)?$/'
    }
    helix_pods() {
      {
        helix_kubectl -n "$1" get events --sort-by=.metadata.creationTimestamp -o jsonpath=\(shellQuoted(events)) |
          helix_own "$2" | awk -F '\\t' '$2 == "Warning" { print $1 ": " $3 }'
        helix_kubectl -n "$1" get pods -o jsonpath=\(shellQuoted(containers)) |
          helix_own "$2" | awk -F '\\t' '
            { gsub(/Completed/, "", $3) }
            $2 ~ /[^ ]/ { sub(/^ +/, "", $2); sub(/ +$/, "", $2); print $1 ": " $2 }
            $3 ~ /[^ ]/ { sub(/^ +/, "", $3); sub(/ +$/, "", $3); print $1 ": container terminated: " $3 }'
      } | awk -v name="$2" '
        {
          text = substr($0, index($0, ": "))
          sub(/[(]combined from similar events[)]: /, "", text)
          gsub(name "-[0-9a-z-]+|[(][0-9a-f-]+[)]|[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+", "", text)
          line[NR] = $0; key[NR] = text; last[text] = NR
        }
        END { for (n = 1; n <= NR; n++) if (last[key[n]] == n) print line[n] }' | tail -n 20
    }
    """

  private static let events =
    #"{range .items[*]}{.involvedObject.name}{"\t"}{.type}{"\t"}{.reason}: {.message}{"\n"}{end}"#
  private static let containers =
    #"{range .items[*]}{.metadata.name}{"\t"}\#(reasons("waiting")){"\t"}\#(reasons("terminated"))"#
    + #"{"\n"}{end}"#

  private static func reasons(_ state: String) -> String {
    ["initContainerStatuses", "containerStatuses"]
      .map { "{.status.\($0)[*].state.\(state).reason}" }.joined(separator: " ")
  }

  /// What the kubelet and containerd report for an image that cannot be pulled.
  package static let images = ["ImagePullBackOff", "ErrImagePull", "ailed to pull image"]

  // Reasons and messages: kubernetes/kubernetes pkg/kubelet/events/event.go, pkg/controller/controller_utils.go.
  static let knownErrors: [TimeoutDiagnosis.KnownError] = Array(
    [
      errors(
        images, cause: "an image cannot be pulled",
        remedy:
          "check the image's name, and that nodes can reach the registry and have access to it"),
      errors(
        ["OOMKilled"], cause: "a container ran out of memory",
        remedy: "raise its memory limit, or free memory on its node"),
      errors(
        ["CrashLoopBackOff", "Back-off restarting", "container terminated:"],
        cause: "a container keeps exiting", remedy: "read the pod's log with kubectl logs"),
      errors(
        ["Unhealthy:"], cause: "a container fails its probe",
        remedy: "check the probe's port, path and delay, and read the pod's log with kubectl logs"),
      errors(
        ["CreateContainerConfigError"],
        cause: "a ConfigMap or Secret that a container needs is missing",
        remedy: "create the missing object or key; kubectl describe pod names it"),
      errors(
        ["FailedCreatePodSandBox"], cause: "the node cannot create the pod's sandbox",
        remedy: "check the network plugin and the container runtime on that node"),
      errors(
        ["FailedCreate:"], cause: "the API server rejects the pods",
        remedy: "correct the pod template, or the policy, quota or account that the event names"),
      errors(
        ["FailedScheduling"], cause: "no node can take a pod",
        remedy:
          "add the capacity that the event names, or change the pod's requests, selectors or tolerations"
      ),
      errors(
        ["FailedMount", "FailedAttachVolume"], cause: "a volume cannot be mounted",
        remedy: "check the volume, claim, ConfigMap or Secret that the event names"),
    ].joined())

  private static func errors(
    _ patterns: [String], cause: String, remedy: String
  ) -> [TimeoutDiagnosis.KnownError] {
    patterns.map { TimeoutDiagnosis.KnownError($0, cause: cause, remedy: remedy) }
  }
}
