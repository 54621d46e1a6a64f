import HelixModel
import HelixSpec

/// Decides which values of a running node `init` must store as secrets.
enum ImportedCredentials {
  /// Returns whether cluster.yaml accepts `{ secret: NAME }` for a key, as it does for the flags of a newer k3s.
  static func canBeSecret(_ key: String) -> Bool {
    ConfigRules.secretKeys.contains(key) || K3sFlags.mayContainCredential(key)
      || K3sFlags.type(of: key) == nil
  }

  /// Returns whether a value of a key contains a credential, judging by names and by its form.
  static func isCredential(_ text: String, of key: String) -> Bool {
    if hasPassword(text) || text.contains(/:\/\/[^\/]+@/) { return true }
    let argument = key.hasSuffix("-arg") ? text : "\(key)=\(text)"
    let halves = argument.split(separator: "=", maxSplits: 1)
    if halves.count == 2, CredentialPatterns.isCredentialName(halves[0].utf8) {
      return !["true", "false"].contains(halves[1].lowercased())
    }
    return !CredentialPatterns.ranges(in: Array(text.utf8)).isEmpty
  }

  /// Returns whether a value has `USER:PASSWORD@`, with or without a scheme; `IMAGE:TAG@sha256:…` does not.
  static func hasPassword(_ text: String) -> Bool {
    let pattern = /(?s)(^|=|:\/\/)[^\/:=]*:(?!\/\/).*@(?!sha(256|512):)/
    return text.contains(pattern.matchingSemantics(.unicodeScalar))
  }
}
