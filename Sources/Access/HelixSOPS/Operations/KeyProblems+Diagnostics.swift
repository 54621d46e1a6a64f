import HelixAge
import HelixModel

extension MetadataProblem {
  func diagnostic(in file: String) -> Diagnostic {
    let place = SourceLocation.start(of: file)
    return switch self {
    case .notFields:
      Diagnostic("the sops block must be a mapping", at: place)
    case .field(let name):
      Diagnostic(
        "\(name) in the sops block is missing or invalid",
        remedy: "restore the sops block from git or a backup", at: place)
    case .severalRules(let names):
      Diagnostic(
        "the sops block has more than one encryption rule: \(names.joined(separator: ", "))",
        reason: "only one rule can select the values to encrypt",
        remedy: "restore the sops block from git or a backup", at: place)
    case .noKeys:
      Diagnostic(
        "the sops block has no keys to decrypt the file",
        remedy: "restore the sops block from git or a backup", at: place)
    }
  }
}

extension DataKeyProblem {
  /// Whether the file has age recipients but no local identity matches any of them.
  package var lacksAgeIdentity: Bool {
    let ageAttempts = attempts.joined().filter { $0.key.kind == "age" }
    return !ageAttempts.isEmpty && ageAttempts.allSatisfy { $0.outcome == .noIdentity }
  }

  func diagnostic(in file: String) -> Diagnostic {
    let lines = attempts.enumerated().flatMap { number, group in
      group.map { attempt in
        let prefix = attempts.count > 1 ? "group \(number + 1), " : ""
        return "\(prefix)\(attempt.key.kind) \(attempt.key.shortName): \(attempt.outcome.message)"
      }
    }
    let summary =
      attempts.count > 1
      ? "cannot decrypt \(file): \(decryptedGroupCount) of the \(requiredGroupCount) required key groups can be decrypted"
      : "cannot decrypt \(file) with any available key"
    return Diagnostic(
      summary, reason: lines.joined(separator: "; "),
      remedy: "provide the identity of one of these recipients, for example with SOPS_AGE_KEY_FILE",
      at: .start(of: file))
  }
}

extension MasterKey {
  /// The key's name, abbreviated if it is longer than 100 characters.
  var shortName: String {
    name.count > 100 ? "\(name.prefix(24))…\(name.suffix(8))" : name
  }
}

extension MasterKeyAttempt.Outcome {
  var message: String {
    switch self {
    case .opened: "decrypted"
    case .notNeeded: "not tried"
    case .noIdentity: "no matching identity"
    case .age(let problem): problem.reason
    case .noProgram: "gpg is not available"
    case .pgp(let problem): problem.message
    case .remote: "cloud KMS and Vault are not supported"
    case .empty: "the file has no encrypted data key for this recipient"
    case .noDataKey: "the decrypted value is not a valid data key"
    }
  }
}

extension PGPProblem {
  var message: String {
    switch self {
    case .cannotStart(let program): "cannot start \(program)"
    case .failed(let status, let lines):
      "gpg exited with status \(status)"
        + (lines.isEmpty ? "" : ": " + lines.joined(separator: " / "))
    case .notFingerprint: "a fingerprint must have at least 16 hexadecimal digits"
    case .tooLong: "the PGP message is too long to be a data key"
    }
  }
}

extension WrapProblem {
  func diagnostic(in file: String) -> Diagnostic {
    let place = SourceLocation.start(of: file)
    func wrapFailure(_ key: MasterKey, _ reason: String, _ remedy: Remedy) -> Diagnostic {
      Diagnostic(
        "cannot encrypt the data key for \(key.kind) \(key.shortName)", reason: reason,
        remedy: remedy, at: place)
    }
    return switch self {
    case .age(let key, let problem):
      wrapFailure(key, problem.reason, "correct or remove the recipient")
    case .pgp(let key, let problem):
      wrapFailure(key, problem.message, "import the public key with gpg --import")
    case .noProgram(let key): wrapFailure(key, "gpg is not available", "install gpg")
    case .remote(let key):
      wrapFailure(
        key, "cloud KMS and Vault keys are not supported",
        "use sops instead, or remove the key from the rule and from the file")
    case .noKeys:
      Diagnostic(
        "there is no recipient to encrypt the file for",
        reason: "a file, and each of its key groups, needs at least one key",
        remedy: "specify a recipient with --age or in .sops.yaml", at: place)
    case .threshold(let threshold, let groups):
      Diagnostic(
        "invalid shamir_threshold \(threshold) for \(groups) key groups",
        remedy: "set shamir_threshold to at least 2 and at most the number of groups", at: place)
    }
  }
}
