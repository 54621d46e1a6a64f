internal import HelixModel
import HelixSpec

/// The `upgrade:` part of cluster.yaml: its schema, and what it becomes.
enum UpgradeDocument {
  /// The release of the controller that its facts were checked with.
  static let controllerVersion = "v0.13.4"

  static let schema = Schema.fields([
    .optional(
      "strategy", .enumeration(UpgradeSpec.Strategy.allCases.map(\.rawValue)),
      "who upgrades: the system-upgrade-controller, or helix-infra over SSH"),
    .optional(
      "through", .list(of: .text(example: "v1.35.10+k3s1")),
      "intermediate releases, to upgrade by more than one minor version"),
    .optional(
      "channel", .text(example: "https://update.k3s.io/v1-release/channels/v1.36"),
      "the channel that the controller follows, instead of k3s.version"),
    .optional("controller", controller, "the system-upgrade-controller to install"),
    .optional(
      "plans",
      .fields([
        .optional("servers", plan, "how servers upgrade"),
        .optional("agents", plan, "how agents upgrade"),
      ]), "how nodes upgrade"),
  ])

  private static let controller = Schema.fields([
    .optional("version", .text(example: controllerVersion), "its release"),
    .optional(
      "manifests", .text(example: "manifests/system-upgrade"),
      "a folder of its manifests, instead of generated ones"),
    .optional(
      "registry", .text(example: "registry.example.org"), "where its images come from"),
  ])

  private static let plan = Schema.fields([
    .optional("concurrency", .integer(1...100), "how many nodes at once"),
    .optional("cordon", .bool, "cordon a node while it is upgraded"),
    .optional("drain", .either(.bool, drain), "drain a node first"),
    .optional("tolerations", .list(of: .open), "tolerations of the upgrade's pods"),
    .optional("exclusive", .bool, "no other upgrade on a node at the same time"),
    .optional("window", window, "when upgrades may begin"),
    .optional("deadline", .duration, "how long one node's upgrade may take"),
    .optional(
      "prepare", .text(example: "rancher/k3s-upgrade"),
      "the image with which agents wait for the servers"),
  ])

  static let drain = Schema.fields([
    .optional("timeout", .duration, "how long a drain may take"),
    .optional("grace-period", .duration, "how long a pod may take to terminate"),
    .optional("force", .bool, "also delete pods without a controller"),
    .optional("delete-emptydir-data", .bool, "also delete pods that use emptyDir"),
    .optional("ignore-daemonsets", .bool, "ignore the pods of DaemonSets"),
    .optional("disable-eviction", .bool, "delete pods, ignoring disruption budgets"),
    .optional(
      "skip-wait-for-delete-timeout", .duration,
      "do not wait for pods that have been terminating for this long"),
    .optional("pod-selector", .text(example: "app!=storage"), "which pods to drain"),
  ])

  private static let window = Schema.fields([
    .optional("days", .list(of: .enumeration(days)), "the days on which it opens"),
    .required("start", .text(example: "02:00"), "when it opens"),
    .required("end", .text(example: "05:00"), "when it closes"),
    .optional("time-zone", .text(example: "Europe/Zurich"), "the zone of both times"),
  ])

  private static let days = [
    "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
  ]

  /// What the part declares; nil when there is none.
  static func spec(_ fields: Fields?) -> UpgradeSpec? {
    guard let fields else { return nil }
    let plans = fields.fields("plans")
    let own = fields.fields("controller")
    return UpgradeSpec(
      strategy: fields.text("strategy").flatMap { .init(rawValue: $0.value) } ?? .controller,
      through: fields.texts("through").compactMap { tag in
        K3sVersion(tag.value).map { Located($0, at: tag.location) }
      },
      channel: fields.text("channel"),
      controller: UpgradeSpec.Controller(
        version: own?.text("version") ?? Located(controllerVersion, at: fields.location),
        manifests: own?.text("manifests"), registry: own?.text("registry")),
      servers: plan(plans?.fields("servers"), at: fields.location),
      agents: plan(plans?.fields("agents"), at: fields.location), location: fields.location)
  }

  private static func plan(
    _ fields: Fields?, at location: SourceLocation
  ) -> UpgradeSpec.PlanSpec {
    guard let fields else { return UpgradeSpec.PlanSpec(location: location) }
    var plan = UpgradeSpec.PlanSpec(drain: drain(fields), location: fields.location)
    plan.concurrency = fields.integer("concurrency") ?? plan.concurrency
    plan.cordon = fields.bool("cordon") ?? plan.cordon
    plan.tolerations = fields.mapping["tolerations"]?.list
    plan.exclusive = fields.bool("exclusive") ?? plan.exclusive
    plan.window = window(fields.fields("window"))
    plan.deadline = fields.seconds("deadline")
    plan.prepare = fields.text("prepare")
    return plan
  }

  /// How the pods are taken off, as `drain:` of a part says; nil when they stay.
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

  private static func window(_ fields: Fields?) -> UpgradeSpec.Window? {
    guard let fields, let start = fields.text("start"), let end = fields.text("end") else {
      return nil
    }
    return UpgradeSpec.Window(
      days: fields.texts("days"), start: start, end: end, timeZone: fields.text("time-zone"))
  }
}
