package import HelixModel

/// What one file's key is wrapped for; see the age specification, "Recipient stanza".
package protocol AgeRecipient: Sendable {
  /// The recipient as people and headers write it, such as `age1…` or `ssh-ed25519 AAAA…`; empty for
  /// a passphrase.
  var text: String { get }
  /// Labels that every recipient of a file must share, so that a weak one does not undo a strong one.
  var labels: Set<String> { get }
  /// - Throws: an `AgeProblem` when this recipient cannot take a key.
  func wrap(_ fileKey: AgeFileKey) throws(AgeProblem) -> AgeStanza
}

/// Decrypts files; its description never shows the key.
package protocol AgeIdentity: Sendable, CustomStringConvertible, CustomReflectable {
  /// The recipients whose files it opens, as text; empty for a passphrase.
  var recipients: [String] { get }
  /// Somebody may have to be asked before it opens anything, so that it is tried after the others.
  var asks: Bool { get }
  /// The identity as a line of a key file; nil for what cannot stand in one.
  var keyText: SecretValue? { get }
  /// The file key in one of the stanzas; nil when none is for this identity.
  ///
  /// - Throws: an `AgeProblem` when a stanza for it is malformed.
  func unwrap(_ stanzas: [AgeStanza]) throws(AgeProblem) -> AgeFileKey?
}

extension AgeIdentity {
  package var asks: Bool { false }
  package var keyText: SecretValue? { nil }
  package var customMirror: Mirror { Mirror(self, children: []) }
}

/// Prompts for a passphrase and says what it is for; nil when there is no answer.
package typealias AgePassphrase = @Sendable (_ purpose: String) -> SecretValue?

/// Why a file cannot be opened or made; cases as the test vectors of age tell them apart.
///
/// The texts say what is wrong in the middle of a sentence and never quote a secret.
package enum AgeProblem: Error, Hashable, Sendable {
  case armor(String)
  case header(String)
  /// None of the identities opens it.
  case noMatch
  case hmac
  /// The payload is damaged or cut; what was released before is sound.
  case payload(String)
  /// A recipient or identity makes no sense, or cannot stand beside the others.
  case key(String)
}

extension AgeProblem {
  /// What is wrong, in the middle of a sentence.
  package var reason: String {
    switch self {
    case .armor(let reason), .header(let reason), .payload(let reason), .key(let reason): reason
    case .noMatch: "no available identity matches the file's recipients"
    case .hmac: "the header does not match its MAC"
    }
  }

  /// The message for a file that cannot be opened or made.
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
