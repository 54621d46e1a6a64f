/// A secret's bytes, which no description, log or encoder can show by accident.
package struct SecretValue: Sendable, Hashable {
  private let bytes: [UInt8]

  package init(_ bytes: [UInt8]) { self.bytes = bytes }
  package init(_ text: String) { bytes = Array(text.utf8) }

  /// Hands the bytes to the one place that writes them.
  package func reveal() -> [UInt8] { bytes }
}

extension SecretValue: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
  package var description: String { "‹secret›" }
  package var debugDescription: String { description }
  package var customMirror: Mirror { Mirror(self, children: []) }
}

/// Looks secrets up by name.
package protocol SecretStore: Sendable {
  /// - Throws: a `Diagnostic` when the name is unknown or its place is not safe; never a guess,
  ///   never a new value because reading failed.
  func value(of name: SecretName) throws -> SecretValue
  /// Whether there is no such secret at all; one that cannot be read is not missing.
  func isMissing(_ name: SecretName) -> Bool
}

extension SecretStore {
  package func isMissing(_ name: SecretName) -> Bool { false }
}

/// Compares secrets without showing them.
///
/// The fingerprint of a value is `sha256(key ":" sha256(key ":" value))`, each hash in lower-case
/// hex. The key is 64 hex digits, generated once per working folder, so that a fingerprint seen in a plan says
/// nothing about a short secret; two hashes, one inside the other, so that nothing can be appended
/// to a value whose fingerprint is known. A host computes it for its own copy with `sha256sum`
/// alone, in any shell whose `printf` is built in (then no argv holds the key):
///
///     IFS= read -r key
///     inner=$({ printf '%s:' "$key"; cat FILE; } | sha256sum | cut -c1-64)
///     printf '%s:%s' "$key" "$inner" | sha256sum | cut -c1-64
package protocol Fingerprinter: Sendable {
  /// Travels to hosts on standard input only.
  var key: SecretValue { get }
  /// The fingerprint of text after its secrets are filled in.
  ///
  /// - Throws: a `Diagnostic` when a secret is unknown; nil when a part is still to be learned.
  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String?
  /// Returns the fingerprint of the rest of a secret that starts with a prefix, and otherwise nil.
  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String?
  /// The plain SHA-256 of bytes, in lower-case hex.
  func digest(of bytes: [UInt8]) -> String
  /// Whether there is no such secret at all.
  func isMissing(_ name: SecretName) -> Bool
}

extension Fingerprinter {
  package func isMissing(_ name: SecretName) -> Bool { false }
  package func digest(of text: String) -> String { digest(of: Array(text.utf8)) }
}

/// What was shown of the age identities before a cluster gets them.
package struct IdentityCheck: Hashable, Sendable, Codable {
  /// The public keys of the identities, in the order of their file.
  package var recipients: [String]
  /// The files of the repository that are encrypted for an age recipient and that they open.
  package var files = 0
  /// The files that were decrypted whole, one for every rule.
  package var decrypted: [String] = []
  /// Keyed fingerprints of the identities, to tell which of them a cluster has.
  package var fingerprints: Set<String> = []
  /// Files that are for age recipients, and for none of these.
  package var closedFiles: [String] = []
  /// Why the cluster could not decrypt with them what it should.
  package var problems: [Diagnostic] = []
  /// Nil if this machine has the file in `secrets.identity`.
  package var personal: Personal?

  /// The public data for judging a cluster's identities when each operator may have different ones.
  package struct Personal: Hashable, Sendable, Codable {
    /// The source of this machine's identities for the cluster.
    package var source: String?
    /// The files that are encrypted for each public key that the project's rules or files name.
    package var files: [String: [String]]
    /// The public keys of this machine's identities, by keyed fingerprint.
    package var recipients: [String: String]

    package init(source: String?, files: [String: [String]], recipients: [String: String]) {
      self.source = source
      self.files = files
      self.recipients = recipients
    }
  }

  package init(recipients: [String]) { self.recipients = recipients }
}

extension SecretName {
  /// The file of age identities that cluster.yaml names, as a whole.
  package static let ageIdentities = SecretName("age identities")
}

/// Merges one cluster's kubeconfig into a file that may contain others.
package protocol KubeconfigMerging: Sendable {
  /// The whole text of the file after the merge; what it says of other clusters stays as it is.
  ///
  /// - Throws: a `Diagnostic` when either text is no kubeconfig.
  func merge(_ incoming: String, into existing: String?) throws(Diagnostic) -> String
}

extension SecretName {
  /// A value in a file that SOPS has encrypted, as SOPS itself writes a path:
  /// `secrets/flux.sops.yaml["stringData"]["token"]`.
  package init(place file: String, _ path: [String]) {
    self = path.reduce(SecretName(file)) { $0.entry($1) }
  }

  /// A way of writing a value anew that needs nothing but the value; named like the filter of
  /// templates that does it.
  package enum Coding: String, Hashable, Sendable, Codable, CaseIterable {
    case encodedInBase64 = "b64encode"
    case decodedFromBase64 = "b64decode"
    case encodedForURLs = "urlencode"
    case quotedForJSON = "to_json"
    case quotedForYAML = "quote_yaml"
    case quotedForShell = "quote"
    case trimmed = "trim"
    /// What templates write for true and false: `True` and `False`.
    case asBoolean = "bool"
  }

  /// The value under a key of the value that this names.
  package func entry(_ key: String) -> SecretName {
    SecretName("\(rawValue)[\(JSONText.write(.text(key)))]")
  }

  /// The value at a position of the list that this names.
  package func element(_ position: Int) -> SecretName { SecretName("\(rawValue)[\(position)]") }

  /// The secret in another coding, by a name that says so.
  package func coded(_ coding: Coding) -> SecretName {
    SecretName("\(rawValue)|\(coding.rawValue)")
  }

  /// The name without any coding.
  package var bare: SecretName { uncoded?.name.bare ?? self }

  /// The name without its last coding, and that coding; nil for a name that has none.
  package var uncoded: (name: SecretName, coding: Coding)? {
    guard let mark = rawValue.utf8.lastIndex(of: UInt8(ascii: "|")),
      let coding = Coding(rawValue: String(rawValue[rawValue.index(after: mark)...]))
    else { return nil }
    return (SecretName(String(rawValue[..<mark])), coding)
  }
}
