internal import HelixModel
import HelixSpec

/// The schema and parser of the `manifests` section of cluster.yaml.
enum ManifestsDocument {
  private static let filesSchema = Schema.list(of: .text(example: "manifests"))
  private static let filesDescription =
    "Manifest files and directories, relative to the parent of the inventory"
    + " directory."

  private static let defaultPhase = ManifestPhase(objects: [])

  static let schema = Schema.fields([
    .optional("files", filesSchema, filesDescription),
    .optional(
      "phases",
      .list(
        of: .fields([
          .required(
            "name", .text(example: "network"), "The name of the phase. It is shown in the plan."),
          .optional("files", filesSchema, filesDescription),
          .optional(
            "ready", .list(of: readyCheckSchema),
            "Additional readiness checks. To wait for an object, write `TYPE/NAMESPACE/NAME`"
              + " or `TYPE/NAME`. To wait for an API response, set `get` and `has`."),
          .optional(
            "once", .bool,
            "Whether to stop managing the objects once the phase is ready. After that,"
              + " helix-infra never compares, changes or deletes them.",
            default: .bool(defaultPhase.isAppliedOnce)),
          .optional(
            "timeout", .duration,
            "How long to wait for each object and readiness check of the phase.",
            default: .duration(seconds: defaultPhase.timeout)),
        ])),
      "Groups of manifests that are applied in order, each after the previous one is"
        + " ready. Set either `files` or `phases`."),
    .optional(
      "prune", .bool,
      "Whether to delete previously applied objects that have been removed from the"
        + " manifests.", default: .bool(ManifestsSpec.defaultPrune)),
  ])

  private static let readyCheckSchema = Schema.either(
    .fields([
      .required("get", .text(example: "/readyz"), "The Kubernetes API path to request."),
      .required("has", .text(example: "ok"), "The text that the response must contain."),
    ]), .text(example: "deployment.apps/shop/web"))

  /// Builds the spec without its objects, which `ManifestFiles` reads.
  static func spec(
    _ part: Fields, _ resolvePath: (Located<String>) -> Located<String>
  ) -> ManifestsSpec {
    let phases = (part.mapping["phases"]?.list ?? []).compactMap(Fields.init)
    let groups = phases.isEmpty ? [part] : phases
    return ManifestsSpec(
      phases: groups.map { fields in
        var phase = ManifestPhase(name: fields.text("name")?.value, objects: [])
        phase.paths = fields.texts("files").map(resolvePath)
        phase.checks = (fields.mapping["ready"]?.list ?? []).compactMap(readyCheck)
        phase.isAppliedOnce = fields.bool("once") ?? phase.isAppliedOnce
        phase.timeout = fields.seconds("timeout") ?? phase.timeout
        return phase
      }, prune: part.bool("prune") ?? ManifestsSpec.defaultPrune, location: part.location)
  }

  private static func readyCheck(_ node: YAMLNode) -> ReadyCheck? {
    if let fields = Fields(node), let path = fields.text("get"), let text = fields.text("has") {
      return .answer(path: path.value, text: text.value)
    }
    let parts = node.scalarText?.split(separator: "/").map(String.init) ?? []
    guard (2...3).contains(parts.count) else { return nil }
    return .object(
      type: parts[0], namespace: parts.count == 3 ? parts[1] : nil, name: parts[parts.count - 1])
  }

  /// Returns the errors that the schema cannot detect.
  static func problems(_ part: Fields) -> [Diagnostic] {
    var problems: [Diagnostic] = []
    let phases = (part.mapping["phases"]?.list ?? []).compactMap(Fields.init)
    if (part["files"] != nil) == (part["phases"] != nil) {
      problems.append(
        Diagnostic(
          "manifests must set exactly one of \"files\" and \"phases\"",
          reason:
            "\"files\" applies all manifests together, and \"phases\" applies them in ordered groups",
          remedy: "set only one of them, for example files: [manifests]", at: part.location))
    }
    var names: Set<String> = []
    for phase in phases {
      if let name = phase.text("name") {
        if !DNSName.isLabel(name.value) {
          problems.append(
            Diagnostic(
              "invalid phase name \"\(name.value)\"", reason: DNSName.rule,
              remedy: "use a name such as \(DNSName.suggestion(for: name.value))", at: name.location
            )
          )
        } else if !names.insert(name.value).inserted {
          problems.append(
            Diagnostic(
              "duplicate phase name \"\(name.value)\"", remedy: "rename one of the phases",
              at: name.location))
        }
      }
      for node in phase.mapping["ready"]?.list ?? [] where readyCheck(node) == nil {
        guard let text = node.scalarText else { continue }
        problems.append(
          Diagnostic(
            "invalid object reference \"\(text)\"",
            remedy: "use TYPE/NAMESPACE/NAME, for example deployment.apps/shop/web",
            at: node.location))
      }
    }
    return problems
  }
}
