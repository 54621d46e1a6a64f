import HelixModel
import HelixSpec

/// How likely it is that the value of a k3s setting on a host is a secret.
///
/// The rules match more than `SettingCredentials`, because hiding a harmless value here refuses nothing.
enum Secrecy {
  case none, possible, certain

  private static let quantity: TextPattern = TextPattern(
    /(?:-*[a-z][a-z0-9\-]*=)?(?:true|false|[0-9]{1,4}(?:%|[smh]|[KMG]i)?)/)
  private static let booleanValue: TextPattern = TextPattern(/=(?:true|false)(?:,|$)/)
  private static let passwordName: TextPattern = TextPattern(
    /(?:password|passwd|secret|token|(?:access|api|secret).?key)=/)

  /// Classifies a value by its key and its own text.
  init(of text: String, key: String) {
    switch Self.rule(for: key) {
    case .always: self = .certain
    case .never: self = Self.hasLogin(text) ? .certain : .none
    case .sometimes, nil:
      let assignments: String = Self.booleanValue.replaced(in: text)
      if Self.hasLogin(assignments) || Self.passwordName.isFound(in: assignments.lowercased()) {
        self = .certain
      } else {
        self = Self.isQuantity(text) ? .none : .possible
      }
    }
  }

  /// Returns the rule for a flag's long or short name; nil for an unknown flag.
  static func rule(for key: String) -> K3sFlag.Secrecy? {
    K3sFlags[K3sFlags.aliases[key] ?? key]?.secrecy
  }

  /// Returns whether a value or argument is a Boolean, or a number of up to four digits with an optional unit.
  static func isQuantity(_ text: String) -> Bool { quantity.isWhole(text) }

  /// Returns whether the text may have `USER:PASSWORD@`; the digest of an image does not count.
  ///
  /// A password in a URL may contain any character, and Go also accepts a proxy without a scheme.
  static func hasLogin(_ text: String) -> Bool {
    text.replacing("@sha256:", with: "").drop { $0 != ":" }.contains("@")
  }
}
