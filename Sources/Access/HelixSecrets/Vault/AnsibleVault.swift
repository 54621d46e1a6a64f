package import HelixModel
internal import HelixSystem
private import Synchronization

/// Decrypts ansible-vault data with the passwords that Ansible would use.
package final class AnsibleVault: Sendable {
  /// A password source and the result of reading it.
  private struct Password {
    var source: VaultSource
    var value: Result<SecretValue, Diagnostic>
  }

  private let settings: VaultSettings
  private let ask: @Sendable (_ question: String) -> SecretValue?
  private let passwords = Mutex<[Password]?>(nil)

  /// - Parameters:
  ///   - settings: The password sources, which are read on first use.
  ///   - ask: Prompts for a password, or returns nil if prompting is not possible.
  package init(_ settings: VaultSettings, ask: @escaping @Sendable (String) -> SecretValue?) {
    self.settings = settings
    self.ask = ask
  }

  /// Decrypts a file or value.
  ///
  /// If the settings disable decryption, returns nil. Set `forRedaction` to decrypt anyway, so that the plaintext can be
  /// redacted from output.
  ///
  /// - Throws: a `Diagnostic` with the file name if no password decrypts the data.
  package func decrypt(
    _ text: String, at place: SourceLocation, forRedaction: Bool = false
  ) throws(Diagnostic) -> [UInt8]? {
    guard !settings.skipsDecryption || forRedaction else { return nil }
    let vaulted: VaultText
    do throws(VaultText.Problem) {
      vaulted = try VaultText(text)
    } catch {
      throw Self.invalidDataError(error, at: place)
    }
    let passwords = loadPasswords()
    guard let plaintext = decrypted(vaulted, with: passwords) else {
      throw decryptionError(of: vaulted, passwords, at: place)
    }
    return plaintext
  }

  private func decrypted(_ vaulted: VaultText, with passwords: [Password]) -> [UInt8]? {
    let label = vaulted.label ?? settings.defaultLabel
    let matching = passwords.filter { $0.source.label == label }
    let others = settings.matchesLabels ? [] : passwords.filter { $0.source.label != label }
    return (matching + others).lazy.compactMap { password in
      (try? password.value.get()).flatMap(vaulted.decrypted)
    }.first
  }

  private func loadPasswords() -> [Password] {
    passwords.withLock { passwords in
      if let passwords { return passwords }
      var loaded: [Password] = []
      for source in sources {
        loaded.append(Password(source: source, value: loadPassword(of: source, after: loaded)))
      }
      passwords = loaded
      return loaded
    }
  }

  private var sources: [VaultSource] {
    let named = settings.identities + (settings.passwordFile.map { [withDefaultLabel($0)] } ?? [])
    return
      (named
      + (settings.promptsForPassword ? [withDefaultLabel(VaultSettings.promptSourceNames[1])] : []))
      .map {
        VaultSource($0, defaultLabel: settings.defaultLabel)
      }
  }

  private func withDefaultLabel(_ source: String) -> String { "\(settings.defaultLabel)@\(source)" }

  private func loadPassword(
    of source: VaultSource, after earlier: [Password]
  ) -> Result<SecretValue, Diagnostic> {
    do throws(Diagnostic) {
      if source.isPrompt {
        let question = "Vault password (\(source.label)): "
        guard !settings.skipsDecryption, let value = ask(question), !value.reveal().isEmpty else {
          throw Diagnostic("no password was entered")
        }
        return .success(value)
      }
      let content = try source.read()
      // A password file may itself be encrypted with a password from an earlier source.
      let text = String(decoding: content, as: UTF8.self)
      guard !source.isProgram, let vaulted = try? VaultText(text)
      else { return .success(SecretValue(content)) }
      guard let value = decrypted(vaulted, with: earlier) else {
        throw Diagnostic(
          "the password file is vault-encrypted, and no earlier password decrypts it")
      }
      return .success(SecretValue(value.trimmingLineEnds))
    } catch {
      return .failure(error)
    }
  }
}

// MARK: - Ansible subprocesses

extension AnsibleVault {
  /// Returns an environment that passes the passwords to Ansible, so that prompts and scripts do not run again.
  ///
  /// - Throws: a `Diagnostic` if sources are configured but none provides a password. If decryption is disabled, a
  ///   dummy password is passed instead, because Ansible would exit without one.
  package func environment() throws(Diagnostic) -> ExtraEnvironment {
    guard !sources.isEmpty else { return ExtraEnvironment() }
    var files: [String: SecretValue] = [:]
    var identities: [String] = []
    for password in loadPasswords() {
      guard case .success(let value) = password.value else { continue }
      // Refer to the password file through an environment variable. Ansible expands variables in paths.
      let variable = "HELIX_VAULT_PASSWORD_\(files.count)"
      files[variable] = value
      identities.append("\(password.source.label)@$\(variable)")
    }
    if files.isEmpty {
      guard settings.skipsDecryption else {
        throw Diagnostic(
          "no vault password is available", reason: "tried \(describeAttempts(loadPasswords()))",
          remedy: "correct --vault-id, --vault-password-file or ansible.cfg")
      }
      files["HELIX_VAULT_PASSWORD_0"] = SecretValue("none")
      identities.append(withDefaultLabel("$HELIX_VAULT_PASSWORD_0"))
    }
    var variables = [
      "ANSIBLE_ASK_VAULT_PASS": "false",
      "ANSIBLE_VAULT_IDENTITY_LIST": identities.joined(separator: ","),
    ]
    // Ansible's password file setting cannot be unset, so set it to the file with the first password. Ansible then
    // receives that password twice, which is harmless.
    if settings.passwordFile != nil {
      variables["ANSIBLE_VAULT_PASSWORD_FILE"] = "$HELIX_VAULT_PASSWORD_0"
    }
    return ExtraEnvironment(variables: variables, files: files)
  }
}

// MARK: - Messages

extension AnsibleVault {
  private static func invalidDataError(
    _ problem: VaultText.Problem, at place: SourceLocation
  ) -> Diagnostic {
    let reason =
      switch problem {
      case .damaged: "the encrypted data is truncated or was modified"
      case .unknownCipher(let name): "the cipher is \"\(name)\", but Ansible supports only AES256"
      }
    return Diagnostic(
      "invalid ansible-vault data", reason: reason,
      remedy: "restore \(place.file) from git", at: place)
  }

  private func describeAttempts(_ passwords: [Password]) -> String {
    passwords.map { password in
      let problem = if case .failure(let why) = password.value { ": \(why.summary)" } else { "" }
      return "\(password.source.description)\(problem)"
    }.joined(separator: "; ")
  }

  private func decryptionError(
    of vaulted: VaultText, _ passwords: [Password], at place: SourceLocation
  ) -> Diagnostic {
    let label = vaulted.label.map { " (vault id \"\($0)\")" } ?? ""
    let isWhole = place.line == 1 && place.column == 1
    let subject = isWhole ? place.file : "this value"
    let identity = vaulted.label.map { "--vault-id \(shellQuoted($0))@FILE" }
    guard !passwords.isEmpty else {
      return Diagnostic(
        "\(subject) is encrypted with ansible-vault\(label), but no vault password was provided",
        reason: "no vault password is set on the command line or in the Ansible configuration",
        remedy: "pass \(identity ?? "--vault-password-file FILE"), or set vault_password_file in"
          + " ansible.cfg", at: place)
    }
    return Diagnostic(
      "no vault password decrypts \(subject)\(label)",
      reason: "tried \(describeAttempts(passwords))"
        + (settings.matchesLabels
          ? "; vault_id_match allows only passwords with the same vault id" : ""),
      remedy: "provide the password that was used for encryption:"
        + " \(identity ?? "--vault-password-file FILE")", at: place)
  }
}
