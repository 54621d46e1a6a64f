package import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSpec

extension Project {
  /// Returns a warning for each undefined secret referenced by the k3s settings.
  ///
  /// This check does not need a decryption key.
  package func unknownSecretWarnings() -> [Diagnostic] {
    guard let cluster = inventory.cluster else { return [] }
    let files = cluster.secrets?.files.map(\.value) ?? []
    let missing = (cluster.secrets?.files ?? []).filter {
      (try? AtomicFile.exists($0.value)) == false
    }
    guard missing.isEmpty else { return missing.map { missingFileWarning($0) } }
    // Ignore unreadable files here, because `plan` reports them.
    guard let known = try? Self.secretNames(in: files) else { return [] }
    // Skip references to encrypted variables. Their names are paths containing brackets.
    let names = cluster.k3s.secrets.map(\.withoutCodings).filter { !$0.isVaulted }.map(\.rawValue)
      .filter { !$0.contains("[") && !known.contains($0) }
    return names.uniqued().sorted().compactMap { name in
      let guess = correction(of: name, among: known)
      // Without SOPS files, warn only if the name looks like a typo. Plaintext secrets are not committed, so they may
      // be missing from this checkout.
      let remedy =
        guess ?? files.first.map { "store its value: \(.edit($0))" }
      guard let remedy else { return nil }
      return Diagnostic(
        "no secret named \"\(name)\"",
        reason: "it is not in " + (files + ["\(NewSecrets.directory)/"]).joined(separator: " or "),
        remedy: remedy, at: Self.location(of: name, in: cluster.location.file), severity: .warning)
    }
  }

  private func missingFileWarning(_ file: Located<String>) -> Diagnostic {
    Diagnostic(
      "the secrets file \"\(file.value)\" does not exist", reason: "plan and apply need it",
      remedy: "restore the file; for a new project, create it as in docs/guides/secrets.md",
      at: file.location, severity: .warning)
  }

  private static func secretNames(in files: [String]) throws -> [String] {
    try FolderSecretStore(folder: NewSecrets.directory).names().map(\.rawValue)
      + files.flatMap { path in
        let bytes = try AtomicFile(reading: path).bytes
        return try EncryptedDocument(bytes, format: SOPSFormat(path: path), file: path).topLevelKeys
      }
  }

  /// Returns the location of a secret reference by searching the file's text.
  ///
  /// The parsed settings do not keep every source location.
  private static func location(of name: String, in file: String) -> SourceLocation {
    let text = (try? DiskSourceReader().text(of: file)) ?? ""
    for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated()
    {
      guard let range = line.firstRange(of: "secret: \(name)") else { continue }
      let column = line[..<range.upperBound].count - name.count + 1
      return SourceLocation(file: file, line: index + 1, column: column, length: name.count)
    }
    return SourceLocation(file: file)
  }
}
