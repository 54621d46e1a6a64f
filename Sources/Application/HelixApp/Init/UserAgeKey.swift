import FoundationEssentials
import HelixAge
import HelixModel
import HelixSecrets
import HelixSpec
import HelixSystem

/// The user's age key, used to encrypt the secrets of a new project.
package struct UserAgeKey {
  package let recipient: String
  /// The file or environment variable that has the private key.
  package let source: String
  /// Whether the key was just generated, and so has no backup.
  package let isNew: Bool

  /// The path of the key file, unless the key is in the environment or comes from a command.
  var file: String? {
    guard source.hasPrefix("SOPS_AGE_KEY") else { return source }
    return source.hasPrefix("SOPS_AGE_KEY_FILE")
      ? ProcessInfo.processInfo.environment["SOPS_AGE_KEY_FILE"] : nil
  }

  /// Returns the first age key that sops would find, or generates a key in the default sops key file.
  ///
  /// SSH keys are skipped: replacing a login key must not make the secrets unreadable.
  static func findOrCreate() throws -> UserAgeKey {
    let context = SecretsContext(SecretsSpec())
    for finding in context.identityFindings {
      guard let recipient = finding.recipients.first(where: { $0.hasPrefix("age1") }) else {
        continue
      }
      return UserAgeKey(recipient: recipient, source: finding.source, isNew: false)
    }
    let path = context.sources.defaultKeyFile
    let unusable = context.identityFindings.first {
      $0.source == path || $0.source.hasPrefix("SOPS_AGE_KEY")
    }
    if let unusable {
      throw Diagnostic(
        "\(unusable.source) provides no age key", reason: unusable.problem?.summary,
        remedy:
          "correct it, or generate a key in a new file and set SOPS_AGE_KEY_FILE to that file;"
          + " see: \(.help("secrets keygen"))")
    }
    return try create(at: path)
  }

  private static func create(at path: String) throws -> UserAgeKey {
    var random = SystemRandomNumberGenerator()
    let pair = try AgeKeyPair(.x25519, using: &random)
    do {
      try OwnerOnlyFile.write(
        pair.keyFile(created: Date().ISO8601Format()).reveal(), to: path, existing: .refuse)
    } catch {
      throw Diagnostic(
        "cannot create \(path) for a new age key", reason: error.reason,
        remedy: "set XDG_CONFIG_HOME to a writable directory, or SOPS_AGE_KEY_FILE to a key file")
    }
    return UserAgeKey(recipient: pair.recipient, source: path, isNew: true)
  }
}
