import HelixModel

/// The log line that explains an exit of k3s, with the settings that it may quote.
struct FatalLine {
  private let line: String
  /// The hidden values, and the parts of them that a program may print on their own.
  private let secrets: Set<String>

  /// Shorter text would match ordinary words.
  private static let minimumLength: Int = 6
  private static let tokenOrArgumentName: TextPattern = TextPattern(
    /^(?:K10[0-9a-f]*::(?:[^:]*:)?)?(?:-*[a-z\-]+\+?=)?/)
  private static let password: TextPattern = TextPattern(/:[^\/].*@/)
  private static let punctuation: TextPattern = TextPattern(#/[ \t]*["'\\#}]|[,:] /#)
  private static let tokenPassword: TextPattern = TextPattern(/::(?:server|node):[^ "\\]+/)
  private static let login: TextPattern = TextPattern(/[^ "\/:]+:[^ "\/]+@/)

  /// Reads the records of crash-cause.sh.
  init(_ records: [String]) {
    line = records.values(ofRecords: "log").last ?? ""
    let values: [String] =
      SettingRecords(records).entries.filter { $0.secrecy != .none }.map(\.escaped)
      + records.values(ofRecords: "token")
      + RegistriesText(records.values(ofRecords: "registry")).hiddenValues
    secrets = Set(values.flatMap(Self.parts).filter { $0.utf8.count >= Self.minimumLength })
  }

  /// The line without those secrets, the passwords of k3s tokens, and logins.
  var redacted: String {
    // The longest goes first, so that no part of a secret remains when it contains another one. Until the end, a line
    // break marks each removal, because no secret can match it.
    var text: String = secrets.sorted { ($1.utf8.count, $0) < ($0.utf8.count, $1) }
      .reduce(line) { $0.replacing($1, with: "\n") }
    text = Self.tokenPassword.replaced(in: text, with: "::\n")
    text = Self.login.replaced(in: text, with: "\n@")
    return text.replacing("\n", with: "<redacted>")
  }

  /// Returns a value and its parts.
  ///
  /// They are the password of a k3s token, the value of an argument, a VPN's join key, the password of a login, and the
  /// text between YAML's punctuation or characters that a log escapes.
  private static func parts(of escaped: String) -> [String] {
    let whole: String = escaped.replacing("\\0134", with: "\\")
    let value: String = tokenOrArgumentName.replaced(in: whole)
    var parts: [Substring] = punctuation.replaced(in: value, with: "\n").split(separator: "\n")
    if let name = value.firstRange(of: "joinKey=") {
      parts.append(value[name.upperBound...].prefix { $0 != "," })
    }
    if let match = value.firstMatch(of: password.regex) {
      parts.append(match.output.dropFirst().dropLast())
    }
    return [whole, value] + parts.map(String.init)
  }
}
