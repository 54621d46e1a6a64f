package import HelixModel
package import HelixSOPS
private import Synchronization

/// Reads values from SOPS-encrypted files, decrypting each file once.
package final class SOPSSecrets: Sendable {
  /// The file, document and path of a value.
  struct SecretLocation: Hashable, Sendable {
    var file: String
    var document: Int
    var steps: [PathStep]
  }

  private typealias Values = [SecretLocation: SecretValue]

  private let decryptor: SOPSFileDecryptor
  private let files = Mutex<[String: Result<Values, Diagnostic>]>([:])

  package init(_ decryptor: SOPSFileDecryptor) {
    self.decryptor = decryptor
  }

  /// - Throws: a `Diagnostic` if the file cannot be decrypted or has no such value.
  func value(at place: SecretLocation) throws(Diagnostic) -> SecretValue {
    if let value = try valueIfPresent(at: place) { return value }
    throw Diagnostic(
      "\(place.file) has no value at \(place.steps.sopsPath)",
      remedy: "check the file's contents: \(.view(place.file))")
  }

  /// - Throws: a `Diagnostic` if the file cannot be decrypted. In that case, it is unknown whether the value exists.
  func valueIfPresent(at place: SecretLocation) throws(Diagnostic) -> SecretValue? {
    let values = try files.withLock { (files) throws(Diagnostic) in
      if let known = files[place.file] { return try known.get() }
      let opened: Result<Values, Diagnostic>
      do throws(Diagnostic) {
        opened = .success(try allValues(in: place.file))
      } catch {
        opened = .failure(error)
      }
      files[place.file] = opened
      return try opened.get()
    }
    return values[place]
  }

  /// Returns the top-level keys of the first document; empty if the file cannot be decrypted.
  func topLevelKeys(of file: String) -> [String] {
    // This lookup decrypts and caches the file.
    _ = try? valueIfPresent(at: SecretLocation(file: file, document: 0, steps: []))
    guard case .success(let values)? = files.withLock({ $0[file] }) else { return [] }
    let keys = values.keys.filter { $0.document == 0 }.compactMap { place -> String? in
      if case .key(let key)? = place.steps.first { key } else { nil }
    }
    return Set(keys).sorted()
  }

  private func allValues(in file: String) throws(Diagnostic) -> Values {
    let document = try decryptor.open(file)
    var values: Values = [:]
    for (place, value) in document.values {
      guard let bytes = value.plaintextBytes else { continue }
      values[SecretLocation(file: file, document: place.document, steps: place.steps)] =
        SecretValue(bytes)
    }
    return values
  }
}

extension SOPSSecrets.SecretLocation {
  /// Parses a name created by `SecretName(place:_:)`.
  init?(_ name: SecretName) {
    guard let mark = name.rawValue.firstRange(of: "[\""),
      mark.lowerBound > name.rawValue.startIndex,
      let steps = [PathStep](sopsPath: String(name.rawValue[mark.lowerBound...]))
    else { return nil }
    var file = name.rawValue[..<mark.lowerBound]
    var document = 0
    if let hash = file.lastIndex(of: "#"), let number = Int(file[file.index(after: hash)...]),
      number > 0
    {
      document = number - 1
      file = file[..<hash]
    }
    self.init(file: String(file), document: document, steps: steps)
  }
}

/// Decrypts SOPS files with this machine's keys.
package struct SOPSFileDecryptor: Sendable {
  package let keyring: Keyring
  /// The identity sources that were searched.
  ///
  /// They are listed in the error if a file cannot be decrypted.
  private let findings: [IdentityFinding]

  package init(keyring: Keyring, findings: [IdentityFinding]) {
    self.keyring = keyring
    self.findings = findings
  }

  /// - Throws: a `Diagnostic` if the file cannot be read or decrypted.
  package func open(_ path: String) throws(Diagnostic) -> SOPSDocument {
    let file = try AtomicFile(reading: path)
    do throws(SOPSProblem) {
      return try open(file)
    } catch {
      throw diagnostics(for: error).first ?? Diagnostic("cannot decrypt \(path)")
    }
  }

  /// - Throws: a `SOPSProblem`.
  package func open(
    _ file: AtomicFile, format: SOPSFormat? = nil
  ) throws(SOPSProblem) -> SOPSDocument {
    let encrypted = try EncryptedDocument(
      file.bytes, format: format ?? SOPSFormat(path: file.path), file: file.path)
    return try SOPSDocument.open(encrypted, with: keyring)
  }

  /// Returns the diagnostics for a problem.
  ///
  /// If no key matched, the first diagnostic also lists the identity sources that were searched.
  package func diagnostics(for problem: SOPSProblem) -> [Diagnostic] {
    var diagnostics = problem.diagnostics
    guard case .noDataKey(let keys, _) = problem, !diagnostics.isEmpty else { return diagnostics }
    let sources = findings.map { finding in
      finding.problem.map { "\(finding.source): \($0.summary)" }
        ?? "\(finding.source): \(finding.recipients.joined(separator: ", "))"
    }
    let prefix = sources.isEmpty ? "no identity was found on this machine" : "identities checked: "
    diagnostics[0].reason = [diagnostics[0].reason, prefix + sources.joined(separator: "; ")]
      .compactMap { $0 }.joined(separator: "; ")
    if keys.lacksAgeIdentity { diagnostics[0].remedy = AccessAdvice.remedy(findings) }
    return diagnostics
  }
}

extension SOPSValue {
  /// The value as text, for use as a secret; nil for null and comments.
  fileprivate var plaintextBytes: [UInt8]? {
    switch self {
    case .boolean(let flag): Array((flag ? "true" : "false").utf8)
    case .text, .integer, .number, .time: canonicalBytes
    case .null, .comment: nil
    }
  }
}
