import HelixModel
import HelixPlan

/// The mode and owner that a task asks for; what it leaves out stays as it is.
struct FileAttributes: Sendable {
  let permissions: FilePermissions?
  /// Names, or numbers as `chown` takes them.
  let owner: String?
  let group: String?

  init(_ arguments: Arguments) throws(Diagnostics) {
    permissions = try arguments.permissions("mode")
    owner = try Self.principal("owner", arguments)
    group = try Self.principal("group", arguments)
  }

  var isEmpty: Bool { permissions == nil && owner == nil && group == nil }

  /// Four octal digits; nil when the task says nothing of them.
  ///
  /// A mode in symbols changes what is there, or else the base; nil stands for the usual one.
  func mode(of seen: FileState, base: String? = nil) -> String? {
    permissions?.applied(to: seen.mode ?? base, isDirectory: seen.type == .directory)
  }

  /// What is not as asked for; of something that is not there yet, everything asked for.
  func differences(from seen: FileState, base: String? = nil) -> [FieldChange] {
    var fields: [FieldChange] = []
    if let mode = mode(of: seen, base: base), mode != seen.mode {
      fields.append(FieldChange("mode", before: seen.mode, after: mode))
    }
    if let owner, seen.owner?.answers(to: owner) != true {
      fields.append(FieldChange("owner", before: seen.owner?.name, after: owner))
    }
    if let group, seen.group?.answers(to: group) != true {
      fields.append(FieldChange("group", before: seen.group?.name, after: group))
    }
    return fields
  }

  /// Returns the commands that set them on a path.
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
      throw arguments.mistake(
        in: name, "\"\(text)\" cannot be the \(name) of a file",
        remedy: "write a name or a number")
    }
    return text
  }
}

/// The permissions that a task asks for: as numbers, or as changes to those that are there.
package struct FilePermissions: Sendable {
  private enum Form {
    case octal(Int)
    /// As chmod(1) has them, by the comma.
    case symbolic([Clause])
  }

  /// `ug+rX`: whose permissions, and what becomes of them.
  private struct Clause {
    var users: [Unicode.Scalar]
    /// Whether nobody was named, so that the umask has a say.
    var isMasked: Bool
    var operations: [(sign: Unicode.Scalar, permissions: [Unicode.Scalar])]
  }

  private static let umask = 0o022

  private let form: Form
  /// What chmod(1) is told, which leaves the set-ID bits of directories unless they are named.
  let word: String

  /// What changes a mode that is there; nil when the mode is said in full.
  var symbols: String? { if case .symbolic = form { word } else { nil } }

  /// Takes octal digits or symbols; nil for anything else.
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

  private static let everybody: [Unicode.Scalar] = ["u", "g", "o"]
  private static let signs: [Unicode.Scalar] = ["+", "-", "="]

  private static func users(of clause: Substring) -> [Unicode.Scalar] {
    Array(clause.unicodeScalars.prefix { !signs.contains($0) })
  }

  private static func clause(_ text: Substring) -> Clause? {
    let users = users(of: text)
    guard users == ["a"] || users.allSatisfy({ Self.everybody.contains($0) }) else { return nil }
    var clause = Clause(
      users: users.isEmpty || users == ["a"] ? Self.everybody : users,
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

  /// Four octal digits: the mode of something that has another one, or is new.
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
        let place = user == "u" ? 6 : user == "g" ? 3 : 0
        let allowed = clause.isMasked ? ~umask : ~0
        // Set-user-ID, set-group-ID, and the sticky bit, which chmod counts to the others.
        let special = user == "u" ? 0o4000 : user == "g" ? 0o2000 : 0o1000
        var change = 0
        for permission in permissions {
          switch permission {
          case "r": change |= (0o4 << place) & allowed
          case "w": change |= (0o2 << place) & allowed
          case "x": change |= (0o1 << place) & allowed
          case "X": change |= isDirectory || mode & 0o111 != 0 ? 0o1 << place : 0
          case "s": change |= user == "o" ? 0 : special
          case "t": change |= user == "o" ? special : 0
          case "u": change |= ((mode >> 6) & 0o7) << place
          case "g": change |= ((mode >> 3) & 0o7) << place
          default: change |= (mode & 0o7) << place
          }
        }
        switch sign {
        case "+": mode |= change
        case "-": mode &= ~change
        default: mode = (mode & ~((0o7 << place) | special)) | change
        }
      }
    }
    return mode
  }
}
