/// Detects a private key in a text that should be a path, a command or a public key.
package enum PrivateKeys {
  /// Returns the text with a placeholder for each age identity and each PEM private key.
  package static func hidden(in text: String) -> String {
    // Few texts have a key, and the regular expression is slow.
    guard text.utf8.count > 50,
      text.contains("-KEY-") || text.contains("PRIVATE KEY") || text.contains("-key-1")
    else { return text }
    let age = #/(?i)AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]{20,}/#
    let pem = #/(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.{20,}?(-----END [A-Z ]*PRIVATE KEY-----|$)/#
    return text.replacing(age, with: placeholder).replacing(pem, with: placeholder)
  }

  private static let placeholder: String = "‹private key›"
}

/// Returns whether the kind of a Kubernetes object is `Secret`, or a misspelling of it.
package func resemblesSecretKind(_ kind: some StringProtocol) -> Bool {
  nearestName(to: String(kind), among: ["Secret"], edits: 2) != nil
}
