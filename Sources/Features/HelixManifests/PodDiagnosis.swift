import HelixKubernetes
import HelixModel
package import HelixPlan

/// Diagnoses why an object's pods are not ready, using events and container states.
///
/// The script's arguments are the object's namespace and name.
package enum PodDiagnosis {
  package static let diagnosis = TimeoutDiagnosis(
    name: "pods",
    script:
      renderScript("\(ScriptLibrary.podDiagnosis)\nhelix_diagnose_pods \"$1\" \"$2\""),
    knownErrors: knownErrors)

  /// The messages of the kubelet and containerd for an image that cannot be pulled.
  package static let imagePullErrors = ["ImagePullBackOff", "ErrImagePull", "ailed to pull image"]

  // Reasons and messages: kubernetes/kubernetes pkg/kubelet/events/event.go, pkg/controller/controller_utils.go.
  static let knownErrors: [TimeoutDiagnosis.KnownError] = Array(
    [
      errors(
        imagePullErrors, cause: "an image cannot be pulled",
        remedy:
          "check the image name, and that the nodes can reach and authenticate to the registry"),
      errors(
        ["OOMKilled"], cause: "a container ran out of memory",
        remedy: "raise its memory limit, or free memory on its node"),
      errors(
        ["CrashLoopBackOff", "Back-off restarting", "container terminated:"],
        cause: "a container keeps exiting", remedy: "read the pod's log"),
      errors(
        ["Unhealthy:"], cause: "a container fails its probe",
        remedy: "check the probe's port, path and delay, and read the pod's log"),
      errors(
        ["CreateContainerConfigError"],
        cause: "a ConfigMap or Secret that a container needs is missing",
        remedy: "create the missing object or key that the pod's events name"),
      errors(
        ["FailedCreatePodSandBox"], cause: "the node cannot create the pod's sandbox",
        remedy: "check the network plugin and the container runtime on that node"),
      errors(
        ["FailedCreate:"], cause: "the API server rejects the pods",
        remedy:
          "correct the pod template, or the policy, quota or service account named in the event"),
      errors(
        ["FailedScheduling"], cause: "a pod cannot be scheduled on any node",
        remedy:
          "add the capacity that the event reports as missing, or change the pod's requests,"
          + " selectors or tolerations"
      ),
      errors(
        ["FailedMount", "FailedAttachVolume"], cause: "a volume cannot be mounted",
        remedy: "check the volume, claim, ConfigMap or Secret named in the event"),
    ].joined())

  private static func errors(
    _ patterns: [String], cause: String, remedy: Remedy
  ) -> [TimeoutDiagnosis.KnownError] {
    patterns.map { TimeoutDiagnosis.KnownError($0, cause: cause, remedy: remedy) }
  }
}
