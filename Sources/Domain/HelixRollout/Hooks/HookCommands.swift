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
  ///
  /// `server` provides the kubeconfig of the local commands.
  package func steps(
    of address: ResourceAddress, on node: K3sNode? = nil, in cluster: K3sCluster,
    _ state: ClusterState, server: HostName,
    after first: [StepID]
  ) -> [Step] {
    let needsKubeconfig: Bool = contains { $0.place != .node || node == nil }
    var steps: [Step] =
      needsKubeconfig
      ? [HookKubeconfig.read(for: address, of: cluster, state, on: server, after: first)] : []
    for (number, command) in enumerated() {
      let title = "run \(command.title) \(command.locationText(node))"
      let id = HookStep.commandStepID(number + 1, of: address)
      let after: [StepID] = steps.last.map { [$0.id] } ?? first
      let lines =
        (node.map { ["export HELIX_NODE=\(shellQuoted($0.name))"] } ?? []) + [command.invocation]
      let script: String = lines.joined(separator: "\n")
      if command.place == .node, let node {
        // Run the command in the background, so that it completes even if the connection is lost.
        let launch = BackgroundScript(title, script: script, timeout: command.timeout)
        steps.append(Step(id, title: title, on: node.host, after: after, [.launch(launch)]))
      } else {
        steps.append(
          Step(
            id, title: title, host: .thisMachine, after: after,
            instructions: [HookKubeconfig.run(script, titled: title)], timeout: command.timeout))
      }
    }
    return steps
  }
}

/// The temporary kubeconfig of a local hook.
///
/// It comes from a server, because the operator's own file may be missing, outdated, or select another cluster.
private enum HookKubeconfig {
  private static let name = LearnedName("kubeconfig")

  static func read(
    for hook: ResourceAddress, of cluster: K3sCluster, _ state: ClusterState, on server: HostName,
    after: [StepID]
  ) -> Step {
    // The run may be the one that repairs a virtual IP. A load balancer may be the only route to the servers.
    let endpoint: String? =
      cluster.usesVirtualIP && !state.isEndpointServing ? nil : cluster.endpointURL
    let url: String? = endpoint ?? cluster.servers.first { $0.host == server }.map(cluster.url)
    let rewrite = KubeconfigRewrite(server: url ?? "", name: cluster.name)
    let script = """
      # read the admin kubeconfig
      helix_text=$(\(rewrite.script))
      printf '%s\\n' "$helix_text" | base64 -w 0
      """
    return Step(
      StepID(hook, "kubeconfig"), title: "read the kubeconfig for the hook on \(server)",
      on: server,
      after: after, [.learn(name, script: script)])
  }

  static func run(_ command: String, titled title: String) -> Instruction {
    // Unsetting LC_ALL lets commands print messages in the operator's language.
    let script = """
      KUBECONFIG=$(mktemp)
      export KUBECONFIG
      trap 'rm -f "$KUBECONFIG"' EXIT
      trap 'exit 1' HUP INT TERM
      base64 -d >"$KUBECONFIG"
      unset LC_ALL
      \(command)
      """
    return .feed(StdinScript(title, script: script, input: "\(learned: name)\n"))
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
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        for helix_node in \(nodes.map(shellQuoted).joined(separator: " ")); do
          helix_found=$(helix_kubectl get node "$helix_node" --ignore-not-found -o name) || exit 1
          [ -z "$helix_found" ] ||
            helix_kubectl annotate node "$helix_node" --overwrite \(shellQuoted(change))
        done
        """))
  }
}
