internal import HelixModel
import HelixSpec

/// The schema, parser and checks for the `rollout` section of cluster.yaml.
enum RolloutDocument {
  static let schema = Schema.fields([
    watchField,
    .optional(
      "concurrency", .nodeCount,
      "The number of agents that restart k3s at the same time, or a percentage of the inventory's"
        + " agents, such as `25%`. It does not apply to upgrades, OS updates or reboots. Defaults"
        + " to `upgrade.plans.agents.concurrency`, or to 10 without an `upgrade` section."),
    .optional(
      "checks", commands([hosts], example: "curl -fsS http://localhost/", timeout: checkTimeout),
      "Shell commands that test the canary (the first node to change) during `watch`."
        + " They run as root on that node, `$HELIX_NODE`. If a command fails three times in a row,"
        + " the canary is rolled back. A command that already fails before the change is skipped."),
    .optional(
      "hooks", .fields(hooks),
      "Shell commands that run before and after nodes are restarted, drained,"
        + " upgraded or rebooted. Each hook is one command or a list of commands,"
        + " and must be idempotent. A hook that fails stops the rollout."),
  ])

  /// The default timeout of a check, in seconds.
  private static let checkTimeout = 10

  private static let watchField = Schema.Field.optional(
    "watch", .durationOrZero,
    "How long the canary, the first node to get a change, must stay healthy before the"
      + " rollout continues. With `0s`, the canary only has to pass the usual health check.",
    default: .duration(seconds: RolloutSpec().watchSeconds))

  private static let hooks: [Schema.Field] = [
    .optional(
      "before", commands(nodeHookFields),
      "Commands that run before each node is cordoned or changed. `$HELIX_NODE` is"
        + " the name of the node."),
    .optional(
      "after", commands(nodeHookFields),
      "Commands that run after each node is healthy again, even if its change was"
        + " rolled back. `$HELIX_NODE` is the name of the node."),
    .optional(
      "before-all", commands([]),
      "Commands that run once on this machine, before the first node is changed."),
    .optional(
      "after-all", commands([]),
      "Commands that run once on this machine, after the last node is changed or the"
        + " rollout has failed."),
  ]

  private static let nodeHookFields: [Schema.Field] = [
    .optional(
      "on", .enumeration(HookCommand.Place.allCases.map(\.rawValue)),
      "Where the command runs. `here` is the machine that runs helix-infra."
        + " With `node`, the command runs as root on the node that is being changed.",
      default: .text(HookCommand("").place.rawValue)),
    hosts,
  ]

  private static let hosts = Schema.Field.optional(
    "hosts", .either(.list(of: .text(example: "agent")), .text(example: "agent")),
    "A host pattern that selects the nodes for which the command runs. Defaults to"
      + " all nodes.")

  private static func commands(
    _ more: [Schema.Field], example: String = "./drain-storage",
    timeout: Int = HookCommand("").timeout
  ) -> Schema {
    let command = Schema.either(
      .text(example: example),
      .fields(
        [
          .required(
            "run", .text(example: example),
            "The shell command to run. It is interpreted by `sh`."),
          .optional(
            "timeout", .duration, "How long the command may run before it is treated as failed.",
            default: .duration(seconds: timeout)),
        ] + more))
    return .either(.list(of: command), command)
  }

  static func spec(_ top: Fields, in hosts: Inventory) -> RolloutSpec {
    var spec = RolloutSpec()
    guard let rollout = top.fields("rollout") else { return spec }
    spec.watchSeconds = rollout.seconds("watch") ?? spec.watchSeconds
    spec.concurrency = rollout["concurrency"].flatMap(NodeCountSyntax.parse)
    var defaults = HookCommand("")
    defaults.place = .node
    defaults.timeout = checkTimeout
    spec.checks = commands(rollout, "checks", in: hosts, defaults: defaults)
    guard let part = rollout.fields("hooks") else { return spec }
    spec.before = commands(part, "before", in: hosts)
    spec.after = commands(part, "after", in: hosts)
    spec.beforeAll = commands(part, "before-all", in: hosts)
    spec.afterAll = commands(part, "after-all", in: hosts)
    return spec
  }

  private static func commands(
    _ part: Fields, _ key: String, in hosts: Inventory, defaults: HookCommand = HookCommand("")
  ) -> [HookCommand] {
    commandNodes(part, key).compactMap { node in
      guard let script = script(of: node) else { return nil }
      var command = defaults
      command.script = script
      guard let fields = Fields(node) else { return command }
      command.place = fields.text("on").flatMap { .init(rawValue: $0.value) } ?? command.place
      command.timeout = fields.seconds("timeout") ?? command.timeout
      // Ignore invalid patterns here, because `problems` reports them.
      if let pattern = try? HostPattern(joining: fields.texts("hosts")) {
        command.hosts = Set((try? pattern.select(from: hosts)) ?? [])
      }
      return command
    }
  }

  private static func script(of node: YAMLNode) -> String? {
    Fields(node)?.text("run")?.value ?? node.scalarText
  }

  private static func commandNodes(_ part: Fields, _ key: String) -> [YAMLNode] {
    part[key].map { $0.list ?? [$0] } ?? []
  }

  /// Returns the errors in hooks and checks that the schema cannot detect.
  static func problems(_ top: Fields, in hosts: Inventory) -> [Diagnostic] {
    let hooks: [YAMLNode] =
      top.fields("rollout")?.fields("hooks").map { part in
        Self.hooks.flatMap { commandNodes(part, $0.key) }
      } ?? []
    let checks = top.fields("rollout").map { commandNodes($0, "checks") } ?? []
    return problems(hooks, of: "hook", in: hosts) + problems(checks, of: "check", in: hosts)
      + checks.prefix(1).compactMap { zeroWatchPeriodError($0, top) }
  }

  private static func zeroWatchPeriodError(_ check: YAMLNode, _ top: Fields) -> Diagnostic? {
    guard top.fields("rollout")?.seconds("watch") == 0 else { return nil }
    return Diagnostic(
      "rollout.checks would never run", reason: "checks run during the canary watch, which is 0s",
      remedy: "set rollout.watch to a longer duration, or remove the checks", at: check.location)
  }

  /// Validates commands; `noun` is "hook" or "check", for error messages.
  private static func problems(
    _ commands: [YAMLNode], of noun: String, in hosts: Inventory
  ) -> [Diagnostic] {
    commands.compactMap { patternProblem($0, of: noun, in: hosts) }
      + commands.filter { $0.text?.hasPrefix("-") == true }.map {
        Diagnostic(
          "invalid \(noun) command \"\($0.text ?? "")\"",
          reason: "each list item is a separate command, not an argument",
          remedy: "write the command and its arguments as one string", at: $0.location)
      }
  }

  /// Returns an error if a command would never run because its host pattern is invalid or matches no host.
  private static func patternProblem(
    _ command: YAMLNode, of noun: String, in hosts: Inventory
  ) -> Diagnostic? {
    // A pattern may select hosts that only the primary site has.
    guard !hosts.isAtTarget else { return nil }
    let patterns = Fields(command)?.texts("hosts") ?? []
    do throws(Diagnostic) {
      guard let pattern = try HostPattern(joining: patterns),
        try pattern.select(from: hosts).isEmpty
      else { return nil }
      return Diagnostic(
        "host pattern \"\(pattern.text.value)\" matches no hosts, so this \(noun) would never run",
        remedy: "correct the pattern, or remove \"hosts\" to run the \(noun) for every node",
        at: pattern.text.location)
    } catch {
      return error
    }
  }
}
