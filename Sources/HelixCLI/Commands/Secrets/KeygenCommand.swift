import ArgumentParser
import Foundation
import HelixAge
import HelixApp
import HelixInventory
import HelixModel
import HelixSecrets

/// Generates an age identity.
struct KeygenCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keygen", abstract: "Generate an age identity, and print its public key.",
    discussion: """
      Writes a key file like age-keygen, readable only by you (mode 600), and never overwrites a \
      file. Prints the public key to stdout: add it to .sops.yaml.
      """)

  @Option(
    name: [.customShort("o"), .long],
    help: "The file to write. Default: the identity that cluster.yaml names, else .age.key.",
    completion: .file())
  var output: String?

  @Flag(help: "Generate a post-quantum hybrid key (needs sops 3.12 or age 1.3).")
  var pq = false

  @Option(
    name: [.customShort("i"), .long], help: "The inventory: a folder, or the hosts file in it.",
    completion: .file())
  var inventory = ProjectOptions.defaultInventory
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).reportingErrors { console in
      let path = try output ?? configuredIdentity() ?? ".age.key"
      var random = SystemRandomNumberGenerator()
      let pair = try AgeKeyPair(pq ? .hybrid : .x25519, using: &random)
      let created = Date().ISO8601Format()
      try NewFile.write(pair.keyFile(created: created).reveal(), to: path)
      console.note("wrote \(path)\n")
      if GitWorkingTree().wouldCommit(path) {
        console.report([notIgnored(path)])
      }
      console.answer(pair.recipient + "\n")
    }
  }

  private func configuredIdentity() throws -> String? {
    try InventoryReader.secrets(
      folder: inventory, reader: DiskSourceReader())?.identity?.value
  }

  private func notIgnored(_ path: String) -> Diagnostic {
    Diagnostic(
      "git would commit \(path)", reason: "anyone with a clone could decrypt everything",
      remedy: "echo \(shellQuoted(path)) >> .gitignore", severity: .warning)
  }
}
