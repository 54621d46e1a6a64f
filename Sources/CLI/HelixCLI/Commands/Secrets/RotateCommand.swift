import ArgumentParser
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets

/// Rotates the data key of encrypted files, and adds or removes recipients.
struct RotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Rotate the data key of files, and add or remove recipients.",
    discussion: """
      Updates either all files or none. A removed recipient can still decrypt the current values \
      from Git history. The command lists those values, so that you can revoke and replace them.

      Examples:
        helix-infra secrets rotate secrets/db.sops.yaml
        helix-infra secrets rotate --dry-run secrets/cluster.sops.yaml
      """)

  @Argument(help: "Encrypted files to rotate.", completion: .file())
  var files: [String]

  @Option(
    help: ArgumentHelp(
      "Add this age recipient; repeatable.", valueName: "recipient"))
  var addAge: [String] = []

  @Option(
    help: ArgumentHelp(
      "Remove this age recipient; repeatable.", valueName: "recipient"))
  var removeAge: [String] = []

  @Flag(help: "Show the changes without writing any file.")
  var dryRun = false

  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let added = try recipients(in: addAge).map(context.ageKey)
      let removed = recipients(in: removeAge).map(MasterKey.age)
      var rotations: [RotatedFile] = []
      for path in files {
        let file = try AtomicFile.readArgument(path)
        rotations.append(try rotate(file, adding: added, removing: removed, context))
      }
      for key in removed where !rotations.contains(where: { $0.hadRecipient(key) }) {
        throw unknownRecipientError(key)
      }
      if !dryRun {
        try AtomicFile.replaceAll(rotations.map { ($0.file, $0.rotation.bytes) })
      }
      console.writeOutput(
        RotationText(isDone: !dryRun).render(rotations.map { ($0.file.path, $0.rotation) }))
    }
  }

  private struct RotatedFile {
    let file: AtomicFile
    let document: SOPSDocument
    let rotation: DataKeyRotation

    func hadRecipient(_ key: MasterKey) -> Bool { document.encrypted.isWrapped(for: key) }
  }

  private func rotate(
    _ file: AtomicFile, adding added: [MasterKey], removing removed: [MasterKey],
    _ context: SecretsContext
  ) throws -> RotatedFile {
    let document = try context.decryptor.open(file)
    let groups = document.encrypted.recipients(adding: added, removing: removed)
    guard groups.allSatisfy({ !$0.keys.isEmpty }) else { throw noRecipientsError(file.path) }
    var random = SystemRandomNumberGenerator()
    let rotation = try document.rotated(
      to: groups, threshold: document.encrypted.threshold, tools: context.tools, random: &random)
    return RotatedFile(file: file, document: document, rotation: rotation)
  }

  private func unknownRecipientError(_ key: MasterKey) -> Diagnostic {
    Diagnostic(
      "none of the files has the recipient \(key.name)",
      reason: "--remove-age must name an existing recipient",
      remedy: "list the recipients: "
        + .shell("grep recipient -- " + files.map(shellQuoted).joined(separator: " ")))
  }

  private func noRecipientsError(_ path: String) -> Diagnostic {
    Diagnostic(
      "cannot remove all recipients of \(path)",
      reason: "no key could decrypt the file afterwards",
      remedy: "add a recipient in the same command: --add-age age1…")
  }
}
