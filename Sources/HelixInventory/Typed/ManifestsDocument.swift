internal import HelixModel
import HelixSpec

/// The `manifests:` part of cluster.yaml: its schema, and what it becomes.
enum ManifestsDocument {
  private static let files = Schema.list(of: .text(example: "manifests"))
  private static let filesMeaning =
    "manifest files and folders, relative to the folder above the inventory"

  static let schema = Schema.fields([
    .optional("files", files, filesMeaning),
    .optional(
      "phases",
      .list(
        of: .fields([
          .required("name", .text(example: "network"), "what the plan calls it"),
          .optional("files", files, filesMeaning),
          .optional("ready", .list(of: check), "what has to be ready besides the objects"),
          .optional(
            "once", .bool, "apply the objects until they are ready, then leave them to others"),
          .optional("timeout", .duration, "how long to wait until it is ready"),
        ])), "parts, each applied when the one before it is ready"),
    .optional("prune", .bool, "delete applied objects that were removed from the files"),
  ])

  private static let check = Schema.either(
    .fields([
      .required("get", .text(example: "/readyz"), "a path of the Kubernetes API"),
      .required("has", .text(example: "ok"), "a text that its answer has to contain"),
    ]), .text(example: "deployment.apps/shop/web"))

  /// What the part declares; `read` finds the objects of each group of files.
  static func spec(
    _ part: Fields, _ read: ([[Located<String>]]) -> [[ManifestObject]]
  ) -> ManifestsSpec {
    let phases = (part.mapping["phases"]?.list ?? []).compactMap(Fields.init)
    let groups = phases.isEmpty ? [part] : phases
    let objects = read(groups.map { $0.texts("files") })
    return ManifestsSpec(
      phases: zip(groups, objects).map { fields, objects in
        var phase = ManifestPhase(name: fields.text("name")?.value, objects: objects)
        phase.checks = (fields.mapping["ready"]?.list ?? []).compactMap(check)
        phase.isOnce = fields.bool("once") ?? false
        phase.timeout = fields.seconds("timeout") ?? phase.timeout
        return phase
      }, prune: part.bool("prune") ?? true, location: part.location)
  }

  private static func check(_ node: YAMLNode) -> ReadyCheck? {
    if let fields = Fields(node), let path = fields.text("get"), let text = fields.text("has") {
      return .answer(path: path.value, text: text.value)
    }
    let parts = node.scalarText?.split(separator: "/").map(String.init) ?? []
    guard (2...3).contains(parts.count) else { return nil }
    return .object(
      type: parts[0], namespace: parts.count == 3 ? parts[1] : nil, name: parts[parts.count - 1])
  }

  /// What the schema cannot express.
  static func problems(_ part: Fields) -> [Diagnostic] {
    var problems: [Diagnostic] = []
    let phases = (part.mapping["phases"]?.list ?? []).compactMap(Fields.init)
    if (part.mapping["files"] == nil) == (part.mapping["phases"] == nil) {
      problems.append(
        Diagnostic(
          "manifests needs either files or phases",
          reason: "phases are for files that have to be ready before others",
          remedy: "write for example files: [manifests]", at: part.location))
    }
    var names: Set<String> = []
    for phase in phases {
      if let name = phase.text("name") {
        if !DNSName.isLabel(name.value) {
          problems.append(
            Diagnostic(
              "\"\(name.value)\" is not a phase's name", reason: DNSName.rule,
              remedy: "write for example \(DNSName.suggestion(for: name.value))", at: name.location)
          )
        } else if !names.insert(name.value).inserted {
          problems.append(
            Diagnostic(
              "two phases are named \"\(name.value)\"", remedy: "give one another name",
              at: name.location))
        }
      }
      for node in phase.mapping["ready"]?.list ?? [] where check(node) == nil {
        guard let text = node.scalarText else { continue }
        problems.append(
          Diagnostic(
            "\"\(text)\" names no object",
            remedy: "write its type, namespace and name, as in deployment.apps/shop/web",
            at: node.location))
      }
    }
    return problems
  }
}
