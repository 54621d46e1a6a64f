package import HelixModel
internal import HelixSOPS

/// Detects content that must not be committed, for use in a git hook or CI.
package enum RepositoryCheck {
  /// Returns the findings of a repository scan, in file order.
  ///
  /// - Parameters:
  ///   - scan: The scan results.
  ///   - ignored: The contents of `.gitleaksignore`, which lists false positives as `PATH:age-secret-key:LINE` (also
  ///     read by gitleaks) or `PATH:sops:LINE`.
  /// - Returns: The findings that are not ignored.
  package static func findings(_ scan: RepositoryScan, ignored: String = "") -> [Diagnostic] {
    let ignored = Set(ignored.split(whereSeparator: \.isNewline))
    return scan.files.flatMap { file in
      let rule = if case .identities = file.content { "age-secret-key" } else { "sops" }
      return findings(file).filter { finding in
        !ignored.contains("\(file.path):\(rule):\(finding.location?.line ?? 1)")
      }
    }
  }

  static func findings(_ file: RepositoryScan.File) -> [Diagnostic] {
    switch file.content {
    case .identities(let lines): lines.map { exposedIdentityError(file.path, $0) }
    case .secret: [exposedSecretError(file.path)]
    case .template(let places): places.map { templateValueError(file.path, $0) }
    case .secretManifest(let place): [plaintextManifestError(file, place)]
    case .fingerprintKey: [exposedFingerprintKeyError(file.path)]
    case .clusterFile(let type): [exposedClusterFileError(file.path, type)]
    case .broken(let problem): problem.diagnostics
    case .plain(let places):
      places.first.map { [unencryptedFileError(file, $0, places.count)] } ?? []
    case .encrypted(let document): findings(file, document)
    case .nothingEncrypted(_, let document?) where !document.unencryptedValues.isEmpty:
      findings(file, document)
    case .nothingEncrypted(let place, let document): [nothingEncryptedError(file, place, document)]
    }
  }

  /// Returns a warning for each file that is meant to be encrypted, but has no encrypted value.
  ///
  /// The warnings have no location, because a source excerpt would show the secret.
  package static func nothingEncryptedWarnings(_ scan: RepositoryScan) -> [Diagnostic] {
    scan.files.compactMap { (file: RepositoryScan.File) -> Diagnostic? in
      guard case .nothingEncrypted(let place, let document) = file.content else { return nil }
      var warning: Diagnostic = nothingEncryptedError(file, place, document)
      warning.severity = .warning
      warning.place = nil
      return warning
    }
  }

  private static func nothingEncryptedError(
    _ file: RepositoryScan.File, _ place: ValueLocation, _ document: EncryptedDocument?
  ) -> Diagnostic {
    var options: [String] = []
    if let format = document?.format, format != SOPSFormat(path: file.path) {
      options = ["--input-type", format.rawValue]
    }
    let decrypt: [FixCommand] = document == nil ? [] : [.decrypt(file.path, options: options)]
    let remedy: Remedy =
      "rotate its secrets if it was pushed; give it a rule in .sops.yaml that selects its values,"
      + " such as one without encrypted_regex, then run:"
      + " \(.all(decrypt + [.encrypt(file.path, options: options)]))"
    return Diagnostic(
      "no value in \(file.path) is encrypted",
      reason: (document == nil ? "" : "although the file has SOPS metadata, ")
        + "anyone with a clone can read \(place.steps.sopsPath)",
      remedy: file.isStaged ? encryptRemedy(file) : remedy, at: place.location)
  }

  private static func findings(
    _ file: RepositoryScan.File, _ document: EncryptedDocument
  ) -> [Diagnostic] {
    var findings = document.unencryptedValues.map(plaintextValueError)
    guard let rule = file.decision?.rule else { return findings }
    let change = document.keyChange(to: rule.keyGroups, threshold: rule.shamirThreshold)
    if !change.isEmpty { findings.append(recipientMismatchDiagnostic(file.path, change, rule)) }
    if document.format != .binary, document.metadata.rule != rule.selectionRule {
      findings.append(selectionMismatchDiagnostic(file.path, rule))
    }
    return findings
  }

  private static func exposedIdentityError(_ path: String, _ line: Int) -> Diagnostic {
    Diagnostic(
      "git would commit this age identity",
      reason: "anyone with a clone could decrypt everything that is encrypted for it",
      remedy: "if it was ever pushed, generate a new identity and rotate the secrets; add the"
        + " file to .gitignore, and untrack it:"
        + " \(.shell("git rm --cached \(shellQuoted(path))"))",
      at: SourceLocation(file: path, line: line, column: 1))
  }

  private static func exposedSecretError(_ path: String) -> Diagnostic {
    Diagnostic(
      "git would commit this plaintext secret", reason: "every clone would contain its value",
      remedy: "\(untrackCommand(path)); if it was ever pushed, rotate the secret",
      at: SourceLocation(file: path))
  }

  private static func exposedClusterFileError(_ path: String, _ type: ClusterFile) -> Diagnostic {
    Diagnostic(
      "git would commit this \(type.rawValue)", reason: type.exposure,
      remedy: "\(untrackCommand(path))"
        + (type == .savedPlan
          ? "" : "; if it was ever pushed, see docs/guides/rotate-credentials.md"),
      at: SourceLocation(file: path))
  }

  private static func exposedFingerprintKeyError(_ path: String) -> Diagnostic {
    Diagnostic(
      "git would commit this fingerprint key",
      reason: "with the key and a saved plan, anyone can brute-force secret values offline",
      remedy:
        "\(untrackCommand(path)); if it was ever pushed, delete it, which invalidates saved plans",
      at: SourceLocation(file: path))
  }

  /// Returns a command that adds a path to `.gitignore`, whose last line may lack its line break.
  static func ignoreCommand(_ path: String) -> String {
    "printf '\\n%s\\n' \(shellQuoted(path)) >> .gitignore"
  }

  /// Returns shell commands that ignore and untrack a file without deleting it.
  ///
  /// The commands also succeed if the file is already untracked.
  private static func untrackCommand(_ path: String) -> String {
    let word = shellQuoted(path)
    return "(\(ignoreCommand(path)); git rm --cached --force --ignore-unmatch \(word))"
  }

  private static func unencryptedFileError(
    _ file: RepositoryScan.File, _ place: ValueLocation, _ count: Int
  ) -> Diagnostic {
    let others = count > 1 ? " and \(count - 1) more" : ""
    return Diagnostic(
      "this file is not encrypted, but its SOPS creation rule requires encryption",
      reason: SOPSFormat(path: file.path) == .binary && !file.path.contains(".env.")
        ? "the rule encrypts the whole file" : "the rule encrypts \(place.steps.sopsPath)\(others)",
      remedy: encryptRemedy(file), at: place.location)
  }

  private static func templateValueError(_ path: String, _ place: ValueLocation) -> Diagnostic {
    Diagnostic(
      "this sample or template has a value that may be a secret",
      reason:
        "its name or its SOPS creation rule requires encryption, and the value is no placeholder",
      remedy:
        "replace the value with a placeholder such as ${NAME}; if it is no secret, add the line"
        + " \(path):sops:\(place.location.line) to .gitleaksignore", at: place.location)
  }

  private static func plaintextManifestError(_ file: RepositoryScan.File, _ place: ValueLocation)
    -> Diagnostic
  {
    Diagnostic(
      "git would commit this plaintext Secret", reason: "every clone would contain its values",
      remedy: encryptRemedy(file), at: place.location)
  }

  private static func encryptRemedy(_ file: RepositoryScan.File) -> Remedy {
    let path = shellQuoted(file.path)
    return file.isStaged
      ? "the staged version is plaintext; once the file is encrypted, stage it again:"
        + " \(.shell("git add \(path)"))"
      : "\(.encrypt(file.path))"
  }

  private static func plaintextValueError(_ place: ValueLocation) -> Diagnostic {
    Diagnostic(
      "\(place.steps.sopsPath) is a plaintext value in an encrypted file",
      reason: "the value was added without SOPS, so the file can no longer be decrypted",
      remedy: "rotate the secret if it was pushed; undo the manual edit, then add the value"
        + " with: \(.edit(place.location.file))",
      at: place.location)
  }

  private static func recipientMismatchDiagnostic(
    _ path: String, _ change: KeyChange, _ rule: CreationRule
  ) -> Diagnostic {
    let missing = change.added.map { "is not encrypted for \($0.name)" }
    let surplus = change.removed.map { "is still encrypted for \($0.name)" }
    let grouped = change.isRegrouped ? ["has different key groups"] : []
    return Diagnostic(
      "the file's recipients do not match its SOPS creation rule",
      reason: "the file " + (missing + surplus + grouped).joined(separator: ", ")
        + " (rule \(rule.number), \(rule.location))",
      remedy: "\(.updateKeys(of: [path]))",
      at: SourceLocation(file: path, line: 1, column: 1))
  }

  private static func selectionMismatchDiagnostic(_ path: String, _ rule: CreationRule)
    -> Diagnostic
  {
    Diagnostic(
      "the file and its SOPS creation rule select different values to encrypt",
      reason: "rule \(rule.number) changed after the file was encrypted, and a file keeps its"
        + " original settings",
      remedy: "\(.all([.decrypt(path), .encrypt(path)]))",
      at: SourceLocation(file: path, line: 1, column: 1))
  }
}
