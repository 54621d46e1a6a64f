import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The per-node upgrade steps for one role.
///
/// The controller skips a node while the node is on hold. The steps remove each node's hold, and check the node or roll
/// it back after its upgrade, starting with a canary.
///
/// Step addresses include the node's name, so the live view and the report show one row per node.
struct NodeUpgrades {
  private let plan: UpgradePlanSteps
  private let scripts: UpgradeScripts
  /// The nodes upgraded by an earlier run that still need to pass their checks.
  let uncheckedNodes: [UpgradeNode]
  /// The nodes to upgrade, in order.
  private let pendingNodes: [UpgradeNode]
  private let canary: UpgradeNode?
  /// The names of the pending nodes that cannot be drained now because of a disruption budget.
  private let blockedNodeNames: Set<String>

  init(_ plan: UpgradePlanSteps) {
    // A node that still reports its previous version after the Job's restart needs no second Job.
    let pending = plan.rolloutOrder.filter {
      !plan.isUnverified($0)
        || plan.hosts[$0.name]?.unverifiedUpgrade?.previousVersion != $0.version?.description
    }
    let names = Set(pending.map(\.name))
    let unchecked = plan.rollout.nodes(plan.role).filter {
      plan.isUnverified($0) || !names.contains($0.name) && plan.hasPendingComponentCheck($0)
    }
    self.plan = plan
    scripts = plan.scripts
    blockedNodeNames = Set(plan.rollout.blockedNodes(plan.role).map(\.name))
    self.pendingNodes = pending
    self.uncheckedNodes = unchecked
    let upgraded = unchecked.first { plan.isUnverified($0) && !plan.rollout.isOutdated($0) }
    canary = upgraded ?? pending.first(where: plan.canBeCanary)
  }

  /// The nodes that need nothing but the `after` hook that an earlier run left pending.
  var resumedHookNodes: [UpgradeNode] {
    let changed = Set((uncheckedNodes + pendingNodes).map(\.name))
    return plan.rollout.nodes(plan.role).filter { !changed.contains($0.name) && hasPendingHook($0) }
  }

  /// The plan fields that describe repeated health checks, hooks and the canary's checks.
  var fields: [FieldChange] {
    var fields: [FieldChange] = uncheckedNodes.map {
      FieldChange("health check of \($0.name)", before: "not passed", after: "repeated")
    }
    fields += resumedHookNodes.map {
      FieldChange("after hook of \($0.name)", before: "pending", after: "run")
    }
    let hooks: [NodeHookSteps] = (uncheckedNodes.filter(hasPendingHook) + pendingNodes)
      .compactMap(hooks(of:))
    fields += hooks.flatMap { ($0.beforeCommands + $0.afterCommands).fields }.uniqued()
    guard let canary, let node = plan.hosts[canary.name]?.node, watch(of: canary) > 0 else {
      return fields
    }
    let seconds: Int = watch(of: canary)
    return fields + [FieldChange("canary", after: "\(canary.name), watched for \(seconds) s")]
      + RolloutChecks(on: node, watch: seconds).fields
  }

  var warnings: [Diagnostic] {
    canaryWarnings
      + plan.rollout.blockedNodes(plan.role).flatMap { plan.rollout.drain(of: $0).warnings }
  }

  private var canaryWarnings: [Diagnostic] {
    guard canary == nil, !pendingNodes.isEmpty, plan.rollout.cluster.rollout.watchSeconds > 0 else {
      return []
    }
    return [
      Diagnostic(
        "no \(plan.role.rawValue) is watched as a canary during this upgrade",
        reason: "rollout.watch and rollout.checks need a ready node that is in the inventory and"
          + " reachable over SSH",
        remedy: "check your applications during the upgrade; to follow it: \(.watchUpgrade)",
        at: plan.rollout.spec.location, severity: .warning)
    ]
  }

  /// Returns the upgrade steps for all nodes.
  ///
  /// Nodes are upgraded one at a time until the canary has passed. After that, they are upgraded in a sliding window of
  /// `concurrency` nodes, as with the SSH strategy.
  func steps(after preparation: [StepID]) -> [Step] {
    let concurrency = plan.role == .server ? 1 : scripts.plan.spec.concurrency
    let resumed: [UpgradeNode] = resumedHookNodes + uncheckedNodes
    let canaryIndex = (resumed + pendingNodes).firstIndex { $0.name == canary?.name } ?? 0
    let serial = max(resumed.count, canaryIndex + 1)
    var steps: [Step] = []
    var lastSteps: [[StepID]] = []
    let unblocked = pendingNodes.filter { !blockedNodeNames.contains($0.name) }
    for (index, node) in (resumed + unblocked).enumerated() {
      let earlier = lastSteps.prefix(max(serial, lastSteps.count - concurrency + 1)).suffix(
        concurrency)
      let first: [StepID] = lastSteps.isEmpty ? preparation : earlier.flatMap(\.self)
      let nodeSteps: NodeSteps =
        index < resumed.count ? resumedSteps(node, after: first) : upgradeSteps(node, after: first)
      steps += nodeSteps.all
      lastSteps.append(nodeSteps.last)
    }
    return steps + blockedSteps(after: lastSteps.isEmpty ? preparation : lastSteps.flatMap(\.self))
  }

  /// Returns the upgrade steps for the nodes blocked by a disruption budget.
  ///
  /// These nodes are upgraded one at a time. If a node is deferred, the next node still proceeds.
  private func blockedSteps(after others: [StepID]) -> [Step] {
    var steps: [Step] = []
    var lastSteps: [StepID] = []
    for node in pendingNodes where blockedNodeNames.contains(node.name) {
      var nodeSteps: NodeSteps = upgradeSteps(node, after: others + lastSteps)
      if !lastSteps.isEmpty { nodeSteps.all[0].toleratesDeferralOf = lastSteps }
      steps += nodeSteps.all
      lastSteps += nodeSteps.last
    }
    return steps
  }

  /// The steps of one node, and those among them that the next node waits for.
  private typealias NodeSteps = (all: [Step], last: [StepID])

  // The checks run after the node is uncordoned. Replacement pods can therefore start even if no other node is
  // schedulable.
  private func upgradeSteps(_ node: UpgradeNode, after first: [StepID]) -> NodeSteps {
    var work: [Step] = [disruptionBudgetWaitStep(node)].compactMap(\.self)
    guard let host = plan.hosts[node.name] else {
      return chain(work + [upgradeUnlistedAgent(node)], after: first, then: [])
    }
    let upgrade = JobUpgrade(
      node: host.node, state: host.state, from: node.version, to: plan.rollout.wantedVersion,
      snapshot: ClusterSnapshot.name(
        for: scripts.plan.followsChannel ? nil : plan.rollout.hopVersion, hasBegun: false),
      watch: watch(of: node))
    work += [prepare(node, upgrade, on: host.node.host), release(node, on: host.node.host)]
    // A channel may move before the Job starts, so `finish` compares the version with the live one.
    let anyVersion = JobUpgrade(node: host.node, state: host.state, watch: watch(of: node))
    work +=
      check(node, scripts.plan.followsChannel ? anyVersion : upgrade, on: host.node)
      + [finish(node), checkComponents(node)]
      .compactMap(\.self)
    // A hook that waits for a healthy cluster would block the repair of an unhealthy node.
    let hooks: NodeHookSteps? = node.isReady || hasPendingHook(node) ? hooks(of: node) : nil
    return chain(
      (node.isReady ? hooks?.before ?? [] : []) + work, after: first,
      then: hooks?.after(isPending: hasPendingHook(node)) ?? [])
  }

  /// Returns the steps that an earlier run has not completed after the node's Job.
  private func resumedSteps(_ node: UpgradeNode, after first: [StepID]) -> NodeSteps {
    let isUpgradedAgain: Bool = pendingNodes.contains(node)
    var work: [Step] = []
    if plan.isUnverified(node), let host = plan.hosts[node.name] {
      let upgrade = JobUpgrade(node: host.node, state: host.state, watch: watch(of: node))
      work = check(node, upgrade, on: host.node, suffix: isUpgradedAgain ? "-earlier" : "")
      if !isUpgradedAgain { work.append(finish(node)) }
    }
    guard !isUpgradedAgain else { return chain(work, after: first, then: []) }
    if plan.hasPendingComponentCheck(node), let step = checkComponents(node) { work.append(step) }
    let hook: [Step]? = hasPendingHook(node) ? hooks(of: node)?.after(isPending: true) : nil
    return chain(work, after: first, then: hook ?? [])
  }

  /// Chains a node's steps, and adds its `after` hook, which also runs after a rollback.
  private func chain(_ work: [Step], after first: [StepID], then hook: [Step]) -> NodeSteps {
    var hook: [Step] = hook
    if !hook.isEmpty {
      hook[0].follows = work.map(\.id)
      if hook[0].after.isEmpty { hook[0].after = first }
    }
    return (work.inSequence(after: first) + hook, (work.suffix(1) + hook.suffix(1)).map(\.id))
  }
}

// MARK: - Steps

extension NodeUpgrades {
  private func stepID(_ node: UpgradeNode, _ name: String) -> StepID {
    let host = plan.hosts[node.name]?.node.host ?? HostName(node.name)
    let address = plan.resource.address
    return StepID(ResourceAddress(host: host, kind: address.kind, name: address.name), name)
  }

  /// Returns the seconds for which a node must stay healthy; 0 unless it is a canary.
  private func watch(of node: UpgradeNode) -> Int {
    // If a disruption budget blocks the canary's drain, verify the other blocked nodes as canaries too. Any of them may
    // be upgraded first.
    let mayReplaceCanary =
      blockedNodeNames.contains(node.name) && blockedNodeNames.contains(canary?.name ?? "")
    let isWatched = node.name == canary?.name || mayReplaceCanary || plan.isUnverified(node)
    return isWatched ? plan.rollout.cluster.rollout.watchSeconds : 0
  }

  private func hooks(of node: UpgradeNode) -> NodeHookSteps? {
    guard plan.rollout.cluster.rollout.hasHooks, let host = plan.hosts[node.name] else {
      return nil
    }
    return NodeHookSteps(
      node: host.node, purpose: .upgrade, plan.clusterState, server: kubectlHost(for: node))
  }

  private func hasPendingHook(_ node: UpgradeNode) -> Bool {
    guard plan.rollout.cluster.rollout.hasHooks, let host = plan.hosts[node.name] else {
      return false
    }
    return HookPurpose.upgrade.completesPendingHook(of: host.node, plan.clusterState)
  }

  /// Returns a running server other than the node itself, if there is one.
  private func kubectlHost(for node: UpgradeNode) -> HostName {
    plan.clusterState.runningServers.first { $0.nodeName != node.name }?.host ?? plan.apiServer
  }

  /// Returns a step that cordons a blocked node until its disruption budgets allow the drain.
  ///
  /// If the node is not blocked, the step only removes a cordon left by an interrupted run. In both cases the step
  /// uncordons the node, because the Job sets its own cordon and would not remove helix-infra's cordon annotation.
  private func disruptionBudgetWaitStep(_ node: UpgradeNode) -> Step? {
    if blockedNodeNames.contains(node.name) {
      let drain = plan.rollout.drain(of: node)
      return Step(
        stepID(node, "budgets"), title: "cordon \(node.name) until it can be drained",
        on: plan.apiServer,
        drain.cordonAndAwaitBudgets + [drain.uncordon], undo: [drain.uncordon])
    }
    guard node.cordonPurpose == "upgrade", !plan.rollout.isInProgress(node) else { return nil }
    return Step(
      stepID(node, "uncordon"), title: "uncordon \(node.name) after an interrupted run",
      on: plan.apiServer,
      [plan.rollout.drain(of: node).uncordon])
  }

  private func prepare(_ node: UpgradeNode, _ upgrade: JobUpgrade, on host: HostName) -> Step {
    var instructions: [Instruction] = [
      upgrade.preparation(
        stopScript: scripts.stopJobScript(on: node.name),
        canRollBack: !node.isServer || plan.pointOfNoReturn != node)
    ]
    if node.isServer { instructions.append(PackagedComponents(on: host).recordBaseline) }
    return Step(
      stepID(node, "record"), title: "record the workloads and keep the binary of \(node.name)",
      on: host, instructions)
  }

  private func upgrade(_ node: UpgradeNode, until wait: Wait) -> [Instruction] {
    let unrestarted = UnrestartedNode(
      node: node, cluster: plan.rollout.cluster, unit: plan.hosts[node.name]?.unit)
    return [scripts.allowUpgrade(node.name), .wait(unrestarted.addingRemedy(to: wait))]
  }

  /// Lets the controller upgrade an inventory node, and waits until its Job has restarted k3s.
  private func release(_ node: UpgradeNode, on host: HostName) -> Step {
    let transfer: [Instruction] = hasEtcd(node) ? [.run(script: EtcdLeadership.transferScript)] : []
    let timeout: Int = scripts.plan.deadline + (node.isServer ? 120 : 600)
    let wait: Wait = scripts.untilRestarted(node.name, on: host, within: timeout)
    return Step(
      stepID(node, "upgrade"), title: "upgrade \(node.name) to \(scripts.targetDescription)",
      on: node.isServer ? host : plan.apiServer, transfer + upgrade(node, until: wait),
      quorumCost: node.isServer ? .voter(host) : nil)
  }

  private func hasEtcd(_ node: UpgradeNode) -> Bool {
    node.isServer && !plan.clusterState.usesSQLite
  }

  /// Returns the steps that stop a node's Job, and then check the node or roll it back.
  ///
  /// A server also stops its Job itself as soon as its API responds, so it needs no other server to be available.
  private func check(
    _ node: UpgradeNode, _ upgrade: JobUpgrade, on host: K3sNode, suffix: String = ""
  ) -> [Step] {
    let script: String =
      (node.isServer ? "trap 'exit 0' EXIT\n" : "") + scripts.stopJobScript(on: node.name)
    let title = "hold \(node.name) and delete its upgrade Job"
    let stop = Step(
      stepID(node, "hold" + suffix), title: title, on: kubectlHost(for: node),
      [.run(titled: title, script)], timeout: 300)
    let verify = Step(
      stepID(node, "verify" + suffix), title: "check \(node.name) and its workloads", on: host.host,
      [upgrade.verification] + (hasEtcd(node) ? [.wait(EtcdLeadership.electionWait)] : []),
      healthyVoterOnSuccess: node.isServer ? host.host : nil
    ).withCanaryWatch(for: watch(of: node))
    // With fewer than three servers, the API is down until this one has started.
    return node.isServer && plan.rollout.nodes(.server).count < 3 ? [verify] : [stop, verify]
  }

  private func finish(_ node: UpgradeNode) -> Step {
    Step(
      stepID(node, "done"), title: "label \(node.name) as upgraded", on: kubectlHost(for: node),
      [
        .wait(scripts.untilUpgraded(node.name, within: 60)), scripts.markDone(node.name),
        .wait(scripts.untilDone(node.name)),
      ])
  }

  /// Lets the controller upgrade an agent that helix-infra cannot reach over SSH, such as a pool machine.
  private func upgradeUnlistedAgent(_ node: UpgradeNode) -> Step {
    let wait = scripts.untilAgentIsDone(node.name, within: scripts.plan.deadline + 600)
    var instructions: [Instruction] = upgrade(node, until: wait)
    if scripts.plan.uncordonsNodes { instructions.append(scripts.restoreCordons(of: [node.name])) }
    return Step(
      stepID(node, "upgrade"), title: "upgrade \(node.name) to \(scripts.targetDescription)",
      on: plan.apiServer, instructions)
  }

  private func checkComponents(_ node: UpgradeNode) -> Step? {
    guard node.isServer, let host = plan.hosts[node.name]?.node.host else { return nil }
    return PackagedComponents(on: host).check(stepID(node, "components"))
  }
}

extension [Step] {
  /// Chains the steps so that each step runs after the previous step.
  func inSequence(after first: [StepID] = []) -> [Step] {
    var steps = self
    for index in indices { steps[index].after = index == 0 ? first : [self[index - 1].id] }
    return steps
  }
}
