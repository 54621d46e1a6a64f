import ArgumentParser
import HelixModel
import HelixSOPS
import HelixSecrets

/// Decrypts a file.
struct DecryptCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "decrypt", abstract: "Decrypt a file and print the plaintext.",
    discussion: """
      Verifies the MAC, then prints only the plaintext to stdout. Preserves comments, key order \
      and blank lines.

      Exit status, as in sops: 128 no key can decrypt the file, 51 the MAC does not match, 25 a \
      value cannot be decrypted, 91 the --extract path does not exist, 100 the file does not \
      exist.

      Examples:
        helix-infra secrets decrypt secrets/db.sops.yaml
        helix-infra secrets decrypt db.sops.yaml --extract '["db"]["password"]'
      """)

  @Argument(help: "File to decrypt.", completion: .file())
  var file: String

  @Flag(name: [.customShort("i"), .long], help: "Overwrite the file with its plaintext.")
  var inPlace = false

  @Option(
    help: ArgumentHelp(
      "Print only the value at this path, such as '[\"db\"][\"password\"]'.", valueName: "path"))
  var extract: String?

  @OptionGroup var format: FormatOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    if inPlace, extract != nil {
      throw ValidationError("--in-place and --extract are mutually exclusive")
    }
    if let extract, [PathStep](sopsPath: extract) == nil {
      throw ValidationError("invalid path; use the form '[\"key\"][0]'")
    }
  }

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let file = try AtomicFile.readArgument(file)
      let document = try context.decryptor.open(file, format: format.format(of: file.path))
      if let path = extract.flatMap({ [PathStep](sopsPath: $0) }) {
        console.writeOutput(bytes: try document.extracted(path))
      } else if inPlace {
        try file.replace(with: try document.decrypted())
      } else {
        console.writeOutput(bytes: try document.decrypted())
      }
    }
  }
}
