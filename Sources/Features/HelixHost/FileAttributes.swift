import HelixModel
import HelixPlan

/// The mode, owner and group that a task requests; omitted attributes are left unchanged.
struct FileAttributes: Sendable {
  private(set) var permissions: FilePermissions?
  /// The owner's user name or numeric ID, as accepted by `chown`.
  let owner: String?
  let group: String?
  /// The numeric IDs of `owner` and `group`, if they had to be looked up.
  private var ownerID: String?
  private var groupID: String?

  init(_ arguments: Arguments) throws(Diagnostics) {
    permissions = try arguments.permissions("mode")
    owner = try Self.principal("owner", arguments)
    group = try Self.principal("group", arguments)
  }

  /// Returns a copy of the attributes that uses the given umask.
  func with(umask: Int) -> FileAttributes {
    var attributes = self
    attributes.permissions = permissions?.with(umask: umask)
    return attributes
  }

  var isEmpty: Bool { permissions == nil && owner == nil && group == nil }

  /// Returns the mode after the change, as four octal digits; nil if the path is missing and the task sets no mode.
  ///
  /// A symbolic mode is relative to the existing mode. For a missing path, it is relative to `base`, or to the
  /// default mode if `base` is nil.
  func mode(of observed: FileState, base: String? = nil) -> String? {
    let current = modeAfterChown(observed)
    return permissions?.applied(to: current ?? base, isDirectory: observed.type == .directory)
      ?? current
  }

  /// Returns the mode after any change of ownership.
  ///
  /// chown(2) clears a file's set-user-ID bit, and its set-group-ID bit if the group can execute the file.
  private func modeAfterChown(_ observed: FileState) -> String? {
    guard observed.type == .file, changesOwner(of: observed) || changesGroup(of: observed),
      let bits = observed.mode.flatMap({ Int($0, radix: 8) })
    else { return observed.mode }
    return String(bits & ~(bits & 0o010 == 0 ? 0o4000 : 0o6000), radix: 8).zeroPadded(to: 4)
  }

  private func changesOwner(of observed: FileState) -> Bool {
    (ownerID ?? owner).map { observed.owner?.matches($0) != true } ?? false
  }

  private func changesGroup(of observed: FileState) -> Bool {
    (groupID ?? group).map { observed.group?.matches($0) != true } ?? false
  }

  /// Returns the requested attributes that differ from the observed state.
  ///
  /// If the path does not exist, every requested attribute is returned.
  func differences(from observed: FileState, base: String? = nil) -> [FieldChange] {
    var fields: [FieldChange] = []
    if let mode = mode(of: observed, base: base), mode != observed.mode {
      fields.append(FieldChange("mode", before: observed.mode, after: mode))
    }
    if changesOwner(of: observed) {
      fields.append(FieldChange("owner", before: observed.owner?.name, after: owner))
    }
    if changesGroup(of: observed) {
      fields.append(FieldChange("group", before: observed.group?.name, after: group))
    }
    return fields
  }

  /// Returns the script that sets the attributes on a path.
  ///
  /// chown clears set-ID bits and capabilities even if the owner stays the same. The script therefore runs chown
  /// only when needed, and runs chmod last.
  func script(for path: String) -> String {
    let path = shellQuoted(path)
    var commands: [String] = []
    if let owner = owner.map(shellQuoted) {
      commands.append("find -H \(path) -maxdepth 0 ! -user \(owner) -exec chown \(owner) {} +")
    }
    if let group = group.map(shellQuoted) {
      commands.append("find -H \(path) -maxdepth 0 ! -group \(group) -exec chgrp \(group) {} +")
    }
    if let permissions {
      commands.append("chmod \(shellQuoted(permissions.chmodArgument)) \(path)")
    }
    return commands.joined(separator: "\n")
  }

  /// Parses the `owner` or `group` argument.
  ///
  /// Ansible treats any value that Python's `int` accepts as a numeric ID (`set_owner_if_different` in basic.py).
  private static func principal(
    _ name: String, _ arguments: Arguments
  ) throws(Diagnostics) -> String? {
    guard let text = arguments.text(name) else { return nil }
    if let number = UInt32(text.trimmingWhitespace) { return String(number) }
    guard !text.isEmpty, text.first != "-", !text.contains(where: { ":\n\r\0".contains($0) })
    else {
      throw arguments.error(
        in: name, "\"\(text)\" is not a valid \(name)",
        remedy: "use a name or a numeric ID")
    }
    return text
  }
}

/// The lookup of numeric IDs for user and group names.
///
/// `stat` reports one name per ID, but an ID can have several names. Examples are aliases, and `user` and
/// `user@domain` in a directory service.
extension FileAttributes {
  func requiredFacts(on host: HostName) -> [FactQuery] {
    [Self.numericIDFact(of: owner, in: "passwd"), Self.numericIDFact(of: group, in: "group")]
      .compactMap { fact in fact.map { FactQuery($0, on: host) } }
  }

  /// Resolves the owner and group to numeric IDs if an existing path reports a different name.
  func resolvingNames(
    for observed: [FileState], on host: HostName, _ facts: inout FactReader
  ) throws(Diagnostic) -> FileAttributes {
    var resolved = self
    let existing = observed.filter { $0.type != .nothing }
    if existing.contains(where: changesOwner),
      let fact = Self.numericIDFact(of: owner, in: "passwd")
    {
      resolved.ownerID = try facts.read(fact, on: host)
    }
    if existing.contains(where: changesGroup), let fact = Self.numericIDFact(of: group, in: "group")
    {
      resolved.groupID = try facts.read(fact, on: host)
    }
    return resolved
  }

  private static func numericIDFact(of name: String?, in database: String) -> Fact<String?>? {
    guard let name, name != "root", UInt32(name) == nil else { return nil }
    return Fact<String?>(
      "\(database)-id:\(name)",
      command: "getent \(database) \(shellQuoted(name)) | cut -d: -f3",
      parse: { answer throws(Diagnostic) in answer.lines.first.flatMap { UInt32($0) }?.description
      },
      summary: { $0 ?? "unknown" })
  }
}
