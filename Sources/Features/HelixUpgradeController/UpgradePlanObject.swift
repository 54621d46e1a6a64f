import HelixKubernetes
import HelixModel
import HelixSpec

/// The desired UpgradePlan, which specifies how system-upgrade-controller upgrades the nodes of one role.
struct UpgradePlanObject: Sendable, Hashable {
  static let serverPlanName = "server-plan"
  static let agentPlanName = "agent-plan"
  static let apiVersion = "\(UpgradePlanCRD.group)/v1"
  static let image = "rancher/k3s-upgrade"

  /// The version or channel that nodes are upgraded to.
  enum Target: Sendable, Hashable {
    case release(K3sVersion)
    /// The URL of a release channel.
    case channel(String)

    var description: String {
      switch self {
      case .release(let release): release.description
      case .channel(let url): url
      }
    }
  }

  let role: K3sNodeRole
  var target: Target
  var followsChannel: Bool { if case .channel = target { true } else { false } }
  let spec: UpgradeSpec.PlanSpec
  let registry: String?
  let release: ControllerRelease?
  /// The taints of the selected nodes, sorted.
  var taints: [NodeTaint]

  var name: String { Self.name(role) }

  static func name(_ role: K3sNodeRole) -> String {
    role == .server ? serverPlanName : agentPlanName
  }

  var object: ManifestObject {
    ManifestValue.fields([("spec", plan)]).object(
      Self.apiVersion, "Plan", name, in: ControllerObjects.namespace, at: spec.location)
  }

  /// Returns the UpgradePlan with helix-infra's bookkeeping annotations.
  ///
  /// One annotation states that the nodes' cordon states have been recorded, so any cordon without a record must come
  /// from a Job. The other annotation requests a channel poll. Both are applied atomically with the target version, so
  /// they stay consistent if a run is interrupted.
  func annotatedObject(requestingPoll: Bool) -> ManifestObject {
    ManifestValue.fields([("spec", plan)]).object(
      Self.apiVersion, "Plan", name, in: ControllerObjects.namespace,
      annotations: [
        NodeLabels.cordonsRecorded: .text(target.description),
        NodeLabels.channelUnresolved: requestingPoll ? "true" : .absent,
      ], at: spec.location)
  }

  /// Returns whether the controller still has to poll the desired channel.
  func needsPoll(over live: LiveUpgradePlan) -> Bool {
    guard case .channel(let channel) = target else { return false }
    return live.awaitsPoll || live.spec["channel"]?.text != channel
  }

  /// Whether the controller uncordons nodes after their upgrade.
  ///
  /// It does so even if a user cordoned the node.
  var uncordonsNodes: Bool { spec.cordon || spec.drain != nil }

  /// The deadline of one node's Job in seconds.
  ///
  /// Most of the time is spent on drains and image pulls. The `prepare` container exits quickly, because agent Jobs
  /// start only after the servers are upgraded.
  var deadline: Int { spec.deadline ?? max(ControllerObjects.jobDeadline, drainTimeout + 1800) }

  private var drainTimeout: Int { spec.drain?.timeout ?? 0 }
}

// MARK: - Spec

extension UpgradePlanObject {
  private var plan: ManifestValue {
    let images = ManifestValue.text(ControllerObjects.image(Self.image, from: registry))
    var version = ManifestValue.absent
    var channel = ManifestValue.absent
    switch target {
    case .release(let release): version = .text("\(release)")
    case .channel(let url): channel = .text(url)
    }
    return [
      "concurrency": .number(spec.concurrency),
      "version": version, "channel": channel,
      "nodeSelector": ["matchExpressions": .list([selector] + planLabelRequirements)],
      "serviceAccountName": .text(ControllerObjects.serviceAccountName),
      "tolerations": tolerations,
      "exclusive": spec.exclusive ? true : .absent,
      "window": window,
      "jobActiveDeadlineSecs": .number(deadline),
      "prepare": prepareContainer(images),
      "cordon": spec.cordon && spec.drain == nil ? true : .absent,
      "drain": drain,
      "upgrade": ["image": images],
    ]
  }

  private var selector: ManifestValue {
    switch role {
    case .server:
      ["key": .text(NodeLabels.controlPlane), "operator": "In", "values": ["true"]]
    case .agent: ["key": .text(NodeLabels.controlPlane), "operator": "DoesNotExist"]
    }
  }

  // Select only nodes that helix-infra has labelled, so that a newly joined node is not cordoned and drained
  // needlessly. An UpgradePlan that follows a channel selects every node.
  private var planLabelRequirements: [ManifestValue] {
    guard case .release = target else { return [] }
    return [["key": .text(NodeLabels.plan(name)), "operator": "Exists"]]
  }

  private func prepareContainer(_ image: ManifestValue) -> ManifestValue {
    // Only agents get a `prepare` step. It waits for all servers, so a server's Job would wait for itself.
    guard role == .agent else { return .absent }
    return [
      "image": spec.prepareImage.map { .text($0.value) } ?? image,
      "args": ["prepare", .text(Self.serverPlanName)],
    ]
  }

  private var tolerations: ManifestValue {
    if let written = spec.tolerations {
      return written.isEmpty ? .absent : .list(written.map(ManifestValue.node))
    }
    let needed = NodeTaint.tolerations(of: taints)
    return needed.isEmpty ? .absent : .list(needed)
  }

  private var window: ManifestValue {
    guard let window = spec.window else { return .absent }
    let days = window.days.isEmpty ? Self.allWeekdays : window.days.map(\.value)
    return [
      "days": .list(days.map(ManifestValue.text)),
      "startTime": .text(window.start.value), "endTime": .text(window.end.value),
      "timeZone": .text(window.timeZone?.value ?? "UTC"),
    ]
  }

  private static let allWeekdays = [
    "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
  ]

  // Assume that an unknown controller version is recent. Recent versions decode integers as 32 bits, so a timeout in
  // nanoseconds would overflow and block all UpgradePlans.
  var usesDurationStrings: Bool { release?.usesDurationStrings ?? true }

  private var drain: ManifestValue {
    guard let drain = spec.drain else { return .absent }
    return [
      "timeout": usesDurationStrings
        ? .text("\(drain.timeout)s") : .number(drain.timeout * 1_000_000_000),
      "gracePeriod": drain.gracePeriod.map(ManifestValue.number) ?? .absent,
      "force": .bool(drain.force),
      "deleteEmptydirData": .bool(drain.deleteEmptyDirData),
      "ignoreDaemonSets": .bool(drain.ignoreDaemonSets),
      "disableEviction": drain.disableEviction ? true : .absent,
      "skipWaitForDeleteTimeout": drain.skipWaitForDeleteTimeout.map(ManifestValue.number)
        ?? .absent,
      "podSelector": drain.podSelector.flatMap { LabelSelector(kubectl: $0) }?.manifestValue
        ?? .absent,
    ]
  }
}
