package import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

extension HookCommand {
  /// Returns whether the command runs for a host.
  package func appliesTo(_ host: HostName) -> Bool { hosts?.contains(host) ?? true }

  /// The first line of the script.
  fileprivate var title: String {
    let lines = script.split(separator: "\n")
    return (lines.first.map(String.init) ?? "") + (lines.count > 1 ? " …" : "")
  }

  /// The shell invocation, which exits at the first line that fails.
  fileprivate var invocation: String { "sh -ec \(shellQuoted(script))" }

  /// Describes where the command runs.
  fileprivate func locationText(_ node: K3sNode?) -> String {
    place == .node ? node.map { "on \($0.host)" } ?? "on the node" : "on this machine"
  }
}

extension [HookCommand] {
  package var fields: [FieldChange] {
    map { FieldChange("run \($0.locationText(nil))", after: $0.title) }
  }

  /// Returns steps that run the commands in sequence, either locally in the working directory or on the node.
  package func steps(
    of address: ResourceAddress, on node: K3sNode? = nil, in cluster: K3sCluster,
    after first: [StepID]
  ) -> [Step] {
    var after = first
    return enumerated().map { number, command in
      let title = "run \(command.title) \(command.locationText(node))"
      let id = HookStep.commandStepID(number + 1, of: address)
      var lines = node.map { ["export HELIX_NODE=\(shellQuoted($0.name))"] } ?? []
      let step: Step
      if command.place == .node, let node {
        // Run the command in the background, so that it completes even if the connection is lost.
        let script = (lines + [command.invocation]).joined(separator: "\n")
        step = Step(
          id, title: title, on: node.host, after: after,
          [.launch(BackgroundScript(title, script: script, timeout: command.timeout))])
      } else {
        // Unsetting LC_ALL lets commands print messages in the operator's language.
        lines += ["unset LC_ALL"] + cluster.kubeconfigExport
        step = Step(
          id, title: title, host: .thisMachine, after: after,
          instructions: [.run(script: (lines + [command.invocation]).joined(separator: "\n"))],
          timeout: command.timeout)
      }
      after = [id]
      return step
    }
  }
}

extension K3sCluster {
  /// The script lines that point kubectl and similar tools at this cluster.
  ///
  /// With a merged kubeconfig, a temporary file overrides the user's `current-context`, because the first file wins:
  /// https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/.
  fileprivate var kubeconfigExport: [String] {
    guard let kubeconfig else { return [] }
    let written = kubeconfig.path.value
    let path =
      if written.hasPrefix("~/") {
        "\"$HOME\"/\(shellQuoted(String(written.dropFirst(2))))"
      } else {
        // The path must be absolute, because a command may change directory.
        (written.hasPrefix("/") ? "" : "\"$PWD\"/") + shellQuoted(written)
      }
    guard kubeconfig.merge else { return ["export KUBECONFIG=\(path)"] }
    return [
      "helix_context=$(mktemp)", #"trap 'rm -f "$helix_context"' EXIT"#,
      "printf 'current-context: %s\\n' \(shellQuoted(yamlText(name))) >\"$helix_context\"",
      "export KUBECONFIG=\"$helix_context\":\(path)",
    ]
  }
}

extension HookAnnotation {
  package func set(_ value: String, on nodes: [String]) -> Instruction {
    annotate(nodes, "\(rawValue)=\(value)")
  }

  package func remove(from nodes: [String]) -> Instruction { annotate(nodes, "\(rawValue)-") }

  /// Returns the instruction that annotates the nodes, skipping any that have left the cluster.
  private func annotate(_ nodes: [String], _ change: String) -> Instruction {
    .run(
      script: """
        \(ScriptLibrary.kubectl)
        for helix_node in \(nodes.map(shellQuoted).joined(separator: " ")); do
          helix_found=$(helix_kubectl get node "$helix_node" --ignore-not-found -o name) || exit 1
          [ -z "$helix_found" ] ||
            helix_kubectl annotate node "$helix_node" --overwrite \(shellQuoted(change))
        done
        """)
  }
}
