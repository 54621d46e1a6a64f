import HelixModel
import HelixSpec

/// Recognizes credentials in settings that the workstation has in plain text: those of the inventory, and those that
/// `init` imports.
package enum SettingCredentials {
  /// Returns whether cluster.yaml accepts `{ secret: NAME }` for a key, as it does for the flags of a newer k3s.
  package static func canBeSecret(_ key: String) -> Bool {
    K3sFlags[key]?.secrecy != .never
  }

  /// Returns whether a value of a key contains a credential, judging by names and by its form.
  package static func isCredential(_ text: String, of key: String) -> Bool {
    if text.contains("@"), hasPassword(text) || text.contains(/:\/\/[^\/]+@/) { return true }
    guard canBeSecret(key), !text.drop(while: { $0 == "-" }).hasPrefix("feature-gates") else {
      return false
    }
    let argument = key.hasSuffix("-arg") ? text : "\(key)=\(text)"
    let parts = argument.split(separator: "=", maxSplits: 1)
    if parts.count == 2, CredentialPatterns.isCredentialName(parts[0].utf8) {
      return !["true", "false"].contains(parts[1].lowercased())
    }
    return !CredentialPatterns.ranges(in: Array(text.utf8)).isEmpty
  }

  /// Returns whether a value has `USER:PASSWORD@`, with or without a scheme; `IMAGE:TAG@sha256:…` does not.
  package static func hasPassword(_ text: String) -> Bool {
    let pattern = /(?s)(^|=|:\/\/)[^\/:=]*:(?!\/\/).*@(?!sha(256|512):)/
    return text.contains(pattern.matchingSemantics(.unicodeScalar))
  }
}

extension K3sSettings {
  /// The settings with a hidden word in place of each credential in plain text.
  package var hidingCredentials: K3sSettings {
    var settings = self
    for (key, value) in values {
      for case (let index, .text(let text)) in value.words.enumerated()
      where SettingCredentials.isCredential(text, of: key) {
        settings[key]?.words[index] = .hidden("")
      }
    }
    return settings
  }

  /// The sorted keys that have a secret or a hidden word.
  package var keysWithSecrets: [String] {
    values.filter { $0.value.texts.count < $0.value.words.count }.keys.sorted()
  }
}
