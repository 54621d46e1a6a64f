package import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSpec

/// Decides how the secrets of a new project are stored, and prepares their files without writing them.
package struct NewSecrets {
  static let directory = "secrets"
  static let defaultSOPSFile = "\(directory)/cluster.sops.yaml"

  let sopsFile: String

  /// Warnings that explain why secrets are stored in plaintext in a repository that uses SOPS.
  package private(set) var warnings: [Diagnostic] = []
  /// The new contents of the SOPS file, and the existing file to replace, if any.
  private(set) var encryptedFile: (bytes: [UInt8], replaced: AtomicFile?)?
  /// The plaintext files to create, sorted by path.
  private(set) var plaintextFiles: [(path: String, value: SecretValue)] = []
  /// The plaintext files that already contain one of the secrets.
  private(set) var existingPlaintextPaths: [String] = []
  private var usesSOPS = false

  /// Returns the `secrets:` section of cluster.yaml with a leading blank line, or an empty string if SOPS is unused.
  ///
  /// `pathPrefix` is the working directory, relative to the base directory of the paths in cluster.yaml.
  package func clusterSection(pathPrefix: String = "") -> String {
    usesSOPS ? "\nsecrets:\n  files: [\(yamlText(pathPrefix + sopsFile))]\n" : ""
  }

  /// - Parameters:
  ///   - secrets: The values by name. A name must be a valid file name.
  ///   - cluster: The name of a cluster that needs a SOPS file of its own.
  ///   - recipient: The age recipient of a `.sops.yaml` that is not written yet.
  /// - Throws: a `Diagnostic` if a secret exists with another value, or existing secrets cannot be read.
  package init(
    _ secrets: [SecretName: SecretValue], cluster: String? = nil, recipient: String? = nil
  ) throws {
    sopsFile = cluster.map { "\(Self.directory)/cluster-\($0).sops.yaml" } ?? Self.defaultSOPSFile
    let context = SecretsContext(SecretsSpec())
    var missing = secrets
    try skipExistingPlaintextSecrets(in: &missing)
    do {
      if try AtomicFile.exists(sopsFile) {
        try extendSOPSFile(with: missing, context)
      } else if !missing.isEmpty {
        try createSOPSFile(with: missing, recipient: recipient, context)
      }
    } catch let problem as SOPSProblem {
      throw Failure(.failed, context.decryptor.diagnostics(for: problem))
    }
    guard !usesSOPS else { return }
    for (name, value) in missing.sortedByName {
      guard !value.reveal().contains(where: { [0x00, 0x0A, 0x0D].contains($0) }) else {
        throw multilineSecretError(name)
      }
      plaintextFiles.append((Self.path(of: name), value))
    }
  }

  private mutating func skipExistingPlaintextSecrets(in secrets: inout [SecretName: SecretValue])
    throws
  {
    let store = FolderSecretStore(folder: Self.directory)
    for name in try store.names() {
      guard let value = secrets.removeValue(forKey: name) else { continue }
      guard try store.value(of: name) == value else {
        throw Self.conflictError(name, in: Self.path(of: name))
      }
      existingPlaintextPaths.append(Self.path(of: name))
    }
  }

  private mutating func extendSOPSFile(
    with secrets: [SecretName: SecretValue], _ context: SecretsContext
  ) throws {
    guard !secrets.isEmpty else { return }
    let file = try AtomicFile(reading: sopsFile)
    var bytes = file.bytes
    for (name, value) in secrets.sortedByName {
      let document = try context.decrypting(bytes, as: file.path)
      if let stored = document.values.first(where: { $0.place.steps.first == .key(name.rawValue) })
      {
        guard stored.value == .text(value.reveal()) else {
          throw Self.conflictError(name, in: file.path)
        }
      } else if let extended = try context.adding(name, value, to: document) {
        bytes = extended
      } else {
        throw Diagnostic(
          "the secret \"\(name.rawValue)\" would be stored in plaintext in \(file.path)",
          reason: "the SOPS settings of the file do not encrypt this key",
          remedy: "rename the file, and run \(.resume)")
      }
    }
    usesSOPS = true
    if bytes != file.bytes { encryptedFile = (bytes, file) }
  }

  private mutating func createSOPSFile(
    with secrets: [SecretName: SecretValue], recipient: String?, _ context: SecretsContext
  ) throws {
    if let recipient {
      let options = EncryptionOptions(groups: [KeyGroup([try context.ageKey(recipient)])])
      encryptedFile = (try context.encrypting(secrets, as: sopsFile, options: options), nil)
      usesSOPS = true
      return
    }
    guard let config = try context.config().config else { return }
    // If no rule matches the file, use the first rule for which this machine has a decryption key.
    let candidates =
      (try? context.options(for: sopsFile, recipients: [])).map { [$0] }
      ?? (config.rules ?? []).map {
        EncryptionOptions(groups: $0.keyGroups, threshold: $0.shamirThreshold)
      }
    for options in candidates {
      guard let bytes = try? context.encrypting(secrets, as: sopsFile, options: options),
        let document = try? context.decrypting(bytes, as: sopsFile),
        secrets.keys.allSatisfy(document.encrypts)
      else { continue }
      encryptedFile = (bytes, nil)
      usesSOPS = true
      return
    }
    warnings.append(
      Diagnostic(
        "the secrets are stored in plaintext in \(Self.directory)/, where git ignores them",
        reason: "\(config.file) has no rule that encrypts every value of \(sopsFile) for a key"
          + " on this machine",
        remedy: "check the rules and keys: \(.secretsDoctor)", severity: .warning))
  }

  private static func path(of name: SecretName) -> String { "\(directory)/\(name.rawValue)" }

  private static func conflictError(_ name: SecretName, in path: String) -> Diagnostic {
    Diagnostic(
      "\(path) already contains the secret \"\(name.rawValue)\" with another value",
      reason: "init never replaces a secret, because another cluster may depend on it",
      remedy: "rename the existing secret, or run init in another directory")
  }

  private func multilineSecretError(_ name: SecretName) -> Diagnostic {
    Diagnostic(
      "the secret \"\(name.rawValue)\" cannot be stored in \(Self.path(of: name))",
      reason: "it has several lines, which only a SOPS file can store",
      remedy: "add a creation rule for \(sopsFile) to .sops.yaml, and run \(.resume)")
  }
}

extension [SecretName: SecretValue] {
  fileprivate var sortedByName: [(key: SecretName, value: SecretValue)] {
    sorted { $0.key.rawValue < $1.key.rawValue }
  }
}
