import ArgumentParser
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets

/// Updates the recipients of files to match their rules.
struct UpdateKeysCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "updatekeys", abstract: "Update the recipients of files to match .sops.yaml.",
    discussion: """
      If a recipient is removed, also rotates the data key, and lists the values that you must \
      replace because that recipient could read them.

      To give another operator the same access as you, pass their public key to --add-age. The key \
      is added wherever one of your age keys is a recipient: in the rules of .sops.yaml, and in \
      the encrypted files under the current directory.

      Examples:
        helix-infra secrets updatekeys --add-age PUBLIC_KEY
        helix-infra secrets updatekeys secrets/db.sops.yaml
      """)

  @Argument(help: "Encrypted files to update.", completion: .file())
  var files: [String] = []

  @Option(
    help: ArgumentHelp(
      "Add this age recipient to the rules and files that have your key.", valueName: "recipient"))
  var addAge: String?

  @Flag(
    name: [.short, .long, .customLong("auto-approve")],
    help: "Write the files without asking for approval.")
  var yes = false

  @Flag(help: "Show the changes without writing any file.")
  var dryRun = false

  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  private typealias Update = (file: AtomicFile, bytes: [UInt8])

  func validate() throws {
    guard files.isEmpty == (addAge != nil) else {
      throw ValidationError("Specify either the files to update or --add-age.")
    }
  }

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let updates =
        try addAge.map { try updatesGrantingAccess(to: $0, context, console) }
        ?? updatesToMatchRules(context, console)
      guard !updates.isEmpty, !dryRun else { return }
      if !yes {
        try await console.awaitApproval(of: "Update the recipients?", otherwise: "use --yes")
      }
      try AtomicFile.replaceAll(updates)
      guard addAge != nil else { return }
      console.writeOutput(
        "Commit and push these files. After git pull, the new operator can run:"
          + " \(console.commands.line(of: .all([.mergeKubeconfig, .plan])))\n")
    }
  }

  private func updatesToMatchRules(_ context: SecretsContext, _ console: Console) throws -> [Update]
  {
    try files.compactMap { path in
      let file = try AtomicFile.readArgument(path)
      let rule = try context.rule(for: path)
      return try update(file, to: rule.keyGroups, threshold: rule.shamirThreshold, context, console)
    }
  }

  private func updatesGrantingAccess(
    to recipient: String, _ context: SecretsContext, _ console: Console
  ) throws -> [Update] {
    _ = try context.ageKey(recipient)
    let grant = AccessGrant(to: recipient, like: context.identityFindings.flatMap(\.recipients))
    let config = try context.config().config
    let sealed = context.scan(config: config).encryptedFiles.filter { !$0.file.isStaged }
    let groups = sealed.flatMap(\.document.recipients) + (config?.rules ?? []).flatMap(\.keyGroups)
    guard grant.applies(to: groups) else { throw Self.noAccessError }
    var updates: [Update?] = [try config.flatMap { try updateRules(in: $0.file, grant, console) }]
    for (file, document) in sealed {
      let extended = grant.extending(document.recipients)
      guard extended != document.recipients else { continue }
      updates.append(
        try update(
          .readArgument(file.path), to: extended, threshold: document.threshold, context, console)
      )
    }
    let changed = updates.compactMap { $0 }
    if changed.isEmpty { console.writeOutput("The recipient already has access.\n") }
    return changed
  }

  private func updateRules(in path: String, _ grant: AccessGrant, _ console: Console) throws
    -> Update?
  {
    let file = try AtomicFile(reading: path)
    let old = String(decoding: file.bytes, as: UTF8.self)
    let new = try grant.extending(rules: old, file: path)
    guard new != old else { return nil }
    console.writeOutput("\(path):\n  + age \(grant.recipient)\n")
    return (file, Array(new.utf8))
  }

  /// Prints the changes to a file's recipients and returns the updated file.
  ///
  /// Returns nil if the recipients are unchanged.
  private func update(
    _ file: AtomicFile, to groups: [KeyGroup], threshold: Int?, _ context: SecretsContext,
    _ console: Console
  ) throws -> Update? {
    let document = try context.decryptor.open(file)
    let change = document.encrypted.keyChange(to: groups, threshold: threshold)
    var random = SystemRandomNumberGenerator()
    // A removed recipient knows the data key, and so do the holders of former shares.
    guard change.removed.isEmpty, !change.isRegrouped || addAge != nil else {
      let rotation = try document.rotated(
        to: groups, threshold: threshold, tools: context.tools, random: &random)
      console.writeOutput(RotationText(isDone: false).render([(file.path, rotation)]))
      return (file, rotation.bytes)
    }
    console.writeOutput(KeyChangeText.render(change, of: file.path))
    return try document.updatingKeys(
      to: groups, threshold: threshold, tools: context.tools, random: &random
    ).map { (file, $0) }
  }

  private static let noAccessError: Diagnostic = Diagnostic(
    "no creation rule or encrypted file has an age key of this machine",
    reason: "--add-age can only share the access that you have",
    remedy: "ask an operator who has access to run the command in the project's directory")
}
