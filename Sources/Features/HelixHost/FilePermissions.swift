import HelixModel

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
    var usesUmask: Bool
    var operations: [(sign: Unicode.Scalar, permissions: [Unicode.Scalar])]
  }

  private let form: Form
  /// The umask of the user that runs the task.
  private var umask = FileDefaults().umask

  /// The chmod(1) argument that produces the same mode as Ansible.
  ///
  /// chmod keeps the set-ID bits of directories unless they are cleared explicitly, or the mode has five digits.
  var chmodArgument: String {
    switch form {
    case .octal(let bits): "0" + Self.octalDigits(bits)
    case .symbolic(let clauses): clauses.flatMap(chmodClauses).joined(separator: ",")
    }
  }

  /// The argument for chmod(1) if the mode is symbolic; nil if it is octal.
  var symbolicArgument: String? { if case .symbolic = form { chmodArgument } else { nil } }

  /// Parses an octal or symbolic mode; returns nil for anything else.
  init?(_ text: String) {
    if !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x37).contains($0) }) {
      guard let bits = Int(text, radix: 8), text.utf8.count <= 5, bits <= 0o7777 else { return nil }
      form = .octal(bits)
      return
    }
    var clauses: [Clause] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      guard let clause = Self.parseClause(part) else { return nil }
      clauses.append(clause)
    }
    form = .symbolic(clauses)
  }

  /// Returns a copy of the mode that uses the given umask.
  func with(umask: Int) -> FilePermissions {
    var permissions = self
    permissions.umask = umask
    return permissions
  }

  /// Whether an operation combines `u`, `g` or `o` with other letters, which chmod(1) rejects.
  var mixesClassesAndPermissions: Bool {
    guard case .symbolic(let clauses) = form else { return false }
    return clauses.flatMap(\.operations).contains { operation in
      operation.permissions.count > 1
        && operation.permissions.contains(where: Self.allUsers.contains)
    }
  }

  /// Whether applying the mode twice gives the same result as applying it once.
  ///
  /// For example, `u=g,g=o` is not idempotent.
  var isIdempotent: Bool {
    guard case .symbolic = form else { return true }
    // Test only 0 and 7 for each user class, because the read, write and execute bits are independent.
    let modes = ["000", "007", "070", "077", "700", "707", "770", "777"]
    return modes.allSatisfy { mode in
      [false, true].allSatisfy { isDirectory in
        let once = applied(to: mode, isDirectory: isDirectory)
        return applied(to: once, isDirectory: isDirectory) == once
      }
    }
  }

  /// Splits a clause into one chmod clause per operation and user class.
  ///
  /// This matches the order in which Ansible evaluates `X` and copied permissions such as `g=u`.
  private func chmodClauses(of clause: Clause) -> [String] {
    clause.operations.flatMap { sign, permissions in
      clause.users.map { user in
        let masked = clause.usesUmask ? umask >> Self.bitOffset(of: user) : 0
        let bits: [Unicode.Scalar: Int] = ["r": 0o4, "w": 0o2, "x": 0o1]
        let letters = permissions.filter { masked & bits[$0, default: 0] == 0 }
        let word = "\(user)\(sign)\(String(String.UnicodeScalarView(letters)))"
        return sign == "=" && user != "o" ? "\(user)-s,\(word)" : word
      }
    }
  }

  private static func bitOffset(of user: Unicode.Scalar) -> Int {
    user == "u" ? 6 : user == "g" ? 3 : 0
  }

  private static let allUsers: [Unicode.Scalar] = ["u", "g", "o"]
  private static let operators: [Unicode.Scalar] = ["+", "-", "="]

  private static func users(of clause: Substring) -> [Unicode.Scalar] {
    Array(clause.unicodeScalars.prefix { !operators.contains($0) })
  }

  private static func parseClause(_ text: Substring) -> Clause? {
    let users = users(of: text)
    guard users == ["a"] || users.allSatisfy({ Self.allUsers.contains($0) }) else { return nil }
    var clause = Clause(
      users: users.isEmpty || users == ["a"] ? Self.allUsers : users,
      usesUmask: users.isEmpty, operations: [])
    for sign in text.unicodeScalars.dropFirst(users.count) {
      if Self.operators.contains(sign) {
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
    case .octal(let bits): return Self.octalDigits(bits)
    case .symbolic(let clauses):
      var bits = mode.flatMap { Int($0, radix: 8) } ?? (isDirectory ? 0o777 : 0o666) & ~umask
      for clause in clauses { bits = applying(clause, to: bits, isDirectory: isDirectory) }
      return Self.octalDigits(bits)
    }
  }

  private static func octalDigits(_ bits: Int) -> String {
    String(bits, radix: 8).zeroPadded(to: 4)
  }

  private func applying(_ clause: Clause, to mode: Int, isDirectory: Bool) -> Int {
    var mode = mode
    for (sign, permissions) in clause.operations {
      for user in clause.users {
        let shift = Self.bitOffset(of: user)
        let allowed = clause.usesUmask ? ~umask : ~0
        // The special bit of the class: set-user-ID for `u`, set-group-ID for `g`, and the sticky bit for `o`.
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
