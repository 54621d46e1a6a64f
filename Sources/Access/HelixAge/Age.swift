package import HelixModel

/// A public key or passphrase used to encrypt a file key.
///
/// See the age specification, "Recipient stanza".
package protocol AgeRecipient: Sendable {
  /// The text form, such as `age1…` or `ssh-ed25519 AAAA…`; empty for a passphrase.
  var text: String { get }
  /// Compatibility labels; all recipients of a file must have the same set of labels.
  ///
  /// This prevents mixing a strong recipient type with a weaker type.
  var labels: Set<String> { get }
  /// - Throws: an `AgeProblem` if the key cannot be wrapped for this recipient.
  func wrap(_ fileKey: AgeFileKey) throws(AgeProblem) -> AgeStanza
}

/// A private key or passphrase that decrypts files.
///
/// The description of an identity never includes the secret.
package protocol AgeIdentity: Sendable, CustomStringConvertible, CustomReflectable {
  /// The corresponding recipients in text form; empty for a passphrase.
  var recipients: [String] { get }
  /// Whether the identity may prompt for a passphrase.
  ///
  /// Identities that may prompt are tried last.
  var mayPrompt: Bool { get }
  /// The identity as a line of an age key file; nil if it has no such encoding.
  var keyText: SecretValue? { get }
  /// Returns the file key, or nil if no stanza matches this identity.
  ///
  /// - Throws: an `AgeProblem` if a matching stanza is malformed.
  func unwrap(_ stanzas: [AgeStanza]) throws(AgeProblem) -> AgeFileKey?
}

extension AgeIdentity {
  package var mayPrompt: Bool { false }
  package var keyText: SecretValue? { nil }
  package var customMirror: Mirror { Mirror(self, children: []) }
}

/// Prompts for a passphrase, and returns nil if the user enters nothing.
///
/// The prompt includes `purpose`.
package typealias AgePassphrasePrompt = @Sendable (_ purpose: String) -> SecretValue?

/// An encryption or decryption error, classified as in the age test vectors.
///
/// The associated messages are sentence fragments and never include a secret.
package enum AgeProblem: Error, Hashable, Sendable {
  case armor(String)
  case header(String)
  /// No identity matches the file's recipients.
  case noMatch
  case hmac
  /// The payload is corrupt or truncated.
  ///
  /// Any plaintext written before the error has passed authentication.
  case payload(String)
  /// A recipient or identity is invalid, or the recipient types cannot be combined.
  case key(String)
}

extension AgeProblem {
  /// The error message, as a sentence fragment.
  package var reason: String {
    switch self {
    case .armor(let reason), .header(let reason), .payload(let reason), .key(let reason): reason
    case .noMatch: "no available identity matches the file's recipients"
    case .hmac: "the header does not match its MAC"
    }
  }

  package func diagnostic(at place: Diagnostic.Place? = nil) -> Diagnostic {
    switch self {
    case .armor:
      Diagnostic("the file is not a valid armored age file", reason: reason, at: place)
    case .header:
      Diagnostic("the header of the age file is malformed", reason: reason, at: place)
    case .noMatch:
      Diagnostic(
        "no identity can decrypt the age file", reason: reason,
        remedy: "provide the key file of one of the recipients", at: place)
    case .hmac:
      Diagnostic(
        "the header of the age file was modified", reason: reason,
        remedy: "restore the file from a trusted source; it may have been tampered with", at: place)
    case .payload:
      Diagnostic(
        "the content of the age file is corrupt", reason: reason,
        remedy: "restore the file from a trusted source, and discard any decrypted output",
        at: place)
    case .key:
      Diagnostic("the key cannot be used", reason: reason, at: place)
    }
  }
}
