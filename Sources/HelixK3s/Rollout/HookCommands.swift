import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// The annotations that record a pending hook on nodes.
package enum HookMark: String {
  /// On a node between its before and after hooks; the value is the type of its change.
  case node = "helix.infra/turn"
  /// On servers, between the before-all and after-all hooks.
  case all = "helix.infra/after-all"

  /// The annotation key, escaped for JSONPath.
  var path: String { rawValue.split(separator: ".").joined(separator: #"\."#) }

  func set(_ value: String, on nodes: [String]) -> Instruction {
    annotate(nodes, "\(rawValue)=\(value)")
  }

  func remove(from nodes: [String]) -> Instruction { annotate(nodes, "\(rawValue)-") }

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

extension HookCommand {
  /// Returns whether the command runs for a host.
  func isFor(_ host: HostName) -> Bool { hosts?.contains(host) ?? true }

  /// The first line of the script.
  fileprivate var title: String {
    let lines = script.split(separator: "\n")
    return (lines.first.map(String.init) ?? "") + (lines.count > 1 ? " …" : "")
  }

  /// The shell invocation, which exits at the first line that fails.
  fileprivate var call: String { "sh -ec \(shellQuoted(script))" }

  /// Describes where the command runs.
  fileprivate func locationText(_ node: K3sNode?) -> String {
    place == .node ? node.map { "on \($0.host)" } ?? "on the node" : "on this machine"
  }
}

extension [HookCommand] {
  var fields: [FieldChange] {
    map { FieldChange("run \($0.locationText(nil))", after: $0.title) }
  }

  /// Returns steps that run the commands in sequence, in the local working directory or on the node.
  func steps(
    of address: ResourceAddress, on node: K3sNode? = nil, in cluster: K3sCluster,
    after first: [StepID]
  ) -> [Step] {
    var after = first
    return enumerated().map { number, command in
      let title = "run \(command.title) \(command.locationText(node))"
      let id = HookStep.command(number + 1, of: address)
      var lines = node.map { ["export HELIX_NODE=\(shellQuoted($0.name))"] } ?? []
      let step: Step
      if command.place == .node, let node {
        // A background script completes even if the connection is lost.
        let script = (lines + [command.call]).joined(separator: "\n")
        step = Step(
          id, title: title, on: node.host, after: after,
          [.launch(BackgroundScript(title, script: script, timeout: command.timeout))])
      } else {
        // Unsetting LC_ALL lets commands print messages in the operator's language.
        lines += ["unset LC_ALL"] + cluster.kubeconfigExport
        step = Step(
          id, title: title, host: .here, after: after,
          instructions: [.run(script: (lines + [command.call]).joined(separator: "\n"))],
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
  /// The first file that sets `current-context` wins, which overrides the operator's choice in a merged file:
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

// MARK: - Hooks around the whole rollout

/// The hook before the first node of a run is changed.
package struct BeforeAllHook: Resource {
  package static let address = ResourceAddress(.cluster, kind: HookStep.Phase.beforeAll.rawValue)
  fileprivate static let mark = HookStep.mark(of: address)
  let cluster: K3sCluster

  package var address: ResourceAddress { Self.address }
  package var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let commands = cluster.rollout.beforeAll
    guard let server = clusterState.runningServers.first?.host,
      !commands.isEmpty || !cluster.rollout.afterAll.isEmpty
    else { return .unchanged(reason: "no hooks to run") }
    let mark = Step(
      Self.mark, title: "mark the after-all hook as pending using kubectl on \(server)", on: server,
      [HookMark.all.set("owed", on: cluster.servers.map(\.nodeName))])
    var change = ResourceChange(
      .update, fields: commands.fields, reason: "hook runs before the rollout",
      steps: [mark] + commands.steps(of: address, in: cluster, after: [mark.id]))
    change.hook = .around(resourceType: BeforeHook.kind)
    return .change(change)
  }
}

/// The hook after the last node of a run, successful or not, once all nodes are in service.
package struct AfterAllHook: Resource {
  package static let address = ResourceAddress(.cluster, kind: HookStep.Phase.afterAll.rawValue)
  let cluster: K3sCluster
  /// The resources of the rollout in this play.
  let follows: [ResourceAddress]

  package var address: ResourceAddress { Self.address }
  package var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let commands = cluster.rollout.afterAll
    let marked = clusterState.nodes.filter(\.value.hasPendingAfterAll).keys
    let isPending = !marked.isEmpty
    guard let server = clusterState.runningServers.first?.host,
      isPending || !commands.isEmpty || !cluster.rollout.beforeAll.isEmpty
    else { return .unchanged(reason: "no hooks to run") }
    let check = Step(
      HookStep.check(of: address),
      title: "check on \(server) that all changed nodes are back in service", on: server,
      after: isPending ? [] : [BeforeAllHook.mark], [.wait(Self.allNodesInService)])
    let steps = [check] + commands.steps(of: address, in: cluster, after: [check.id])
    let done = Step(
      StepID(address, "done"),
      title: "mark the after-all hook as complete using kubectl on \(server)", on: server,
      after: steps.suffix(1).map(\.id),
      [HookMark.all.remove(from: Set(cluster.servers.map(\.nodeName)).union(marked).sorted())])
    var change = ResourceChange(
      .update, fields: commands.fields,
      reason: isPending
        ? "an interrupted run left this hook pending" : "hook runs after the rollout",
      dependencies: Dependency.on(follows, .finished), steps: steps + [done])
    change.hook = isPending ? nil : .around(resourceType: BeforeHook.kind)
    return .change(change)
  }

  /// Fails while a node between its hooks is not ready or still cordoned.
  static var allNodesInService: Wait {
    let row =
      #"{range .items[*]}{.metadata.annotations.\#(HookMark.node.path)} "#
      + #"{.status.conditions[?(@.type=="Ready")].status} {.metadata.name} "#
      + #"{.metadata.annotations.\#(NodeDrain.annotationPath)}{"\n"}{end}"#
    return Wait(
      "all changed nodes are back in service",
      script: """
        \(ScriptLibrary.kubectl)
        helix_nodes=$(helix_kubectl get nodes -o jsonpath=\(shellQuoted(row))) || exit 1
        ! printf '%s\\n' "$helix_nodes" | grep '^[a-z]' | grep -v '^[a-z]* True [^ ]* $' >&2
        """, timeout: 60, interval: 2)
  }
}

extension K3sCluster {
  /// The roles that change nodes in a rollout.
  private static let rolesWithRollout = [K3sRole.role.name, RolloutUpdateRole.role.name]

  /// Returns the phases of a role, with the before-all hook if it is the first such role of the run and
  /// the after-all hook if it is the last.
  func withRunHooks(of call: RoleCall, around phases: [[any Resource]]) -> [any Resource] {
    let resources = phases.flatMap(\.self)
    guard rollout.hasCommands else { return resources }
    let isFirst = Self.rolesWithRollout.allSatisfy { call.earlier[$0] == nil }
    let isLast = call.later.isDisjoint(with: Self.rolesWithRollout)
    return (isFirst ? [BeforeAllHook(cluster: self)] : []) + resources
      + (isLast ? [AfterAllHook(cluster: self, follows: resources.map(\.address))] : [])
  }
}
