import ArgumentParser
import HelixApp
import HelixSOPS
import HelixSecrets

/// Encrypts a file by its rule.
struct EncryptCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "encrypt", abstract: "Encrypt a file by its rule in .sops.yaml.",
    discussion: """
      Only values change; comments, order, quotes and blank lines stay as they are. Refuses a \
      file in which nothing would be encrypted.
      """)

  @Argument(help: "The file.", completion: .file())
  var file: String

  @Flag(name: [.customShort("i"), .long], help: "Replace the file, rather than print the result.")
  var inPlace = false

  @Option(help: "Encrypt for these recipients instead of the rule's; repeatable.")
  var age: [String] = []

  @OptionGroup var format: FormatOptions
  @OptionGroup var inventory: InventoryFolderOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory) { console, context in
      let file = try AtomicFile.given(file)
      let options = try context.options(for: file.path, recipients: recipients(in: age))
      var random = SystemRandomNumberGenerator()
      let sealed = try SOPSDocument.encrypt(
        file.bytes, format: format.format(of: file.path), file: file.path, options: options,
        tools: context.tools, random: &random)
      if inPlace { try file.replace(with: sealed) } else { console.answer(bytes: sealed) }
    }
  }
}
