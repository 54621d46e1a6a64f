import FoundationEssentials
import HelixAge
import HelixInventory
package import HelixModel
package import HelixSOPS
import HelixSSH
package import HelixSecrets
package import HelixSpec
import HelixSystem

/// The local keys, SOPS rules and files needed to work with secrets.
package struct SecretsContext {
  /// The `secrets` section of cluster.yaml, if any.
  package let spec: SecretsSpec?
  let sources: IdentitySources
  package let identityFindings: [IdentityFinding]
  package let decryptor: SOPSFileDecryptor
  package let tools: EncryptionTools
  private let environment: [String: String]
  private let vaultedValues: (any SecretStore)?
  /// The manifest paths to scan for plaintext Secrets.
  private var manifestPaths: [String] = []

  /// - Throws: a `Diagnostic` when cluster.yaml exists but cannot be read.
  package init(inventory: String) throws {
    self.init(try InventoryReader.secrets(folder: inventory, reader: DiskSourceReader()))
    manifestPaths = try InventoryReader.manifestPaths(folder: inventory, reader: DiskSourceReader())
  }

  /// Creates the secrets context for an inventory.
  ///
  /// If `isInteractive` is false, key sources that may prompt are skipped: locked keys, key commands and GnuPG.
  package init(_ inventory: Inventory, isInteractive: Bool = true) {
    self.init(
      inventory.cluster?.secrets, vaultedValues: inventory.vaultedValues,
      isInteractive: isInteractive)
  }

  init(_ spec: SecretsSpec?, vaultedValues: (any SecretStore)? = nil, isInteractive: Bool = true) {
    CoreDumps.disable()
    self.spec = spec
    self.vaultedValues = vaultedValues
    environment = ProcessInfo.processInfo.environment
    sources = IdentitySources(
      environment: environment.filter {
        isInteractive || !IdentitySources.keyCommandVariables.contains($0.key)
      },
      home: HomeDirectory.path, configuredFile: spec?.identity?.value,
      keys: isInteractive ? Self.keys : AgeKeys(ssh: EncryptionKeys()), run: Self.run)
    identityFindings = sources.findings()
    let pgp = GPGProgram(environment: environment)
    decryptor = SOPSFileDecryptor(
      keyring: Keyring(
        identities: identityFindings.flatMap(\.identities), pgp: isInteractive ? pgp : nil,
        identitiesOfRecipient: sources.identitiesOfRecipient),
      findings: identityFindings)
    tools = EncryptionTools(
      age: Self.keys, pgp: pgp, now: Timestamp(secondsSince1970: Int(Date().timeIntervalSince1970)))
  }

  /// The parser for age keys and SSH keys.
  ///
  /// SSH keys are handled by libcrypto. Passphrases are read from the terminal.
  private static var keys: AgeKeys {
    let prompter = TerminalPrompter()
    return AgeKeys(ssh: EncryptionKeys(), passphrase: { prompter.askAndWait("\($0): ") })
  }

  private static func run(_ program: IdentitySources.Program) throws(Diagnostic) -> [UInt8] {
    var environment = ProcessInfo.processInfo.environment
    if let recipient = program.recipient { environment["SOPS_AGE_RECIPIENT"] = recipient }
    guard !program.words.isEmpty,
      let result = try? Program(
        program.words, environment: environment.map { "\($0.key)=\($0.value)" },
        outputLimit: 1 << 20
      ).run()
    else { throw Diagnostic("cannot start the command in \(program.variable)") }
    guard result.status == 0 else {
      throw Diagnostic("the command in \(program.variable) exited with status \(result.status)")
    }
    return result.output
  }
}

extension SecretsContext {
  /// Loads the rules from `SOPS_CONFIG`, or from the nearest `.sops.yaml`.
  ///
  /// - Throws: all errors in the rules.
  package func config() throws(Diagnostics) -> SOPSConfig.SearchResult {
    try SOPSConfig.find(
      named: nil, environment: environment, from: workingDirectory,
      reader: DiskSourceReader())
  }

  /// Scans the given files, or all files that git would commit.
  package func scan(_ files: [String] = [], config: SOPSConfig?, secretsFolder: String = "secrets")
    -> RepositoryScan
  {
    let git = GitWorkingTree()
    return RepositoryScan(
      of: files.isEmpty ? git.files() : files, config: config, workingFolder: workingDirectory,
      isRepository: git.isRepository,
      unencrypted: UnencryptedFiles(
        secretsFolder: secretsFolder, fingerprintKey: FingerprintKeyFile(environment: environment),
        manifests: manifestPaths),
      secretFiles: spec?.files.map(\.value) ?? [])
  }

  /// Verifies that the cluster's age identities can decrypt the repository's files.
  ///
  /// - Throws: `Diagnostics` when the rules are invalid, a `Diagnostic` when `secrets.identity` has no identity.
  func identityCheck(_ fingerprints: KeyedFingerprinter) throws -> IdentityCheck {
    let config = try config().config
    return try IdentityVerification(
      ClusterAgeIdentities(identityFindings), scan: scan(config: config), config: config
    )
    .check(fingerprints)
  }

  /// The path of the identity file configured in cluster.yaml, and whether git would commit that file.
  package var configuredIdentity: (path: String, wouldBeCommitted: Bool)? {
    (spec?.identity?.value).map { ($0, GitWorkingTree().wouldCommit($0)) }
  }

  /// Returns the store that resolves the secrets of a plan.
  package func store(directory: String)
    -> CombinedSecretStore
  {
    CombinedSecretStore(
      folder: FolderSecretStore(folder: directory), files: spec?.files.map(\.value) ?? [],
      sopsSecrets: SOPSSecrets(decryptor), vaultedValues: vaultedValues,
      identities: ClusterAgeIdentities(identityFindings))
  }

  private var workingDirectory: String { FileManager.default.currentDirectoryPath }

  /// Returns the encryption options for a new file, from its creation rule or from explicit recipients.
  ///
  /// - Throws: a `Diagnostic` if no recipient is configured or specified.
  package func options(for path: String, recipients: [String]) throws -> EncryptionOptions {
    let named = recipients.isEmpty ? environmentRecipients : recipients
    let own = named.isEmpty ? nil : [KeyGroup(try named.map(ageKey))]
    let found = try config().config
    guard let config = found,
      let decision = config.decision(for: path, workingFolder: workingDirectory)
    else {
      guard let own else { throw noRecipientsError(path, found) }
      return EncryptionOptions(groups: own)
    }
    guard let rule = decision.rule else { throw noMatchingRuleError(path, config) }
    return EncryptionOptions(
      groups: own ?? rule.keyGroups, threshold: own == nil ? rule.shamirThreshold : nil,
      rule: rule.selection, macOnlyEncrypted: rule.macOnlyEncrypted)
  }

  /// Returns the creation rule for a file that is already encrypted.
  ///
  /// - Throws: a `Diagnostic` if no rule matches the file.
  package func rule(for path: String) throws -> CreationRule {
    let found = try config().config
    guard let config = found,
      let decision = config.decision(for: path, workingFolder: workingDirectory)
    else { throw noRecipientsError(path, found) }
    guard let rule = decision.rule else { throw noMatchingRuleError(path, config) }
    return rule
  }

  private var environmentRecipients: [String] {
    HelixApp.recipients(in: [environment["SOPS_AGE_RECIPIENTS"] ?? ""])
  }

  /// - Throws: a `Diagnostic` when the text is not a valid recipient.
  package func ageKey(_ text: String) throws(Diagnostic) -> MasterKey {
    do throws(AgeProblem) {
      _ = try Self.keys.recipient(text)
      return .age(text)
    } catch {
      throw Diagnostic(
        "invalid age recipient", reason: error.reason,
        remedy: "use a public key such as age1… or ssh-ed25519 …")
    }
  }

  private func noRecipientsError(_ path: String, _ config: SOPSConfig?) -> Diagnostic {
    let own = identityFindings.flatMap(\.recipients).first { $0.hasPrefix("age1") }
    let remedy: Remedy? = own.map { own in
      guard config == nil, let directory = manifestDirectory(of: path) else {
        return "add this line to .sops.yaml: creation_rules: [{ age: \(own) }]"
      }
      return ProjectSOPSRules.remedy(
        appending: ProjectSOPSRules.text(for: own, manifests: directory), to: ProjectSOPSRules.file)
    }
    return Diagnostic(
      "no recipients are configured for \(path)",
      reason: (config.map { "\($0.file) has no creation_rules" }
        ?? "no .sops.yaml was found in this directory or its parents")
        + ", and no recipient was specified",
      remedy: remedy ?? "first " + AccessAdvice.keygenAdvice)
  }

  private func noMatchingRuleError(_ path: String, _ config: SOPSConfig) -> Diagnostic {
    Diagnostic(
      "no creation rule in \(config.file) matches \(path)",
      reason:
        "rules match paths relative to the directory of \(config.file), and the first match applies",
      remedy: manifestRuleRemedy(path, config)
        ?? "add a rule whose path_regex matches the path, or move the file")
  }

  /// Returns the manifests directory that contains the file.
  ///
  /// Returns nil if the directory name is unsafe to use in a regular expression.
  private func manifestDirectory(of path: String) -> String? {
    let file = URL(fileURLWithPath: path).standardizedFileURL.path
    return ([ProjectSOPSRules.defaultManifestsDirectory] + manifestPaths).lazy.compactMap {
      listed -> String? in
      let absolute = URL(fileURLWithPath: listed).standardizedFileURL.path
      let directory = absolute == file ? file.parentPath : absolute
      guard file.hasPrefix(directory + "/"), directory.hasPrefix(workingDirectory + "/") else {
        return nil
      }
      return String(directory.dropFirst(workingDirectory.count + 1))
    }.first { isPlain($0, and: "/_-") }
  }

  /// Returns a suggested command that adds a creation rule for the manifest.
  ///
  /// The recipients are copied from the first existing rule that includes one of the user's keys.
  private func manifestRuleRemedy(_ path: String, _ config: SOPSConfig) -> Remedy? {
    let own = Set(identityFindings.flatMap(\.recipients))
    let keys = (config.rules ?? []).filter { $0.keyGroups.count == 1 }.map { $0.keyGroups[0].keys }
      .first { $0.allSatisfy { $0.kind == "age" } && $0.contains { own.contains($0.name) } }
    guard let keys, let directory = manifestDirectory(of: path),
      let text = try? DiskSourceReader().text(of: config.file)
    else { return nil }
    let rules = ["  ", "", "    "].map { indent in
      (text.hasSuffix("\n") ? "" : "\n")
        + ProjectSOPSRules.manifestRule(in: directory, for: keys.map(\.name), indent: indent)
    }
    return rules.first { rule in
      (try? SOPSConfig.read(text + rule, file: config.file))?
        .decision(for: path, workingFolder: workingDirectory)?.rule != nil
    }.map { ProjectSOPSRules.remedy(appending: $0, to: config.file) }
  }
}

/// Splits comma-separated option values into recipients.
package func recipients(in options: [String]) -> [String] {
  options.flatMap { $0.split(separator: ",") }.map { String($0.drop { $0 == " " }) }
}
