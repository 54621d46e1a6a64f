import HelixModel
import HelixPlan
import HelixSpec

/// The age identities in a cluster's Secret, compared with the project's recipients and the operator's identities.
///
/// Private keys never leave the host. Each public key is taken from a matching identity on this machine, or else from
/// the identity's comment in the Secret.
struct InstalledAgeKeys {
  struct Key: Equatable {
    let entry: String
    let fingerprint: String
    /// The public key; nil if it is unknown.
    let recipient: String?
  }

  private let keys: [Key]
  /// The Secret entries that helix-infra replaces or removes when it writes the Secret.
  private let managedEntries: Set<String>
  private let secret: ClusterSecret
  private let check: IdentityCheck
  private let filesByRecipient: [String: [String]]

  init(
    _ live: LiveSecret?, of secret: ClusterSecret, check: IdentityCheck,
    personal: IdentityCheck.PerOperatorIdentities
  ) {
    let recipients = personal.recipients.merging(live?.recipients ?? [:]) { local, _ in local }
    let entries = (live?.identitiesByEntry ?? [:]).sorted { $0.key < $1.key }
    keys = entries.flatMap { entry in
      entry.value.map { Key(entry: entry.key, fingerprint: $0, recipient: recipients[$0]) }
    }
    managedEntries = (live?.ownedDataKeys ?? []).union([ClusterAgeSecret.dataKey])
    self.secret = secret
    self.check = check
    filesByRecipient = personal.files
  }

  private var name: String { "Secret \(secret.manifest.namespace)/\(secret.manifest.name)" }
  private var recipients: [String] { keys.compactMap(\.recipient) }
  private var hasUnknownKey: Bool { keys.contains { $0.recipient == nil } }

  private func decryptablePaths(for recipients: [String]) -> Set<String> {
    Set(recipients.flatMap { filesByRecipient[$0] ?? [] })
  }

  /// Whether the Secret can decrypt at least one project file, or contains an unknown key.
  ///
  /// One file is enough, because a cluster's key often decrypts only the files that Flux reads.
  var mayDecryptFiles: Bool { hasUnknownKey || !decryptablePaths(for: recipients).isEmpty }

  /// The installed keys that would be removed by installing the operator's identities.
  var replacedKeys: [Key] {
    keys.filter {
      managedEntries.contains($0.entry) && !check.fingerprints.contains($0.fingerprint)
    }
  }

  /// Returns whether a key may be needed for a file that the operator cannot decrypt.
  func mayBeNeeded(_ key: Key) -> Bool {
    key.recipient.map { !decryptablePaths(for: [$0]).isDisjoint(with: check.closedFiles) } ?? true
  }

  func fields(removing removed: [Key]) -> [FieldChange] {
    let added = check.recipients.filter { !recipients.contains($0) }
    return added.map { FieldChange("added key", after: $0) }
      + removed.map { FieldChange("removed key", before: $0.recipient ?? "‹unknown public key›") }
  }

  /// The warnings to report if the Secret is left unchanged.
  var warnings: [Diagnostic] {
    unrelatedKeyWarnings(except: []) + [decryptionCoverageWarning].compactMap(\.self)
  }

  func unrelatedKeyWarnings(except removed: [Key]) -> [Diagnostic] {
    let unrelated = keys.filter { key in
      !removed.contains(key) && key.recipient.map { filesByRecipient[$0] == nil } == true
    }
    return unrelated.map(\.entry).uniqued().map { entry in
      let names = unrelated.filter { $0.entry == entry }.compactMap(\.recipient)
      let removal: Remedy =
        managedEntries.contains(entry)
        ? "remove them: \(.secretsBootstrap)"
        : "remove them from the entry \(entry), which helix-infra does not manage"
      return warning(
        "\(name) has private keys that are unrelated to this project: \(names.joined(separator: ", "))",
        reason: "no creation rule or encrypted file names them, and anyone who can read the Secret"
          + " or a backup of the cluster can use them",
        remedy: "unless Flux needs them for another repository, \(removal)")
    }
  }

  private var decryptionCoverageWarning: Diagnostic? {
    if hasUnknownKey {
      return warning(
        "\(name) has a private key that may be unrelated to this project",
        reason: "the key is not on this machine, and has no \"# public key:\" comment, so it is"
          + " unknown whether Flux can decrypt the files",
        remedy: "run this on the machine that has the key: \(.secretsBootstrap)")
    }
    let undecryptable = decryptablePaths(for: check.recipients).subtracting(
      decryptablePaths(for: recipients)
    ).sorted()
    guard let first = undecryptable.first else { return nil }
    return warning(
      "\(name) cannot decrypt \(first)"
        + (undecryptable.count > 1 ? " and \(undecryptable.count - 1) more" : ""),
      reason: "its keys are not among the recipients, and apply does not change them",
      remedy: "if Flux reads these files, encrypt them for the Secret's key too, or install"
        + " your keys: \(.secretsBootstrap)")
  }

  private func warning(_ summary: String, reason: String, remedy: Remedy) -> Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: .resource(secret.address), severity: .warning)
  }
}
