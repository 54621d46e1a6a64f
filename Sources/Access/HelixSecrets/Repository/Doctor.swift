internal import HelixAge
package import HelixModel
package import HelixSOPS

/// The input to `secrets doctor`: the state of this machine, the repository and the cluster.
package struct DoctorInput: Sendable {
  package var findings: [IdentityFinding]
  /// The `secrets.identity` file and whether git would commit it; nil if it is not set.
  package var configuredIdentity: (path: String, wouldBeCommitted: Bool)?
  package var config: SOPSConfig?
  package var scan: RepositoryScan
  /// The keys installed in the cluster, or nil if the cluster was not queried or was unreachable.
  package var cluster: ClusterKeys?

  package init(
    findings: [IdentityFinding], configuredIdentity: (path: String, wouldBeCommitted: Bool)?,
    config: SOPSConfig?, scan: RepositoryScan, cluster: ClusterKeys? = nil
  ) {
    self.findings = findings
    self.configuredIdentity = configuredIdentity
    self.config = config
    self.scan = scan
    self.cluster = cluster
  }
}

/// The age identities installed in a cluster.
package struct ClusterKeys: Sendable {
  /// An entry of a Secret.
  package struct Entry: Sendable {
    package var namespace: String
    package var key: String
    /// The public keys of the installed identities that also exist on this machine, matched by fingerprint.
    package var recipients: [String]
    /// The number of installed identities not found on this machine.
    package var unknown: Int

    package init(namespace: String, key: String, recipients: [String], unknown: Int) {
      self.namespace = namespace
      self.key = key
      self.recipients = recipients
      self.unknown = unknown
    }
  }

  /// The namespace from which Flux reads the Secret.
  package var namespace: String
  package var name: String
  package var entries: [Entry]
  /// Whether Flux has Kustomizations, none of which decrypts with the Secret.
  package var isUnused = false

  package init(namespace: String, name: String, entries: [Entry]) {
    self.namespace = namespace
    self.name = name
    self.entries = entries
  }
}

// MARK: - Diagnosis

extension DoctorInput {
  /// Returns all problems with their fixes: first keys, then files, then the cluster.
  package func problems() -> [Diagnostic] {
    identityProblems + unusedIdentityWarnings + ruleProblems + RepositoryCheck.findings(scan)
      + clusterProblems + unusedSecretWarnings
  }

  private var recipients: Set<String> { Set(findings.flatMap(\.recipients)) }

  // MARK: - Local keys

  private var identityProblems: [Diagnostic] {
    // Ignore a missing project key file if a creation rule lists the operator's personal key.
    let keys = (config?.rules ?? []).flatMap(\.keyGroups).flatMap(\.keys)
    let hasOnlyUnrelatedKeys =
      !recipients.isEmpty && !keys.contains { recipients.contains($0.name) }
    var problems = findings.filter { !$0.isConfiguredFileMissing || hasOnlyUnrelatedKeys }
      .compactMap(\.problem)
    if recipients.isEmpty, needsAge {
      problems.append(
        Diagnostic(
          "this machine has no age identity",
          reason: "an identity is required to decrypt age-encrypted files",
          remedy: AccessAdvice.remedy(findings)))
    }
    if let (path, wouldBeCommitted) = configuredIdentity, wouldBeCommitted {
      problems.append(
        Diagnostic(
          "git would commit the age identity \(path)",
          reason: "anyone with a clone could decrypt all secrets",
          remedy: "\(.shell(RepositoryCheck.ignoreCommand(path)))"))
    }
    return problems
  }

  /// Whether an age identity is required; false if the repository uses only other key types, such as PGP.
  private var needsAge: Bool {
    let groups =
      (config?.rules ?? []).flatMap(\.keyGroups)
      + scan.encryptedFiles.flatMap(\.document.recipients)
    return groups.isEmpty || groups.contains { $0.keys.contains { $0.kind == "age" } }
  }

  /// Warnings about identities that are set in the environment but cannot decrypt any file.
  ///
  /// Such identities probably belong to another repository.
  private var unusedIdentityWarnings: [Diagnostic] {
    let set = findings.filter { $0.isFromEnvironment && !$0.identities.isEmpty }
    return set.compactMap { finding in
      let isUsed = finding.recipients.contains { recipient in
        scan.encryptedFiles.contains { $0.document.isWrapped(for: .age(recipient)) }
      }
      guard !isUsed, !scan.encryptedFiles.isEmpty else { return nil }
      return Diagnostic(
        "the identity from \(finding.source) cannot decrypt any file in this repository",
        reason: "the environment variable may be meant for another repository, but other tools may"
          + " use it here",
        remedy: "\(.shell("unset \(finding.source.prefix { $0 != " " })"))", severity: .warning)
    }
  }

  // MARK: - Rules

  private var ruleProblems: [Diagnostic] {
    guard let rules = config?.rules, !recipients.isEmpty else { return [] }
    return rules.compactMap { rule in
      let keys = rule.keyGroups.flatMap(\.keys)
      let ageKeys = keys.filter { $0.kind == "age" }
      guard !ageKeys.isEmpty, !ageKeys.contains(where: { recipients.contains($0.name) }) else {
        return nil
      }
      return Diagnostic(
        "this creation rule matches no age identity on this machine",
        reason: "the rule's recipients are \(ageKeys.map(\.name).joined(separator: ", "))",
        remedy: AccessAdvice.remedy(findings),
        at: rule.location, severity: .warning)
    }
  }

  // MARK: - The cluster

  private var clusterProblems: [Diagnostic] {
    guard let cluster else { return [] }
    let address = "\(cluster.namespace)/\(cluster.name)"
    let inNamespace = cluster.entries.filter { $0.namespace == cluster.namespace }
    let elsewhere = Set(cluster.entries.map(\.namespace)).subtracting([cluster.namespace])
    guard !inNamespace.isEmpty else {
      let found =
        elsewhere.isEmpty
        ? "" : "; a Secret with this name exists in \(elsewhere.sorted().joined(separator: ", "))"
      return [
        Diagnostic(
          "Secret \(address) does not exist in the cluster",
          reason: "Flux reads the Secret from the namespace of its Kustomization\(found)",
          remedy: "\(.secretsBootstrap)")
      ]
    }
    let used = inNamespace.filter { $0.key.hasSuffix(".agekey") }
    guard !used.isEmpty else {
      return [
        Diagnostic(
          "Secret \(address) contains no age key for Flux",
          reason: "no data key ends in .agekey: \(inNamespace.map(\.key).joined(separator: ", "))",
          remedy: "\(.secretsBootstrap)")
      ]
    }
    return undecryptableFileErrors(
      Set(used.flatMap(\.recipients)), used.reduce(0) { $0 + $1.unknown })
  }

  private var unusedSecretWarnings: [Diagnostic] {
    guard let cluster, cluster.isUnused else { return [] }
    return [
      Diagnostic(
        "no Flux Kustomization uses Secret \(cluster.namespace)/\(cluster.name)",
        reason:
          "without spec.decryption, Flux rejects a Kustomization that has an encrypted Secret",
        remedy: "add to the spec of each such Kustomization in \(cluster.namespace):"
          + " decryption: { provider: sops, secretRef: { name: \(cluster.name) } }",
        severity: .warning)
    ]
  }

  /// Reports files for Flux that this machine can decrypt but the cluster cannot.
  ///
  /// Those are manifests, and files that are encrypted for `secrets.identity`. The cluster must not read the others, such as its tokens.
  private func undecryptableFileErrors(_ cluster: Set<String>, _ unknown: Int) -> [Diagnostic] {
    guard unknown == 0 else { return [] }
    let configured = Set(findings.filter(\.isConfigured).flatMap(\.recipients))
    let undecryptable = scan.encryptedFiles.filter { _, document in
      let isManifest: Bool = document.text.items.contains { $0.path == [.key("kind")] }
      return (isManifest ? recipients : configured).contains { document.isWrapped(for: .age($0)) }
        && !cluster.contains { document.isWrapped(for: .age($0)) }
    }
    guard let first = undecryptable.first else { return [] }
    let others = undecryptable.count > 1 ? " and \(undecryptable.count - 1) more" : ""
    return [
      Diagnostic(
        "the cluster cannot decrypt \(first.file.path)\(others)",
        reason: "the cluster's Secret has the identity for"
          + " \(cluster.sorted().joined(separator: ", ")), but the files are encrypted for other"
          + " recipients",
        remedy: "run \(.secretsBootstrap) with the correct identity, or add the cluster's"
          + " recipient to the creation rules and run:"
          + " \(.updateKeys(of: undecryptable.map(\.file.path)))")
    ]
  }
}
