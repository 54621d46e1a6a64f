import ArgumentParser
import HelixModel
import HelixSecrets

/// The options that add Ansible Vault password sources to Ansible's own configuration.
struct VaultOptions: ParsableArguments {
  @Option(
    name: .customLong("vault-id"),
    help: ArgumentHelp(
      "Ansible Vault identity, as LABEL@FILE or LABEL@prompt; repeatable.",
      discussion: "An executable FILE is run and must print the password.", valueName: "identity"))
  var identities: [String] = []

  @Option(
    name: [.customLong("vault-password-file"), .customLong("vault-pass-file")],
    help: ArgumentHelp(
      "File that contains the Ansible Vault password, or a program that prints it; repeatable.",
      valueName: "file"),
    completion: .file())
  var passwordFiles: [String] = []

  @Flag(
    name: [.customShort("J"), .customLong("ask-vault-pass"), .customLong("ask-vault-password")],
    help: "Prompt for the Ansible Vault password.")
  var asks = false

  var isGiven: Bool { !identities.isEmpty || !passwordFiles.isEmpty || asks }

  /// Returns the configured vault.
  ///
  /// If `skipsDecryption` is true, values are decrypted only for redaction. Passwords are still forwarded to Ansible.
  ///
  /// - Throws: `Diagnostics` if ansible.cfg is invalid.
  func vault(skipsDecryption: Bool = false) throws(Diagnostics) -> AnsibleVault {
    try AnsibleVault.configured { settings in
      settings.skipsDecryption = skipsDecryption
      settings.identities += identities
      settings.identities += passwordFiles.map { "\(settings.defaultLabel)@\($0)" }
      settings.promptsForPassword = settings.promptsForPassword || asks
    }
  }
}
