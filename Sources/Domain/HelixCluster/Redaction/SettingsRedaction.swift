import HelixModel
package import HelixPlan
import HelixSpec

/// Redacts what hosts report about k3s; see docs/design/secrets-and-manifests.md#redaction-of-k3s-settings.
package struct SettingsRedaction: RawTextRedaction {
  /// What becomes of a setting's value that is not public.
  enum Mode: Sendable {
    case fingerprints
    /// Keeps it, so that `init` can import it.
    case plainText
    /// Reports only the credentials, so that `support-bundle` can remove them from logs.
    case onlyCredentials
  }

  /// The default redaction, which needs no inventory.
  ///
  /// It hides recognizable secrets, and component arguments that another tool configured.
  package static let standard: SettingsRedaction = SettingsRedaction(mode: .fingerprints)
  package static let onlyCredentials: SettingsRedaction = SettingsRedaction(mode: .onlyCredentials)
  static let disabled: SettingsRedaction = SettingsRedaction(mode: .plainText)

  let mode: Mode
  var declared: DeclaredSecrets = DeclaredSecrets()

  package func lines(of raw: RawText, fingerprint: ([UInt8]) -> String) -> [String]? {
    let text: String = String(decoding: raw.content.reveal(), as: UTF8.self)
    let lines: [String] = text.split(separator: "\n").map(String.init)
    switch raw.form {
    case "settings":
      return report(SettingRecords(lines, declared: declared).entries, fingerprint: fingerprint)
    case "unit": return UnitText.redacted(text).map { "|\($0)" }
    case "registries":
      return RegistriesText(lines, secretKeys: declared.keys).lines.map { "line \($0)" }
    case "nodes":
      return mode == .plainText
        ? lines : lines.map { NodeArguments.redacted(row: $0, fingerprint: fingerprint) }
    case "log": return [FatalLine(lines).redacted]
    default: return nil
    }
  }

  /// Returns the lines that `InstalledConfig`, `InstalledUnit` and `SupportFacts.credentials` parse.
  private func report(_ entries: [SettingRecords.Entry], fingerprint: ([UInt8]) -> String)
    -> [String]
  {
    entries.flatMap { (entry: SettingRecords.Entry) -> [String] in
      let value: String = String(decoding: entry.bytes, as: UTF8.self)
      switch (mode, entry.secrecy) {
      case (.onlyCredentials, .certain):
        return value.split(separator: "\n").map { "secret \($0)" }
      case (.onlyCredentials, _): return []
      case (.plainText, _), (_, .none): return entry.prefix.map { [$0 + entry.printable] } ?? []
      case (.fingerprints, _): return hidden(entry, fingerprint: fingerprint)
      }
    }
  }

  /// Returns the line of an entry with a fingerprint in place of its value.
  ///
  /// The fingerprint of an inspected argument is followed by `+NAME+` and the fingerprint of the argument's value. A line
  /// `recognized FINGERPRINT` follows a value that would also be hidden if the inventory did not declare it.
  private func hidden(_ entry: SettingRecords.Entry, fingerprint: ([UInt8]) -> String) -> [String] {
    guard let prefix = entry.prefix else { return [] }
    let whole: String = fingerprint(entry.bytes)
    var line: String = prefix + CredentialPatterns.fingerprintPrefix + whole
    let name: String = ComponentArgument.parse(entry.escaped).name
    if ComponentArgument.inspectedNames.contains(name) {
      let value: ArraySlice<UInt8> = entry.bytes.drop { $0 != UInt8(ascii: "=") }.dropFirst()
      line += "+\(name)+\(fingerprint(Array(value)))"
    }
    return entry.secrecy == .certain ? [line, "recognized \(whole)"] : [line]
  }
}

/// What the inventory declares about the settings that may be secret.
struct DeclaredSecrets: Sendable, Hashable {
  /// The keys that have a secret.
  var keys: Set<String> = []
  /// `KEY=NAME` for each argument in plain text.
  var plainArguments: Set<String> = []
  /// The lines of config.yaml whose keys are always secret, with the names of the secrets as values.
  var lines: [String] = []
}

extension SettingsRedaction {
  /// Extends `standard` to hide keys that are secret in the inventory, and to show arguments declared in plain text.
  init(_ cluster: K3sCluster) {
    self = .standard
    declared.keys = Set(cluster.registries?.keysWithSecrets ?? [])
    for settings in [cluster.serverSettings, cluster.agentSettings] + cluster.hostSettings.values {
      for (written, value) in settings.values where K3sFlags[written]?.secrecy == .sometimes {
        let key = String(written.dropLast { $0 == "+" })
        if value.texts.count < value.words.count { declared.keys.insert(key) }
        declared.plainArguments.formUnion(
          value.texts.map { "\(key)=\(ComponentArgument.parse($0).name)" })
      }
    }
    let secrets = cluster.agentSettings.overlaid(by: cluster.serverSettings).values
      .filter { K3sFlags[$0.key]?.secrecy == .always && !$0.value.isList && $0.value.texts.isEmpty }
    declared.lines = K3sSettings(secrets).displayText.split(separator: "\n").map(String.init)
  }
}
