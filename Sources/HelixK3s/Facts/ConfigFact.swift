import HelixModel
package import HelixPlan
import HelixSpec

/// The config file on a host, with its secrets replaced by fingerprints before the transfer.
package struct InstalledConfig: Sendable, Hashable {
  /// The file's contents without comments; nil if there is no file.
  package var text: String?
  var mode: String
  /// Files of config.yaml.d, each with the keys it sets.
  var overlays: [String]

  package static let fact = Fact<InstalledConfig>(
    "k3s-config",
    command: renderScript(
      PackageResources.config_fact_sh,
      [
        "helix_secret_keys": ConfigRules.secretKeys.joined(separator: " "),
        "helix_hidden_mark": hiddenMark,
      ]),
    parse: parse, summary: \.summary)

  /// The prefix of a fingerprint that replaces a secret.
  static let hiddenMark = "helix-hidden:"

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledConfig {
    let lines = answer.output.split(separator: "\n")
    let overlays = lines.filter { $0.hasPrefix("overlay ") }.map { String($0.dropFirst(8)) }
    let ending = lines.last ?? ""
    if ending == "absent" { return InstalledConfig(text: nil, mode: "", overlays: overlays) }
    guard ending == "end", let mode = FactLines(answer.output)["mode"] else {
      throw Diagnostic("cannot read \(K3sPaths.config)", reason: "the host's output is incomplete")
    }
    let text = lines.filter { $0.hasPrefix("|") }.map { $0.dropFirst() + "\n" }.joined()
    return InstalledConfig(text: text, mode: mode, overlays: overlays)
  }

  private var summary: String {
    guard let text else { return "absent" }
    let overlaid = overlays.isEmpty ? "" : "; with \(overlays.joined(separator: ", "))"
    return text.split(separator: "\n").joined(separator: " · ") + " (\(mode))" + overlaid
  }
}
