import ArgumentParser
import HelixModel
import HelixSecrets

/// Where the passwords of ansible-vault are, beside those that Ansible's settings name.
struct VaultOptions: ParsableArguments {
  @Option(
    name: .customLong("vault-id"),
    help: ArgumentHelp(
      "A password of ansible-vault, as LABEL@FILE or LABEL@prompt; repeatable.",
      discussion: "A file that is executable is run, and prints the password."))
  var identities: [String] = []

  @Option(
    name: [.customLong("vault-password-file"), .customLong("vault-pass-file")],
    help: "A file or program with a password of ansible-vault; repeatable.",
    completion: .file())
  var passwordFiles: [String] = []

  @Flag(
    name: [.customShort("J"), .customLong("ask-vault-pass"), .customLong("ask-vault-password")],
    help: "Ask for a password of ansible-vault.")
  var asks = false

  var isGiven: Bool { !identities.isEmpty || !passwordFiles.isEmpty || asks }

  /// What decrypts with them; where it is locked, only Ansible's own programs get them.
  ///
  /// - Throws: mistakes in ansible.cfg.
  func vault(isLocked: Bool = false) throws(Diagnostics) -> AnsibleVault {
    try AnsibleVault.configured { settings in
      settings.isLocked = isLocked
      settings.identities += identities
      settings.identities += passwordFiles.map { "\(settings.defaultLabel)@\($0)" }
      settings.asks = settings.asks || asks
    }
  }
}
