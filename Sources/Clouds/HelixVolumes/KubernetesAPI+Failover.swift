import HelixKubernetes
import HelixModel
package import HelixPlan

extension KubernetesAPI {
  /// Creates a client that calls an EKS cluster's API from the local machine.
  package init(kubeconfig: String) {
    self.init(
      host: .aws,
      kubectl: ScriptLibrary(.eksKubectl(kubeconfig: kubeconfig)))
  }

  package var isEKS: Bool { host == .aws }

  /// Returns an instruction that applies the patches in order, or an empty array if there are no patches.
  package func patchInstructions(_ patches: [ObjectPatch], titled title: String) -> [Instruction] {
    guard !patches.isEmpty else { return [] }
    let lines = patches.map { "\($0.type) \($0.name.namespace) \($0.name.name) \($0.json)\n" }
    let script = renderScript(.patchObjects(kubectl: kubectl))
    return [.feed(StdinScript(title, script: script, input: TemplateText(lines.joined())))]
  }
}
