import HelixModel
import HelixSpec

/// Detects plain-text credentials in settings from the inventory and in settings imported by the `init` command.
package enum SettingCredentials {
  /// Returns whether cluster.yaml accepts `{ secret: NAME }` for a key.
  ///
  /// Unknown keys accept secrets, because they may be flags of a newer k3s version.
  package static func canBeSecret(_ key: String) -> Bool {
    K3sFlags[key]?.secrecy != .never
  }

  /// Returns whether a setting contains a credential, based on its name and the format of its value.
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

  /// Returns whether a value contains `USER:PASSWORD@`, with or without a URL scheme.
  ///
  /// An image reference such as `IMAGE:TAG@sha256:…` does not match.
  package static func hasPassword(_ text: String) -> Bool {
    let pattern = /(?s)(^|=|:\/\/)[^\/:=]*:(?!\/\/).*@(?!sha(256|512):)/
    return text.contains(pattern.matchingSemantics(.unicodeScalar))
  }
}

extension K3sSettings {
  /// The settings with each plain-text credential replaced by `.hidden`.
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

  /// The keys with a secret or redacted value, sorted.
  package var keysWithSecrets: [String] {
    values.filter { $0.value.texts.count < $0.value.words.count }.keys.sorted()
  }
}
