import HelixKubernetes
import HelixModel
import HelixPlan

/// The way to a cluster's API: kubectl on one of its servers, or on this machine for EKS.
struct KubernetesAPI: Sendable {
  let host: HostName
  /// The library that defines `helix_kubectl`.
  let kubectl: ScriptLibrary

  init(server: HostName) {
    host = server
    kubectl = .kubectl
  }

  init(kubeconfig: String) {
    host = .aws
    kubectl = ScriptLibrary(
      "kubectl.sh", PackageResources.eks_kubectl_sh, ["helix_kubeconfig": kubeconfig])
  }

  var isEKS: Bool { host == .aws }

  /// Returns a script that runs kubectl.
  func script(_ arguments: [String]) -> String {
    "\(kubectl)\nhelix_kubectl \(arguments.map(shellQuoted).joined(separator: " "))"
  }

  func run(_ arguments: [String], titled title: String) -> Instruction {
    .run(titled: title, script(arguments))
  }

  /// Returns the instruction that creates or updates an object.
  func apply(_ object: ManifestValue, titled title: String) -> Instruction {
    .feed(
      StdinScript(
        title, script: script(["apply", "--server-side", "--force-conflicts", "-f", "-"]),
        input: TemplateText(object.json)))
  }

  /// Returns the instruction that applies patches in order; none if there is no patch.
  func patching(_ patches: [ObjectPatch], titled title: String) -> [Instruction] {
    guard !patches.isEmpty else { return [] }
    let lines = patches.map { "\($0.type) \($0.name.namespace) \($0.name.name) \($0.json)\n" }
    let script = renderScript(PackageResources.patch_objects_sh, using: [kubectl])
    return [.feed(StdinScript(title, script: script, input: TemplateText(lines.joined())))]
  }
}
