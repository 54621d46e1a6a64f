import ArgumentParser
import HelixApp
import HelixSecrets

/// Finds what must not be committed.
struct CheckCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check", abstract: "Find secrets that must not be committed.",
    discussion: """
      For pre-commit hooks and CI; needs no key. Fails on plaintext where a rule in .sops.yaml \
      requires encryption, on plaintext secrets, age identities and the fingerprint key if git \
      would commit them, on files whose recipients or encrypted values differ from their rule, \
      and on values added to an encrypted file without SOPS. List false positives, such as test \
      keys, in .gitleaksignore: PATH:age-secret-key:LINE, and PATH:sops:LINE for all others.
      """)

  @Argument(
    help: "The files. Default: every file here that git would commit.", completion: .file())
  var files: [String] = []

  @OptionGroup var plain: SecretsOptions
  @OptionGroup var inventory: InventoryFolderOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory) { console, context in
      let search = try context.config()
      console.report(search.warnings)
      for path in files { _ = try AtomicFile.given(path) }
      let scan = context.scan(files, config: search.config, secretsFolder: plain.secrets)
      let ignored = ".gitleaksignore"
      let findings = RepositoryCheck.findings(
        scan,
        ignored: try AtomicFile.exists(ignored)
          ? String(decoding: AtomicFile(reading: ignored).bytes, as: UTF8.self) : "")
      console.report(findings)
      console.answer(
        "\(scan.count) files, \(scan.sealed.count) encrypted: "
          + (findings.isEmpty ? "nothing found.\n" : "\(findings.count) found.\n"))
      guard findings.isEmpty else { throw Failure(.failed) }
    }
  }
}
