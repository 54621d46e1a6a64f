import ArgumentParser
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets

/// Generates a new random secret and stores it encrypted.
struct GenerateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "generate", abstract: "Generate a random secret and store it encrypted.",
    discussion: """
      Stores 52 random letters and digits (260 bits) under the given name in a SOPS file. Never \
      overwrites an existing secret, and fails if an existing secrets file cannot be decrypted.

      Examples:
        helix-infra secrets generate registry-password
        helix-infra secrets generate registry-password --file secrets/cluster.sops.yaml
      """)

  @Argument(help: "Name of the secret, such as k3s-token.")
  var name: String

  @Option(
    help: """
      SOPS file to store the secret in (default: the first entry of secrets.files in \
      cluster.yaml).
      """, completion: .file())
  var file: String?

  @Option(name: .shortAndLong, help: InventoryOptions.help, completion: .file())
  var inventory: String?

  @OptionGroup var plain: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory) { console, context in
      guard let path = file ?? context.spec?.files.first?.value else { throw noFileError }
      try rejectDuplicate(outside: path, context)
      if try AtomicFile.exists(path) {
        try add(to: path, context)
      } else {
        let value = String(decoding: SecretValue.random().reveal(), as: UTF8.self)
        try context.create(path, yaml: "\(yamlText(name)): \(yamlText(value))\n")
      }
      console.note("created \(name) in \(path)\n")
    }
  }

  /// Throws an error if a file other than `path` already defines the secret, to avoid conflicting values.
  private func rejectDuplicate(outside path: String, _ context: SecretsContext) throws {
    let others = (context.spec?.files.map(\.value) ?? []).filter { $0 != path }
    for other in others where try AtomicFile.exists(other) {
      let document = try context.decryptor.open(try AtomicFile(reading: other))
      if document.values.contains(where: { $0.place.steps.first == .key(name) }) {
        throw alreadyExists(other)
      }
    }
    let store = FolderSecretStore(folder: plain.secrets)
    if try store.names().contains(SecretName(name)) {
      throw alreadyExists(
        "\(plain.secrets)/", remedy: "to replace the value, edit \(plain.secrets)/\(name)")
    }
  }

  private func add(to path: String, _ context: SecretsContext) throws {
    let file = try AtomicFile(reading: path)
    let document = try context.decryptor.open(file)
    guard !document.values.contains(where: { $0.place.steps.first == .key(name) }) else {
      throw alreadyExists(path)
    }
    guard let changed = try context.adding(SecretName(name), .random(), to: document) else {
      throw plaintextError(path)
    }
    try file.replace(with: changed)
  }

  private func alreadyExists(_ file: String) -> Diagnostic {
    let path = [PathStep.key(name)].sopsPath
    return alreadyExists(
      file,
      remedy: "to replace the value, run: \(.set(path, in: file))")
  }

  private func alreadyExists(_ place: String, remedy: Remedy) -> Diagnostic {
    Diagnostic(
      "\(place) already contains the secret \"\(name)\"",
      reason: "a new value would lock out clients that use the current one",
      remedy: remedy)
  }

  private func plaintextError(_ path: String) -> Diagnostic {
    Diagnostic(
      "\(name) would be stored in plaintext in \(path)",
      reason: "the SOPS settings of the file do not encrypt this key",
      remedy: "choose another file with --file")
  }

  private var noFileError: Diagnostic {
    Diagnostic(
      "no file is configured to store \(name)",
      reason: "cluster.yaml has no secrets.files",
      remedy: "specify a file, for example: --file secrets/cluster.sops.yaml")
  }
}
