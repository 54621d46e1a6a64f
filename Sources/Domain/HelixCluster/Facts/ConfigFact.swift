package import HelixModel
package import HelixPlan
import HelixSpec

/// The k3s config files on a host, with secrets replaced by fingerprints.
package struct InstalledConfig: Sendable, Hashable {
  /// The entries of config.yaml; nil if there is no file.
  private var text: String?
  /// The text of each file in config.yaml.d, keyed by file name.
  private var dropInTexts: [String: String] = [:]
  /// The settings of config.yaml: empty if there is no file, and nil if it cannot be parsed.
  package private(set) var settings: K3sSettings? = K3sSettings()
  /// The files in config.yaml.d, in the order k3s reads them.
  ///
  /// `entries` is nil for a file that cannot be parsed.
  private(set) var dropIns: [DropIn] = []
  /// The mode and owner of config.yaml; nil if the file does not exist.
  package private(set) var access: InstalledConfigAccess?
  /// The first line that cannot be parsed, as `PATH:LINE`.
  private var invalidLine: String?
  /// Whether an unindented entry can be appended to config.yaml.
  package private(set) var isAppendable: Bool = true
  /// The fingerprints of values that are recognized as secrets without help from the inventory.
  package private(set) var recognizedSecrets: Set<String> = []

  struct DropIn: Sendable, Hashable {
    let name: String
    let entries: K3sSettings?
  }

  package var exists: Bool { text != nil }

  /// The redacted text of each existing config file, keyed by path.
  package var redactedFiles: [String: RedactedText] {
    var files: [String: RedactedText] = [:]
    files[K3sPaths.config] = text.map(RedactedText.init)
    for (name, text) in dropInTexts {
      files["\(K3sPaths.configDirectory)/\(name)"] = RedactedText(text)
    }
    return files
  }

  package var dropInPaths: [String] { dropIns.map { "\(K3sPaths.configDirectory)/\($0.name)" } }

  /// The files of config.yaml.d, each with the keys that it sets.
  package var dropInSummaries: [String] {
    dropIns.map { ([$0.name] + ($0.entries?.values.keys.sorted() ?? [])).joined(separator: " ") }
  }

  /// Returns the error for a host whose files cannot be parsed.
  package func parseError(on host: HostName, at place: Diagnostic.Place) -> Diagnostic {
    let dropIn = settings == nil ? nil : dropIns.first { $0.entries == nil }
    let path = dropIn.map { "\(K3sPaths.configDirectory)/\($0.name)" } ?? K3sPaths.config
    return Diagnostic(
      "cannot parse \(invalidLine ?? path) on \(host)",
      reason:
        "a config file of k3s must be a YAML mapping, with a scalar or a list of scalars for each setting",
      remedy: "correct the file on the host, then run \(.resume)", at: place)
  }
}

extension InstalledConfig {
  /// The fact that parses the response to `SettingsFacts.config`.
  package static let fact: Fact<InstalledConfig> = fact(.standard)

  /// The unredacted variant of `fact`, used only by the `init` command to import secrets.
  package static let unredactedFact = Fact<InstalledConfig>(
    "k3s-config-with-secrets", command: command, redaction: SettingsRedaction.disabled,
    parse: parse, summary: { _ in "read" })

  static func fact(_ redaction: SettingsRedaction) -> Fact<InstalledConfig> {
    Fact(
      "k3s-config", command: command, setup: unitCache, redaction: redaction, parse: parse,
      summary: \.summary)
  }

  private static let command: Script = .configFact(
    adoptedLine: InstalledConfigAccess.preservedModeHeader)

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledConfig {
    let (raw, lines) = (answer.output.split(separator: "\n"), FactLines(answer.output))
    var config = InstalledConfig(
      invalidLine: lines["invalid"], recognizedSecrets: Set(lines.all("recognized")))
    var name = ""
    for line in raw {
      if line.hasPrefix("drop-in ") { name = String(line.dropFirst(8)) }
      if line.hasPrefix(":|") { config.dropInTexts[name, default: ""] += line.dropFirst(2) + "\n" }
    }
    if raw.last == "absent" { return config.decoded(by: K3sConfigReader.entries) }
    guard raw.last == "end", let access = InstalledConfigAccess(lines) else {
      throw Diagnostic("cannot read \(K3sPaths.config)", reason: "the host's output is incomplete")
    }
    config.text = raw.filter { $0.hasPrefix("|") }.map { $0.dropFirst() + "\n" }.joined()
    config.access = access
    config.isAppendable = lines.has("appendable")
    return config.decoded(by: K3sConfigReader.entries)
  }

  /// Returns a copy whose settings are parsed from each file's text with `read`.
  package func decoded(by read: (String) -> K3sSettings?) -> InstalledConfig {
    var config = self
    config.dropIns = dropInTexts.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
      .map { DropIn(name: $0.key, entries: read($0.value)) }
    if let text { config.settings = read(text).map(K3sSettings().overlaid) }
    return config
  }

  /// The summary includes fingerprints, so that a changed secret makes a saved plan stale.
  private var summary: String {
    guard let text, let access else { return "absent" }
    let overlaid =
      dropInSummaries.isEmpty ? "" : "; with \(dropInSummaries.joined(separator: ", "))"
    return text.split(separator: "\n").joined(separator: " · ") + " (\(access))" + overlaid
  }
}
