internal import FoundationEssentials
internal import Glibc
internal import HelixAge
import HelixModel
package import HelixSOPS
internal import HelixSystem

/// The results of a scan of a repository, by file.
package struct RepositoryScan: Sendable {
  /// A file that contains secrets or keys.
  package struct File: Sendable {
    package var path: String
    /// The result of matching the creation rules; nil without a config.
    package var decision: RuleDecision?
    package var content: Content
    /// Whether the scanned content came from the git index instead of the file on disk.
    package var isStaged: Bool = false
  }

  /// The classification of a file.
  package enum Content: Sendable {
    case encrypted(EncryptedDocument)
    /// A file that may contain secrets but cannot be read or parsed.
    case broken(SOPSProblem)
    /// A file containing plaintext values that should be encrypted under its creation rule.
    case plain([ValueLocation])
    /// A sample or a template with values that are not placeholders; encrypting the file would make it useless.
    case template([ValueLocation])
    /// A file that is meant to be encrypted, but has no encrypted value.
    ///
    /// The location is that of its first value. The document is nil if the file has no SOPS metadata.
    case nothingEncrypted(ValueLocation, EncryptedDocument?)
    /// A file with age identities on the given lines.
    case identities(lines: [Int])
    /// A plaintext file in the secrets directory.
    case secret
    /// A cluster manifest that contains a plaintext Secret and is not covered by a creation rule.
    case secretManifest(ValueLocation)
    case fingerprintKey
    case clusterFile(ClusterFile)
  }

  package let files: [File]
  /// The number of files scanned.
  package let count: Int

  /// Scans files in parallel.
  ///
  /// - Parameters:
  ///   - paths: The files to scan, as they should appear in messages.
  ///   - config: The creation rules.
  ///   - folder: The working directory.
  ///   - isRepository: Whether git would commit the files, in which case keys and cluster files are reported.
  ///   - unencrypted: The files to report if git would commit them.
  ///   - secretFiles: The paths in `secrets.files`.
  package init(
    of paths: [String], config: SOPSConfig?, workingFolder folder: String, isRepository: Bool,
    unencrypted: UnencryptedFiles? = nil, secretFiles: [String] = []
  ) {
    count = paths.count
    let scanner = FileScanner(
      config: config, workingFolder: folder, isRepository: isRepository,
      unencrypted: isRepository ? unencrypted : nil,
      secretFiles: Set(secretFiles.map(FileScanner.resolvedPath)))
    let scanned: [File?] = paths.mapInParallel { scanner.file(at: $0) }
    let staged = isRepository ? GitWorkingTree().stagedContents() : []
    files =
      scanned.compactMap(\.self)
      + staged.compactMap { scanner.file(at: $0.bytes, of: $0.path, isStaged: true) }
  }

  /// The encrypted files.
  package var encryptedFiles: [(file: File, document: EncryptedDocument)] {
    files.compactMap { file in
      if case .encrypted(let document) = file.content { (file, document) } else { nil }
    }
  }
}

/// Classifies individual files.
private struct FileScanner: Sendable {
  let config: SOPSConfig?
  let workingFolder: String
  let isRepository: Bool
  let unencrypted: UnencryptedFiles?
  /// The resolved paths of `secrets.files`.
  let secretFiles: Set<String>

  /// The maximum size of a scanned file.
  ///
  /// Larger files are scanned in full only if a rule requires their encryption.
  private static let maxSize = 16 * 1024 * 1024
  /// The names of files assumed to contain no secrets, even if a rule matches their whole directory.
  private static let exemptNames: Set = [".gitignore", ".gitkeep", ".gitattributes", ".sops.yaml"]

  func file(at path: String) -> RepositoryScan.File? {
    do throws(Diagnostic) {
      guard let (bytes, isComplete) = try contents(of: path) else { return nil }
      return isComplete
        ? file(at: bytes, of: path)
        : clusterFile(bytes).map { RepositoryScan.File(path: path, decision: nil, content: $0) }
    } catch {
      return RepositoryScan.File(path: path, decision: nil, content: .broken(.text(error)))
    }
  }

  func file(at bytes: [UInt8], of path: String, isStaged: Bool = false) -> RepositoryScan.File? {
    let decision = decision(for: path)
    return classifyContent(of: bytes, path, decision?.rule).map {
      RepositoryScan.File(path: path, decision: decision, content: $0, isStaged: isStaged)
    }
  }

  private func decision(for path: String) -> RuleDecision? {
    config?.decision(for: path, workingFolder: workingFolder)
  }

  /// Reads a file, or returns nil if the file should be skipped.
  ///
  /// Missing files and non-regular files are skipped. Only the start of an oversized file is read, unless a rule covers it.
  private func contents(of path: String) throws(Diagnostic) -> (bytes: [UInt8], isComplete: Bool)? {
    var status = stat()
    guard try AtomicFile.exists(path), lstat(path, &status) == 0 else {
      guard !path.contains("\u{FFFD}") else {
        throw Diagnostic("the file name \"\(path)\" is not valid UTF-8", remedy: "rename the file")
      }
      return nil
    }
    if status.st_mode & S_IFMT == S_IFDIR, access(path, R_OK | X_OK) != 0 {
      throw AtomicFile.readError(path, code: errno)
    }
    guard status.st_mode & S_IFMT == S_IFREG else { return nil }
    if status.st_size <= Self.maxSize || requiresEncryption(path, by: decision(for: path)?.rule) {
      return (try AtomicFile(reading: path).bytes, true)
    }
    let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { throw AtomicFile.readError(path, code: errno) }
    defer { close(file) }
    return ((try? LocalFile.chunk(of: file, at: 0, limit: ClusterFile.headSize)) ?? [], false)
  }

  private func clusterFile(_ bytes: [UInt8]) -> RepositoryScan.Content? {
    isRepository ? ClusterFile(bytes).map { .clusterFile($0) } : nil
  }

  /// Whether the rule requires encrypting the file, based on its path.
  private func requiresEncryption(_ path: String, by rule: CreationRule?) -> Bool {
    guard let rule, rule.pathPattern != nil || path.contains(".sops.") else { return false }
    let name = path.baseName
    return !Self.exemptNames.contains(name) && !name.hasSuffix(".md") && !name.hasSuffix(".j2")
  }

  private func classifyContent(
    of bytes: [UInt8], _ path: String, _ rule: CreationRule?
  ) -> RepositoryScan.Content? {
    let identities = isRepository ? identityLineNumbers(in: bytes) : []
    guard identities.isEmpty else { return .identities(lines: identities) }
    if unencrypted?.isFingerprintKey(path) == true { return .fingerprintKey }
    if let content = clusterFile(bytes) { return content }
    if bytes.containsText("ENC[AES256_GCM,data:") {
      do throws(SOPSProblem) {
        let document = try EncryptedDocument(bytes, format: SOPSFormat(path: path), file: path)
        return nothingEncrypted(in: document.text, document) ?? .encrypted(document)
      } catch {
        guard case .notEncrypted = error else { return .broken(error) }
      }
      if let document = documentWithInputType(bytes, path) {
        if let content = nothingEncrypted(in: document.text, document) { return content }
        if document.unencryptedValues.isEmpty { return nil }
      }
    }
    let original: String? = isSecretFile(path) ? nil : Placeholders.original(ofSample: path)
    let format: SOPSFormat =
      isSOPSDotenv(bytes, path) ? .dotenv : SOPSFormat(path: original ?? path)
    let secret: RepositoryScan.Content? =
      unencrypted?.isSecret(path, bytes) == true ? .secret : secretManifest(bytes, path)
    let isDeclared: Bool =
      isDeclaredAsEncrypted(path, format) && !bytes.starts(with: "$ANSIBLE_VAULT;".utf8)
    let rule: CreationRule? =
      rule ?? (isDeclared ? original.flatMap { decision(for: $0)?.rule } : nil)
    let selection: SelectionRule? = requiresEncryption(path, by: rule) ? rule?.selectionRule : nil
    guard selection != nil || isDeclared else { return secret }
    do throws(Diagnostic) {
      var text = try parse(bytes, as: format, path)
      var isTemplate: Bool = original != nil
      if !isSecretFile(path) {
        text.emptyValues {
          if Placeholders.hasVariable($0) { isTemplate = true }
          return Placeholders.isVariable($0) || original != nil && Placeholders.isRequest($0)
        }
      }
      let places: [ValueLocation] =
        selection.map(text.valuesToEncrypt)
        ?? (original == nil ? [] : text.valuesIfNoneIsEncrypted(countingEveryValue: false))
      if !places.isEmpty { return isTemplate ? .template(places) : .plain(places) }
      if isDeclared, original == nil, let content = nothingEncrypted(in: text, nil) {
        return content
      }
      // A binary file has no key names for the rule to match, but the whole file may still be a plaintext secret.
      return format == .binary || selection == nil ? secret : nil
    } catch {
      // Unless the rule selects every value, skip files whose root is a list, such as playbooks. SOPS cannot encrypt
      // them.
      if selection?.encryptsMatches != false, !isSecretFile(path),
        error.kind is SOPSText.NonMappingRoot
      {
        return nil
      }
      if bytes.containsText("{{"), isInHelmTemplates(path) { return secret }
      // Report the parse error, because the file may contain values that should be encrypted.
      return .broken(.text(error))
    }
  }

  /// Parses a file without a known extension that sops wrote with `--input-type`, such as `group_vars/all`.
  private func documentWithInputType(_ bytes: [UInt8], _ path: String) -> EncryptedDocument? {
    guard SOPSFormat(path: path) == .binary else { return nil }
    let formats: [SOPSFormat] = [.json, .yaml, .dotenv, .ini]
    return formats.lazy.compactMap { try? EncryptedDocument(bytes, format: $0, file: path) }.first
  }

  /// Whether a file is a dotenv file with a name such as `.env.sops.prod`, and not a template for one.
  private func isSOPSDotenv(_ bytes: [UInt8], _ path: String) -> Bool {
    let name: String = path.baseName
    let templateEndings: [String] = [".j2", ".example", ".sample", ".template"]
    return SOPSFormat(path: path) == .binary && name.contains(".sops.") && name.contains(".env.")
      && !templateEndings.contains { name.hasSuffix($0) }
      && (try? SOPSText.parse(bytes, format: .dotenv, file: path)) != nil
  }

  /// Whether `secrets.files` or the file's name declares that it is encrypted, whatever the rules are.
  private func isDeclaredAsEncrypted(_ path: String, _ format: SOPSFormat) -> Bool {
    let name = path.baseName
    return isSecretFile(path)
      || name.contains(".sops.") && format != .binary && !Self.exemptNames.contains(name)
  }

  private func isSecretFile(_ path: String) -> Bool {
    !secretFiles.isEmpty && secretFiles.contains(Self.resolvedPath(path))
  }

  static func resolvedPath(_ path: String) -> String {
    URL(fileURLWithPath: path).resolvingSymlinksInPath().path
  }

  private func nothingEncrypted(in text: SOPSText, _ document: EncryptedDocument?)
    -> RepositoryScan.Content?
  {
    text.valuesIfNoneIsEncrypted(countingEveryValue: isSecretFile(text.file)).first.map {
      .nothingEncrypted($0, document)
    }
  }

  private func secretManifest(_ bytes: [UInt8], _ path: String) -> RepositoryScan.Content? {
    guard unencrypted?.isManifest(path) == true,
      ["data", "stringData"].contains(where: bytes.containsText)
    else { return nil }
    var text = try? SOPSText.parse(bytes, format: SOPSFormat(path: path), file: path)
    text?.emptyValues(where: Placeholders.isVariable)
    return text?.plaintextSecretValues.first.map { .secretManifest($0) }
  }

  /// Whether a file is under the templates/ directory of a Helm chart.
  ///
  /// Helm templates may be invalid YAML until they are rendered.
  private func isInHelmTemplates(_ path: String) -> Bool {
    let parts = path.split(separator: "/", omittingEmptySubsequences: false).dropLast()
    return parts.indices.contains { index in
      parts[index] == "templates"
        && access((parts[..<index].map(String.init) + ["Chart.yaml"]).joined(separator: "/"), F_OK)
          == 0
    }
  }

  /// Parses a file with its Jinja expressions removed, or parses the original text if that fails.
  ///
  /// Removing expressions can break valid YAML, such as a block scalar in a Prometheus rule. The values of
  /// `secrets.files` are not templates, so braces in them are part of the secret.
  private func parse(_ bytes: [UInt8], as format: SOPSFormat, _ path: String) throws(Diagnostic)
    -> SOPSText
  {
    if isSecretFile(path) { return try SOPSText.parse(bytes, format: format, file: path) }
    do throws(Diagnostic) {
      return try SOPSText.parse(removingTemplateExpressions(bytes), format: format, file: path)
    } catch {
      guard let text = try? SOPSText.parse(bytes, format: format, file: path) else { throw error }
      return text
    }
  }

  /// Removes Jinja expressions, which only refer to values and are not secrets themselves.
  private func removingTemplateExpressions(_ bytes: [UInt8]) -> [UInt8] {
    guard bytes.containsText("{{"), let text = String(validating: bytes, as: UTF8.self) else {
      return bytes
    }
    var result = ""
    var rest = text[...]
    while let start = rest.firstRange(of: "{{"),
      let end = rest[start.upperBound...].firstRange(of: "}}")
    {
      // Keep braces that span several lines, because they may be YAML flow mappings.
      let isExpression = !rest[start.upperBound..<end.lowerBound].unicodeScalars.contains("\n")
      result += rest[..<(isExpression ? start.lowerBound : start.upperBound)]
      rest = rest[(isExpression ? end.upperBound : start.upperBound)...]
    }
    return Array((result + rest).utf8)
  }

  private func identityLineNumbers(in bytes: [UInt8]) -> [Int] {
    guard bytes.containsText("AGE-SECRET-KEY-") else { return [] }
    let lines = String(decoding: bytes, as: UTF8.self)
      .split(separator: "\n", omittingEmptySubsequences: false)
    return lines.indices.filter { containsIdentity(lines[$0]) }.map { $0 + 1 }
  }

  /// Whether a line contains a valid age identity.
  ///
  /// Verifying the checksum excludes text that only mentions the key prefix.
  private func containsIdentity(_ line: Substring) -> Bool {
    line.ranges(of: "AGE-SECRET-KEY-").contains { range in
      let letters = line[range.lowerBound...].prefix {
        $0.isASCII && ($0.isUppercase || $0.isNumber || $0 == "-")
      }
      return (try? AgeKeys().identity(String(letters))) != nil
    }
  }
}
