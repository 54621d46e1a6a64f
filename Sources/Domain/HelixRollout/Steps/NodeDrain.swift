package import HelixCluster
package import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Cordons and drains a node for maintenance, and uncordons it afterwards.
///
/// The commands run on another server if possible. helix-infra marks its own cordons with an annotation, so that it
/// never removes a user's cordon.
package struct NodeDrain: Sendable {
  let node: K3sNode
  /// The reason for the cordon, in one word: `upgrade`, `update`.
  package let purpose: String
  /// The drain options, or nil to cordon without draining.
  package let drain: UpgradeSpec.Drain?
  /// A description of the PodDisruptionBudgets and pods that blocked the drain at plan time.
  private var blockers: String?

  package init(node: K3sNode, purpose: String, drain: UpgradeSpec.Drain?) {
    self.node = node
    self.purpose = purpose
    self.drain = drain
  }

  private var name: String { shellQuoted(node.name) }

  /// The instructions that cordon the node, and drain it if configured.
  package var cordonAndDrain: [Instruction] {
    cordonAndAwaitBudgets + (drain.map { [.launch(drainScript($0))] } ?? [])
  }

  /// The instructions that cordon the node and wait for blocking PodDisruptionBudgets.
  ///
  /// If a budget still blocks the drain after the wait, the node is deferred.
  package var cordonAndAwaitBudgets: [Instruction] {
    guard let drain, let blockers else { return [cordonInstruction] }
    return [cordonInstruction, .launch(awaitBudgets(blockers, drain))]
  }

  /// The instruction that uncordons the node, unless a user has cordoned it.
  package var uncordon: Instruction {
    .run(
      titled: "uncordon \(node.name), if helix-infra cordoned it",
      uncordonScript(onlyIfNeeded: false))
  }

  /// The instruction that uncordons the node before its health check, if no other node can run its pods.
  ///
  /// Evicted pods would otherwise stay pending. So would CoreDNS, because an upgrade replaces its only pod
  /// (k3s manifests/coredns.yaml). The condition is evaluated during the apply, which may cordon other nodes.
  package var uncordonIfOnlyNode: Instruction {
    .run(
      titled: "uncordon \(node.name), if it is the only schedulable node",
      uncordonScript(onlyIfNeeded: true))
  }

  private func uncordonScript(onlyIfNeeded: Bool) -> String {
    renderScript(.uncordonNode(node: node.name, onlyIfNeeded: onlyIfNeeded))
  }

  private var cordonInstruction: Instruction {
    .run(
      titled: "cordon \(node.name)",
      renderScript(.cordonNode(node: node.name, purpose: purpose))
    )
  }

  private func drainScript(_ drain: UpgradeSpec.Drain) -> BackgroundScript {
    BackgroundScript(
      "drain \(node.name)",
      script: renderScript(
        """
        \(ScriptLibrary.drain)
        if ! helix_drain \(name) \(drain.timeout) \(Self.drainFlags(drain).joined(separator: " ")); then
          helix_report_blocking_budgets
          false
        fi
        """),
      // Use 24 hours for kubectl's unlimited timeout (0), because every step needs a timeout.
      timeout: drain.timeout > 0 ? drain.timeout + 60 : 24 * 3600)
  }

  private static func drainFlags(_ drain: UpgradeSpec.Drain) -> [String] {
    let flags: [String?] = [
      drain.ignoreDaemonSets ? "--ignore-daemonsets" : nil,
      drain.deleteEmptyDirData ? "--delete-emptydir-data" : nil,
      drain.force ? "--force" : nil,
      drain.disableEviction ? "--disable-eviction" : nil,
      drain.gracePeriod.map { "--grace-period=\($0)" },
      drain.skipWaitForDeleteTimeout.map { "--skip-wait-for-delete-timeout=\($0)" },
      drain.podSelector.map { "--pod-selector=\(shellQuoted($0))" },
    ]
    return flags.compactMap(\.self)
  }
}

extension UpgradeSpec.Drain {
  /// Whether PodDisruptionBudgets are checked before the drain.
  ///
  /// False if eviction is disabled or a pod selector is set. helix-infra does not evaluate pod selectors.
  package var respectsBudgets: Bool { !disableEviction && podSelector == nil }

  /// The time in seconds to wait for a Kubernetes operator to react to the cordon.
  ///
  /// A drain timeout of 0 means no limit, as in kubectl.
  fileprivate var budgetTimeout: Int { timeout > 0 ? min(timeout, 120) : 120 }
}

// MARK: - Disruption budgets

extension NodeDrain {
  /// Returns a copy that waits for the currently blocking PodDisruptionBudgets before draining.
  ///
  /// A Kubernetes operator may unblock the drain. For example, CloudNativePG never allows evicting a primary, but after
  /// a cordon it promotes a replica on another node (cloudnative-pg internal/controller/replicas.go).
  package func awaitingBlockingBudgets(_ budgets: DisruptionBudgets?) -> NodeDrain {
    guard drain?.respectsBudgets == true, let found = budgets?.blockingBudgets(on: node.name),
      !found.isEmpty
    else { return self }
    var copy = self
    copy.blockers = found.map { "\($0.budget) (\($0.pods.joined(separator: ", ")))" }.joined(
      separator: "; ")
    return copy
  }

  /// Reads the PodDisruptionBudgets from a server, and returns a copy that waits for the blocking budgets.
  ///
  /// If the drain ignores budgets, they are not read.
  package func awaitingBudgets(on server: HostName, _ facts: inout FactReader) throws(Diagnostic)
    -> NodeDrain
  {
    guard drain?.respectsBudgets == true else { return self }
    return awaitingBlockingBudgets(try facts.read(DisruptionBudgets.fact, on: server))
  }

  /// Whether a PodDisruptionBudget blocked the drain at plan time.
  package var isBlocked: Bool { blockers != nil }

  /// The warning that the node may be deferred; empty if no budget blocks the drain.
  package var warnings: [Diagnostic] {
    guard let drain, let blockers else { return [] }
    return [
      Diagnostic(
        "\(node.name) may be deferred: eviction is blocked by \(blockers)",
        reason: "apply cordons the node and waits up to \(drain.budgetTimeout) s without evicting,"
          + " so that an operator such as CloudNativePG can move its primary",
        remedy: "if no operator manages these pods, add healthy replicas or relax the budget",
        at: node.place, severity: .warning)
    ]
  }

  private func deferralWarning(_ blockers: String) -> Diagnostic {
    Diagnostic(
      "cannot drain \(node.name): eviction is blocked by \(blockers)",
      reason:
        "a PodDisruptionBudget that allows no disruptions blocks the drain until it times out",
      remedy:
        "add healthy replicas on other nodes, switch a database's primary over to one, or relax"
        + " the budget, then run \(.resume); as a last resort, set disable-eviction: true, which"
        + " ignores budgets and deletes even a primary or a sole replica",
      at: node.place)
  }

  private func awaitBudgets(_ blockers: String, _ drain: UpgradeSpec.Drain) -> BackgroundScript {
    var dryRun = drain
    // Set these options so that only a budget can fail the dry run. The real drain reports any other blocking pods.
    dryRun.force = true
    dryRun.ignoreDaemonSets = true
    dryRun.deleteEmptyDirData = true
    let selector = "--pod-selector=\(DisruptionBudgets.nonLonghornPodSelector)"
    let status = BackgroundScript.deferredStatus
    return BackgroundScript(
      "wait until the PodDisruptionBudgets allow the drain of \(node.name)",
      script: renderScript(
        .awaitBudgets(
          node: node.name, seconds: drain.budgetTimeout, deferred: status,
          arguments: Self.drainFlags(dryRun) + [selector])),
      timeout: drain.budgetTimeout + 120,
      failures: [status: deferralWarning(blockers)])
  }
}

// MARK: - In a plan

extension NodeDrain {
  /// Returns the node's current and planned scheduling state.
  package func schedulingFieldChange(_ live: LiveNode?) -> FieldChange {
    let isExternal = live?.isCordonedExternally == true
    let after = drain == nil ? "cordoned" : "cordoned and drained"
    let before = live?.isCordoned == true ? "cordoned" : "schedulable"
    return FieldChange(
      "node", before: isExternal ? "cordoned outside helix-infra" : before,
      after: isExternal ? after + ", and stays cordoned" : after + " temporarily")
  }

  package var disruption: String? { drain == nil ? nil : "drains \(node.name)" }
}
