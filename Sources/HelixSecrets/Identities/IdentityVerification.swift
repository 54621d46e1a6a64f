internal import HelixAge
package import HelixModel
package import HelixSOPS

/// Verifies that the identities for a cluster decrypt its files, before the cluster gets them.
package struct IdentityVerification {
  private let text: ClusterAgeIdentities
  private let scan: RepositoryScan
  private let config: SOPSConfig?

  package init(_ text: ClusterAgeIdentities, scan: RepositoryScan, config: SOPSConfig?) {
    self.text = text
    self.scan = scan
    self.config = config
  }

  /// Returns the verification result, with the fingerprints that a plan compares with the cluster's identities.
  ///
  /// - Throws: a `Diagnostic` when the file in `secrets.identity` exists and has no identity.
  package func check(_ fingerprints: KeyedFingerprinter) throws(Diagnostic) -> IdentityCheck {
    func recipients(of identities: [any AgeIdentity]) -> [String: String] {
      identities.reduce(into: [:]) { result, identity in
        guard let key = identity.keyText else { return }
        result[fingerprints.fingerprint(ofValue: key.reveal())] = identity.recipients.first
      }
    }
    let isBroken = text.findings.contains { $0.isConfigured && !$0.isAbsent && $0.problem != nil }
    let hasProjectKey = text.isConfigured || isBroken
    var check = IdentityCheck(recipients: [])
    do throws(Diagnostic) {
      check = try proof()
    } catch {
      guard !hasProjectKey else { throw error }
      // Not fatal: no identity is needed if another operator has already installed the Secret.
      check.problems = [error]
    }
    check.fingerprints = Set(recipients(of: text.identities).keys)
    if !hasProjectKey {
      check.personal = IdentityCheck.Personal(
        source: text.source, files: scan.filesByAgeRecipient(config),
        recipients: recipients(of: text.findings.flatMap(\.identities)))
    }
    return check
  }

  /// Checks that the rules and files list the identities' public keys, and decrypts one file per rule.
  ///
  /// - Throws: a `Diagnostic` when there is no identity at all.
  package func proof() throws(Diagnostic) -> IdentityCheck {
    _ = try text.text()
    var proof = IdentityCheck(recipients: text.identities.flatMap(\.recipients))
    let own = Set(proof.recipients)
    proof.problems += rulesWithoutThem(own)
    var proven: Set<Int> = []
    proof.closedFiles = scan.sealed.filter { _, document in
      let keys = document.recipients.flatMap(\.keys)
      return keys.contains { $0.kind == "age" } && !isFor(document, own)
    }.map(\.file.path)
    for (file, document) in scan.sealed where concerns(file, document, own) {
      guard isFor(document, own) else {
        proof.problems.append(notForThem(file, own))
        continue
      }
      proof.files += 1
      let rule = file.decision?.rule?.number ?? 0
      guard !proven.contains(rule) else { continue }
      if let problem = problem(decrypting: document) {
        proof.problems.append(problem)
      } else {
        proven.insert(rule)
        proof.decrypted.append(file.path)
      }
    }
    if proof.files == 0, proof.problems.isEmpty { proof.problems.append(nothingOpened(own)) }
    return proof
  }

  /// Whether the cluster should be able to decrypt a file.
  ///
  /// The recipients of the file's rule decide, or the file's own recipients if no rule matches.
  private func concerns(
    _ file: RepositoryScan.File, _ document: EncryptedDocument, _ own: Set<String>
  ) -> Bool {
    file.decision?.rule.map { names($0, own) } ?? isFor(document, own)
  }

  private func names(_ rule: CreationRule, _ own: Set<String>) -> Bool {
    rule.keyGroups.contains { $0.keys.contains { own.contains($0.name) } }
  }

  private func isFor(_ document: EncryptedDocument, _ own: Set<String>) -> Bool {
    own.contains { document.isWrapped(for: .age($0)) }
  }

  private func rulesWithoutThem(_ own: Set<String>) -> [Diagnostic] {
    guard let rules = config?.rules, !rules.contains(where: { names($0, own) }) else { return [] }
    return [
      Diagnostic(
        "no creation rule in \(config?.file ?? ".sops.yaml") lists the recipient "
          + own.sorted().joined(separator: " or "),
        reason: "the cluster would be unable to decrypt files encrypted with these rules",
        remedy:
          "add the public key to the rules and run helix-infra secrets check, which prints the"
          + " command that updates each file; or set secrets.identity to the correct key file (currently \(text.source ?? "none"))"
      )
    ]
  }

  private func nothingOpened(_ own: Set<String>) -> Diagnostic {
    Diagnostic(
      "cannot verify the cluster's age identities: no file here is encrypted for them",
      reason: "none of the \(scan.count) files is encrypted for"
        + " \(own.sorted().joined(separator: ", "))"
        + " (from \(text.source ?? "an unknown source"))",
      remedy: "run the command in the repository that Flux reads, or first encrypt a file for"
        + " these identities")
  }

  private func notForThem(_ file: RepositoryScan.File, _ own: Set<String>) -> Diagnostic {
    Diagnostic(
      "\(file.path) is not encrypted for the cluster's identities, although its creation rule"
        + " lists them",
      reason: "the cluster would be unable to decrypt the file with"
        + " \(own.sorted().joined(separator: ", "))",
      remedy: "helix-infra secrets updatekeys \(shellQuoted(file.path))",
      at: SourceLocation(file: file.path, line: 1, column: 1))
  }

  private func problem(decrypting document: EncryptedDocument) -> Diagnostic? {
    do throws(SOPSProblem) {
      _ = try SOPSDocument.open(document, with: Keyring(identities: text.identities))
      return nil
    } catch {
      return error.diagnostics.first
    }
  }
}
