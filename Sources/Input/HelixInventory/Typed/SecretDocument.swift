internal import HelixModel
import HelixSpec

/// Converts a YAML document to a Secret, using secret references instead of decrypting the values.
struct SecretDocument {
  /// The source of a document, which determines the suggested fix for its errors.
  enum Origin {
    case plainFile, encryptedFile, kustomization
  }

  static let valueFields: [String] = ["data", "stringData"]
  private static let lastAppliedAnnotation: String =
    "kubectl.kubernetes.io/last-applied-configuration"

  let top: Fields
  let origin: Origin
  /// Maps each ciphertext to its secret name.
  let secretNamesByCiphertext: [String: SecretName]

  /// The location of `kind`, used for all diagnostics so that they never quote a line with a secret value.
  private var location: SourceLocation { top["kind"]?.location ?? top.location }
  private var file: String { location.file }

  /// A warning if the Secret has kubectl's last-applied annotation.
  ///
  /// The annotation contains a copy of the values, and the usual SOPS rule does not encrypt annotations.
  var warnings: [Diagnostic] {
    guard top.fields("metadata")?.fields("annotations")?[Self.lastAppliedAnnotation] != nil else {
      return []
    }
    return [
      Diagnostic(
        "an annotation of this Secret may contain its values in plain text",
        reason: "\(Self.lastAppliedAnnotation) is a copy of an earlier manifest; it is not applied",
        remedy: "change the values if the file was shared, and remove the annotation:"
          + " \(.edit(file))", at: location, severity: .warning)
    ]
  }

  /// Throws if the document's apiVersion, kind, type or metadata is encrypted, even if it is not a Secret.
  func requireReadableMetadata() throws(Diagnostic) {
    let metadata = ["name", "namespace", "labels", "annotations"].map {
      top.fields("metadata")?[$0]
    }
    let nodes = [top["apiVersion"], top["kind"], top["type"]] + metadata
    guard nodes.compactMap({ $0 }).contains(where: EncryptedManifests.containsCiphertext) else {
      return
    }
    let commands: Remedy =
      origin == .kustomization
      ? "" : ": \(.all([.decrypt(file), .encrypt(file)]))"
    // Suggest a separate SOPS creation rule. Adding `encrypted_regex` to a shared rule would leave other files, such as
    // the cluster token, unencrypted.
    throw Diagnostic(
      "the kind, type or metadata of this object is encrypted",
      reason: "only the values of a Secret may be encrypted, which takes a separate creation rule"
        + " with encrypted_regex: ^(data|stringData)$; init writes one for manifests/",
      remedy: "make sure that such a rule is the first in .sops.yaml to match the file, then"
        + " encrypt it again\(commands)", at: location)
  }

  /// Validates the fields locally, because Secrets are not sent to the API server for a dry run.
  func requireKnownFields() throws(Diagnostic) {
    guard top.text("apiVersion")?.value == "v1" else {
      throw Diagnostic(
        "invalid apiVersion for a Secret", remedy: "set apiVersion: v1", at: location)
    }
    let known = ["apiVersion", "kind", "metadata", "type", "immutable", "sops"] + Self.valueFields
    if let key = top.mapping.keys.first(where: { !known.contains($0) }) {
      throw Diagnostic(
        "unknown key \"\(key)\" in a Secret",
        remedy: correction(of: key, among: known) ?? "remove it, or move it into stringData",
        at: location)
    }
    for field in Self.valueFields where top[field] != nil && top.fields(field) == nil {
      throw Diagnostic(
        "\(field) of a Secret must be a mapping", remedy: "use \(field): { KEY: VALUE }",
        at: location)
    }
    if top["immutable"] != nil, top.bool("immutable") == nil {
      throw Diagnostic(
        "immutable must be true or false", remedy: "use an unencrypted value without quotes",
        at: location)
    }
  }

  func manifest() throws(Diagnostic) -> SecretManifest {
    guard let metadata = top.fields("metadata"), let name = metadata.text("name") else {
      throw Diagnostic("the Secret has no name", remedy: "set metadata.name", at: location)
    }
    return SecretManifest(
      namespace: metadata.text("namespace")?.value ?? "default", name: name.value,
      type: top.text("type")?.value ?? "Opaque", labels: stringValues(metadata.fields("labels")),
      annotations: stringValues(metadata.fields("annotations")).filter {
        $0.key != Self.lastAppliedAnnotation
      },
      data: try entries(), location: name.location)
  }

  private func stringValues(_ fields: Fields?) -> [String: String] {
    let entries = fields?.mapping.entries ?? []
    return Dictionary(
      entries.map { ($0.key, $0.value.scalarText ?? "") }, uniquingKeysWith: { $1 })
  }

  /// Merges the values as Kubernetes does: `stringData` overrides `data`.
  private func entries() throws(Diagnostic) -> [SecretManifest.Entry] {
    var values: [String: TemplateText] = [:]
    for field in Self.valueFields {
      for entry in top.fields(field)?.mapping.entries ?? [] {
        guard let text = entry.value.value == .null ? "" : entry.value.scalarText else {
          throw Diagnostic(
            "the values of a Secret must be strings",
            reason: "\"\(entry.key)\" is \(entry.value.value.typeName)",
            remedy: "write it as a block scalar, with | after the key", at: location)
        }
        // Accept an empty plaintext value, because SOPS does not encrypt empty values.
        if text.isEmpty {
          values[entry.key] = TemplateText("")
          continue
        }
        guard origin != .plainFile, let name = secretNamesByCiphertext[text] else {
          throw unencryptedValueError(entry.key)
        }
        let value: TemplateText =
          "\(secret: field == "data" ? name.coded(.decodedFromBase64) : name)"
        values[entry.key] = value
      }
    }
    return values.map { SecretManifest.Entry(key: $0.key, value: $0.value) }
  }

  private func unencryptedValueError(_ key: String) -> Diagnostic {
    switch origin {
    case .plainFile:
      Diagnostic(
        "this Secret is not encrypted",
        reason: "anyone with access to the repository can read its values",
        remedy: "encrypt it: \(.encrypt(file))", at: location)
    case .encryptedFile:
      Diagnostic(
        "a value of this Secret is not encrypted",
        reason: "\(key) is in plain text, or was added after the file was encrypted",
        remedy: "remove the value, then add it with: \(.edit(file))",
        at: location)
    case .kustomization:
      Diagnostic(
        "key \"\(key)\" of Secret \(top.fields("metadata")?.text("name")?.value ?? "") is not from"
          + " a local encrypted manifest",
        reason: "plain text, secretGenerator and remote bases are not supported for Secrets",
        remedy: "list the Secret's file under resources, and encrypt it with helix-infra secrets"
          + " encrypt", at: location)
    }
  }
}
