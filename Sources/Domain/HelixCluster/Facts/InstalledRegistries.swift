import HelixModel
package import HelixPlan
import HelixSpec

/// The registries.yaml on a host: a keyed fingerprint of the whole file, and its lines without secrets.
package struct InstalledRegistries: Sendable, Hashable {
  package var mode: String
  package var fingerprint: String
  /// The lines without comments; values are redacted except for a few keys.
  package var redactedText: RedactedText

  /// The fact used to parse the response to `SettingsFacts.registries`.
  package static let fact: Fact<InstalledRegistries?> = fact(.standard)

  static func fact(_ redaction: SettingsRedaction) -> Fact<InstalledRegistries?> {
    Fact(
      "k3s-registries",
      command: """
        : inline
        \(ScriptLibrary.checksums)
        \(ScriptLibrary.rawText)
        if [ -f \(K3sPaths.registries) ]; then
          stat -c 'mode %a %U' \(K3sPaths.registries)
          printf 'fingerprint %s\\n' "$(helix_fingerprint <\(K3sPaths.registries))"
          helix_raw registries <\(K3sPaths.registries)
          echo end
        else echo absent; fi
        """,
      redaction: redaction, parse: parse, summary: { $0.map(\.summary) ?? "absent" })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledRegistries? {
    let lines = FactLines(answer.output)
    guard !lines.has("absent") else { return nil }
    guard lines.has("end"), let mode = lines["mode"], let fingerprint = lines["fingerprint"] else {
      throw Diagnostic(
        "cannot read \(K3sPaths.registries)", reason: "the output is incomplete")
    }
    let shown = lines.all("line").map { "\($0)\n" }.joined()
    return InstalledRegistries(
      mode: mode, fingerprint: fingerprint, redactedText: RedactedText(shown))
  }

  private var summary: String { "\(abbreviatedHash(fingerprint)) (\(mode))" }
}
