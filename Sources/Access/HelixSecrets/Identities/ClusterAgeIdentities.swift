package import HelixAge
package import HelixModel

/// The age identities to install in a cluster, formatted as a key file.
package struct ClusterAgeIdentities: Sendable {
  let findings: [IdentityFinding]
  private let selectedFinding: IdentityFinding?

  /// Selects the identities to install.
  ///
  /// If `secrets.identity` is set, its identities are selected. Otherwise, the first source with a Flux-compatible
  /// identity is used: the environment, then the user's key file. These fallback sources may contain keys of other
  /// projects, so an identity is selected only if its public key is in `named`.
  package init(_ findings: [IdentityFinding], named: Set<String> = []) {
    self.findings = findings
    let usable = findings.map { finding in
      var usable = finding
      usable.identities = finding.identities.filter {
        $0.keyText != nil && (finding.isConfigured || !named.isDisjoint(with: $0.recipients))
      }
      return usable
    }
    // If a project key is configured, never fall back to a personal key.
    let hasProjectKey = findings.contains(where: \.isConfigured)
    selectedFinding = usable.first { !$0.identities.isEmpty && $0.isConfigured == hasProjectKey }
  }

  /// The selected identities; empty if none is usable.
  package var identities: [any AgeIdentity] { selectedFinding?.identities ?? [] }

  /// The source of the selected identities.
  package var source: String? { selectedFinding?.source }

  /// Whether the identities come from `secrets.identity`.
  package var isConfigured: Bool { selectedFinding?.isConfigured == true }

  /// - Throws: a `Diagnostic` if there is no usable identity. The message lists the sources searched.
  package func text() throws(Diagnostic) -> SecretValue {
    if let absent = findings.first(where: \.isConfiguredFileMissing) {
      throw Diagnostic(
        "the project's age key is not on this machine",
        reason: "the cluster needs the key from \(absent.source), and that file does not exist",
        remedy:
          "let an operator who has the file apply this change, or restore the file from its backup")
    }
    // Report an error in the configured file even if another source has a usable identity.
    if let first = findings.first, let problem = first.problem, !first.isFromEnvironment {
      throw problem
    }
    guard !identities.isEmpty else { throw noIdentityError }
    var bytes: [UInt8] = []
    for identity in identities {
      guard let text = identity.keyText else { continue }
      for recipient in identity.recipients { bytes += Array("# public key: \(recipient)\n".utf8) }
      bytes += text.reveal() + [UInt8(ascii: "\n")]
    }
    return SecretValue(bytes)
  }

  private var noIdentityError: Diagnostic {
    if let configured = findings.first(where: \.isConfigured) {
      return Diagnostic(
        "no age identity found for the cluster",
        reason: "the key from \(configured.source) is an SSH key or has a passphrase",
        remedy: "set secrets.identity to a file with an AGE-SECRET-KEY line")
    }
    let sources = findings.map(\.source).joined(separator: ", ")
    return Diagnostic(
      "no age identity found for the cluster",
      reason: sources.isEmpty
        ? "no identity is configured, and none was found in the default locations"
        : "no AGE-SECRET-KEY in \(sources) is named by a creation rule or an encrypted file",
      remedy: "set secrets.identity in cluster.yaml to the key file, or add your public key to"
        + " .sops.yaml; to " + AccessAdvice.keygenAdvice)
  }
}
