internal import HelixModel
import HelixSpec

/// The schema and parser of the `upgrade` section of cluster.yaml.
enum UpgradeDocument {
  /// The default version of system-upgrade-controller.
  ///
  /// The controller's behavior was verified against this version.
  static let controllerVersion = "v0.13.4"

  private static let defaultPlan = UpgradeSpec.PlanSpec(location: SourceLocation(file: ""))
  private static let defaultDrain = UpgradeSpec.Drain()

  static let schema = Schema.fields([
    .optional(
      "strategy", .enumeration(UpgradeSpec.Strategy.allCases.map(\.rawValue)),
      "How nodes are upgraded: `controller` uses system-upgrade-controller, `ssh` has"
        + " helix-infra upgrade them over SSH, and `external` leaves upgrades to another"
        + " tool. To use the controller, you must set `strategy: controller` explicitly.",
      default: .text(UpgradeSpec.defaultStrategy.rawValue)),
    .optional(
      "through", .list(of: .text(example: "v1.35.10+k3s1")),
      "The intermediate k3s versions, oldest first, for an upgrade across more than"
        + " one minor version."),
    .optional(
      "channel", .text(example: "https://update.k3s.io/v1-release/channels/v1.36"),
      "The URL of a release channel that the controller follows instead of"
        + " `k3s.version`. It requires the `controller` strategy and cannot be combined"
        + " with `through`."),
    .optional("controller", controllerSchema, "Settings for installing system-upgrade-controller."),
    .optional(
      "plans",
      .fields([
        .optional("servers", planSchema, "Upgrade settings for servers."),
        .optional("agents", planSchema, "Upgrade settings for agents."),
      ]), "Upgrade settings for each node role."),
  ])

  private static let controllerSchema = Schema.fields([
    .optional(
      "version", .text(example: controllerVersion),
      "The version of system-upgrade-controller to install.", default: .text(controllerVersion)),
    .optional(
      "manifests", .text(example: "manifests/system-upgrade"),
      "A directory of manifests that install the controller. If unset, helix-infra"
        + " generates the manifests."),
    .optional(
      "registry", .text(example: "registry.example.org"),
      "The registry from which the controller and upgrade images are pulled. Defaults"
        + " to Docker Hub."),
  ])

  private static let planSchema = Schema.fields([
    .optional(
      "concurrency", .integer(1...100),
      "The number of nodes to upgrade at the same time. For agents, it"
        + " also applies to rolling restarts, unless `rollout.concurrency` is"
        + " set. Servers are always upgraded one at a time. A value for servers"
        + " is an error if stopping that many servers would break etcd quorum.",
      default: .integer(defaultPlan.concurrency)),
    .optional(
      "cordon", .bool,
      "Whether to cordon a node while it is upgraded. A drained node is always"
        + " cordoned.", default: .bool(defaultPlan.cordon)),
    .optional(
      "drain", .either(.bool, drain),
      "Whether to drain a node before it is upgraded. A mapping enables the drain and"
        + " sets its options.", default: .bool(defaultPlan.drain != nil)),
    .optional(
      "tolerations", .list(of: .openMapping),
      "The tolerations of the upgrade pods, in Kubernetes syntax. Defaults to those"
        + " that the nodes' taints require. Only the `controller` strategy uses this key."),
    .optional(
      "exclusive", .bool,
      "Whether to prevent other exclusive upgrade Plans from running on a node at the"
        + " same time. Only the `controller` strategy uses this key.",
      default: .bool(defaultPlan.exclusive)),
    .optional(
      "window", windowSchema,
      "The maintenance window in which upgrades may start. If unset, they"
        + " may start at any time. Only the `controller` strategy uses this"
        + " key, and it needs `upgrade.controller.version` v0.15 or later."),
    .optional(
      "deadline", .duration,
      "The time limit for the upgrade Job of one node. Defaults to 1h, or to the"
        + " drain timeout plus 30m if that is longer. Only the `controller` strategy uses"
        + " this key."),
    .optional(
      "prepare", .text(example: "rancher/k3s-upgrade"),
      "The image of the `prepare` container, which makes agents wait until the"
        + " servers are upgraded. Defaults to the k3s-upgrade image. It is valid only for"
        + " agents, and only the `controller` strategy uses it."),
  ])

  static let drain = Schema.fields([
    .optional(
      "timeout", .duration, "How long to wait for the drain to finish.",
      default: .duration(seconds: defaultDrain.timeout)),
    .optional(
      "grace-period", .duration,
      "How long each pod is given to terminate gracefully. Defaults to the pod's own"
        + " grace period."),
    .optional(
      "force", .bool, "Whether to also delete pods that no controller manages.",
      default: .bool(defaultDrain.force)),
    .optional(
      "delete-emptydir-data", .bool,
      "Whether to also delete pods that use emptyDir volumes, whose data is then"
        + " lost.", default: .bool(defaultDrain.deleteEmptyDirData)),
    .optional(
      "ignore-daemonsets", .bool, "Whether to ignore pods that a DaemonSet manages.",
      default: .bool(defaultDrain.ignoreDaemonSets)),
    .optional(
      "disable-eviction", .bool,
      "Whether to delete pods instead of evicting them, which bypasses"
        + " PodDisruptionBudgets.", default: .bool(defaultDrain.disableEviction)),
    .optional(
      "skip-wait-for-delete-timeout", .duration,
      "How long a pod may be terminating before the drain stops waiting for it. If"
        + " unset, the drain waits for every pod."),
    .optional(
      "pod-selector", .text(example: "app!=storage"),
      "A label selector for the pods to drain. Defaults to all pods."),
  ])

  private static let windowSchema = Schema.fields([
    .optional(
      "days", .list(of: .enumeration(days)), "The days of the week on which the window opens.",
      default: .list(of: days.map { .text($0) })),
    .required(
      "start", .text(example: "02:00"), "The time of day at which the window opens, as HH:MM."),
    .required(
      "end", .text(example: "05:00"), "The time of day at which the window closes, as HH:MM."),
    .optional(
      "time-zone", .text(example: "Europe/Zurich"), "The IANA time zone of `start` and `end`.",
      default: .text("UTC")),
  ])

  private static let days = [
    "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
  ]

  /// Builds the spec; returns nil if the section is missing.
  static func spec(_ fields: Fields?) -> UpgradeSpec? {
    guard let fields else { return nil }
    let plans = fields.fields("plans")
    let own = fields.fields("controller")
    let strategy = fields.text("strategy").flatMap { UpgradeSpec.Strategy(rawValue: $0.value) }
    let usesController: Bool = own != nil || fields.text("channel") != nil
    var spec = UpgradeSpec(
      strategy: strategy ?? (usesController ? .controller : UpgradeSpec.defaultStrategy),
      through: fields.texts("through").compactMap { tag in
        K3sVersion(tag.value).map { Located($0, at: tag.location) }
      },
      channel: strategy == .external ? nil : fields.text("channel"),
      controller: UpgradeSpec.Controller(
        version: own?.text("version") ?? Located(controllerVersion, at: fields.location),
        manifests: own?.text("manifests"), registry: own?.text("registry")),
      servers: planSpec(plans?.fields("servers"), at: fields.location),
      agents: planSpec(plans?.fields("agents"), at: fields.location), location: fields.location)
    spec.namesStrategy = strategy != nil
    return spec
  }

  private static func planSpec(
    _ fields: Fields?, at location: SourceLocation
  ) -> UpgradeSpec.PlanSpec {
    guard let fields else { return UpgradeSpec.PlanSpec(location: location) }
    var plan = UpgradeSpec.PlanSpec(drain: drain(fields), location: fields.location)
    plan.concurrency = fields.integer("concurrency") ?? plan.concurrency
    plan.cordon = fields.bool("cordon") ?? plan.cordon
    plan.tolerations = fields.mapping["tolerations"]?.list
    plan.exclusive = fields.bool("exclusive") ?? plan.exclusive
    plan.window = windowSpec(fields.fields("window"))
    plan.deadline = fields.seconds("deadline")
    plan.prepareImage = fields.text("prepare")
    return plan
  }

  /// Parses a section's `drain` key; returns nil if draining is disabled.
  static func drain(_ plan: Fields) -> UpgradeSpec.Drain? {
    guard let fields = plan.fields("drain") else {
      return plan.bool("drain") == true ? UpgradeSpec.Drain() : nil
    }
    var drain = UpgradeSpec.Drain()
    drain.timeout = fields.seconds("timeout") ?? drain.timeout
    drain.gracePeriod = fields.seconds("grace-period")
    drain.force = fields.bool("force") ?? drain.force
    drain.deleteEmptyDirData = fields.bool("delete-emptydir-data") ?? drain.deleteEmptyDirData
    drain.ignoreDaemonSets = fields.bool("ignore-daemonsets") ?? drain.ignoreDaemonSets
    drain.disableEviction = fields.bool("disable-eviction") ?? drain.disableEviction
    drain.skipWaitForDeleteTimeout = fields.seconds("skip-wait-for-delete-timeout")
    drain.podSelector = fields.text("pod-selector")?.value
    return drain
  }

  private static func windowSpec(_ fields: Fields?) -> UpgradeSpec.Window? {
    guard let fields, let start = fields.text("start"), let end = fields.text("end") else {
      return nil
    }
    return UpgradeSpec.Window(
      days: fields.texts("days"), start: start, end: end, timeZone: fields.text("time-zone"))
  }
}
