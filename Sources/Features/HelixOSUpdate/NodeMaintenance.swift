import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// A resource that drains a node, updates or reboots its host, checks its health and uncordons it.
protocol NodeMaintenance: K3sResource {
  /// The verb for messages, which is also the value of the cordon annotation.
  static var purpose: String { get }
  var spec: OSUpdateSpec { get }
}

/// The work to perform on a drained node, and its description in the plan.
struct MaintenanceWork {
  var reason: String
  var fields: [FieldChange]
  var disruption: String?
  var warnings: [Diagnostic]
  /// The steps that run before the drain.
  var preparation: [Step] = []
  var update: BackgroundScript?
  var reboots: Bool
  /// The condition that the servers must meet before an agent is changed.
  var serverCondition = Dependency.Condition.succeeded
}

extension NodeMaintenance {
  /// The dependencies on the `before` hook and on the servers earlier in the rollout.
  var maintenanceDependencies: [Dependency] {
    let hooks =
      node.cluster.rollout.hasHooks ? [HookPurpose.update.beforeHookAddress(on: node.host)] : []
    let servers = node.cluster.managedServers.prefix { $0.host != node.host }
    return Dependency.on(hooks)
      + Dependency.on(servers.flatMap { lastRolloutResources(of: $0.host) }, .selected)
  }

  /// Returns the resources that complete a host's maintenance, including any `after` hook.
  private func lastRolloutResources(of host: HostName) -> [ResourceAddress] {
    [ResourceAddress(host: host, kind: Self.kind)]
      + (node.cluster.rollout.hasHooks ? [HookPurpose.update.afterHookAddress(on: host)] : [])
  }

  private var drain: NodeDrain { NodeDrain(node: node, purpose: Self.purpose, drain: spec.drain) }

  var maintenanceQueries: [FactQuery] {
    let budgets: [FactQuery] =
      spec.drain?.respectsBudgets == true
      ? node.cluster.servers.map { FactQuery(DisruptionBudgets.fact, on: $0.host) } : []
    return [FactQuery(InstalledBinary.fact, on: node.host)] + budgets
  }

  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    [FactQuery(MachineFacts.localBootID, on: .controller)]
      + (facts.observation.value(of: MachineFacts.fact, on: node.host) == nil
        ? [FactQuery(MachineFacts.fact, on: node.host)] : [])
  }

  /// Plans the work, or defers it if the node cannot be taken out of service.
  func outcome(
    of work: MaintenanceWork, _ context: NodeContext, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard let server = kubectlHost(context.clusterState), context.membership.isMember,
      context.state.unit(node.role).isActive
    else { return .deferred(notRunningDeferral) }
    if let diagnostic = stoppedServerDeferral(context.clusterState)
      ?? context.clusterState.runningUpgradeJobError(on: node)
    {
      return .deferred(diagnostic)
    }
    if work.reboots,
      let own = facts.observation.value(of: MachineFacts.localBootID, on: .controller),
      own == facts.observation.value(of: MachineFacts.fact, on: node.host)?.bootID
    {
      return .deferred(
        Diagnostic(
          "cannot reboot \(node.host), on which helix-infra is running",
          reason: "the reboot would end the run",
          remedy: "run the command on another machine, or drain and reboot this node manually",
          at: node.place))
    }
    let drain = try drain.awaitingBudgets(on: server, &facts)
    let others = try HealthGate.otherNodesReady(after: node, context.clusterState, &facts)
    let change = self.change(work, drain, server, context, others)
    return work.reboots ? try node.outcome(startingK3s: change, &facts) : .change(change)
  }

  /// Returns the change that uncordons the node if an interrupted run left it cordoned.
  func pendingUncordon(_ context: NodeContext) -> ResourceChange? {
    guard isUnfinished(context), let server = kubectlHost(context.clusterState) else { return nil }
    return ResourceChange(
      .update, fields: [FieldChange("node", before: "cordoned", after: "schedulable")],
      reason: "an interrupted run left the node cordoned",
      steps: [uncordonStep(on: server, after: [], context)])
  }

  private func isUnfinished(_ context: NodeContext) -> Bool {
    let reason = context.clusterState.nodes[node.name]?.cordonReason
    return reason == OSUpdate.purpose || reason == NodeReboot.purpose
  }
}

// MARK: - The change

extension NodeMaintenance {
  private func change(
    _ work: MaintenanceWork, _ drain: NodeDrain, _ kubectlHost: HostName, _ context: NodeContext,
    _ otherNodesReady: Wait
  ) -> ResourceChange {
    let disruptions = [drain.disruption, work.disruption].compactMap(\.self)
    let watch = node.cluster.rollout.watchSeconds
    var change = ResourceChange(
      .update,
      fields: [drain.schedulingFieldChange(context.clusterState.nodes[node.name])] + work.fields,
      reason: work.reason,
      disruption: disruptions.isEmpty ? nil : disruptions.joined(separator: ", "),
      warnings: drain.warnings + work.warnings,
      steps: steps(work, drain, kubectlHost, context, otherNodesReady))
    change.canarySteps = { steps(work, drain, kubectlHost, context, otherNodesReady, watch: watch) }
    change.canaryFields = RolloutChecks(on: node, watch: watch).fields
    change.rollout =
      context.clusterState.rolloutDependencies(
        of: node, atOnce: node.role == .agent ? spec.concurrency : nil
      ).position
    if node.role == .agent {
      change.dependencies = Dependency.on(
        context.clusterState.servers(before: node).flatMap(lastRolloutResources),
        work.serverCondition)
    }
    return change
  }

  /// Returns the health checks, which require a node that was Ready to become Ready again with any network plugin.
  private func healthGate(_ context: NodeContext) -> HealthGate {
    var gate = HealthGate(
      node: node, service: context.state.unit(node.role).name,
      usesSQLite: context.state.datastore == .sqlite)
    let nodes = context.clusterState.nodes
    // An unfinished run may have broken the node. Any Ready node then shows that a network plugin is installed.
    let wasReady =
      isUnfinished(context)
      ? nodes.values.contains(where: \.isReady) : nodes[node.name]?.isReady == true
    if wasReady { gate.requiresReady = true }
    return gate
  }

  private func steps(
    _ work: MaintenanceWork, _ drain: NodeDrain, _ kubectlHost: HostName,
    _ context: NodeContext, _ otherNodesReady: Wait, watch: Int = 0
  ) -> [Step] {
    var sequence =
      work.preparation + [
        step(
          "drain",
          "\(spec.drain == nil ? "cordon" : "drain") \(node.name) using kubectl on \(kubectlHost)",
          on: kubectlHost, after: work.preparation.map(\.id), drain.cordonAndDrain,
          undo: [drain.uncordon])
      ]
    let usesSQLite = context.state.datastore == .sqlite
    let service = context.state.unit(node.role).name
    let health = healthGate(context)
    let checks = work.reboots ? health.checksAfterReboot : health.localChecks
    var gate: [Instruction] = checks.map { .wait($0) }
    var agentWatch: Instruction?
    if watch > 0 {
      let canary = ChangeVerification(node: node, watch: watch).osUpdateInstructions(
        service: service)
      // Record the baseline in a separate step, so that the user's checks do not run between the quorum check and the
      // reboot.
      sequence.append(
        step(
          "baseline", "record the workloads on \(node.host)", on: node.host,
          after: sequence.suffix(1).map(\.id), [canary.before]))
      switch node.role {
      case .server: gate += [drain.uncordonIfOnlyNode, canary.after]
      case .agent: agentWatch = canary.after
      }
    }
    var before: [Instruction] = []
    if node.role == .server, !usesSQLite {
      before = [.run(script: EtcdLeadership.transferScript)]
      gate += [.wait(EtcdLeadership.electionWait), .wait(otherNodesReady)]
    }
    func add(_ name: String, _ title: String, on host: HostName, _ instructions: [Instruction]) {
      let isServer = node.role == .server && host == node.host
      sequence.append(
        step(
          name, title, on: host, after: sequence.suffix(1).map(\.id), instructions,
          quorumCost: isServer ? .voter(host) : nil, healthyVoterOnSuccess: isServer ? host : nil))
    }
    if let update = work.update {
      add(
        "update", "update packages on \(node.host)", on: node.host,
        before + [.launch(update)] + (work.reboots ? [] : gate))
    }
    if work.reboots {
      add(
        "reboot", "reboot \(node.host) and wait until it is healthy", on: node.host,
        [BinaryRecord.verify] + before + [.reboot(Reboot())] + gate)
    }
    if let agentWatch {
      // Run the uncordon on a server, because agents have no admin kubeconfig.
      add(
        "early-uncordon", "uncordon \(node.name) if it is the only schedulable node",
        on: kubectlHost,
        [drain.uncordonIfOnlyNode])
      add("watch", "watch \(node.name)", on: node.host, [agentWatch])
    }
    if var last = sequence.popLast() {
      last.instructions += node.restartRecord
      sequence.append(last.withCanaryWatch(for: watch))
    }
    if node.role == .agent {
      add(
        "ready", "check on \(kubectlHost) that \(node.name) is ready", on: kubectlHost,
        [.wait(health.nodeReady), .wait(otherNodesReady)])
    }
    let whileCordoned = Array(sequence.dropFirst(work.preparation.count))
    return sequence + [uncordonStep(on: kubectlHost, after: whileCordoned, context)]
  }

  /// Returns the step that uncordons the node as soon as it is healthy, even after a failure.
  private func uncordonStep(
    on kubectlHost: HostName, after sequence: [Step], _ context: NodeContext
  ) -> Step {
    var ready = healthGate(context).nodeReady
    ready.timeout = 180
    var uncordon = step(
      "uncordon", "uncordon \(node.name) using kubectl on \(kubectlHost)", on: kubectlHost,
      after: sequence.prefix(1).map(\.id), [.wait(ready), drain.uncordon])
    uncordon.follows = sequence.dropFirst().suffix(1).map(\.id)
    return uncordon
  }
}

// MARK: - Diagnostics

extension NodeMaintenance {
  /// Returns a diagnostic that defers a server's maintenance if k3s is stopped on another server.
  ///
  /// Maintenance does not start stopped servers.
  private func stoppedServerDeferral(_ clusterState: ClusterState) -> Diagnostic? {
    let others = node.cluster.servers.filter { $0.host != node.host }
    let missing = others.first { clusterState.states[$0.host]?.unit(.server).isActive != true }
    guard node.role == .server, let missing else { return nil }
    return Diagnostic(
      "cannot \(Self.purpose) \(node.host) while k3s is not running on \(missing.host)",
      reason: "an etcd member is already down",
      remedy: Self.applyClusterRemedy, at: node.place)
  }

  private var notRunningDeferral: Diagnostic {
    Diagnostic(
      "\(node.host) is not a running member of cluster \(node.cluster.name)",
      reason: "the health check after the \(Self.purpose) requires a running node",
      remedy: Self.applyClusterRemedy, at: node.place)
  }

  static var applyClusterRemedy: Remedy {
    "first apply a playbook with the role \(K3sRole.role.name), such as playbooks/site.yaml"
  }
}
