internal import HelixModel
internal import HelixYAML

/// Reads dynamic inventories: scripts and inventory plugin configurations.
///
/// All hosts files are passed to one `ansible-inventory` call, because plugins such as `constructed` build on earlier
/// sources. The command's output excludes group_vars/ and host_vars/.
struct DynamicInventory {
  private static let dataExtensions = [".yaml", ".yml", ".json", ".ini", ".config"]

  let reader: any SourceReader

  /// Returns whether a file is an executable script or a plugin configuration.
  func isDynamic(_ path: String) -> Bool {
    reader.isExecutable(path) && bytes(of: path).map { isScript($0, path) } == true
      || pluginConfiguration(path)?["plugin"]?.text != nil
  }

  private func bytes(of path: String) -> [UInt8]? { (try? reader.bytes(of: path)) ?? nil }

  private func isScript(_ bytes: [UInt8], _ path: String) -> Bool {
    bytes.starts(with: "\u{7F}ELF".utf8)
      || bytes.starts(with: "#!".utf8) && !Self.dataExtensions.contains(where: path.hasSuffix)
  }

  private func pluginConfiguration(_ path: String) -> Mapping? {
    guard Self.dataExtensions.contains(where: path.hasSuffix),
      let text = try? reader.text(of: path), text.contains("plugin")
    else { return nil }
    return ((try? YAMLReader.readOne(text, file: path)) ?? nil)?.mapping
  }

  /// Returns an error if a hosts file is vault-encrypted or is a script without execute permission.
  func unreadableSourceProblem(in path: String) -> Diagnostic? {
    guard let text = try? reader.text(of: path) else { return nil }
    let bytes = Array(text.utf8.prefix(20))
    let top = SourceLocation(file: path)
    if VaultedValues.isEncrypted(String(decoding: bytes, as: UTF8.self)) {
      return Diagnostic(
        "cannot read \(path): the whole file is encrypted with ansible-vault",
        reason: "any hosts that it lists would be missing from the inventory",
        remedy: "encrypt individual values instead, or move its variables to group_vars/all/",
        at: top)
    }
    guard isScript(bytes, path), !reader.isExecutable(path) else { return nil }
    return Diagnostic(
      "dynamic inventory script \(path) is not executable",
      reason: "any hosts that it lists would be missing from the inventory",
      remedy: "move it out of the inventory directory, or run: chmod +x \(shellQuoted(path))",
      at: top)
  }
}

// MARK: - Output of ansible-inventory

extension DynamicInventory {
  /// Runs `ansible-inventory` on all files together.
  ///
  /// - Throws: a diagnostic on any failure, so that missing hosts are never mistaken for removed hosts.
  func output(of files: [String]) throws(Diagnostic) -> InventoryOutput {
    for file in files {
      let options = pluginConfiguration(file)
      guard let option = options?.entry("use_vars_plugins"), option.value.value == .bool(true)
      else { continue }
      throw Diagnostic(
        "use_vars_plugins is not supported",
        reason: "helix-infra reads group_vars and host_vars itself, to protect the secrets in them",
        remedy: "remove it, and set the variables that the plugin needs in the inventory files",
        at: option.keyLocation)
    }
    return try reader.inventory(of: files)
  }

  /// Converts the output to the structure of a YAML hosts file.
  ///
  /// If a plugin derives a value from a secret in a hosts file, the derived value also becomes a secret.
  func inventory(
    from answer: InventoryOutput, of files: [String]
  ) throws(Diagnostics) -> YAMLNode {
    let list = try YAMLReader.readJSON(answer.text, file: answer.source).mapping ?? Mapping()
    let secrets = VaultedValues(reader).plaintexts(in: files)
    let name = SecretName.vaulted(file: answer.source)
    let variables = list["_meta"]?.mapping?["hostvars"]?.mapping ?? Mapping()
    let path = name.entry("_meta").entry("hostvars")
    let hosts = variables.mapValues {
      replacingSecrets(secrets, amongVariables: $0.value, path.entry($0.key))
    }
    let top = SourceLocation(file: answer.source)
    func mappingByName(_ names: YAMLNode, _ value: (String) -> YAMLNode?) -> YAMLNode {
      let entries = (names.list ?? []).compactMap(\.scalarText).map { name in
        Mapping.Entry(
          key: name, keyLocation: names.location, value: value(name) ?? YAMLNode(.null, at: top))
      }
      return YAMLNode(.mapping(Mapping(entries)), at: names.location)
    }
    let groups = Mapping(list.entries.filter { $0.key != "_meta" }).mapValues { group in
      let body = (group.value.mapping ?? Mapping()).mapValues { entry in
        entry.key == "vars"
          ? replacingSecrets(
            secrets, amongVariables: entry.value, name.entry(group.key).entry("vars"))
          : mappingByName(entry.value) { entry.key == "hosts" ? hosts[$0] : nil }
      }
      return YAMLNode(.mapping(body), at: group.value.location)
    }
    return YAMLNode(.mapping(groups), at: top)
  }

  /// Replaces each value containing a secret with a secret reference.
  ///
  /// The variables in `ConnectionVariables.nonSecret` are left unchanged.
  private func replacingSecrets(
    _ secrets: [String], amongVariables node: YAMLNode, _ name: SecretName
  ) -> YAMLNode {
    let variables = (node.mapping ?? Mapping()).mapValues { entry in
      ConnectionVariables.nonSecret.contains(entry.key)
        ? entry.value : replacingSecrets(secrets, in: entry.value, name.entry(entry.key))
    }
    return YAMLNode(.mapping(variables), at: node.location)
  }

  private func replacingSecrets(_ secrets: [String], in node: YAMLNode, _ name: SecretName)
    -> YAMLNode
  {
    var node = node
    switch node.value {
    case .sensitive: node.value = .sensitive("\(secret: name)")
    case .text, .integer, .number:
      let text = node.scalarText ?? ""
      if secrets.contains(where: text.contains) { node.value = .sensitive("\(secret: name)") }
    case .list(let elements):
      node.value = .list(
        elements.enumerated().map { replacingSecrets(secrets, in: $1, name.element($0)) })
    case .mapping(let mapping):
      node.value = .mapping(
        mapping.mapValues { replacingSecrets(secrets, in: $0.value, name.entry($0.key)) })
    default: break
    }
    return node
  }

  /// Attributes a problem in the `ansible-inventory` output to a host, because the output has no source file to point
  /// to.
  static func attributedDiagnostic(
    _ problem: Diagnostic, at host: HostName, in answer: InventoryOutput, of files: [String]
  ) -> Diagnostic {
    guard problem.location?.file == answer.source else { return problem }
    var problem = problem
    let origin = "the value comes from \(files.joined(separator: " or "))"
    problem.place = .host(host, address: nil)
    problem.reason = problem.reason.map { "\($0); \(origin)" } ?? origin
    return problem
  }
}
