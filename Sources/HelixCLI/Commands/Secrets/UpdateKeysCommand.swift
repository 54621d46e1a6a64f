import ArgumentParser
import HelixModel
import HelixSOPS
import HelixSecrets

/// Updates the recipients of files to match their rules.
struct UpdateKeysCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "updatekeys", abstract: "Update the recipients of files to match .sops.yaml.",
    discussion: """
      Changes only the recipients and keeps the data key, so removed recipients can still decrypt \
      both old and future values. To replace the data key, use secrets rotate.

      Examples:
        helix-infra secrets updatekeys secrets/db.sops.yaml
      """)

  @Argument(help: "Encrypted files to update.", completion: .file())
  var files: [String]

  @Flag(name: .shortAndLong, help: "Write the files without asking for approval.")
  var yes = false

  @Flag(help: "Show the changes without writing any file.")
  var dryRun = false

  @OptionGroup var inventory: InventoryFolderOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory) { console, context in
      var updates: [(file: AtomicFile, bytes: [UInt8])] = []
      for path in files {
        let file = try AtomicFile.given(path)
        let rule = try context.rule(for: path)
        let document = try context.opener.open(file)
        let change = document.encrypted.keyChange(
          to: rule.keyGroups, threshold: rule.shamirThreshold)
        console.answer(KeyChangeText.render(change, of: path))
        var random = SystemRandomNumberGenerator()
        let bytes = try document.updatingKeys(
          to: rule.keyGroups, threshold: rule.shamirThreshold, tools: context.tools, random: &random
        )
        if let bytes { updates.append((file, bytes)) }
      }
      guard !updates.isEmpty, !dryRun else { return }
      if !yes {
        try await console.awaitApproval(of: "Update the recipients?", otherwise: "use --yes")
      }
      try AtomicFile.replaceAll(updates)
    }
  }
}
