import HelixKubernetes
package import HelixModel
package import HelixPlan

/// What takes a node away for a while, between the commands that `turns` has for it.
struct NodeHooks: Sendable {
  /// What the node is away for, as its mark tells.
  enum Purpose: String, Sendable { case restart, update }

  let purpose: Purpose
  let resource: any K3sResource
  /// What comes ahead of the whole turn.
  let first: [ResourceAddress]
  /// What stands last in the turn, however it ends.
  let ends: [ResourceAddress]

  init(restart node: K3sNode) {
    purpose = .restart
    resource = K3sService(node: node)
    first = Array(node.prerequisites.prefix { $0.kind != BeforeHook.kind })
    ends = node.cluster.rolloutEnd(of: node.host, node.role).filter { $0.kind != AfterHook.kind }
  }

  init(update: OSUpdate) {
    purpose = .update
    resource = update
    first = [update.node.address(PackageLists.kind)]
    ends = [update.address]
  }

  static func before(_ host: HostName, _ purpose: Purpose) -> ResourceAddress {
    ResourceAddress(host: host, kind: BeforeHook.kind, name: purpose.rawValue)
  }

  static func after(_ host: HostName, _ purpose: Purpose) -> ResourceAddress {
    ResourceAddress(host: host, kind: AfterHook.kind, name: purpose.rawValue)
  }

  /// Its resources with the commands around them, where there are any.
  func around(_ resources: [any Resource]) -> [any Resource] {
    guard resource.node.cluster.turns.hasCommands else { return resources }
    return [BeforeHook(turn: self)] + resources + [AfterHook(turn: self)]
  }

  /// Whether a run has left the commands behind a turn of the node undone, and this one has no other role to do them.
  func isOwed(_ clusterState: ClusterState) -> Bool {
    guard let mark = clusterState.nodes[resource.node.name]?.turn else { return false }
    let other = purpose == .restart ? RolloutUpdateRole.role.name : K3sRole.role.name
    return mark == purpose.rawValue || !resource.node.cluster.givenRoles.contains(other)
  }

  /// The change that takes the node away; nil where there is none, or where it repairs an unhealthy node.
  func change(_ facts: inout FactReader) throws(Diagnostic) -> ResourceChange? {
    // Nothing else is watched on the first node that gets it.
    guard case .change(let change) = try resource.compare(&facts), change.canarySteps != nil,
      change.rollout?.isHealthy == true
    else { return nil }
    return change
  }
}

/// The commands ahead of a node's turn; the node is marked before the first of them.
///
/// A run that dies leaves the mark, so the next one knows that the commands behind have yet to run.
package struct BeforeHook: K3sResource {
  package static let kind = "before"
  let turn: NodeHooks

  package var node: K3sNode { turn.resource.node }
  package var address: ResourceAddress { NodeHooks.before(node.host, turn.purpose) }
  /// Who puts things back belongs to a narrowed plan, too.
  package var dependencies: [Dependency] {
    Dependency.on(turn.first + [BeforeAllHook.address])
      + Dependency.on(
        turn.resource.dependencies.targets(.selected) + [
          NodeHooks.after(node.host, turn.purpose), AfterAllHook.address,
        ], .selected)
  }
  package var ownFacts: [FactQuery] { turn.resource.ownFacts }

  static func mark(_ node: HostName, _ purpose: NodeHooks.Purpose) -> StepID {
    StepID(NodeHooks.before(node, purpose), "mark")
  }

  package func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(node.cluster, &facts)
    guard let away = try turn.change(&facts), let server = kubectlHost(clusterState) else {
      guard case .change(let change) = try turn.resource.compare(&facts),
        change.rollout?.isHealthy == false, clusterState.nodes[node.name] != nil
      else { return .unchanged(reason: "the node stays where it is") }
      return .unchanged(reason: "the node is repaired", warning: notForRepair)
    }
    let commands = node.cluster.turns.before.filter { $0.isFor(node.host) }
    let mark = Step(
      Self.mark(node.host, turn.purpose), title: "note on \(server) that \(node.name) is away",
      on: server, [HookMark.node.set(turn.purpose.rawValue, on: [node.name])])
    var change = ResourceChange(
      .update, fields: commands.fields, reason: away.reason,
      dependencies: away.dependencies.filter {
        [.succeeded, .succeededIfChanged].contains($0.condition)
      }
        + Dependency.on([turn.resource.address], .planned),
      steps: [mark] + commands.steps(of: address, on: node, in: node.cluster, after: [mark.id]))
    change.rollout = away.rollout
    change.confirmationReason = away.confirmationReason
    return .change(change)
  }

  private var notForRepair: Diagnostic {
    Diagnostic(
      "the commands of turns do not run around the repair of \(node.name)",
      reason: "it is unhealthy, and a command that waits for a healthy cluster would keep it so",
      remedy: "run them yourself if the node needs them", severity: .warning)
  }
}

/// The commands behind a node's turn, when it is healthy again, with or without the change.
package struct AfterHook: K3sResource {
  package static let kind = "after"
  let turn: NodeHooks

  package var node: K3sNode { turn.resource.node }
  package var address: ResourceAddress { NodeHooks.after(node.host, turn.purpose) }
  package var ownFacts: [FactQuery] { turn.resource.ownFacts }
  package var dependencies: [Dependency] {
    Dependency.on(turn.resource.dependencies.targets(.selected) + turn.ends, .selected)
  }

  package func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(node.cluster, &facts)
    let away = try turn.change(&facts)
    let isOwed = turn.isOwed(clusterState)
    guard away != nil || isOwed, let server = kubectlHost(clusterState) else {
      return .unchanged(reason: "the node has not been away")
    }
    let commands = node.cluster.turns.after.filter { $0.isFor(node.host) }
    // Where its turn has not begun, nothing has to be put back.
    let begin = isOwed ? [] : [BeforeHook.mark(node.host, turn.purpose)]
    let back = step(
      "back", "check on \(server) that \(node.name) is back", on: server, after: begin,
      [.wait(isBack)])
    let steps = [back] + commands.steps(of: address, on: node, in: node.cluster, after: [back.id])
    let done = step(
      "done", "note on \(server) that \(node.name) is back", on: server,
      after: steps.suffix(1).map(\.id), [HookMark.node.remove(from: [node.name])])
    var change = ResourceChange(
      .update, fields: commands.fields,
      reason: isOwed ? "a run that was interrupted has not run them" : "when the node is back",
      dependencies: Dependency.on(isOwed ? [] : [turn.resource.address], .planned)
        + Dependency.on([NodeHooks.before(node.host, turn.purpose)] + turn.ends, .finished),
      steps: steps + [done])
    if case .change(let own) = try turn.resource.compare(&facts), own.rollout != nil {
      change.rollout = own.rollout
    } else {
      change.hook = .resumed
    }
    return .change(change)
  }

  /// A node that stays cordoned after its drain has yet to come back.
  private var isBack: Wait {
    var wait = HealthGate(node: node).isReady
    wait.timeout = 120
    wait.script = """
      \(wait.script) || exit 1
      \(ScriptLibrary.kubectl)
      helix_cordon=$(helix_kubectl get node \(shellQuoted(node.name)) \\
        -o jsonpath='{.metadata.annotations.\(NodeDrain.annotationPath)}') && [ -z "$helix_cordon" ]
      """
    return wait
  }
}
