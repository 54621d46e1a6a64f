import ArgumentParser
import HelixApp
import HelixModel
import HelixSecrets

/// Finds secrets that must not be committed.
struct CheckCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check", abstract: "Find secrets that must not be committed.",
    discussion: """
      Intended for pre-commit hooks and CI; does not need a key.

      Fails if a file is not encrypted as its rule in .sops.yaml requires, or has the wrong \
      recipients. Fails if values were added to an encrypted file without SOPS. Fails if a SOPS \
      file, or a file in secrets.files, has no encrypted value.

      Also fails if Git would commit a plaintext secret or Secret manifest, an age identity, \
      .helix-infra/fingerprint-key, a kubeconfig with a key, a snapshot or a saved plan. Sample \
      files and templates pass if they contain only placeholders. Warns if an earlier rule in \
      .sops.yaml matches all the files of a later rule.

      To suppress a false positive, such as a test key, add a line to .gitleaksignore. Write \
      PATH:age-secret-key:LINE for an age identity, and PATH:sops:LINE for any other finding.

      Examples:
        helix-infra secrets check
        helix-infra secrets check secrets/db.sops.yaml
      """)

  @Argument(
    help: "Files to check (default: every file under the current directory that git would commit).",
    completion: .file())
  var files: [String] = []

  @OptionGroup var plain: SecretsOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let search = try context.config()
      let ruleProblems: [Diagnostic] = search.config?.unreachableRuleProblems ?? []
      console.report(search.warnings + ruleProblems.filter { $0.severity != .error })
      for path in files { _ = try AtomicFile.readArgument(path) }
      let scan = context.scan(files, config: search.config, secretsFolder: plain.secrets)
      let ignored = ".gitleaksignore"
      let findings =
        ruleProblems.filter { $0.severity == .error }
        + RepositoryCheck.findings(
          scan,
          ignored: try AtomicFile.exists(ignored)
            ? String(decoding: AtomicFile(reading: ignored).bytes, as: UTF8.self) : "")
      console.report(findings)
      console.writeOutput(
        "\(scan.count) files, \(scan.encryptedFiles.count) encrypted: "
          + (findings.isEmpty
            ? "no problems found.\n" : "\(counted(findings.count, "problem")) found.\n"))
      guard findings.isEmpty else { throw Failure(.failed) }
    }
  }
}
