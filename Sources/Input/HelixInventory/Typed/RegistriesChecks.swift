internal import HelixModel
import HelixSpec

/// Warns about the parts of `k3s.registries` that k3s ignores or cannot read.
///
/// The expected structure is defined in rancher/wharfie pkg/registries/types.go. k3s silently ignores unknown keys.
/// Messages never quote values, because a misplaced value may be a password.
struct RegistriesChecks {
  private static let text = Schema.text(example: "a")
  private static let mirrorSchema: Schema = fields([
    "endpoint": .list(of: text), "rewrite": .mapping(of: text),
  ])
  private static let configSchema: Schema = fields([
    "auth": fields(["username": text, "password": text, "auth": text, "identity_token": text]),
    "tls": fields([
      "ca_file": text, "cert_file": text, "key_file": text, "insecure_skip_verify": .bool,
    ]),
  ])
  /// The schemas of the supported sections.
  ///
  /// `RegistriesFile` rejects all other sections except `auths`.
  static let sections: [String: Schema] = ["mirrors": mirrorSchema, "configs": configSchema]

  private(set) var warnings: [Diagnostic] = []

  private static func fields(_ schemas: KeyValuePairs<String, Schema>) -> Schema {
    .fields(schemas.map { .optional($0.key, $0.value, "") })
  }

  /// Checks `k3s.registries` and the nodes' `private-registry` settings.
  init(_ registries: Mapping, settings: [Mapping]) {
    for section in registries.entries { check(section) }
    for path in settings.compactMap({ $0["private-registry"] }).uniqued()
    where path.scalarText != K3sPaths.registries {
      warn(
        "k3s ignores k3s.registries, because private-registry names another file",
        "helix-infra writes only \(K3sPaths.registries)", "remove private-registry",
        at: path.location)
    }
  }

  private mutating func warn(
    _ summary: String, _ reason: String, _ remedy: Remedy?, at location: SourceLocation
  ) {
    warnings.append(
      Diagnostic(summary, reason: reason, remedy: remedy, at: location, severity: .warning))
  }

  private mutating func check(_ section: Mapping.Entry) {
    if section.key == "auths" {
      warn(
        "k3s ignores \"auths\" in registries", "it takes credentials only from configs",
        "move them to configs.REGISTRY.auth", at: section.keyLocation)
    }
    guard let schema = Self.sections[section.key] else { return }
    check(section.value, is: .openMapping, named: section.key)
    for registry in section.value.mapping?.entries ?? [] {
      if Self.sections[registry.key] != nil {
        warn(
          "\"\(registry.key)\" is inside \"\(section.key)\"",
          "k3s takes it for the name of a registry",
          "indent it like \"\(section.key)\"", at: registry.keyLocation)
        continue
      }
      if registry.key.contains("/") {
        warn(
          "the name of a registry in \"\(section.key)\" has a scheme or a path",
          "k3s matches registries by host and port, so the entry has no effect",
          "use a name such as registry.example.org:5000", at: registry.keyLocation)
      }
      check(registry.value, is: schema, named: registry.key)
      for endpoint in registry.value.mapping?["endpoint"]?.list ?? []
      where endpoint.text?.contains("@") == true {
        warn(
          "an endpoint of \"\(registry.key)\" has credentials in plain text",
          "they appear in every checkout",
          "move them to configs.REGISTRY.auth, with password: { secret: NAME }",
          at: endpoint.location)
      }
    }
  }

  private mutating func check(_ node: YAMLNode, is schema: Schema, named name: String) {
    switch (schema, node.namedSecret == nil ? node.value : .text("")) {
    case (_, .null), (.openMapping, .mapping), (.bool, .bool): break
    case (.text, .text), (.text, .sensitive), (.text, .integer), (.text, .number), (.text, .bool):
      break
    case (.list(let inner), .list(let items)):
      for item in items { check(item, is: inner, named: name) }
    case (.mapping(let inner), .mapping(let mapping)):
      for entry in mapping.entries { check(entry.value, is: inner, named: entry.key) }
    case (.fields(let fields), .mapping(let mapping)):
      for entry in mapping.entries { check(entry, among: fields, in: name) }
    default:
      let wanted = if case .text = schema { "a string" } else { schema.expectedValue }
      warn(
        "\"\(name)\" in registries must be \(wanted)",
        "k3s cannot parse such a file, so the node would not become ready",
        "see https://docs.k3s.io/installation/private-registry", at: node.location)
    }
  }

  private mutating func check(_ entry: Mapping.Entry, among fields: [Schema.Field], in name: String)
  {
    if let field = fields.first(where: { $0.key == entry.key }) {
      return check(entry.value, is: field.schema, named: entry.key)
    }
    warn(
      "unknown key \"\(entry.key)\" in \"\(name)\" of registries", "k3s ignores it",
      suggestion(for: entry.key.replacing("-", with: "_"), among: fields.map(\.key)),
      at: entry.keyLocation)
  }
}
