internal import HelixAge
package import HelixModel
package import HelixSOPS

/// Verifies that the cluster's age identities can decrypt its files, before the identities are installed.
package struct IdentityVerification {
  private let clusterIdentities: ClusterAgeIdentities
  private let scan: RepositoryScan
  private let config: SOPSConfig?

  package init(_ text: ClusterAgeIdentities, scan: RepositoryScan, config: SOPSConfig?) {
    self.clusterIdentities = text
    self.scan = scan
    self.config = config
  }

  /// Verifies the identities and computes their fingerprints.
  ///
  /// The plan compares these fingerprints with the identities already installed in the cluster.
  ///
  /// - Throws: a `Diagnostic` when the file in `secrets.identity` exists and has no identity.
  package func check(_ fingerprints: KeyedFingerprinter) throws(Diagnostic) -> IdentityCheck {
    guard clusterIdentities.missingKeyError == nil else {
      // No key is needed if another operator has already installed the cluster's Secret.
      var check = IdentityCheck(recipients: [])
      check.missingKey = clusterIdentities.missingKeyError
      return check
    }
    var check: IdentityCheck = try verify()
    check.fingerprints = Set(
      clusterIdentities.identities.compactMap(\.keyText).map {
        fingerprints.fingerprint(ofValue: $0.reveal())
      })
    return check
  }

  /// Checks that the rules and files list the identities' public keys, and decrypts one file per rule.
  ///
  /// - Throws: a `Diagnostic` when there is no identity at all.
  package func verify() throws(Diagnostic) -> IdentityCheck {
    _ = try clusterIdentities.text()
    var proof = IdentityCheck(recipients: clusterIdentities.identities.flatMap(\.recipients))
    let clusterRecipients = Set(proof.recipients)
    proof.problems += missingRuleErrors(clusterRecipients)
    var verifiedRules: Set<Int> = []
    proof.closedFiles = scan.encryptedFiles.filter { _, document in
      let keys = document.recipients.flatMap(\.keys)
      return keys.contains { $0.kind == "age" } && !isEncryptedForAny(document, clusterRecipients)
    }.map(\.file.path)
    for (file, document) in scan.encryptedFiles
    where isMeantForCluster(file, document, clusterRecipients) {
      guard isEncryptedForAny(document, clusterRecipients) else {
        proof.problems.append(missingRecipientError(file, clusterRecipients))
        continue
      }
      proof.files += 1
      let rule = file.decision?.rule?.number ?? 0
      guard !verifiedRules.contains(rule) else { continue }
      if let problem = problem(decrypting: document) {
        proof.problems.append(problem)
      } else {
        verifiedRules.insert(rule)
        proof.decrypted.append(file.path)
      }
    }
    // A rule that lists the key shows that this is its repository.
    if proof.files == 0, proof.problems.isEmpty, config?.rules == nil {
      proof.problems.append(noMatchingFileError(clusterRecipients))
    }
    return proof
  }

  /// Whether the cluster should be able to decrypt a file.
  ///
  /// If a creation rule matches the file, the rule's recipients are checked. Otherwise, the file's recipients are
  /// checked.
  private func isMeantForCluster(
    _ file: RepositoryScan.File, _ document: EncryptedDocument, _ clusterRecipients: Set<String>
  ) -> Bool {
    file.decision?.rule.map { ruleListsAnyRecipient($0, clusterRecipients) }
      ?? isEncryptedForAny(document, clusterRecipients)
  }

  private func ruleListsAnyRecipient(_ rule: CreationRule, _ clusterRecipients: Set<String>) -> Bool
  {
    rule.keyGroups.contains { $0.keys.contains { clusterRecipients.contains($0.name) } }
  }

  private func isEncryptedForAny(_ document: EncryptedDocument, _ clusterRecipients: Set<String>)
    -> Bool
  {
    clusterRecipients.contains { document.isWrapped(for: .age($0)) }
  }

  private func missingRuleErrors(_ clusterRecipients: Set<String>) -> [Diagnostic] {
    guard let rules = config?.rules,
      !rules.contains(where: { ruleListsAnyRecipient($0, clusterRecipients) })
    else { return [] }
    return [
      Diagnostic(
        "no creation rule in \(config?.file ?? ".sops.yaml") lists the recipient "
          + clusterRecipients.sorted().joined(separator: " or "),
        reason: "the cluster would be unable to decrypt files encrypted with these rules",
        remedy:
          "add the public key to the rules and run \(.secretsCheck), which prints the command"
          + " that updates each file; or set secrets.identity to the correct key file (currently"
          + " \(clusterIdentities.source ?? "none"))"
      )
    ]
  }

  private func noMatchingFileError(_ clusterRecipients: Set<String>) -> Diagnostic {
    Diagnostic(
      "cannot verify the cluster's age identities: no file here is encrypted for them",
      reason: "none of the \(scan.count) files is encrypted for"
        + " \(clusterRecipients.sorted().joined(separator: ", "))"
        + " (from \(clusterIdentities.source ?? "an unknown source"))",
      remedy: "run the command in the repository that Flux reads, or first encrypt a file for"
        + " these identities")
  }

  private func missingRecipientError(_ file: RepositoryScan.File, _ clusterRecipients: Set<String>)
    -> Diagnostic
  {
    Diagnostic(
      "\(file.path) is not encrypted for the cluster's identities, although its creation rule"
        + " lists them",
      reason: "the cluster would be unable to decrypt the file with"
        + " \(clusterRecipients.sorted().joined(separator: ", "))",
      remedy: "\(.updateKeys(of: [file.path]))",
      at: SourceLocation(file: file.path, line: 1, column: 1))
  }

  private func problem(decrypting document: EncryptedDocument) -> Diagnostic? {
    do throws(SOPSProblem) {
      _ = try SOPSDocument.open(document, with: Keyring(identities: clusterIdentities.identities))
      return nil
    } catch {
      return error.diagnostics.first
    }
  }
}
