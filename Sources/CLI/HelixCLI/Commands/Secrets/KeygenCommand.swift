import ArgumentParser
import FoundationEssentials
import HelixAge
import HelixApp
import HelixInventory
import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSystem

/// Generates an age identity.
struct KeygenCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "keygen", abstract: "Generate an age identity and print its public key.",
    discussion: """
      Writes a key file in the format of age-keygen. Only you can read the file, and Git ignores \
      it. Creates missing directories, but never overwrites a file. Prints the public key to \
      stdout. To give the key access to a project, see secrets updatekeys.

      Examples:
        helix-infra secrets keygen
        helix-infra secrets keygen -o ~/.config/sops/age/keys.txt
        helix-infra secrets keygen --output ci.age.key
      """)

  @Option(
    name: [.customShort("o"), .long, .customLong("out")],
    help: ArgumentHelp(
      "File to write (default: secrets.identity in cluster.yaml, otherwise .age.key).",
      valueName: "file"),
    completion: .file())
  var output: String?

  @Flag(
    help: "Generate a post-quantum hybrid key (supported since sops 3.12 and age 1.3).")
  var pq = false

  @Option(
    name: [.customShort("i"), .long],
    help: InventoryOptions.help,
    completion: .file())
  var inventory: String?
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).reportingErrors { console in
      let path = try output ?? projectKeyPath()
      var random = SystemRandomNumberGenerator()
      let pair = try AgeKeyPair(pq ? .hybrid : .x25519, using: &random)
      let created = Date().ISO8601Format()
      try OwnerOnlyFile.write(pair.keyFile(created: created).reveal(), to: path, existing: .refuse)
      console.note("wrote \(path)\n")
      console.writeOutput(pair.recipient + "\n")
      guard hasSOPSRules else { return }
      // The project's key is uploaded to the cluster, so it must not get the access of an operator.
      let advice: Remedy =
        output == nil || isProjectKey(path)
        ? "If this is the cluster's new key, back it up. To join this project as an operator instead, delete \(path), and "
          + AccessAdvice.keygenAdvice
        : "To join this project as another operator, " + AccessAdvice.request(for: pair.recipient)
      console.note("\(console.errors.text(of: advice))\n")
    }
  }

  private func isProjectKey(_ path: String) -> Bool {
    guard let configured = try? projectKeyPath() else { return false }
    return URL(fileURLWithPath: configured).standardizedFileURL.path
      == URL(fileURLWithPath: path).standardizedFileURL.path
  }

  private var hasSOPSRules: Bool {
    let search = try? SOPSConfig.find(
      named: nil, environment: ProcessInfo.processInfo.environment, from: LocalFile.workingFolder,
      reader: DiskSourceReader())
    return search?.config?.rules?.isEmpty == false
  }

  private func projectKeyPath() throws -> String {
    try InventoryReader.secrets(
      folder: InventorySelection(inventory).source, reader: DiskSourceReader())?.identity?.value
      ?? ".age.key"
  }
}
