import Foundation
package import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSpec

extension Project {
  /// Returns a warning for each secret that the k3s settings name and no file defines; it needs no key.
  package func unknownSecrets() -> [Diagnostic] {
    guard let cluster = inventory.cluster else { return [] }
    let files = cluster.secrets?.files.map(\.value) ?? []
    // Ignore unreadable files here, because `plan` reports them.
    guard let known = try? Self.secretNames(in: files) else { return [] }
    // Skip encrypted variables, whose names are paths that contain brackets.
    let names = cluster.k3s.secrets.map(\.withoutCodings).filter { !$0.isVaulted }.map(\.rawValue)
      .filter { !$0.contains("[") && !known.contains($0) }
    return names.uniqued().sorted().compactMap { name in
      let guess = correction(of: name, among: known)
      // Plaintext secrets are not committed, so without SOPS, warn only if a similar name suggests a typo.
      let remedy =
        guess ?? files.first.map { "store its value: helix-infra secrets edit \(shellQuoted($0))" }
      guard let remedy else { return nil }
      return Diagnostic(
        "no secret named \"\(name)\"",
        reason: "it is not in " + (files + ["\(NewSecrets.directory)/"]).joined(separator: " or "),
        remedy: remedy, at: Self.location(of: name, in: cluster.location.file), severity: .warning)
    }
  }

  private static func secretNames(in files: [String]) throws -> [String] {
    try FolderSecretStore(folder: NewSecrets.directory).names().map(\.rawValue)
      + files.flatMap { path in
        let bytes = try AtomicFile(reading: path).bytes
        return try EncryptedDocument(bytes, format: SOPSFormat(path: path), file: path).topLevelKeys
      }
  }

  /// Searches a file's text for a reference to a secret, because the parsed settings do not keep every location.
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
