package import HelixModel
internal import HelixYAML

/// The variables of one group or host in group_vars/ or host_vars/.
struct FileVariables {
  var plain = Mapping()
  /// The variables from SOPS files, which Ansible reads after all other files.
  var encrypted = Mapping()
}

/// A vault-encrypted host or group variable file that cannot be decrypted or parsed.
struct UndecryptedFile {
  let path: String
  let problems: [Diagnostic]

  /// The variables that each affected host gets instead of its own: a placeholder address that cannot be resolved.
  ///
  /// The host's own variables are discarded, because the undecrypted file could override any of them.
  var variables: Mapping {
    let top = SourceLocation(file: path)
    let address = SecretName.vaulted(file: path).entry("ansible_host")
    var variables = Mapping([
      Mapping.Entry(
        key: "ansible_host", keyLocation: top,
        value: YAMLNode(.sensitive("\(secret: address)"), at: top))
    ])
    variables.undecryptedFile = path
    return variables
  }
}

/// Finds and reads the files in group_vars/ and host_vars/, following Ansible and `community.sops`.
struct VariableFileLoader {
  /// The extensions that Ansible tries, in order, if there is no file or directory without an extension.
  private static let extensions = [".yml", ".yaml", ".json"]
  /// The maximum number of individual warnings about files that match no host or group.
  private static let maxWarnings = 10

  private let reader: any SourceReader
  private let folder: String
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  /// The files that could not be decrypted, keyed by `host_vars/HOST` or `group_vars/GROUP`.
  ///
  /// A failure in `group_vars/all` is recorded in `problems` instead.
  private(set) var undecryptedFiles: [String: UndecryptedFile] = [:]

  /// - Parameters:
  ///   - folder: The directory that contains group_vars/ and host_vars/.
  ///   - reader: Reads the files.
  init(in folder: String, reader: any SourceReader) {
    self.folder = folder
    self.reader = reader
  }

  /// Reads the variable files of all known groups or hosts.
  ///
  /// - Parameters:
  ///   - kind: `group_vars` or `host_vars`.
  ///   - known: The groups or hosts that exist.
  /// - Returns: Merged variables by the name of their group or host.
  mutating func variables(in kind: String, known: [String]) -> [String: FileVariables] {
    let root = "\(folder)/\(kind)"
    guard let names = recordingErrors({ reader throws(Diagnostic) in try reader.names(in: root) })
    else {
      return [:]
    }
    var sources: [String: [String]] = [:]
    for name in names where !Self.isHidden(name) {
      sources[EncryptedVariables.stem(name) ?? stem(name), default: []].append(name)
    }
    var found: [String: FileVariables] = [:]
    let existing = Set(known)
    let ordered = sources.sorted { $0.key < $1.key }
    for (owner, candidates) in ordered where existing.contains(owner) {
      found[owner] = read(candidates, of: owner, in: root)
    }
    let localhost = HostName.controller.rawValue
    if kind == "host_vars", found[localhost] == nil, let candidates = sources[localhost] {
      found[localhost] = readImplicitHost(candidates, in: root)
    }
    let unused = ordered.filter { found[$0.key] == nil }
    for (owner, candidates) in unused.prefix(Self.maxWarnings) {
      warnAboutUnmatchedFiles("\(root)/\(candidates[0])", owner: owner, kind: kind, known: known)
    }
    if unused.count > Self.maxWarnings {
      warnAboutUnmatchedFiles(unused.count, in: root, kind: kind)
    }
    return found
  }

  // MARK: - File selection

  /// Reads the files of the implicit localhost; their errors are warnings, because most runs do not use that host.
  private mutating func readImplicitHost(_ candidates: [String], in root: String) -> FileVariables {
    let earlier = problems.count
    let variables = read(candidates, of: HostName.controller.rawValue, in: root)
    for var problem in problems[earlier...] {
      problem.severity = .warning
      warnings.append(problem)
    }
    problems.removeSubrange(earlier...)
    return variables
  }

  private mutating func read(
    _ candidates: [String], of owner: String, in root: String
  ) -> FileVariables {
    var variables = FileVariables()
    var files: [String] = []
    if let path = firstMatchingPath(
      of: [""] + Self.extensions, for: owner, among: candidates, in: root)
    {
      files += filesBelow(path)
    }
    let encrypted = EncryptedVariables.extensions
    if let path = firstMatchingPath(of: encrypted, for: owner, among: candidates, in: root) {
      files.append(path)
    }
    let scope = "\(root.dropFirst(folder.count + 1))/\(owner)"
    for file in files {
      if EncryptedVariables.isEncryptedFile(file) {
        variables.encrypted = variables.encrypted.merging(readFile(file, of: scope))
      } else {
        variables.plain = variables.plain.merging(readFile(file, of: scope))
      }
    }
    return variables
  }

  /// Returns the first match in Ansible's search order, and reports the files that it shadows.
  private mutating func firstMatchingPath(
    of extensions: [String], for owner: String, among candidates: [String], in root: String
  ) -> String? {
    let ranked = extensions.map { owner + $0 }.filter(candidates.contains)
    guard let first = ranked.first else { return nil }
    for shadowed in ranked.dropFirst() {
      problems.append(
        Diagnostic(
          "\(root)/\(shadowed) is ignored",
          reason: "Ansible reads only the first match, \(root)/\(first)",
          remedy: "merge the two", at: SourceLocation(file: "\(root)/\(shadowed)")))
    }
    return "\(root)/\(first)"
  }

  /// Lists variable files recursively, skipping directories with a dot in their name.
  ///
  /// If `path` is a file, the result contains only that file.
  private mutating func filesBelow(_ path: String) -> [String] {
    let files = recordingErrors { reader throws(Diagnostic) in
      try reader.files(below: path) { name, isFolder in
        guard !Self.isHidden(name) else { return false }
        return !name.contains(".") || !isFolder && Self.extensions.contains(where: name.hasSuffix)
      } ?? [path]
    }
    return files ?? []
  }

  /// Returns the result of `read`, or records its error and returns nil.
  private mutating func recordingErrors<Result>(
    _ read: (any SourceReader) throws(Diagnostic) -> Result?
  )
    -> Result?
  {
    do throws(Diagnostic) {
      return try read(reader)
    } catch {
      problems.append(error)
      return nil
    }
  }

  private static func isHidden(_ name: String) -> Bool {
    name.hasPrefix(".") || name.hasSuffix("~")
  }

  private func stem(_ name: String) -> String {
    for ending in Self.extensions where name.hasSuffix(ending) {
      return String(name.dropLast(ending.count))
    }
    return name
  }

  // MARK: - Reading

  private mutating func readFile(_ path: String, of scope: String) -> Mapping {
    var isVaulted = false
    do {
      guard let text = try reader.text(of: path) else { return Mapping() }
      isVaulted = VaultedValues.isEncrypted(text)
      let variables = try VariableFile.read(text, file: path, reader: reader)
      warnAboutIgnoredGroupPriority(variables)
      rejectMisnamedSOPSFile(variables, path)
      return variables
    } catch {
      let found = Diagnostics(of: error, at: SourceLocation(file: path)).all
      if isVaulted, scope != "group_vars/\(InventoryDraft.all)" {
        undecryptedFiles[scope] = UndecryptedFile(path: path, problems: found)
      } else {
        problems += found
      }
    }
    return Mapping()
  }

  private mutating func warnAboutIgnoredGroupPriority(_ variables: Mapping) {
    guard let entry = variables.entry("ansible_group_priority") else { return }
    warnings.append(
      Diagnostic(
        "ansible_group_priority has no effect here",
        reason: "Ansible reads it only from the vars of a group in the inventory file",
        remedy: "move it to hosts.yaml", at: entry.keyLocation, severity: .warning))
  }

  private mutating func rejectMisnamedSOPSFile(_ variables: Mapping, _ path: String) {
    guard EncryptedVariables.isEncrypted(variables) else { return }
    problems.append(
      Diagnostic(
        "\(path) is encrypted with SOPS, but is not named like a SOPS file",
        reason: "both helix-infra and Ansible would send the ciphertext to the hosts",
        remedy: "rename it to end with .sops.yaml", at: SourceLocation(file: path)))
  }

  private mutating func warnAboutUnmatchedFiles(_ count: Int, in root: String, kind: String) {
    let word = kind == "group_vars" ? "group" : "host"
    warnings.append(
      Diagnostic(
        "\(count) files and directories in \(root)/ do not match any \(word)",
        reason: "only the first \(Self.maxWarnings) are listed; the \(word)s may have been renamed",
        remedy: "rename them to match \(word)s in hosts.yaml, or remove them",
        at: SourceLocation(file: root),
        severity: .warning))
  }

  private mutating func warnAboutUnmatchedFiles(
    _ path: String, owner: String, kind: String, known: [String]
  ) {
    let word = kind == "group_vars" ? "group" : "host"
    warnings.append(
      Diagnostic(
        "\(path) does not match any \(word)",
        reason: "the inventory has no \(word) named \"\(owner)\"",
        remedy: correction(of: owner, among: known)
          ?? "rename it to match a \(word) in hosts.yaml, or remove it",
        at: SourceLocation(file: path), severity: .warning))
  }
}

/// Parses a variable file that is plaintext or encrypted with SOPS or ansible-vault.
package enum VariableFile {
  /// Returns the file's variables, with encrypted values replaced by secret references.
  ///
  /// - Throws: all errors in the file.
  package static func read(
    _ text: String, file: String, reader: any SourceReader
  ) throws(Diagnostics) -> Mapping {
    if EncryptedVariables.isEncryptedFile(file) {
      return try EncryptedVariables.read(text, file: file)
    }
    if VaultedValues.isEncrypted(text) {
      return try VaultedValues.variables(in: text, file: file, reader: reader)
    }
    return try mapping(YAMLReader.readOne(text, file: file), file: file)
  }

  /// Returns the document's top-level mapping, which is empty for an empty file.
  static func mapping(_ document: YAMLNode?, file: String) throws(Diagnostics) -> Mapping {
    guard let document else { return Mapping() }
    if let mapping = document.mapping { return mapping }
    throw Diagnostics(
      Diagnostic(
        "a variables file must be a mapping, not \(document.value.typeName)",
        remedy: "write each variable as \"name: value\"", at: document.location))
  }
}
