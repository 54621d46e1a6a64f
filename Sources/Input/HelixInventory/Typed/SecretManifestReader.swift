internal import HelixModel
import HelixSpec

/// Reads the Secret manifests listed under `secrets.bootstrap.secrets` in cluster.yaml.
struct SecretManifestReader {
  private let reader: any SourceReader
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init(reader: any SourceReader) {
    self.reader = reader
  }

  /// Returns the Secrets in the files, in order.
  mutating func read(_ files: [Located<String>]) -> [SecretManifest] {
    var manifests: [SecretManifest] = []
    for file in files {
      do {
        manifests += try read(file)
      } catch {
        problems += error.all
      }
    }
    return manifests
  }

  private mutating func read(_ file: Located<String>) throws(Diagnostics) -> [SecretManifest] {
    let path = file.value
    let text: String?
    do throws(Diagnostic) {
      text = try reader.text(of: path)
    } catch {
      throw Diagnostics(error)
    }
    guard let text else {
      throw Diagnostics(
        Diagnostic(
          "file \(path) does not exist",
          reason: "paths are relative to the parent of the inventory directory",
          remedy: "correct the path, or create the file", at: file.location))
    }
    var encrypted = EncryptedManifests()
    try encrypted.add(text, file: path)
    warnings += encrypted.warnings
    var manifests: [SecretManifest] = []
    for document in encrypted.documents {
      do throws(Diagnostic) {
        manifests.append(try manifest(document, in: encrypted))
      } catch {
        problems.append(error)
      }
    }
    return manifests
  }

  private mutating func manifest(
    _ document: YAMLNode, in file: EncryptedManifests
  ) throws(Diagnostic) -> SecretManifest {
    let otherKind = Diagnostic(
      "files in secrets.bootstrap.secrets may contain only v1 Secrets",
      reason: "the document has another kind or apiVersion",
      remedy: "list the file under manifests in cluster.yaml instead", at: document.location)
    guard let top = Fields(document) else { throw otherKind }
    let secret = SecretDocument(
      top: top, origin: top["sops"] == nil ? .plainFile : .encryptedFile,
      secretNamesByCiphertext: file.secretNamesByCiphertext)
    try secret.requireReadableMetadata()
    guard top.text("kind")?.value == "Secret", top.text("apiVersion")?.value == "v1" else {
      throw otherKind
    }
    warnings += secret.warnings
    return try secret.manifest()
  }
}

extension SecretManifestReader {
  /// Reports Secrets that are declared twice or that appear in the upgrade controller's manifests.
  static func misplacedSecretProblems(in cluster: ClusterSpec) -> [Diagnostic] {
    var problems: [Diagnostic] = []
    let bootstrap = cluster.secrets?.bootstrap?.allSecrets ?? []
    for secret in cluster.manifests?.objects.compactMap(\.secret) ?? [] {
      for other in bootstrap where other.namespace == secret.namespace && other.name == secret.name
      {
        problems.append(
          Diagnostic(
            "Secret \(secret.namespace)/\(secret.name) is declared twice",
            reason: "it is in manifests, and secrets.bootstrap declares it at \(other.location)",
            remedy: "remove one of the declarations; the Secret stays in the cluster",
            at: secret.location))
      }
    }
    for object in cluster.upgrade?.controller.objects ?? [] where object.isSecret {
      problems.append(
        Diagnostic(
          "Secrets are not allowed in upgrade.controller.manifests",
          reason: "these files are not decrypted",
          remedy: "move the Secret to a file that is listed under manifests in cluster.yaml",
          at: object.location))
    }
    return problems
  }

  /// Suggests the `manifests` section in errors about `secrets.bootstrap`, if `secrets` is the only key in `bootstrap`.
  static func suggestManifests(in problems: inout [Diagnostic], of cluster: YAMLNode) {
    guard let bootstrap = Fields(cluster)?.fields("secrets")?.fields("bootstrap"),
      bootstrap.mapping.keys == ["secrets"]
    else { return }
    for index in problems.indices where problems[index].location == bootstrap.location {
      let withFlux = problems[index].remedy ?? ""
      problems[index].remedy =
        "without Flux, remove bootstrap and list the files under manifests; with Flux, \(withFlux)"
    }
  }
}
