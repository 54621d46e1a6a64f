import ArgumentParser
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSystem

/// Encrypts a file with its creation rule.
struct EncryptCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "encrypt",
    abstract: "Encrypt a file with the matching creation rule in .sops.yaml.",
    discussion: """
      Encrypts only values, and preserves comments, key order, quoting and blank lines. Fails if \
      the rule would encrypt nothing in the file.

      Examples:
        helix-infra secrets encrypt --in-place secrets/db.sops.yaml
        helix-infra secrets encrypt --in-place manifests/db-secret.yaml
      """)

  @Argument(help: "File to encrypt.", completion: .file())
  var file: String

  @Flag(
    name: [.customShort("i"), .long], help: "Overwrite the file instead of printing the result.")
  var inPlace = false

  @Option(
    help: ArgumentHelp(
      "Encrypt for these age recipients instead of those in the creation rule; repeatable.",
      valueName: "recipients"))
  var age: [String] = []

  @OptionGroup var format: FormatOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let file = try AtomicFile.readArgument(file)
      let options = try context.options(for: file.path, recipients: recipients(in: age))
      var random = SystemRandomNumberGenerator()
      let encrypted = try SOPSDocument.encrypt(
        file.bytes, format: format.format(of: file.path), file: file.path, options: options,
        tools: context.tools, random: &random)
      if inPlace {
        try file.replace(with: encrypted)
      } else {
        console.writeOutput(bytes: encrypted)
      }
      if inPlace, isIgnoredByMistake { console.report([ignoredWarning]) }
    }
  }

  /// Whether git ignores an encrypted file that should be committed.
  ///
  /// A .gitignore that excludes `secrets/*` also excludes its subdirectories.
  private var isIgnoredByMistake: Bool {
    guard file.hasPrefix("secrets/"), file.hasSuffix(".sops.yaml") else { return false }
    let git = GitWorkingTree()
    return git.wouldCommit(".sops.yaml") && !git.wouldCommit(file)
  }

  private var ignoredWarning: Diagnostic {
    Diagnostic(
      "git ignores \(file)", reason: "other clones will not have this encrypted file",
      remedy: "\(.shell("git add --force \(shellQuoted(file))"))", severity: .warning)
  }
}
