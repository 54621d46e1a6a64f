internal import FoundationEssentials
internal import HelixModel

/// Recognizes sensitive plaintext files used by helix-infra.
///
/// These files must not be committed.
package struct UnencryptedFiles: Sendable {
  private let secretsFolder: String
  private let keyFile: String
  /// The files and directories in the `manifests` section of cluster.yaml.
  private let manifests: [String]

  package init(secretsFolder: String, fingerprintKey: FingerprintKeyFile, manifests: [String] = [])
  {
    self.manifests = manifests.map(Self.absolutePath)
    self.secretsFolder = Self.absolutePath(secretsFolder)
    keyFile = Self.absolutePath(fingerprintKey.path)
  }

  /// Whether a file is a fingerprint key, either at the configured path or at the default path in any directory.
  func isFingerprintKey(_ path: String) -> Bool {
    let path = Self.absolutePath(path)
    return path == keyFile || path.hasSuffix("/\(FingerprintKeyFile.defaultPath)")
  }

  /// Whether `FolderSecretStore` could read a secret from a file.
  ///
  /// Only single-line files other than public keys count as secrets. This excludes manifests and encrypted files in the same directory.
  func isSecret(_ path: String, _ bytes: [UInt8]) -> Bool {
    let path = Self.absolutePath(path)
    let name = path.baseName
    guard path.parentPath == secretsFolder, !name.hasPrefix("."),
      ![".md", ".j2", ".pub"].contains(where: { name.hasSuffix($0) })
    else { return false }
    let lines = bytes.split(separator: 0x0A).filter { line in line.contains { $0 > 0x20 } }
    return lines.count == 1 && !Self.isPublicKey(String(decoding: lines[0], as: UTF8.self))
  }

  /// Whether a line is a list of age recipients, or an SSH public key with its comment.
  private static func isPublicKey(_ line: String) -> Bool {
    let age = #/(?:age1[a-z0-9]{58,}[\s,]*)+/#
    let ssh = #/(?:ssh|ecdsa|sk)-[\w@.\-]+ AAAA[A-Za-z0-9+/]+=*(?:\s[\s\S]*)?/#
    let text = line.trimmingWhitespace
    return text.wholeMatch(of: age) != nil || text.wholeMatch(of: ssh) != nil
  }

  func isManifest(_ path: String) -> Bool {
    manifests.contains { (Self.absolutePath(path) + "/").hasPrefix($0 + "/") }
  }

  private static func absolutePath(_ path: String) -> String {
    URL(fileURLWithPath: path).standardizedFileURL.path
  }
}
