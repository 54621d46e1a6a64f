package import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Cordons and drains a node for maintenance, and uncordons it afterwards.
///
/// The commands run on another server if there is one. An annotation records that helix-infra cordoned
/// the node, so a node that a user cordoned stays cordoned.
package struct NodeDrain: Sendable {
  let node: K3sNode
  /// The reason for the cordon, in one word: `upgrade`, `update`.
  let purpose: String
  /// The drain options; nil only cordons the node.
  let drain: UpgradeSpec.Drain?

  package init(node: K3sNode, purpose: String, drain: UpgradeSpec.Drain?) {
    self.node = node
    self.purpose = purpose
    self.drain = drain
  }

  package static let annotation = "helix.infra/cordoned"
  /// The annotation key, escaped for JSONPath.
  package static let annotationPath = #"helix\.infra/cordoned"#

  private var name: String { shellQuoted(node.name) }

  /// The instructions that cordon the node, and drain it if configured.
  package var cordonAndDrain: [Instruction] {
    [cordon] + (drain.map { [.launch(launch($0))] } ?? [])
  }

  /// The instruction that uncordons the node, unless a user has cordoned it.
  ///
  /// It also removes the cordon state that a controller upgrade recorded, which is then stale.
  package var uncordon: Instruction {
    .run(
      script: """
        # uncordon \(node.name), if helix-infra cordoned it
        set -e
        \(ScriptLibrary.kubectl)
        helix_for=$(helix_kubectl get node \(name) --ignore-not-found \\
          -o jsonpath='{.metadata.annotations.\(Self.annotationPath)}')
        [ -z "$helix_for" ] || helix_kubectl patch node \(name) --type merge \\
          -p '\(Self.uncordonPatch)'
        """)
  }

  private static let uncordonPatch =
    #"{"metadata":{"annotations":{"\#(annotation)":null,"\#(NodeLabels.before)":null}},"#
    + #""spec":{"unschedulable":null}}"#

  private var cordon: Instruction {
    .run(
      titled: "cordon \(node.name)",
      renderScript(
        PackageResources.cordon_node_sh, ["node": node.name, "purpose": purpose], using: [.kubectl])
    )
  }

  private func launch(_ drain: UpgradeSpec.Drain) -> BackgroundScript {
    BackgroundScript(
      "drain \(node.name)",
      script: """
        \(ScriptLibrary.disruptionBudgets)
        if ! NO_PROXY='*' \(K3sPaths.binary) kubectl drain \(name) \(Self.flags(drain).joined(separator: " ")); then
          helix_report_blocking_budgets
          false
        fi
        """,
      timeout: drain.timeout + 60)
  }

  private static func flags(_ drain: UpgradeSpec.Drain) -> [String] {
    let flags: [String?] = [
      "--timeout=\(drain.timeout)s",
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
  /// Whether disruption budgets can block the drain; false with a pod selector, which is not evaluated.
  package var respectsBudgets: Bool { !disableEviction && podSelector == nil }
}

// MARK: - In a plan

extension NodeDrain {
  /// Returns an error if a disruption budget currently blocks the drain.
  package func obstacle(_ evictions: DisruptionBudgets?) -> Diagnostic? {
    Self.obstacle(
      to: drain, of: node.name, evictions, at: node.place)
  }

  /// Returns the same error for a node that another component drains.
  package static func obstacle(
    to drain: UpgradeSpec.Drain?, of node: String, _ evictions: DisruptionBudgets?,
    at place: Diagnostic.Place
  ) -> Diagnostic? {
    guard let drain, drain.respectsBudgets, let names = evictions?.obstacles(on: node),
      !names.isEmpty
    else { return nil }
    let budgets = names.map { "\($0.budget) (\($0.pods.joined(separator: ", ")))" }
    return Diagnostic(
      "cannot drain \(node): eviction is blocked by \(budgets.joined(separator: "; "))",
      reason:
        "a PodDisruptionBudget that allows no disruptions blocks the drain until it times out",
      remedy:
        "add healthy replicas or relax the budget, then run apply again; as a last resort, set"
        + " disable-eviction: true, which ignores budgets and deletes even a sole replica",
      at: place)
  }

  /// Returns the node's current and planned scheduling state.
  func field(_ live: LiveNode?) -> FieldChange {
    let isOthers = live?.isCordonedByOthers == true
    let after = drain == nil ? "cordoned" : "cordoned and drained"
    let before = live?.isCordoned == true ? "cordoned" : "schedulable"
    return FieldChange(
      "node", before: isOthers ? "cordoned outside helix-infra" : before,
      after: isOthers ? after + ", and stays cordoned" : after + " temporarily")
  }

  package var disruption: String? { drain == nil ? nil : "drains \(node.name)" }
}
