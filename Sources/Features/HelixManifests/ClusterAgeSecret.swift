import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The Secret with Flux's age identities, which are written only if they pass the decryption check.
///
/// If `secrets.identity` is set, the Secret contains the identities of that file. Otherwise each operator may have
/// different identities, and `Policy` determines whether they replace the installed ones.
struct ClusterAgeSecret: Resource {
  enum Policy {
    /// Removes no identity, and adds the operator's only if the Secret decrypts no file.
    case keep
    /// Replaces the identities with the operator's.
    case replace
  }

  static let entry = "age.agekey"
  private let secret: ClusterSecret
  private let policy: Policy

  init(api: ClusterAPI, manifest: SecretManifest, policy: Policy) {
    secret = ClusterSecret(api: api, manifest: manifest, holdsIdentities: true)
    self.policy = policy
  }

  var address: ResourceAddress { secret.address }
  var location: SourceLocation? { secret.location }
  var dependencies: [Dependency] { secret.dependencies }
  var requiredFacts: [FactQuery] { secret.requiredFacts }
  var needsIdentityCheck: Bool { true }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let availability = try secret.api.availability(&facts)
    var live: LiveSecret?
    if case .available(let host) = availability { live = try facts.read(secret.fact, on: host) }
    // Not read as a fact, so that a saved plan that keeps the Secret does not depend on the operator.
    guard let check = facts.observation.identities, let personal = check.personal else {
      let own = try facts.identityCheck().fingerprints
      return try write(secret, losing: live?.identities.subtracting(own).count ?? 0, &facts)
    }
    if case .unavailable(let diagnostic) = availability { return .deferred(diagnostic) }
    let keys = InstalledAgeKeys(live, of: secret, check: check, personal: personal)
    let warning = Self.combined(keys.warnings)
    var writer = secret
    if policy == .keep {
      if keys.mayDecryptFiles {
        return .unchanged(reason: "only secrets bootstrap changes its keys", warning: warning)
      }
      if live?.identitiesByEntry[Self.entry] != nil { writer.existing = .append }
      // A stopped cluster may have a Secret that the plan cannot see.
      if case .starting = availability { writer.existing = .keep }
    }
    let removed = writer.existing == .replace ? keys.replaced : []
    switch try write(writer, losing: removed.count { keys.mayBeNeeded($0) }, &facts) {
    case .change(var change):
      if live != nil { change.fields += keys.fields(removing: removed) }
      change.warnings.append(projectKeyAdvice(personal))
      change.warnings += keys.unrelatedWarnings(except: removed)
      return .change(change)
    case .unchanged(let reason, _): return .unchanged(reason: reason, warning: warning)
    case let other: return other
    }
  }

  /// Compares with this machine's identities, and refuses those that would leave Flux unable to decrypt a file.
  private func write(
    _ secret: ClusterSecret, losing lost: Int, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    let check = try facts.identityCheck()
    if let problem = Self.combined(check.problems) { return .refused(problem) }
    let outcome = try secret.compare(&facts)
    if case .unchanged = outcome { return outcome }
    guard lost > 0, let file = check.closedFiles.first else { return outcome }
    let files = check.closedFiles.count > 1 ? " and \(check.closedFiles.count - 1) more" : ""
    return .refused(
      Diagnostic(
        "the cluster would lose an age identity that may still be needed",
        reason: "your key file lacks \(lost) of the identities in the Secret, and your identities"
          + " cannot decrypt \(file)\(files)",
        remedy:
          "append the old identity to your key file, or first re-encrypt the files for the new one:"
          + " helix-infra secrets updatekeys "
          + check.closedFiles.map(shellQuoted).joined(separator: " "), at: .resource(address)))
  }

  private func projectKeyAdvice(_ personal: IdentityCheck.Personal) -> Diagnostic {
    Diagnostic(
      "the cluster gets a private key from \(personal.source ?? "this machine"); a project key is safer",
      reason: "anyone who can read the Secret can decrypt everything that is encrypted for this"
        + " key, also in other projects",
      remedy: "generate a key with helix-infra secrets keygen -o .age.key, add its public key to"
        + " .sops.yaml, and set secrets.identity in cluster.yaml",
      at: .resource(address), severity: .warning)
  }

  private static func combined(_ diagnostics: [Diagnostic]) -> Diagnostic? {
    guard var first = diagnostics.first else { return nil }
    let others = diagnostics.dropFirst().map(\.summary)
    if !others.isEmpty {
      let reasons = [first.reason].compactMap { $0 } + ["also: " + others.joined(separator: "; ")]
      first.reason = reasons.joined(separator: "; ")
    }
    return first
  }
}
