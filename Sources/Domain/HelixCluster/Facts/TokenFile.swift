import HelixModel
package import HelixPlan
import HelixSpec

/// The metadata of the token file referenced by the k3s config.
///
/// The token itself never leaves the host.
package struct TokenFile: Sendable, Hashable {
  package var mode: String
  /// The CA hash of a token in the secure format; nil for the short format.
  package var caHash: String?
  /// The keyed fingerprint of the password part.
  package var passwordFingerprint: String
  /// Whether the token has the format that agents use when `agent-token` is set.
  package var isAgentToken = false

  package static let fact = Fact<TokenFile?>(
    "k3s-token",
    command: .tokenFact(blank: "\u{A0}"),
    parse: parse, summary: { $0.map(\.summary) ?? "absent" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> TokenFile? {
    let lines = FactLines(answer.output)
    guard !lines.has("absent") else { return nil }
    guard let mode = lines["mode"], let password = lines["token-password"] else {
      throw Diagnostic(
        "cannot read \(K3sPaths.token)", reason: "the host could not compute its fingerprint")
    }
    return TokenFile(
      mode: mode, caHash: lines["token-ca"], passwordFingerprint: password,
      isAgentToken: lines.has("agent-token"))
  }

  private var summary: String {
    "\(caHash.map { "secure format with CA \(abbreviatedHash($0))" } ?? "short format"), \(abbreviatedHash(passwordFingerprint)), \(mode)"
  }
}
