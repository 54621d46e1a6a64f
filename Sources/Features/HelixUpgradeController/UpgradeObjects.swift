import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The upgrade-related state of a node.
struct UpgradeNode: Sendable, Hashable {
  var name: String
  /// The kubelet's version; nil if it is not a k3s version.
  var version: K3sVersion?
  var isReady: Bool
  /// Whether the kubelet has stopped reporting to the cluster.
  var isUnreachable: Bool
  var isVoter: Bool?
  var isCordoned: Bool
  var labels: [String: String]
  var taints: [NodeTaint]
  /// The UpgradePlan for which helix-infra has put the node on hold; nil if there is no hold.
  ///
  /// A hold sets the node's plan label to `disabled`, so that the controller does not upgrade the node yet.
  var pausedPlanName: String?
  /// The node's scheduling state before the upgrade; nil if it was not recorded.
  var priorCordonState: NodeLabels.PreUpgradeState?
  /// The operation for which helix-infra has cordoned the node; nil if helix-infra has not cordoned it.
  var cordonPurpose: String?

  var isServer: Bool { labels[NodeLabels.controlPlane] == "true" }

  var role: K3sNodeRole { isServer ? .server : .agent }
  /// The name of the managed UpgradePlan for the node's role.
  var planName: String { UpgradePlanObject.name(role) }

  func label(of plan: String) -> String? { labels[NodeLabels.plan(plan)] }
}

/// The live state of an UpgradePlan.
struct LiveUpgradePlan: Sendable, Hashable {
  var namespace: String
  var name: String
  var spec: Mapping
  /// The resolved version as an image tag, such as `v1.29.15-k3s1`; empty until it is resolved.
  var latestVersion: String
  var latestHash: String
  /// The hostname labels of the nodes that are being upgraded.
  var applying: [String]
  /// The status conditions by type.
  var conditions: [String: Condition]
  /// The target version or channel at the time when the nodes' cordon states were recorded.
  var cordonRecordingTarget: String
  /// Whether the controller still has to poll a newly set channel.
  ///
  /// Until then, the status describes the previous target.
  var awaitsPoll: Bool
  /// Whether it has the label that a Flux Kustomization or HelmRelease sets on its objects.
  var isAppliedByFlux = false

  struct Condition: Sendable, Hashable {
    var status: String
    var reason: String
    var message: String
  }

  var isManaged: Bool {
    namespace == ControllerObjects.namespace && Self.managedNames.contains(name)
  }

  fileprivate static let managedNames = [
    UpgradePlanObject.serverPlanName, UpgradePlanObject.agentPlanName,
  ]

  /// Returns whether the version in the status was resolved from `channel`, rather than from an earlier target.
  func hasResolved(_ channel: String) -> Bool {
    let resolved = conditions["LatestResolved"]
    return spec["channel"]?.text == channel && !awaitsPoll && resolved?.status == "True"
      && resolved?.reason == "Channel" && !latestVersion.isEmpty
  }
}

/// An upgrade Job created by system-upgrade-controller.
struct UpgradeJob: Sendable, Hashable {
  enum State: String, Sendable { case waiting, running, complete, failed }

  var name: String
  var plan: String
  var node: String
  /// The target version as an image tag.
  var version: String
  var state: State
  /// The reason for a failure, such as `DeadlineExceeded` or `BackoffLimitExceeded`.
  var reason: String
  /// The number of failed pods.
  var failures = 0

  var isUnfinished: Bool { state == .waiting || state == .running }

  var isManaged: Bool { LiveUpgradePlan.managedNames.contains(plan) }
}

/// The nodes, UpgradePlans, Jobs and controller, as one running server reports them.
package struct UpgradeObjects: Sendable, Hashable {
  var nodes: [UpgradeNode]
  var plans: [LiveUpgradePlan]
  var jobs: [UpgradeJob]
  /// The controller's image and available replicas; nil if it is not installed.
  var controller: Controller?

  struct Controller: Sendable, Hashable {
    var image: String
    var available: Int
  }

  func plan(_ name: String) -> LiveUpgradePlan? {
    plans.first { $0.namespace == ControllerObjects.namespace && $0.name == name }
  }

  func jobs(of plan: String) -> [UpgradeJob] { jobs.filter { $0.plan == plan } }

  /// The Jobs of the UpgradePlans that helix-infra manages.
  var managedJobs: [UpgradeJob] { jobs.filter(\.isManaged) }
}

// MARK: - Fact

extension UpgradeObjects {
  /// The fact that reads the objects; its value is nil if the API is unavailable.
  static let fact = Fact<UpgradeObjects?>(
    "upgrades", command: command, parse: parse,
    summary: { $0.map(\.summary) ?? "API unavailable" })

  private static let command: Script = .readUpgradeObjects(
    nodeRows: nodeRow, planRows: planRow, jobRows: jobRow, controllerRow: controllerRow)

  private static let nodeRow =
    #"{range .items[*]}node {.metadata.name}{"\t"}{.status.nodeInfo.kubeletVersion}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Ready")].status}{"\t"}"#
    + EtcdMember.jsonPath + #"{"\t"}{.spec.unschedulable}{"\t"}"#
    + #"{.metadata.labels}{"\t"}{.spec.taints}{"\t"}"#
    + #"{.metadata.annotations.helix\.infra/holds-plan}{"\t"}"#
    + #"{.metadata.annotations.helix\.infra/before-upgrade}{"\t"}"#
    + #"{.metadata.annotations.\#(CordonAnnotation.path)}{"\n"}{end}"#

  private static let planRow =
    #"{range .items[*]}plan {.metadata.namespace}{"\t"}{.metadata.name}{"\t"}{.spec}{"\t"}"#
    + #"{.status}{"\t"}{.metadata.annotations.helix\.infra/cordons-noted}{"\t"}"#
    + #"{.metadata.annotations.helix\.infra/channel-unasked}{"\t"}"#
    + #"{.metadata.labels.kustomize\.toolkit\.fluxcd\.io/name}"#
    + #"{.metadata.labels.helm\.toolkit\.fluxcd\.io/name}{"\n"}{end}"#

  private static let jobRow =
    #"{range .items[*]}job {.metadata.name}{"\t"}{.metadata.labels}{"\t"}{.spec.parallelism}"#
    + #"{"\t"}{.status.conditions[?(@.type=="Complete")].status}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Failed")].status}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Failed")].reason}{"\t"}{.status.failed}{"\n"}{end}"#

  private static let controllerRow =
    #"controller {.spec.template.spec.containers[0].image}{"\t"}"#
    + #"{.status.availableReplicas}{"\n"}"#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> UpgradeObjects? {
    let lines = FactLines(answer.output)
    if lines.has("silent") { return nil }
    guard lines.has("whole") else {
      throw Diagnostic("cannot read the upgrade state: incomplete response")
    }
    var view = UpgradeObjects(nodes: [], plans: [], jobs: [], controller: nil)
    for cells in lines.rows("node") where cells.count == 10 {
      view.nodes.append(try UpgradeNode(cells))
    }
    for cells in lines.rows("plan") where cells.count >= 6 {
      view.plans.append(try LiveUpgradePlan(cells))
    }
    for cells in lines.rows("job") where cells.count == 7 {
      view.jobs.append(try UpgradeJob(cells))
    }
    for cells in lines.rows("controller") where cells.count == 2 {
      view.controller = Controller(image: cells[0], available: Int(cells[1]) ?? 0)
    }
    view.nodes.sort { $0.name < $1.name }
    view.plans.sort { ($0.namespace, $0.name) < ($1.namespace, $1.name) }
    view.jobs.sort { $0.name < $1.name }
    return view
  }

  // A summary that omits Job progress and status messages, so that they do not invalidate a saved plan.
  private var summary: String {
    let descriptions = nodes.map { node in
      let marks = [
        node.isUnreachable ? "unreachable" : "", node.isCordoned ? "cordoned" : "",
        node.label(of: node.planName) == NodeLabels.disabled ? "held" : "",
        node.priorCordonState.map { "\($0) before" } ?? "",
      ].filter { !$0.isEmpty }
      return ([node.name, node.version?.description ?? "?"] + marks).joined(separator: " ")
    }
    let plans = plans.map { "\($0.name) \(shortDigest(JSONText.write(.mapping($0.spec))))" }
    let failed = managedJobs.filter { $0.state == .failed }.map { "\($0.name) failed" }
    return (descriptions + plans + failed).joined(separator: ", ")
  }
}

// MARK: - Rows

extension FactLines {
  /// Returns the tab-separated cells of each line that starts with `word`.
  func rows(_ word: String) -> [[String]] {
    all(word).map { $0.split(separator: "\t", omittingEmptySubsequences: false).map(String.init) }
  }
}

extension UpgradeNode {
  fileprivate init(_ cells: [String]) throws(Diagnostic) {
    let taints = try json(cells[6])?.list ?? []
    self.init(
      name: cells[0], version: K3sVersion(cells[1]), isReady: cells[2] == "True",
      isUnreachable: cells[2] != "True" && cells[2] != "False",
      isVoter: EtcdMember(cell: cells[3])?.isVoter, isCordoned: cells[4] == "true",
      labels: stringFields(try json(cells[5])), taints: taints.compactMap { NodeTaint($0) },
      pausedPlanName: cells[7].isEmpty ? nil : cells[7],
      priorCordonState: NodeLabels.PreUpgradeState(rawValue: cells[8]),
      cordonPurpose: cells[9].isEmpty ? nil : cells[9])
  }
}

extension LiveUpgradePlan {
  fileprivate init(_ cells: [String]) throws(Diagnostic) {
    let status = try json(cells[3])?.mapping ?? Mapping()
    var conditions: [String: Condition] = [:]
    for condition in status["conditions"]?.list ?? [] {
      guard let fields = condition.mapping, let type = fields["type"]?.text else { continue }
      conditions[type] = Condition(
        status: fields["status"]?.text ?? "", reason: fields["reason"]?.text ?? "",
        message: fields["message"]?.text ?? "")
    }
    self.init(
      namespace: cells[0], name: cells[1], spec: try json(cells[2])?.mapping ?? Mapping(),
      latestVersion: status["latestVersion"]?.text ?? "",
      latestHash: status["latestHash"]?.text ?? "",
      applying: (status["applying"]?.list ?? []).compactMap(\.text), conditions: conditions,
      cordonRecordingTarget: cells[4], awaitsPoll: !cells[5].isEmpty,
      isAppliedByFlux: cells.count > 6 && !cells[6].isEmpty)
  }
}

extension UpgradeJob {
  fileprivate init(_ cells: [String]) throws(Diagnostic) {
    let labels = stringFields(try json(cells[1]))
    let state: State
    if cells[3] == "True" {
      state = .complete
    } else if cells[4] == "True" {
      state = .failed
    } else {
      state = cells[2] == "0" ? .waiting : .running
    }
    self.init(
      name: cells[0], plan: labels["upgrade.cattle.io/plan"] ?? "",
      node: labels["upgrade.cattle.io/node"] ?? "",
      version: labels["upgrade.cattle.io/version"] ?? "", state: state, reason: cells[5],
      failures: Int(cells[6]) ?? 0)
  }
}
