package import HelixModel
import HelixPlan
import HelixSpec

/// The inputs of redact.awk, which redacts k3s settings before they leave a host.
struct HostRedaction: Sendable {
  /// The default redaction, which needs no inventory.
  ///
  /// It hides recognizable secrets, and component arguments that another tool configured.
  static let standard = HostRedaction(mode: "settings", declaredKeys: [])
  /// No redaction, used only by the `init` command to import credentials.
  static let disabled = HostRedaction(mode: "everything", declaredKeys: [])

  private let mode: String
  private let declaredKeys: Set<String>
  /// The config.yaml lines for keys that are always secret, with each value replaced by the secret's name.
  private(set) var secretLines: String = ""

  /// The value of redact.awk's `declared` input, a space-separated list of `declaredKeys`.
  var declaredKeysText: String {
    declaredKeys.filter { isPlain($0, and: "-_=") }.sorted().joined(separator: " ")
  }

  var inputs: [String: any ScriptInput] {
    ["helix_form": mode, "helix_declared": declaredKeysText]
  }
}

extension HostRedaction {
  /// Extends `standard` to hide keys that are secret in the inventory, and to show arguments declared in plain text.
  init(servers: K3sSettings, agents: K3sSettings, hosts: [K3sSettings], registries: RegistriesFile?)
  {
    var declared = Set(registries?.keysWithSecrets ?? [])
    for settings in [servers, agents] + hosts {
      for (written, value) in settings.values where K3sFlags[written]?.secrecy == .sometimes {
        let key = String(written.dropLast { $0 == "+" })
        if value.texts.count < value.words.count { declared.insert(key) }
        declared.formUnion(value.texts.map { "\(key)=\(ComponentArgument.parse($0).name)" })
      }
    }
    let secrets = agents.overlaid(by: servers).values
      .filter { K3sFlags[$0.key]?.secrecy == .always && !$0.value.isList && $0.value.texts.isEmpty }
    self.init(
      mode: "settings", declaredKeys: declared, secretLines: K3sSettings(secrets).displayText)
  }
}

extension ScriptLibrary {
  /// Defines `helix_redact` and `helix_report`.
  package static let redact = ScriptLibrary(
    .redact,
    [
      "helix_redact_program": renderScript(.redactAwk),
      "helix_secret_keys": flagKeys(.always), "helix_mixed_keys": flagKeys(.sometimes),
      "helix_public_keys": flagKeys(.never),
      "helix_inspected_arguments": ComponentArgument.inspectedNames.joined(separator: " "),
      "helix_hidden_mark": CredentialPatterns.fingerprintPrefix,
      "helix_generated_mark": GeneratedFile.marker,
    ])

  private static func flagKeys(_ secrecy: K3sFlag.Secrecy) -> String {
    K3sFlags.all.filter { $0.secrecy == secrecy }.flatMap {
      [$0.name, $0.alias].compactMap(\.self)
    }.joined(separator: " ")
  }
}
