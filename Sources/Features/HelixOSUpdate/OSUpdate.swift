package import HelixCluster
import HelixK3s
import HelixKubernetes
package import HelixModel
import HelixPackages
package import HelixPlan
import HelixRollout
import HelixSpec

/// Updates the packages of a node and reboots it into the newest installed kernel.
///
/// The node is drained first and uncordoned afterwards. A server is updated only if etcd keeps quorum without it.
package struct OSUpdate: K3sResource {
  package static let kind = "os-update"
  package let node: K3sNode
  let spec: OSUpdateSpec

  package var dependencies: [Dependency] {
    let required =
      [node.address(PackageLists.kind)]
      + (node.cluster.rollout.hasHooks ? [HookPurpose.update.beforeHookAddress(on: node.host)] : [])
    return Dependency.on(required)
      + Dependency.on(
        node.cluster.managedServers.prefix { $0.host != node.host }.flatMap {
          lastRolloutResources(of: $0.host)
        }, .selected)
  }

  /// Returns the resources that complete a host's update: the update itself and any `after` hook.
  private func lastRolloutResources(of host: HostName) -> [ResourceAddress] {
    [ResourceAddress(host: host, kind: Self.kind)]
      + (node.cluster.rollout.hasHooks ? [HookPurpose.update.afterHookAddress(on: host)] : [])
  }

  private var drain: NodeDrain { NodeDrain(node: node, purpose: "update", drain: spec.drain) }

  package var ownFacts: [FactQuery] {
    let evictions =
      spec.drain?.respectsBudgets == true
      ? node.cluster.servers.map { FactQuery(DisruptionBudgets.fact, on: $0.host) } : []
    return [FactQuery(PendingPackages.fact, on: node.host)] + evictions
  }

  package func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let packages = try facts.read(PendingPackages.fact, on: node.host) else {
      return .refused(aptMissingError)
    }
    if let aptError = packages.aptError { return .refused(aptFailureDiagnostic(aptError)) }
    // Defer if the package lists are not current and show nothing to do, because they may be missing updates.
    guard packages.listStatus == .current || packages.requiredActions(spec) != nil else {
      return .deferred(refreshDeferral(packages.listStatus))
    }
    return try node.compareInCluster(&facts, waitsForUpgrade: false) {
      (facts, context) throws(Diagnostic) in
      let kubectlHost = self.kubectlHost(context.clusterState)
      guard let actions = packages.requiredActions(self.spec) else {
        return self.upToDateOutcome(context, kubectlHost, packages)
      }
      guard let kubectlHost, context.membership.isMember,
        context.state.unit(self.node.role).isActive
      else { return .deferred(self.notRunningDeferral) }
      if let diagnostic = self.stoppedServerDeferral(context.clusterState)
        ?? context.clusterState.runningUpgradeJobError(on: self.node)
      {
        return .deferred(diagnostic)
      }
      let drain = try self.drain.awaitingBudgets(on: kubectlHost, &facts)
      return .change(self.change(actions, packages, drain, kubectlHost, context))
    }
  }

  /// Reports an up-to-date node as unchanged, or uncordons it if an interrupted run left it cordoned.
  private func upToDateOutcome(
    _ context: NodeContext, _ kubectlHost: HostName?, _ packages: PendingPackages
  ) -> ComparisonOutcome {
    let summary =
      packages.needsReboot
      ? "up to date; a reboot is required, but reboots are disabled" : "up to date"
    guard context.clusterState.nodes[node.name]?.cordonReason == drain.purpose, let kubectlHost
    else { return .unchanged(reason: summary) }
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("node", before: "cordoned", after: "schedulable")],
        reason: "an interrupted run left the node cordoned",
        steps: [uncordonStep(on: kubectlHost, after: [])]))
  }
}

// MARK: - The change

extension OSUpdate {
  private func change(
    _ actions: PendingPackages.Actions, _ packages: PendingPackages, _ drain: NodeDrain,
    _ kubectlHost: HostName, _ context: NodeContext
  ) -> ResourceChange {
    var change = ResourceChange(
      .update,
      fields: [drain.schedulingFieldChange(context.clusterState.nodes[node.name])]
        + fieldChanges(packages),
      reason: changeReason(packages),
      disruption: disruption(actions, context),
      warnings: drain.warnings
        + (packages.listStatus == .unverified ? [unverifiedListsWarning] : []),
      steps: steps(actions, drain, kubectlHost, context))
    change.canarySteps = steps(
      actions, drain, kubectlHost, context, watch: node.cluster.rollout.watchSeconds)
    change.canaryFields = RolloutChecks(on: node, watch: node.cluster.rollout.watchSeconds).fields
    change.rollout =
      context.clusterState.rolloutDependencies(
        of: node, atOnce: node.role == .agent ? spec.concurrency : nil
      ).position
    if node.role == .agent {
      change.dependencies = Dependency.on(
        context.clusterState.servers(before: node).flatMap(lastRolloutResources))
    }
    return change
  }

  private func disruption(_ actions: PendingPackages.Actions, _ context: NodeContext) -> String? {
    let summary = [drain.disruption, actions.reboots ? "reboots \(node.host)" : nil].compactMap(
      \.self)
    return summary.isEmpty ? nil : summary.joined(separator: ", ")
  }

  private func fieldChanges(_ packages: PendingPackages) -> [FieldChange] {
    packages.updates.map { FieldChange($0.name, before: $0.installedVersion, after: $0.newVersion) }
      + packages.removals.map { FieldChange($0, before: "installed") }
      + (packages.newerKernel.map { [FieldChange("kernel", after: $0)] } ?? [])
  }

  private func changeReason(_ packages: PendingPackages) -> String {
    var reasons: [String] = []
    let count = packages.updates.count + packages.removals.count
    if packages.wasInterrupted { reasons.append("an earlier update was interrupted") }
    if count > 0 { reasons.append("\(count) package\(count == 1 ? "" : "s") to update") }
    if packages.rebootIsRequired { reasons.append("the system requires a reboot") }
    if packages.newerKernel != nil { reasons.append("a newer kernel is installed but not running") }
    return reasons.joined(separator: "; ")
  }

  private func steps(
    _ actions: PendingPackages.Actions, _ drain: NodeDrain, _ kubectlHost: HostName,
    _ context: NodeContext, watch: Int = 0
  ) -> [Step] {
    var sequence = [
      waitForLocks,
      step(
        "drain",
        "\(spec.drain == nil ? "cordon" : "drain") \(node.name) using kubectl on \(kubectlHost)",
        on: kubectlHost, after: [StepID(address, "locks")], drain.cordonAndDrain,
        undo: [drain.uncordon]),
    ]
    let usesSQLite = context.state.datastore == .sqlite
    let service = context.state.unit(node.role).name
    let health = HealthGate(node: node, service: service, usesSQLite: usesSQLite)
    var gate: [Instruction] = health.localChecks.map { .wait($0) }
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
      gate += [
        .wait(EtcdLeadership.electionWait), .wait(health.otherNodesReady(context.clusterState)),
      ]
    }
    func add(_ name: String, _ title: String, on host: HostName, _ instructions: [Instruction]) {
      let isServer = node.role == .server && host == node.host
      sequence.append(
        step(
          name, title, on: host, after: sequence.suffix(1).map(\.id), instructions,
          quorumCost: isServer ? .voter(host) : nil, healthyVoterOnSuccess: isServer ? host : nil))
    }
    if actions.updates {
      add(
        "update", "update packages on \(node.host)", on: node.host,
        before + [.launch(updateScript)] + (actions.reboots ? [] : gate))
    }
    if actions.reboots {
      add(
        "reboot", "reboot \(node.host) and wait until it is healthy", on: node.host,
        before + [.reboot(Reboot())] + gate)
    }
    if let agentWatch {
      // Run the uncordon on a server, because agents have no admin kubeconfig.
      add(
        "early-uncordon", "uncordon \(node.name) if it is the only schedulable node",
        on: kubectlHost,
        [drain.uncordonIfOnlyNode])
      add("watch", "watch \(node.name)", on: node.host, [agentWatch])
    }
    if let last = sequence.popLast() { sequence.append(last.withCanaryWatch(for: watch)) }
    if node.role == .agent {
      add(
        "ready", "check on \(kubectlHost) that \(node.name) is ready", on: kubectlHost,
        [.wait(health.nodeReady), .wait(health.otherNodesReady(context.clusterState))])
    }
    return sequence + [uncordonStep(on: kubectlHost, after: Array(sequence.dropFirst()))]
  }

  /// The step that waits for other processes, such as unattended-upgrades, to release the apt locks.
  ///
  /// It runs before the drain, so that the node stays in service while waiting.
  private var waitForLocks: Step {
    let title = "wait until no other process uses apt on \(node.host)"
    return step(
      "locks", title, on: node.host,
      [.run(titled: title, "\(ScriptLibrary.packageChange)\nhelix_apt_wait")],
      timeout: 120 + PackageManager.lockTimeout)
  }

  /// Returns the step that uncordons the node as soon as it is healthy, even after a failed update.
  private func uncordonStep(on kubectlHost: HostName, after sequence: [Step]) -> Step {
    var ready = HealthGate(node: node).nodeReady
    ready.timeout = 180
    var uncordon = step(
      "uncordon", "uncordon \(node.name) using kubectl on \(kubectlHost)", on: kubectlHost,
      after: sequence.prefix(1).map(\.id), [.wait(ready), drain.uncordon])
    uncordon.follows = sequence.dropFirst().suffix(1).map(\.id)
    return uncordon
  }

  private var updateScript: BackgroundScript {
    BackgroundScript(
      "update packages on \(node.host)",
      script: "\(ScriptLibrary.packageChange)\nhelix_apt_upgrade",
      timeout: 3600 + PackageManager.lockTimeout, keepsResult: true)
  }
}

// MARK: - Diagnostics

extension OSUpdate {
  private var place: Diagnostic.Place { .host(node.host, address: node.member.address) }

  private var aptMissingError: Diagnostic {
    Diagnostic(
      "apt is not installed on \(node.host)",
      reason: "\(RolloutUpdateRole.role.name) supports only Debian, Ubuntu and Raspberry Pi OS",
      remedy: "limit the play to hosts that have apt", at: place)
  }

  private func aptFailureDiagnostic(_ aptError: String) -> Diagnostic {
    Diagnostic(
      "apt cannot resolve the package updates on \(node.host)", reason: aptError,
      remedy: "repair the packages: \(FixCommand.asRoot("apt-get -f install -y", on: node.host))",
      at: place)
  }

  /// The warning for unverified package lists, which omits the host name so that a plan shows it only once.
  private var unverifiedListsWarning: Diagnostic {
    Diagnostic(
      "the update may install more packages than the plan shows",
      reason: "the plan uses package lists that may be incomplete, and apply refreshes them first",
      at: node.location, severity: .warning)
  }

  private func refreshDeferral(_ lists: PendingPackages.ListStatus) -> Diagnostic {
    Diagnostic(
      "the pending updates on \(node.host) are not known yet",
      reason: lists == .stale
        ? "its package lists are missing or older than a day; this plan refreshes them"
        : "its package lists may be only partly refreshed; this plan refreshes them",
      remedy: "apply this plan, then run apply again", at: place)
  }

  /// Returns a diagnostic that defers a server's update if k3s is stopped on another server.
  ///
  /// This role does not start stopped servers.
  private func stoppedServerDeferral(_ clusterState: ClusterState) -> Diagnostic? {
    let others = node.cluster.servers.filter { $0.host != node.host }
    let missing = others.first { clusterState.states[$0.host]?.unit(.server).isActive != true }
    guard node.role == .server, let missing else { return nil }
    return Diagnostic(
      "cannot update \(node.host) while k3s is not running on \(missing.host)",
      reason: "an etcd member is already down",
      remedy: Self.applyClusterRemedy, at: place)
  }

  private var notRunningDeferral: Diagnostic {
    Diagnostic(
      "\(node.host) is not a running member of cluster \(node.cluster.name)",
      reason: "the health check after the update requires a running node",
      remedy: Self.applyClusterRemedy, at: place)
  }

  private static let applyClusterRemedy =
    "first apply a playbook with the role \(K3sRole.role.name), such as playbooks/k3s.yaml"
}
