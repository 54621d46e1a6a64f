internal import HelixModel
import HelixSpec

/// The `turns:` part of cluster.yaml: its schema, and what it becomes.
enum TurnsDocument {
  static let schema = Schema.fields([
    .optional(
      "watch", .duration,
      "how long the first node with a change must stay healthy before others get it"),
    .optional("before", commands(ofNode), "commands ahead of a node's turn"),
    .optional("after", commands(ofNode), "commands when the node is back, and healthy"),
    .optional("before-all", commands([]), "commands ahead of the first turn of a run"),
    .optional("after-all", commands([]), "commands behind the last turn of a run"),
  ])

  private static let ofNode: [Schema.Field] = [
    .optional(
      "on", .enumeration(HookCommand.Place.allCases.map(\.rawValue)),
      "where it runs: here, on the machine that runs helix-infra, or on the node, as root"),
    .optional(
      "hosts", .either(.list(of: .text(example: "worker")), .text(example: "worker")),
      "whose turns it is for (a host pattern)"),
  ]

  private static func commands(_ more: [Schema.Field]) -> Schema {
    let command = Schema.either(
      .text(example: "./drain-storage"),
      .fields(
        [
          .required("run", .text(example: "./drain-storage"), "the command, for sh"),
          .optional("timeout", .duration, "after how long it has failed"),
        ] + more))
    return .either(.list(of: command), command)
  }

  /// What the part declares.
  static func spec(_ part: Fields?, in hosts: Inventory) -> RolloutSpec {
    var spec = RolloutSpec()
    guard let part else { return spec }
    spec.watch = part.seconds("watch") ?? spec.watch
    spec.before = commands(part, "before", in: hosts)
    spec.after = commands(part, "after", in: hosts)
    spec.beforeAll = commands(part, "before-all", in: hosts)
    spec.afterAll = commands(part, "after-all", in: hosts)
    return spec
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
      // Bad patterns were reported by `problems`.
      if let pattern = try? HostPattern(joining: fields.texts("hosts")) {
        command.hosts = (try? pattern.select(from: hosts)).map { Set($0) }
      }
      return command
    }
  }

  private static func nodes(_ part: Fields, _ key: String) -> [YAMLNode] {
    part.mapping[key].map { $0.list ?? [$0] } ?? []
  }

  /// Commands that could not mean what their author meant.
  static func problems(_ part: Fields, in hosts: Inventory) -> [Diagnostic] {
    patternProblems(part, in: hosts)
      + ["before", "after", "before-all", "after-all"].flatMap { nodes(part, $0) }.filter {
        $0.text?.hasPrefix("-") == true
      }.map {
        Diagnostic(
          "\"\($0.text ?? "")\" is not a command",
          reason: "a list holds several commands, which run one after the other",
          remedy: "write a command and its options as one text", at: $0.location)
      }
  }

  /// The patterns that are wrong, or select nobody: such a command would silently never run.
  private static func patternProblems(_ part: Fields, in hosts: Inventory) -> [Diagnostic] {
    ["before", "after"].flatMap { nodes(part, $0) }.compactMap { node in
      let patterns = Fields(node)?.texts("hosts") ?? []
      do throws(Diagnostic) {
        guard let pattern = try HostPattern(joining: patterns),
          try pattern.select(from: hosts).isEmpty
        else { return nil }
        return Diagnostic(
          "\"\(pattern.text.value)\" selects no host, so this command would never run",
          remedy: "choose another pattern, or leave hosts out", at: pattern.text.location)
      } catch {
        return error
      }
    }
  }
}
