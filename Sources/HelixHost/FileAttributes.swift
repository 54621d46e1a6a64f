import HelixModel
import HelixPlan

/// The mode, owner and group that a task requests; omitted attributes are left unchanged.
struct FileAttributes: Sendable {
  let permissions: FilePermissions?
  /// A name or numeric ID, as `chown` accepts it.
  let owner: String?
  let group: String?

  init(_ arguments: Arguments) throws(Diagnostics) {
    permissions = try arguments.permissions("mode")
    owner = try Self.principal("owner", arguments)
    group = try Self.principal("group", arguments)
  }

  var isEmpty: Bool { permissions == nil && owner == nil && group == nil }

  /// Returns the desired mode as four octal digits, or nil if the task sets none.
  ///
  /// A symbolic mode applies to the existing mode, otherwise to `base`, otherwise to the default mode.
  func mode(of seen: FileState, base: String? = nil) -> String? {
    permissions?.applied(to: seen.mode ?? base, isDirectory: seen.type == .directory)
  }

  /// Returns the attributes that differ; for a missing path, these are all requested attributes.
  func differences(from seen: FileState, base: String? = nil) -> [FieldChange] {
    var fields: [FieldChange] = []
    if let mode = mode(of: seen, base: base), mode != seen.mode {
      fields.append(FieldChange("mode", before: seen.mode, after: mode))
    }
    if let owner, seen.owner?.matches(owner) != true {
      fields.append(FieldChange("owner", before: seen.owner?.name, after: owner))
    }
    if let group, seen.group?.matches(group) != true {
      fields.append(FieldChange("group", before: seen.group?.name, after: group))
    }
    return fields
  }

  /// Returns the commands that set the attributes on a path.
  ///
  /// The mode comes last, because chown clears the set-ID bits.
  func commands(for path: String) -> [String] {
    let path = shellQuoted(path)
    var commands: [String] = []
    if let owner { commands.append("chown \(shellQuoted(owner)) \(path)") }
    if let group { commands.append("chgrp \(shellQuoted(group)) \(path)") }
    if let permissions { commands.append("chmod \(shellQuoted(permissions.word)) \(path)") }
    return commands
  }

  private static func principal(
    _ name: String, _ arguments: Arguments
  ) throws(Diagnostics) -> String? {
    guard let text = arguments.text(name) else { return nil }
    guard !text.isEmpty, text.first != "-", !text.contains(where: { ":\n\r\0".contains($0) })
    else {
      throw arguments.error(
        in: name, "\"\(text)\" is not a valid \(name)",
        remedy: "use a name or a numeric ID")
    }
    return text
  }
}

/// A requested file mode: octal, or symbolic and relative to the existing mode.
package struct FilePermissions: Sendable {
  private enum Form {
    case octal(Int)
    /// The comma-separated clauses of chmod(1).
    case symbolic([Clause])
  }

  /// A clause such as `ug+rX`: the user classes and the operations on them.
  private struct Clause {
    var users: [Unicode.Scalar]
    /// Whether the clause names no user class, so that the umask applies.
    var isMasked: Bool
    var operations: [(sign: Unicode.Scalar, permissions: [Unicode.Scalar])]
  }

  private static let umask = 0o022

  private let form: Form
  /// The argument for chmod(1), which keeps the set-ID bits of directories unless they are cleared explicitly.
  let word: String

  /// The argument for chmod(1) if the mode is symbolic; nil if it is octal.
  var symbols: String? { if case .symbolic = form { word } else { nil } }

  /// Parses an octal or symbolic mode; returns nil for anything else.
  init?(_ text: String) {
    if !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x37).contains($0) }) {
      guard let bits = Int(text, radix: 8), text.utf8.count <= 5, bits <= 0o7777 else { return nil }
      form = .octal(bits)
      word = "0" + Self.digits(bits)
      return
    }
    var clauses: [Clause] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      guard let clause = Self.clause(part) else { return nil }
      clauses.append(clause)
    }
    form = .symbolic(clauses)
    word = text.split(separator: ",").map { part in
      let users = String(String.UnicodeScalarView(Self.users(of: part)))
      return part.unicodeScalars.contains("=") ? "\(users)-s,\(part)" : String(part)
    }.joined(separator: ",")
  }

  private static let allUsers: [Unicode.Scalar] = ["u", "g", "o"]
  private static let signs: [Unicode.Scalar] = ["+", "-", "="]

  private static func users(of clause: Substring) -> [Unicode.Scalar] {
    Array(clause.unicodeScalars.prefix { !signs.contains($0) })
  }

  private static func clause(_ text: Substring) -> Clause? {
    let users = users(of: text)
    guard users == ["a"] || users.allSatisfy({ Self.allUsers.contains($0) }) else { return nil }
    var clause = Clause(
      users: users.isEmpty || users == ["a"] ? Self.allUsers : users,
      isMasked: users.isEmpty, operations: [])
    for sign in text.unicodeScalars.dropFirst(users.count) {
      if Self.signs.contains(sign) {
        clause.operations.append((sign, []))
      } else {
        guard "rwxXstugo".unicodeScalars.contains(sign) else { return nil }
        clause.operations[clause.operations.count - 1].permissions.append(sign)
      }
    }
    return clause.operations.isEmpty ? nil : clause
  }

  /// Returns the resulting mode as four octal digits; `mode` is nil for a new file or directory.
  func applied(to mode: String?, isDirectory: Bool) -> String {
    switch form {
    case .octal(let bits): return Self.digits(bits)
    case .symbolic(let clauses):
      var bits = mode.flatMap { Int($0, radix: 8) } ?? (isDirectory ? 0o755 : 0o644)
      for clause in clauses { bits = Self.applying(clause, to: bits, isDirectory: isDirectory) }
      return Self.digits(bits)
    }
  }

  private static func digits(_ bits: Int) -> String { String(bits, radix: 8).zeroPadded(to: 4) }

  private static func applying(_ clause: Clause, to mode: Int, isDirectory: Bool) -> Int {
    var mode = mode
    for (sign, permissions) in clause.operations {
      for user in clause.users {
        let shift = user == "u" ? 6 : user == "g" ? 3 : 0
        let allowed = clause.isMasked ? ~umask : ~0
        // Set-user-ID, set-group-ID, or the sticky bit, which chmod assigns to the class "others".
        let special = user == "u" ? 0o4000 : user == "g" ? 0o2000 : 0o1000
        var change = 0
        for permission in permissions {
          switch permission {
          case "r": change |= (0o4 << shift) & allowed
          case "w": change |= (0o2 << shift) & allowed
          case "x": change |= (0o1 << shift) & allowed
          case "X": change |= isDirectory || mode & 0o111 != 0 ? 0o1 << shift : 0
          case "s": change |= user == "o" ? 0 : special
          case "t": change |= user == "o" ? special : 0
          case "u": change |= ((mode >> 6) & 0o7) << shift
          case "g": change |= ((mode >> 3) & 0o7) << shift
          default: change |= (mode & 0o7) << shift
          }
        }
        switch sign {
        case "+": mode |= change
        case "-": mode &= ~change
        default: mode = (mode & ~((0o7 << shift) | special)) | change
        }
      }
    }
    return mode
  }
}
