import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The per-node upgrade steps for one role.
///
/// The controller skips a node while the node is on hold. The steps remove each node's hold and check the node after
/// its upgrade, starting with a canary. Step addresses include the node's name, so the live view and the report show
/// one row per node.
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
    let pending = plan.rolloutOrder
    let names = Set(pending.map(\.name))
    let unchecked = plan.rollout.nodes(plan.role).filter {
      !names.contains($0.name) && (plan.isUnverified($0) || plan.hasPendingComponentCheck($0))
    }
    self.plan = plan
    scripts = plan.scripts
    blockedNodeNames = Set(plan.rollout.blockedNodes(plan.role).map(\.name))
    self.pendingNodes = pending
    self.uncheckedNodes = unchecked
    let upgraded = unchecked.first { plan.isUnverified($0) && !plan.rollout.isOutdated($0) }
    canary = upgraded ?? pending.first(where: plan.canBeCanary)
  }

  /// The plan fields that describe repeated health checks and the canary's checks.
  var fields: [FieldChange] {
    let repeated = uncheckedNodes.map {
      FieldChange("health check of \($0.name)", before: "not passed", after: "repeated")
    }
    guard let canary, let verification = self.verification(of: canary), verification.watch > 0
    else {
      return repeated
    }
    let watch = FieldChange("canary", after: "\(canary.name), watched for \(verification.watch) s")
    return repeated + [watch] + verification.fields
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
    let canaryIndex = (uncheckedNodes + pendingNodes).firstIndex { $0.name == canary?.name } ?? 0
    let serial = max(uncheckedNodes.count, canaryIndex + 1)
    var steps: [Step] = []
    var lastSteps: [StepID] = []
    let unblocked = pendingNodes.filter { !blockedNodeNames.contains($0.name) }
    for nodeSteps in uncheckedNodes.map(repeatedChecks) + unblocked.map(upgradeSteps) {
      let earlier = lastSteps.prefix(max(serial, lastSteps.count - concurrency + 1)).suffix(
        concurrency)
      steps += nodeSteps.inSequence(after: lastSteps.isEmpty ? preparation : Array(earlier))
      if let last = nodeSteps.last { lastSteps.append(last.id) }
    }
    return steps + blockedSteps(after: lastSteps.isEmpty ? preparation : lastSteps)
  }

  /// Returns the upgrade steps for the nodes blocked by a disruption budget.
  ///
  /// These nodes are upgraded one at a time. If a node is deferred, the next node still proceeds.
  private func blockedSteps(after others: [StepID]) -> [Step] {
    var steps: [Step] = []
    var lastSteps: [StepID] = []
    for node in pendingNodes where blockedNodeNames.contains(node.name) {
      var nodeSteps = upgradeSteps(node).inSequence(after: others + lastSteps)
      if !lastSteps.isEmpty { nodeSteps[0].toleratesDeferralOf = lastSteps }
      steps += nodeSteps
      lastSteps += nodeSteps.suffix(1).map(\.id)
    }
    return steps
  }

  // The checks run after the controller has uncordoned the node. Replacement pods can therefore start even if no other
  // node is schedulable.
  private func upgradeSteps(_ node: UpgradeNode) -> [Step] {
    let phases: [Step?] = [
      disruptionBudgetWaitStep(node), recordBaseline(node),
      node.isServer ? upgradeServer(node) : upgradeAgent(node),
      checkComponents(node), verificationStep(node, .verify),
    ]
    return phases.compactMap(\.self)
  }

  private func repeatedChecks(_ node: UpgradeNode) -> [Step] {
    let phases: [Step?] = [
      plan.hasPendingComponentCheck(node) ? checkComponents(node) : nil,
      plan.isUnverified(node) ? verificationStep(node, .repeatCheck) : nil,
    ]
    return phases.compactMap(\.self)
  }
}

// MARK: - Steps

extension NodeUpgrades {
  private func stepID(_ node: UpgradeNode, _ name: String) -> StepID {
    let host = plan.hosts[node.name]?.node.host ?? HostName(node.name)
    let address = plan.resource.address
    return StepID(ResourceAddress(host: host, kind: address.kind, name: address.name), name)
  }

  /// Returns the post-upgrade verification for a server or a canary.
  ///
  /// Returns nil for other agents, which only have to become ready.
  private func verification(of node: UpgradeNode) -> UpgradeVerification? {
    // If a disruption budget blocks the canary's drain, verify the other blocked nodes as canaries too. Any of them may
    // be upgraded first.
    let mayReplaceCanary =
      blockedNodeNames.contains(node.name) && blockedNodeNames.contains(canary?.name ?? "")
    let isWatched = node.name == canary?.name || mayReplaceCanary || plan.isUnverified(node)
    guard let host = plan.hosts[node.name],
      isWatched || node.isServer || host.versionBeforeUpgrade != nil
    else { return nil }
    return UpgradeVerification(
      node: host.node, version: node.version,
      watch: isWatched ? plan.rollout.cluster.rollout.watchSeconds : 0)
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

  private func recordBaseline(_ node: UpgradeNode) -> Step? {
    guard let host = plan.hosts[node.name]?.node.host,
      let verification = self.verification(of: node)
    else { return nil }
    var instructions = [
      verification.instruction(plan.rollout.isInProgress(node) ? .resume : .record)
    ]
    if node.isServer { instructions.append(PackagedComponents(on: host).recordBaseline) }
    return Step(
      stepID(node, "record"), title: "record the workloads on \(node.name)", on: host, instructions)
  }

  private func upgrade(_ node: UpgradeNode, until wait: Wait) -> [Instruction] {
    let unrestarted = UnrestartedNode(
      node: node, cluster: plan.rollout.cluster, unit: plan.hosts[node.name]?.unit)
    return [scripts.allowUpgrade(node.name), .wait(unrestarted.addingRemedy(to: wait))]
  }

  /// Lets the controller upgrade one server, and waits until the server is healthy.
  private func upgradeServer(_ node: UpgradeNode) -> Step? {
    guard let server = plan.hosts[node.name]?.node else { return nil }
    let usesSQLite = plan.clusterState.usesSQLite
    let gate = HealthGate(node: server, usesSQLite: usesSQLite)
    var instructions: [Instruction] =
      usesSQLite ? [] : [.run(script: EtcdLeadership.transferScript)]
    instructions += upgrade(
      node, until: scripts.untilUpgraded(node.name, within: scripts.plan.deadline + 120))
    instructions += gate.localChecks.map { .wait($0) } + [.wait(scripts.untilDone(node.name))]
    if !usesSQLite { instructions.append(.wait(EtcdLeadership.electionWait)) }
    if scripts.plan.uncordonsNodes { instructions.append(scripts.restoreCordons(of: [node.name])) }
    return Step(
      stepID(node, "upgrade"), title: "upgrade \(node.name) to \(scripts.targetDescription)",
      on: server.host,
      instructions, quorumCost: .voter(server.host), healthyVoterOnSuccess: server.host)
  }

  /// Lets the controller upgrade one agent.
  ///
  /// The step runs on a server, because the agent may not be in the inventory.
  private func upgradeAgent(_ node: UpgradeNode) -> Step {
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

  private func verificationStep(_ node: UpgradeNode, _ action: UpgradeVerification.Action) -> Step?
  {
    guard let host = plan.hosts[node.name]?.node.host,
      let verification = self.verification(of: node)
    else { return nil }
    return Step(
      stepID(node, "verify"), title: "check the workloads on \(node.name)", on: host,
      [verification.instruction(action)]
    ).withCanaryWatch(for: verification.watch)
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
