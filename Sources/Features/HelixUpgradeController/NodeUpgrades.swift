import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The steps that release the nodes of one role to the controller and check them, starting with a canary.
///
/// Their addresses name the node, so that the live view and the report show one row for each.
struct NodeUpgrades {
  private let plan: UpgradePlanSteps
  private let scripts: UpgradeScripts
  /// The nodes that an earlier run has upgraded, and whose checks have not passed.
  let unchecked: [UpgradeNode]
  /// The nodes to upgrade, in order.
  private let pending: [UpgradeNode]
  private let canary: UpgradeNode?
  /// The names of the pending nodes whose drain a budget blocks now.
  private let blocked: Set<String>

  init(_ plan: UpgradePlanSteps) {
    let pending = plan.rolloutOrder
    let names = Set(pending.map(\.name))
    let unchecked = plan.rollout.nodes(plan.role).filter {
      !names.contains($0.name) && (plan.isUnverified($0) || plan.hasPendingComponentCheck($0))
    }
    self.plan = plan
    scripts = plan.scripts
    blocked = Set(plan.rollout.blocked(plan.role).map(\.name))
    self.pending = pending
    self.unchecked = unchecked
    let upgraded = unchecked.first { plan.isUnverified($0) && !plan.rollout.isOutdated($0) }
    canary = upgraded ?? pending.first(where: plan.canBeCanary)
  }

  /// The repeated checks and the user's checks of the canary.
  var fields: [FieldChange] {
    let repeated = unchecked.map {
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
    canaryWarnings + plan.rollout.blocked(plan.role).flatMap { plan.rollout.drain(of: $0).warnings }
  }

  private var canaryWarnings: [Diagnostic] {
    guard canary == nil, !pending.isEmpty, plan.rollout.cluster.rollout.watch > 0 else { return [] }
    return [
      Diagnostic(
        "no \(plan.role.rawValue) is watched as a canary during this upgrade",
        reason: "rollout.watch and rollout.checks need a ready node that is in the inventory and"
          + " reachable over SSH",
        remedy: "check your applications during the upgrade; to follow it:"
          + " helix-infra upgrade status --watch",
        at: plan.rollout.spec.location, severity: .warning)
    ]
  }

  /// Returns the steps of all nodes, which run one node at a time until the canary has passed.
  ///
  /// After that, a node starts when every node at least `concurrency` positions ahead of it has succeeded, as over SSH.
  func steps(after preparation: [StepID]) -> [Step] {
    let concurrency = plan.role == .server ? 1 : scripts.plan.spec.concurrency
    let canaryIndex = (unchecked + pending).firstIndex { $0.name == canary?.name } ?? 0
    let serial = max(unchecked.count, canaryIndex + 1)
    var steps: [Step] = []
    var lastSteps: [StepID] = []
    let unblocked = pending.filter { !blocked.contains($0.name) }
    for nodeSteps in unchecked.map(repeatedChecks) + unblocked.map(upgrade) {
      let earlier = lastSteps.prefix(max(serial, lastSteps.count - concurrency + 1)).suffix(
        concurrency)
      steps += nodeSteps.inSequence(after: lastSteps.isEmpty ? preparation : Array(earlier))
      if let last = nodeSteps.last { lastSteps.append(last.id) }
    }
    return steps + blockedSteps(after: lastSteps.isEmpty ? preparation : lastSteps)
  }

  /// Returns the steps of the blocked nodes, which run one node at a time and continue after a deferral.
  private func blockedSteps(after others: [StepID]) -> [Step] {
    var steps: [Step] = []
    var lastSteps: [StepID] = []
    for node in pending where blocked.contains(node.name) {
      var nodeSteps = upgrade(node).inSequence(after: others + lastSteps)
      if !lastSteps.isEmpty { nodeSteps[0].toleratesDeferralOf = lastSteps }
      steps += nodeSteps
      lastSteps += nodeSteps.suffix(1).map(\.id)
    }
    return steps
  }

  // The controller has uncordoned the node before the checks, so replaced pods can start on the only schedulable node.
  private func upgrade(_ node: UpgradeNode) -> [Step] {
    let phases: [Step?] = [
      awaitBudgets(node), recordBaseline(node),
      node.isServer ? upgradeServer(node) : upgradeAgent(node),
      checkComponents(node), verify(node, .verify),
    ]
    return phases.compactMap(\.self)
  }

  private func repeatedChecks(_ node: UpgradeNode) -> [Step] {
    let phases: [Step?] = [
      plan.hasPendingComponentCheck(node) ? checkComponents(node) : nil,
      plan.isUnverified(node) ? verify(node, .repeatCheck) : nil,
    ]
    return phases.compactMap(\.self)
  }
}

// MARK: - Steps

extension NodeUpgrades {
  private func id(_ node: UpgradeNode, _ name: String) -> StepID {
    let host = plan.hosts[node.name]?.node.host ?? HostName(node.name)
    let address = plan.resource.address
    return StepID(ResourceAddress(host: host, kind: address.kind, name: address.name), name)
  }

  /// Returns the verification of a server or a canary; other agents only have to become ready.
  private func verification(of node: UpgradeNode) -> UpgradeVerification? {
    // If the canary is deferred, any later node may be the first with the new version.
    let mayReplaceCanary = blocked.contains(node.name) && blocked.contains(canary?.name ?? "")
    let isWatched = node.name == canary?.name || mayReplaceCanary || plan.isUnverified(node)
    guard let host = plan.hosts[node.name],
      isWatched || node.isServer || host.versionBeforeUpgrade != nil
    else { return nil }
    return UpgradeVerification(
      node: host.node, version: node.version,
      watch: isWatched ? plan.rollout.cluster.rollout.watch : 0)
  }

  /// Cordons a blocked node until its budgets allow the drain, or removes the cordon of an interrupted run.
  ///
  /// The Job cordons the node again, and would not remove helix-infra's annotation afterwards.
  private func awaitBudgets(_ node: UpgradeNode) -> Step? {
    if blocked.contains(node.name) {
      let drain = plan.rollout.drain(of: node)
      return Step(
        id(node, "budgets"), title: "cordon \(node.name) until it can be drained",
        on: plan.apiServer,
        drain.cordonAndAwaitBudgets + [drain.uncordon], undo: [drain.uncordon])
    }
    guard node.cordonedFor == "upgrade", !plan.rollout.isInProgress(node) else { return nil }
    return Step(
      id(node, "uncordon"), title: "uncordon \(node.name) after an interrupted run",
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
    if node.isServer { instructions.append(PackagedComponents(on: host).record) }
    return Step(
      id(node, "record"), title: "record the workloads on \(node.name)", on: host, instructions)
  }

  /// Lets the controller upgrade one server, and waits until the server is healthy.
  private func upgradeServer(_ node: UpgradeNode) -> Step? {
    guard let server = plan.hosts[node.name]?.node else { return nil }
    let usesSQLite = plan.clusterState.usesSQLite
    let gate = HealthGate(node: server, usesSQLite: usesSQLite)
    var instructions: [Instruction] =
      usesSQLite ? [] : [.run(script: EtcdLeadership.transferScript)]
    instructions += [
      scripts.release(node.name),
      .wait(scripts.untilUpgraded(node.name, within: scripts.plan.deadline + 120)),
    ]
    instructions += gate.localChecks.map { .wait($0) } + [.wait(scripts.untilDone(node.name))]
    if !usesSQLite { instructions.append(.wait(EtcdLeadership.electionWait)) }
    if scripts.plan.uncordons { instructions.append(scripts.restoreCordons(of: [node.name])) }
    return Step(
      id(node, "upgrade"), title: "upgrade \(node.name) to \(scripts.description)", on: server.host,
      instructions, spends: .voter(server.host), brings: server.host)
  }

  /// Lets the controller upgrade one agent; it runs on a server, because the agent may not be in the inventory.
  private func upgradeAgent(_ node: UpgradeNode) -> Step {
    let wait = scripts.untilAgentIsDone(node.name, within: scripts.plan.deadline + 600)
    var instructions: [Instruction] = [scripts.release(node.name), .wait(wait)]
    if scripts.plan.uncordons { instructions.append(scripts.restoreCordons(of: [node.name])) }
    return Step(
      id(node, "upgrade"), title: "upgrade \(node.name) to \(scripts.description)",
      on: plan.apiServer, instructions)
  }

  private func checkComponents(_ node: UpgradeNode) -> Step? {
    guard node.isServer, let host = plan.hosts[node.name]?.node.host else { return nil }
    return PackagedComponents(on: host).check(id(node, "components"))
  }

  private func verify(_ node: UpgradeNode, _ action: UpgradeVerification.Action) -> Step? {
    guard let host = plan.hosts[node.name]?.node.host,
      let verification = self.verification(of: node)
    else { return nil }
    return Step(
      id(node, "verify"), title: "check the workloads on \(node.name)", on: host,
      [verification.instruction(action)]
    ).watching(for: verification.watch)
  }
}

extension [Step] {
  /// Returns the steps with each depending on the previous one.
  func inSequence(after first: [StepID] = []) -> [Step] {
    var steps = self
    for index in indices { steps[index].after = index == 0 ? first : [self[index - 1].id] }
    return steps
  }
}
