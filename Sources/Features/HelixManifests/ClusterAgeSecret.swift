import HelixCluster
import HelixModel
package import HelixPlan
import HelixSpec

/// The Secret that contains Flux's age identities.
///
/// The identities come only from the file in `secrets.identity`, and are written only if they pass the decryption
/// check. A personal key would also decrypt the operator's other projects.
struct ClusterAgeSecret: Resource {
  /// What to do with an existing Secret on a machine without the project's key.
  enum Policy { case keep, refuse }

  static let dataKey = "age.agekey"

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

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    let hasNewKeyType = facts.observation.identities?.hasPostQuantumKey == true
    return secret.followUpFacts(&facts)
      + (hasNewKeyType ? secret.api.queries([KustomizeController.fact.request], &facts) : [])
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let availability = try secret.api.availability(&facts)
    var live: LiveSecret?
    if case .available(let host) = availability { live = try facts.read(secret.fact, on: host) }
    // Read this machine's identities without recording a dependency on them. A saved plan that leaves the Secret
    // unchanged then stays valid for operators with other identities.
    guard let missing = facts.observation.identities?.missingKey else {
      let own = try facts.identityCheck().fingerprints
      return try planWrite(losing: live?.identities.subtracting(own).count ?? 0, &facts)
    }
    guard policy == .keep else { return .refused(missing) }
    if case .unavailable(let diagnostic) = availability { return .deferred(diagnostic) }
    return live == nil
      ? .deferred(missing) : .unchanged(reason: "only the key in secrets.identity replaces it")
  }

  /// Compares the Secret with this machine's identities.
  ///
  /// The change is refused if it would leave Flux unable to decrypt a file.
  private func planWrite(
    losing lost: Int, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    let check = try facts.identityCheck()
    if let problem = Self.combinedDiagnostic(check.problems) { return .refused(problem) }
    let outcome = try secret.compare(&facts)
    if case .unchanged = outcome { return outcome }
    if check.hasPostQuantumKey, case .change(let change) = outcome,
      change.fields.contains(where: { $0.name == Self.dataKey }),
      case .available(let host) = try secret.api.availability(&facts),
      let controller = try facts.read(KustomizeController.fact, on: host).first(where: \.isTooOld)
    {
      return .refused(controller.postQuantumError(at: address))
    }
    guard lost > 0, let file = check.closedFiles.first else { return outcome }
    let files = check.closedFiles.count > 1 ? " and \(check.closedFiles.count - 1) more" : ""
    return .refused(
      Diagnostic(
        "the cluster would lose an age identity that may still be needed",
        reason: "your key file lacks \(lost) of the identities in the Secret, and your identities"
          + " cannot decrypt \(file)\(files)",
        remedy:
          "append the old identity to your key file, or first re-encrypt the files for the new one:"
          + " \(.updateKeys(of: check.closedFiles))", at: .resource(address)))
  }

  private static func combinedDiagnostic(_ diagnostics: [Diagnostic]) -> Diagnostic? {
    guard var first = diagnostics.first else { return nil }
    let others = diagnostics.dropFirst().map(\.summary)
    if !others.isEmpty {
      let reasons = [first.reason].compactMap { $0 } + ["also: " + others.joined(separator: "; ")]
      first.reason = reasons.joined(separator: "; ")
    }
    return first
  }
}

extension DesiredState {
  /// Whether the local age identities must be verified before the comparison.
  package var needsIdentityCheck: Bool { resources.contains { $0 is ClusterAgeSecret } }
}
