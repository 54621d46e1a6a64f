import FoundationEssentials
import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSpec

extension Project {
  /// Returns a warning for each file of the project that is meant to be encrypted, but has no encrypted value.
  ///
  /// This check needs no decryption key.
  func nothingEncryptedWarnings() -> [Diagnostic] {
    let secretFiles: [String] =
      inventory.cluster?.secrets?.files.map { Self.linkTarget($0.value) } ?? []
    // Variables with SOPS metadata must have such a name, but a task may copy a dotenv file of any name.
    let others: [String] = sources.keys.filter {
      $0.baseName.contains(".sops.") || SOPSFormat(path: $0) == .dotenv
    }
    let scan = RepositoryScan(
      of: (secretFiles + others.sorted()).uniqued(), config: nil, workingFolder: ".",
      isRepository: false, secretFiles: secretFiles)
    return RepositoryCheck.nothingEncryptedWarnings(scan)
  }

  /// Resolves a path if it is a symbolic link, because the scan skips links.
  private static func linkTarget(_ path: String) -> String {
    let isLink: Bool = (try? FileManager.default.destinationOfSymbolicLink(atPath: path)) != nil
    return isLink ? URL(fileURLWithPath: path).resolvingSymlinksInPath().path : path
  }
}
