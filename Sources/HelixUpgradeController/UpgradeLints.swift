import HelixK3s
import HelixKubernetes
import HelixModel
import HelixSpec

/// Preflight checks for the UpgradePlans that helix-infra would apply, and for the others in the cluster.
struct UpgradeLints {
  let rollout: UpgradeRollout
  /// The k3s processes by node name, for the nodes that were queried.
  let processes: [String: K3sProcesses]
  private let voters: Int

  /// Creates the checks; without `voters`, it counts voting members from node conditions, which suffices for a report.
  init(
    _ rollout: UpgradeRollout, voters: Int? = nil, processes: [String: K3sProcesses] = [:]
  ) {
    self.rollout = rollout
    self.voters = voters ?? rollout.nodes(.server).count { $0.isVoter == true }
    self.processes = processes
  }

  /// Returns the problems that make an upgrade of a role unsafe.
  func errors(_ role: K3sNodeRole) -> [Diagnostic] {
    let others = (nameConflicts(role) + overlappingPlans(role)).filter { $0.severity == .error }
    return untolerated(role) + tooMany(role) + others + misnamed(role) + processErrors(role)
      + olderInTime(role)
  }

  private func olderInTime(_ role: K3sNodeRole) -> [Diagnostic] {
    guard rollout.spec.channel == nil else { return [] }
    let node = rollout.pending(role).first { node in
      node.version.map { KnownReleases.wasBuiltEarlier(rollout.hop, than: $0) } ?? false
    }
    guard let node else { return [] }
    let hop = rollout.hop
    let newest =
      KnownReleases.newest(ofMinor: hop.minor, major: hop.major)?.description
      ?? "the newest v\(hop.major).\(hop.minor) release"
    return [
      Diagnostic(
        "\(hop) was built before \(node.version?.description ?? "what runs") on \(node.name)",
        reason: "k3s-upgrade refuses a release whose build month is before that of the running one",
        remedy: "take \(newest), which is newer", at: rollout.cluster.version.location)
    ]
  }

  /// The problems that do not block an upgrade.
  var warnings: [Diagnostic] {
    let ofRoles = K3sNodeRole.allCases.flatMap { role in
      nameConflicts(role) + overlappingPlans(role) + processWarnings(role)
    }
    return ofRoles.filter { $0.severity == .warning } + pairs + foreign.flatMap(mistakes)
      + skippedHooks
  }

  private var skippedHooks: [Diagnostic] {
    guard rollout.cluster.rollout.hasCommands, rollout.isPending else { return [] }
    return [
      Diagnostic(
        "the commands of turns do not run around this upgrade",
        reason:
          "system-upgrade-controller drains and restarts the nodes, and knows nothing of them",
        remedy: "run before-all and after-all yourself, or write upgrade.strategy: ssh",
        at: rollout.spec.location, severity: .warning)
    ]
  }

  var foreign: [LiveUpgradePlan] { rollout.view.plans.filter { !$0.isOurs } }
}

// MARK: - Managed UpgradePlans

extension UpgradeLints {
  /// Reports taints that the configured tolerations do not cover, which prevent Jobs from being scheduled.
  private func untolerated(_ role: K3sNodeRole) -> [Diagnostic] {
    let wanted = rollout.wanted(role)
    guard let written = wanted.spec.tolerations else { return [] }
    return rollout.nodes(role).compactMap { node in
      let missing = node.taints.first { taint in
        !taint.isTransient && taint.effect != "PreferNoSchedule"
          && !written.contains { taint.isTolerated(by: $0) }
      }
      return missing.map { taint in
        Diagnostic(
          "\(wanted.name) does not tolerate \(taint.description) of \(node.name)",
          reason: "its jobs would never be scheduled on the node",
          remedy: "take tolerations out, then they follow the nodes, or add { key: \(taint.key),"
            + " operator: Exists, effect: \(taint.effect) }",
          at: written.first?.location ?? wanted.spec.location)
      }
    }
  }

  private func tooMany(_ role: K3sNodeRole) -> [Diagnostic] {
    let spec = rollout.wanted(role).spec
    guard role == .server, voters > 0 else { return [] }
    let spare = max(1, voters - (voters / 2 + 1))
    guard spec.concurrency > spare else { return [] }
    return [
      Diagnostic(
        "\(spec.concurrency) servers at once would stop the cluster",
        reason: "of \(voters) voters \(voters / 2 + 1) are needed",
        remedy: "write concurrency: \(spare)", at: spec.location)
    ]
  }

  /// Reports nodes whose hostname label differs from their name; the controller would delete their Jobs as unrelated.
  private func misnamed(_ role: K3sNodeRole) -> [Diagnostic] {
    rollout.pending(role).compactMap { node in
      let label = node.labels[NodeLabels.hostname]
      guard label != node.name else { return nil }
      return Diagnostic(
        "\(node.name) has the hostname label \(label.map { "\"\($0)\"" } ?? "of nobody")",
        reason: "the controller looks for jobs of \(node.name) under that name, and deletes them",
        remedy: "kubectl label node \(node.name) --overwrite \(NodeLabels.hostname)=\(node.name)",
        at: .resource(UpgradePlanResource.address(role)))
    }
  }
}

// MARK: - Unmanaged UpgradePlans

extension UpgradeLints {
  /// Reports unmanaged UpgradePlans that select nodes of a role.
  private func overlappingPlans(_ role: K3sNodeRole) -> [Diagnostic] {
    foreign.compactMap { plan in
      let nodes = rollout.nodes(role).filter { plan.selects($0) }
      guard !nodes.isEmpty else { return nil }
      let isUpgrade = plan.image.contains("k3s-upgrade")
      let names = nodes.map(\.name).joined(separator: ", ")
      let isUnsafe = isUpgrade && !rollout.pending(role).isEmpty
      return Diagnostic(
        "the UpgradePlan \(plan.namespace)/\(plan.name) works on \(names) too",
        reason: isUpgrade
          ? "it brings them to \(plan.wants), at any time and several servers at once"
          : "its jobs and those of an upgrade may run on a node at the same time",
        remedy: isUpgrade
          ? "delete it if helix-infra does the upgrade: kubectl -n \(plan.namespace) delete plan"
            + " \(plan.name)"
          : "make both exclusive: exclusive: true in upgrade.plans",
        at: .resource(UpgradePlanResource.address(role)),
        severity: isUnsafe ? .error : .warning)
    }
  }

  /// Reports common mistakes in an unmanaged UpgradePlan.
  private func mistakes(_ plan: LiveUpgradePlan) -> [Diagnostic] {
    let drain = plan.spec["drain"]?.mapping
    let isUpgrade = plan.image.contains("k3s-upgrade")
    let mistakes: [(isMade: Bool, what: String, why: String, fix: String)] = [
      (
        plan.selector.expressions.contains { $0.key == NodeLabels.legacyControlPlane },
        "selects by \(NodeLabels.legacyControlPlane)", "new releases do not set that label",
        "select by \(NodeLabels.controlPlane)"
      ),
      (
        drain != nil && drain?["timeout"] == nil, "drains without a timeout",
        "a pod that cannot be evicted blocks the upgrade forever", "add timeout to drain"
      ),
      (
        isUpgrade && plan.selectsAgents && plan.spec["prepare"] == nil,
        "upgrades agents without prepare", "they may become newer than their servers",
        "add prepare with the servers' UpgradePlan"
      ),
    ]
    return mistakes.filter(\.isMade).map { _, what, why, fix in
      Diagnostic(
        "the UpgradePlan \(plan.namespace)/\(plan.name) \(what)", reason: why, remedy: fix,
        severity: .warning)
    }
  }
}

extension LiveUpgradePlan {
  var image: String { spec["upgrade"]?.mapping?["image"]?.text ?? "" }

  var wants: String {
    spec["version"]?.text ?? spec["channel"]?.text ?? "some release"
  }

  var selector: LabelSelector { LabelSelector(spec["nodeSelector"]?.mapping) }

  var selectsAgents: Bool {
    selector.expressions.contains {
      $0.key == NodeLabels.controlPlane && ["DoesNotExist", "NotIn"].contains($0.operatorName)
    }
  }

  /// Whether its selector matches a node.
  ///
  /// An empty selector matches every node, and a missing one matches none (system-upgrade-controller
  /// pkg/upgrade/plan/plan.go, through apimachinery's `LabelSelectorAsSelector`).
  func selects(_ node: UpgradeNode) -> Bool {
    spec["nodeSelector"]?.mapping != nil && node.label(of: name) != NodeLabels.disabled
      && selector.selects(node.labels)
  }
}

extension UpgradeLints {
  /// Reports unmanaged UpgradePlans that have the name of a managed one, and therefore share its node label.
  ///
  /// The label contains only the name, so it also collides with that of a controller in another namespace.
  func nameConflicts(_ role: K3sNodeRole) -> [Diagnostic] {
    let name = UpgradePlanObject.name(role)
    return foreign.filter { $0.name == name }.compactMap { plan in
      let nodes = rollout.nodes(role).filter { plan.selects($0) }
      guard !nodes.isEmpty else { return nil }
      return Diagnostic(
        "the UpgradePlan \(plan.namespace)/\(plan.name) has the same name as ours",
        reason: "both use the label \(NodeLabels.plan(name)): each takes the other's mark for its"
          + " own, or does a node again that the other has done",
        remedy: "create it again under another name, then kubectl -n \(plan.namespace) delete plan"
          + " \(plan.name)",
        at: .resource(UpgradePlanResource.address(role)),
        severity: rollout.pending(role).isEmpty ? .warning : .error)
    }
  }

  /// The warnings about pairs of unmanaged UpgradePlans that select the same node.
  var pairs: [Diagnostic] {
    foreign.indices.flatMap { first in
      foreign[(first + 1)...].compactMap { pair(foreign[first], $0) }
    }
  }

  private func pair(_ one: LiveUpgradePlan, _ other: LiveUpgradePlan) -> Diagnostic? {
    let nodes = rollout.view.nodes.filter { one.selects($0) && other.selects($0) }.map(\.name)
    guard !nodes.isEmpty, let (what, why, fix) = clash(one, other) else { return nil }
    return Diagnostic(
      "the UpgradePlans \(one.namespace)/\(one.name) and \(other.namespace)/\(other.name) \(what)"
        + " \(shortList(nodes))",
      reason: why, remedy: fix, severity: .warning)
  }

  private func clash(
    _ one: LiveUpgradePlan, _ other: LiveUpgradePlan
  ) -> (what: String, why: String, fix: String)? {
    if one.name == other.name {
      let isSame = !one.latestHash.isEmpty && one.latestHash == other.latestHash
      return (
        "share the label \(NodeLabels.plan(one.name)) on",
        isSame
          ? "they have one hash, so what one has done counts as done by the other"
          : "their hashes differ, so each repeats what the other has done, forever",
        "give one of them another name"
      )
    }
    guard [one, other].allSatisfy({ $0.image.contains("k3s-upgrade") }) else { return nil }
    return one.wants == other.wants
      ? (
        "both upgrade", "each node is cordoned or drained once for each of them",
        "make their nodeSelectors differ, or delete one"
      )
      : (
        "bring to different releases",
        "they lead to \(one.wants) and to \(other.wants), and"
          + " k3s-upgrade refuses to go back: the job of the older one fails",
        "make their nodeSelectors differ, or delete one"
      )
  }
}
