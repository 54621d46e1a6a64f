package import HelixModel

/// The settings of ansible.cfg and `ANSIBLE_…` variables: the inventory, logins, roles and vault passwords.
///
/// `UnsupportedSetting` lists the settings that only cause a warning.
package struct AnsibleConfiguration {
  /// The names of a setting, from ansible-core's lib/ansible/config/base.yml and plugins/connection/ssh.py.
  ///
  /// The SSH plugin's own timeout settings are omitted, because the default of `--timeout` overrides them.
  struct Setting {
    /// The host variable that overrides the setting.
    ///
    /// If the variable has aliases, this is the alias that `ConnectionReader` checks last.
    let variable: String
    let section: String
    let key: String
    let environment: String

    init(_ variable: String, _ section: String, _ key: String, _ environment: String) {
      self.variable = variable
      self.section = section
      self.key = key
      self.environment = environment
    }
  }

  static let vaultIdentities = Setting(
    "", "defaults", "vault_identity_list", "ANSIBLE_VAULT_IDENTITY_LIST")
  static let vaultPasswordFile = Setting(
    "", "defaults", "vault_password_file", "ANSIBLE_VAULT_PASSWORD_FILE")
  static let vaultLabel = Setting(
    "", "defaults", "vault_identity", "ANSIBLE_VAULT_IDENTITY")
  static let vaultMatch = Setting(
    "", "defaults", "vault_id_match", "ANSIBLE_VAULT_ID_MATCH")
  static let askVaultPassword = Setting(
    "", "defaults", "ask_vault_pass", "ANSIBLE_ASK_VAULT_PASS")
  static let hostList = Setting("", "defaults", "inventory", "ANSIBLE_INVENTORY")
  static let rolesPath = Setting("", "defaults", "roles_path", "ANSIBLE_ROLES_PATH")
  private static let privateKeyFile = Setting(
    "ansible_private_key_file", "defaults", "private_key_file", "ANSIBLE_PRIVATE_KEY_FILE")
  static let connectionSettings = [
    privateKeyFile,
    Setting("ansible_ssh_port", "defaults", "remote_port", "ANSIBLE_REMOTE_PORT"),
    Setting("ansible_ssh_user", "defaults", "remote_user", "ANSIBLE_REMOTE_USER"),
    Setting("ansible_ssh_timeout", "defaults", "timeout", "ANSIBLE_TIMEOUT"),
    Setting("ansible_ssh_args", "ssh_connection", "ssh_args", "ANSIBLE_SSH_ARGS"),
    Setting(
      "ansible_ssh_common_args", "ssh_connection", "ssh_common_args", "ANSIBLE_SSH_COMMON_ARGS"),
    Setting(
      "ansible_ssh_extra_args", "ssh_connection", "ssh_extra_args", "ANSIBLE_SSH_EXTRA_ARGS"),
    Setting("ansible_become", "privilege_escalation", "become", "ANSIBLE_BECOME"),
    Setting(
      "ansible_become_method", "privilege_escalation", "become_method", "ANSIBLE_BECOME_METHOD"),
    Setting("ansible_become_user", "privilege_escalation", "become_user", "ANSIBLE_BECOME_USER"),
    Setting("ansible_sudo_pass", "", "", "ANSIBLE_BECOME_PASS"),
  ]

  /// The inventory sources, as absolute paths or relative to the working directory; nil if none is set.
  private(set) var inventory: Located<[String]>?
  /// A warning for each setting that helix-infra does not apply.
  private(set) var warnings: [Diagnostic] = []
  /// The connection settings, as variables with the lowest precedence.
  private(set) var variables = Mapping()
  /// Role directories in addition to Ansible's defaults.
  package private(set) var rolePaths: [String] = []
  package private(set) var vault = VaultSettings()

  /// Reads the environment and the first configuration file that exists, as Ansible does.
  package init(_ reader: any SourceReader) throws(Diagnostic) {
    var lines: [ConfigurationLine] = []
    for path in reader.ansibleConfigurations {
      guard let text = try reader.text(of: path) else { continue }
      lines = ConfigurationLine.all(in: text, of: path)
      break
    }
    let value = { (setting: Setting) -> Located<String>? in
      let value =
        reader.environment(setting.environment).map {
          Located($0, at: SourceLocation(file: setting.environment))
        } ?? lines.last { $0.section == setting.section && $0.key == setting.key }?.value
      // An empty value means unset, but still overrides lower-precedence sources.
      return value.flatMap { $0.value.isEmpty ? nil : $0 }
    }
    rolePaths = (value(Self.rolesPath)?.value ?? "").split(separator: ":").map {
      resolvePath(String($0), beside: value(Self.rolesPath)?.location.file ?? "")
    }
    inventory = value(Self.hostList).flatMap { Self.paths(in: $0, reader: reader) }
    warnings = UnsupportedSetting.all.flatMap { Self.warnings(for: $0, in: lines, reader: reader) }
    let isTrue = { (setting: Setting) in Self.isTrue(value(setting)?.value ?? "") }
    vault.identities = (value(Self.vaultIdentities)?.value ?? "").split(separator: ",")
      .map(\.trimmingWhitespace).filter { !$0.isEmpty }
    vault.passwordFile = value(Self.vaultPasswordFile).map {
      resolvePath($0.value, beside: $0.location.file)
    }
    vault.defaultLabel = value(Self.vaultLabel)?.value ?? vault.defaultLabel
    vault.matchesLabels = isTrue(Self.vaultMatch)
    vault.promptsForPassword = isTrue(Self.askVaultPassword)
    for setting in Self.connectionSettings {
      guard let found = value(setting) else { continue }
      let text =
        setting.key == Self.privateKeyFile.key
        ? resolvePath(found.value, beside: found.location.file) : found.value
      variables.set(
        Mapping.Entry(
          key: setting.variable, keyLocation: found.location,
          value: YAMLNode(.text(text), at: found.location)))
    }
  }

  static func isTrue(_ text: String) -> Bool {
    ["1", "on", "t", "true", "y", "yes"].contains(text.lowercased())
  }

  /// Returns the warnings for a setting, using its environment variables if set and ansible.cfg otherwise.
  private static func warnings(
    for setting: UnsupportedSetting, in lines: [ConfigurationLine], reader: any SourceReader
  ) -> [Diagnostic] {
    let exported = setting.environment.compactMap { name in
      reader.environment(name).map { (name, Located($0, at: SourceLocation(file: name))) }
    }
    let written = lines.filter { setting.keys.contains("\($0.section).\($0.key)") }
      .map { ($0.key, $0.value) }
    return (exported.isEmpty ? written : exported).compactMap {
      setting.warning(name: $0.0, value: $0.1)
    }
  }

  /// Resolves a `pathlist` as `resolve_path` in lib/ansible/config/manager.py does.
  private static func paths(
    in list: Located<String>, reader: any SourceReader
  ) -> Located<[String]>? {
    let directory = InventorySource.folder(above: list.location.file)
    let paths = list.value.split(separator: ",").map(\.trimmingWhitespace).filter { !$0.isEmpty }
      .map {
        written -> String in
        if written.hasPrefix("{{CWD}}") { return normalizedPath("." + written.dropFirst(7)) }
        let path = expandingVariables(
          written == "~" || written.hasPrefix("~/") ? "$HOME" + written.dropFirst() : written,
          reader: reader)
        return normalizedPath(path.hasPrefix("/") ? path : "\(directory)/\(path)")
      }
    return paths.isEmpty ? nil : Located(paths, at: list.location)
  }

  /// Expands `$NAME` and `${NAME}`, leaving unset variables unchanged like Python's `os.path.expandvars`.
  private static func expandingVariables(_ path: String, reader: any SourceReader) -> String {
    let parts = path.split(separator: "$", omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(String(parts[0])) { result, part in
      let isBraced = part.hasPrefix("{") && part.contains("}")
      let name =
        isBraced
        ? part.dropFirst().prefix { $0 != "}" }
        : part.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
      guard let value = reader.environment(String(name)) else { return "\(result)$\(part)" }
      return result + value + part.dropFirst(name.count + (isBraced ? 2 : 0))
    }
  }

  /// Removes `.`, `..` and repeated slashes, as Python's `os.path.normpath` does.
  private static func normalizedPath(_ path: String) -> String {
    let joined = path.normalizedPathComponents.joined(separator: "/")
    return path.hasPrefix("/") ? "/" + joined : joined.isEmpty ? "." : joined
  }

  /// Resolves a path in ansible.cfg relative to that file's directory.
  private func resolvePath(_ path: String, beside file: String) -> String {
    if path.hasPrefix("$HOME/") { return "~" + path.dropFirst(5) }
    guard !path.hasPrefix("/"), !path.hasPrefix("~"), let slash = file.lastIndex(of: "/") else {
      return path
    }
    return file[...slash] + path
  }
}

/// A setting in ansible.cfg, parsed like Python's configparser with ` ;` as the inline comment prefix.
private struct ConfigurationLine {
  let section: String
  let key: String
  var value: Located<String>

  static func all(in text: String, of path: String) -> [ConfigurationLine] {
    var found: [ConfigurationLine] = []
    var section = ""
    var sections: [String] = []
    // The indentation of the previous setting; nil if no continuation line can follow.
    var indentation: Int?
    let lines = text.withoutByteOrderMark
      .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
    for (number, whole) in lines.enumerated() {
      let comment = [" ;", "\t;"].compactMap { whole.firstRange(of: $0)?.lowerBound }.min()
      let line = whole[..<(comment ?? whole.endIndex)].trimmingWhitespace
      guard !line.isEmpty, !"#;".contains(line.first ?? "#") else { continue }
      let indented = whole.prefix(while: \.isWhitespace).count
      if let previous = indentation, indented > previous {
        found[found.count - 1].value.value += "\n" + line
        continue
      }
      indentation = nil
      if line.hasPrefix("["), let end = line.firstIndex(of: "]") {
        section = String(line[line.index(after: line.startIndex)..<end])
        sections.append(section)
        continue
      }
      guard let sign = line.firstIndex(where: { "=:".contains($0) }) else { continue }
      indentation = indented
      found.append(
        ConfigurationLine(
          section: section, key: line[..<sign].trimmingWhitespace.lowercased(),
          value: Located(
            line[line.index(after: sign)...].trimmingWhitespace,
            at: SourceLocation(file: path, line: number + 1, column: 1))))
    }
    for position in found.indices {
      found[position].value.value = unquoted(found[position].value.value)
    }
    // Each section inherits its missing keys from [DEFAULT].
    let inherited = found.filter { $0.section == "DEFAULT" }.flatMap { line in
      sections.uniqued().filter { name in
        !found.contains { $0.section == name && $0.key == line.key }
      }
      .map { ConfigurationLine(section: $0, key: line.key, value: line.value) }
    }
    return found + inherited
  }

  private static func unquoted(_ text: String) -> String {
    guard text.count > 1, let first = text.first, "'\"".contains(first), text.last == first else {
      return text
    }
    return String(text.dropFirst().dropLast())
  }
}
