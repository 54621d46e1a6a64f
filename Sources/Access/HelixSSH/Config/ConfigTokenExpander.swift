private import CLibSSH2
import Glibc
import HelixModel

/// Expands the `%` tokens of ssh_config for one host.
struct ConfigTokenExpander {
  let local: LocalUser
  /// The destination as given on the command line.
  let originalHost: String
  /// The hostname after applying `HostName`.
  let host: String
  let port: Int
  let user: String
  let alias: String?

  /// The tokens that a keyword supports.
  enum TokenSet: String {
    /// The tokens for file and socket paths.
    case files = "CdhikLlnpru"
    case proxyCommand = "hknpr"
    case hostName = "h"
  }

  /// Escapes percent signs so that they are not expanded as tokens.
  static func escaped(_ text: String) -> String {
    text.split(separator: "%", omittingEmptySubsequences: false).joined(separator: "%%")
  }

  /// Expands all tokens and, in file paths, `${NAME}` environment variables.
  ///
  /// - Throws: a `Diagnostic` for an unsupported token or an unset variable.
  func expand(_ text: Located<String>, _ allowed: TokenSet) throws(Diagnostic) -> String {
    try Self.expand(text, allowed, value: value)
  }

  /// Expands the tokens in `HostName`, which is resolved before all other options.
  static func expand(hostName text: Located<String>, originalHost: String) throws(Diagnostic)
    -> String
  {
    try expand(text, .hostName) { _ in originalHost }
  }

  private static func expand(
    _ text: Located<String>, _ allowed: TokenSet, value: (Unicode.Scalar) -> String
  ) throws(Diagnostic) -> String {
    var filled = ""
    var rest = text.value[...]
    while let letter = rest.popFirst() {
      if letter == "$", allowed == .files, rest.first == "{" {
        filled += try expandEnvironmentVariable(&rest, text)
      } else if letter == "%" {
        let token = rest.popFirst()
        if token == "%" {
          filled.append("%")
        } else if let token, allowed.rawValue.contains(token) {
          filled += value(token)
        } else {
          throw unknownTokenError(token, text, allowed)
        }
      } else {
        filled.append(letter)
      }
    }
    return filled
  }

  private static func expandEnvironmentVariable(
    _ rest: inout Substring, _ text: Located<String>
  ) throws(Diagnostic) -> String {
    guard let end = rest.firstIndex(of: "}"), rest.index(after: rest.startIndex) < end else {
      throw Diagnostic(
        "\"\(text.value)\" contains \"${\" without a variable name",
        reason: "OpenSSH also rejects this value",
        remedy: "use the form ${NAME}", at: text.location)
    }
    let name = rest[rest.index(after: rest.startIndex)..<end]
    guard let value = getenv(String(name)) else {
      throw Diagnostic(
        "the environment variable \"\(name)\" is not set",
        reason: "\"\(text.value)\" refers to the variable, so OpenSSH would also fail",
        remedy: "set the variable, or use a literal path", at: text.location)
    }
    rest = rest[rest.index(after: end)...]
    return String(cString: value)
  }

  private static func unknownTokenError(
    _ token: Unicode.Scalar?, _ text: Located<String>, _ allowed: TokenSet
  ) -> Diagnostic {
    Diagnostic(
      "\"%\(token.map(String.init) ?? "")\" in \"\(text.value)\" is not supported",
      reason:
        "the supported tokens are \(allowed.rawValue.map { "%\($0)" }.joined(separator: ", "))"
        + " and %%",
      remedy: "use a literal value, or %% for a percent sign", at: text.location)
  }

  private func value(_ token: Unicode.Scalar) -> String {
    switch token {
    case "C": connectionHash
    case "d": local.home
    case "h": host
    case "i": String(getuid())
    case "k": alias ?? originalHost
    case "L": String(Self.localHostname.prefix { $0 != "." })
    case "l": Self.localHostname
    case "n": originalHost
    case "p": String(port)
    case "r": user
    default: local.name
    }
  }

  private static let localHostname: String = {
    var name = [CChar](repeating: 0, count: 256)
    guard gethostname(&name, name.count - 1) == 0 else { return "localhost" }
    return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
  }()

  private var connectionHash: String {
    let text = Array("\(Self.localHostname)\(host)\(port)\(user)".utf8)
    var digest = [UInt8](repeating: 0, count: 20)
    _ = helix_sha1(text, text.count, &digest)
    return hexadecimal(digest)
  }
}
