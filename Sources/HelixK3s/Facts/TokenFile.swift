import HelixModel
import HelixPlan
import HelixSpec

/// The token file that the config points to; its value stays on the host.
struct TokenFile: Sendable, Hashable {
  var mode: String
  /// The hash of the full form; nil in the short form.
  var caHash: String?
  /// The keyed fingerprint of the password part.
  var password: String
  /// Whether it has the form that agents get with `agent-token`.
  var isAgentToken = false

  static let fact = Fact<TokenFile?>(
    "k3s-token",
    command: renderScript(PackageResources.token_fact_sh, using: [.token]),
    parse: parse, summary: { $0.map(\.summary) ?? "absent" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> TokenFile? {
    let lines = FactLines(answer.output)
    guard !lines.has("absent") else { return nil }
    guard let mode = lines["mode"], let password = lines["token-password"] else {
      throw Diagnostic(
        "\(K3sPaths.token) cannot be read", reason: "no fingerprint could be made of it")
    }
    return TokenFile(
      mode: mode, caHash: lines["token-ca"], password: password,
      isAgentToken: lines.has("agent-token"))
  }

  private var summary: String {
    "\(caHash.map { "full form of \(short($0))" } ?? "short form"), \(short(password)), \(mode)"
  }
}
