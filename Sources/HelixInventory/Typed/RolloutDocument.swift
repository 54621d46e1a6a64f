internal import HelixModel
import HelixSpec

/// The `rollout:` section of cluster.yaml, formerly `turns:`: its schema, spec and checks.
enum RolloutDocument {
  static let schema = Schema.fields([
    watch,
    .optional(
      "hooks", .fields(hooks),
      "Shell commands that run before and after nodes are restarted, drained,"
        + " upgraded over SSH or rebooted. Each hook is one command or a list of commands,"
        + " and must be idempotent. A hook that fails stops the rollout."),
  ])

  /// The schema of `turns:`, which has the hooks next to `watch`.
  static let deprecatedSchema = Schema.fields([watch] + hooks)

  private static let watch = Schema.Field.optional(
    "watch", .duration,
    "How long the canary, the first node to get a change, must stay healthy before"
      + " the rollout continues.", default: .duration(seconds: RolloutSpec().watch))

  private static let hooks: [Schema.Field] = [
    .optional(
      "before", commands(ofNode),
      "Commands that run before each node is cordoned or changed. `$HELIX_NODE` is"
        + " the name of the node."),
    .optional(
      "after", commands(ofNode),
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

  private static let ofNode: [Schema.Field] = [
    .optional(
      "on", .enumeration(HookCommand.Place.allCases.map(\.rawValue)),
      "Where the command runs: `here` is the machine that runs helix-infra, and"
        + " `node` is the node being changed, as root.",
      default: .text(HookCommand("").place.rawValue)),
    .optional(
      "hosts", .either(.list(of: .text(example: "worker")), .text(example: "worker")),
      "A host pattern that selects the nodes for which the command runs. Defaults to"
        + " all nodes."),
  ]

  private static func commands(_ more: [Schema.Field]) -> Schema {
    let command = Schema.either(
      .text(example: "./drain-storage"),
      .fields(
        [
          .required(
            "run", .text(example: "./drain-storage"),
            "The shell command to run. It is interpreted by `sh`."),
          .optional(
            "timeout", .duration, "How long the command may run before it is treated as failed.",
            default: .duration(seconds: HookCommand("").timeout)),
        ] + more))
    return .either(.list(of: command), command)
  }

  /// Returns the rollout settings of cluster.yaml, under either name.
  static func spec(_ top: Fields, in hosts: Inventory) -> RolloutSpec {
    var spec = RolloutSpec()
    spec.watch = (top.fields("rollout") ?? top.fields("turns"))?.seconds("watch") ?? spec.watch
    guard let part = hookSections(top).first else { return spec }
    spec.before = commands(part, "before", in: hosts)
    spec.after = commands(part, "after", in: hosts)
    spec.beforeAll = commands(part, "before-all", in: hosts)
    spec.afterAll = commands(part, "after-all", in: hosts)
    return spec
  }

  /// Returns the mappings that contain hooks; a valid file has at most one.
  private static func hookSections(_ top: Fields) -> [Fields] {
    [top.fields("rollout")?.fields("hooks"), top.fields("turns")].compactMap(\.self)
  }

  private static func commands(
    _ part: Fields, _ key: String, in hosts: Inventory
  ) -> [HookCommand] {
    nodes(part, key).compactMap { node in
      guard let fields = Fields(node) else { return node.scalarText.map(HookCommand.init) }
      guard let script = fields.text("run") else { return nil }
      var command = HookCommand(script.value)
      command.place = fields.text("on").flatMap { .init(rawValue: $0.value) } ?? command.place
      command.timeout = fields.seconds("timeout") ?? command.timeout
      // Bad patterns were reported by `hookProblems`.
      if let pattern = try? HostPattern(joining: fields.texts("hosts")) {
        command.hosts = (try? pattern.select(from: hosts)).map { Set($0) }
      }
      return command
    }
  }

  private static func nodes(_ part: Fields, _ key: String) -> [YAMLNode] {
    part.mapping[key].map { $0.list ?? [$0] } ?? []
  }

  /// Returns an error if the file has both names; a key without a value counts as absent.
  static func nameConflict(_ top: Fields) -> Diagnostic? {
    guard let new = top.mapping.entry("rollout"), new.value.value != .null,
      let old = top.mapping.entry("turns"), old.value.value != .null
    else { return nil }
    return Diagnostic(
      "\"rollout\" and \"turns\" cannot both be set",
      reason: "\"turns\" is the old name of \"rollout\", which is set at \(new.keyLocation)",
      remedy: "move turns.watch to rollout.watch and the hooks to rollout.hooks, then remove turns",
      at: old.keyLocation)
  }

  /// Returns the errors in hooks that the schema cannot detect.
  static func hookProblems(_ top: Fields, in hosts: Inventory) -> [Diagnostic] {
    hookSections(top).flatMap { problems($0, in: hosts) }
  }

  private static func problems(_ part: Fields, in hosts: Inventory) -> [Diagnostic] {
    patternProblems(part, in: hosts)
      + ["before", "after", "before-all", "after-all"].flatMap { nodes(part, $0) }.filter {
        $0.text?.hasPrefix("-") == true
      }.map {
        Diagnostic(
          "invalid hook command \"\($0.text ?? "")\"",
          reason: "each list item is a separate command, not an argument",
          remedy: "write the command and its arguments as one string", at: $0.location)
      }
  }

  /// Returns the errors for host patterns that are invalid or match no host; such a hook would never run.
  private static func patternProblems(_ part: Fields, in hosts: Inventory) -> [Diagnostic] {
    ["before", "after"].flatMap { nodes(part, $0) }.compactMap { node in
      let patterns = Fields(node)?.texts("hosts") ?? []
      do throws(Diagnostic) {
        guard let pattern = try HostPattern(joining: patterns),
          try pattern.select(from: hosts).isEmpty
        else { return nil }
        return Diagnostic(
          "host pattern \"\(pattern.text.value)\" matches no hosts, so this hook would never run",
          remedy: "correct the pattern, or remove \"hosts\" to run the hook for every node",
          at: pattern.text.location)
      } catch {
        return error
      }
    }
  }
}
