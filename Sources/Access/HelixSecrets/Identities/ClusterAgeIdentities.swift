package import HelixAge
package import HelixModel

/// The age identities to install in a cluster, which are those of `secrets.identity`.
package struct ClusterAgeIdentities: Sendable {
  private let finding: IdentityFinding?

  package init(_ findings: [IdentityFinding]) { finding = findings.first(where: \.isConfigured) }

  /// The identities that Flux can use.
  package var identities: [any AgeIdentity] {
    finding?.identities.filter { $0.keyText != nil } ?? []
  }

  package var source: String? { finding?.source }

  /// An error if the project has no key for the cluster, or this machine lacks its file.
  var missingKeyError: Diagnostic? {
    guard let finding else {
      return Diagnostic(
        "the cluster has no age key of its own",
        reason:
          "secrets.identity is not set, and a personal key is never uploaded, because anyone who can read"
          + " the Secret could decrypt your other files",
        remedy:
          "set secrets.identity to .age.key in cluster.yaml, and add the public key that this prints to"
          + " the rules of Flux's files in .sops.yaml: \(.keygen(to: ".age.key"))")
    }
    guard finding.isConfiguredFileMissing else { return nil }
    return Diagnostic(
      "the project's age key is not on this machine",
      reason: "the cluster needs the key from \(finding.source), and that file does not exist",
      remedy:
        "let an operator who has the file apply this change, or restore the file from its backup")
  }

  /// Returns the identities as a key file.
  package func text() throws(Diagnostic) -> SecretValue {
    if let problem = missingKeyError ?? finding?.problem { throw problem }
    guard !identities.isEmpty else {
      throw Diagnostic(
        "no age identity found for the cluster",
        reason: "the key from \(source ?? "secrets.identity") is an SSH key or has a passphrase",
        remedy: "set secrets.identity to a file with an AGE-SECRET-KEY line")
    }
    var bytes: [UInt8] = []
    for identity in identities {
      guard let text = identity.keyText else { continue }
      for recipient in identity.recipients { bytes += Array("# public key: \(recipient)\n".utf8) }
      bytes += text.reveal() + [UInt8(ascii: "\n")]
    }
    return SecretValue(bytes)
  }
}
