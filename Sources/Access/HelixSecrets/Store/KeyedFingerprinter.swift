internal import Glibc
package import HelixModel
internal import HelixSystem

/// Computes keyed SHA-256 fingerprints for comparing secrets.
///
/// See `Fingerprinter` for the algorithm.
package struct KeyedFingerprinter: Fingerprinter {
  package let key: SecretValue
  private let secrets: any SecretStore

  package init(key: SecretValue, secrets: any SecretStore) {
    self.key = key
    self.secrets = secrets
  }

  package func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
    let filled = try secrets.fill(text)
    return filled.firstMissingName == nil ? fingerprint(ofValue: filled.value.reveal()) : nil
  }

  package func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String?
  {
    let value = try secrets.fill("\(secret: name)").value.reveal()
    return value.starts(with: prefix.utf8)
      ? fingerprint(ofValue: Array(value.dropFirst(prefix.utf8.count))) : nil
  }

  package func fingerprint(ofValue value: [UInt8]) -> String {
    keyedFingerprint(of: value, key: key)
  }

  package func digest(of bytes: [UInt8]) -> String { sha256(of: bytes) }

  package func secret(_ name: SecretName, matches format: (String) -> Bool) -> Bool {
    (try? secrets.fill("\(secret: name)")).map {
      format(String(decoding: $0.value.reveal(), as: UTF8.self))
    } ?? false
  }

  package func isMissing(_ name: SecretName) -> Bool { secrets.isMissing(name) }
}

let hexDigits = Array("0123456789abcdef".utf8)

/// The file that stores the key used to fingerprint secrets.
///
/// The file is created on first use.
package struct FingerprintKeyFile: Sendable {
  private static let defaultFolder = ".helix-infra"
  static let defaultPath = "\(defaultFolder)/fingerprint-key"

  package let path: String

  package init(path: String) {
    self.path = path
  }

  /// Uses `HELIX_FINGERPRINT_KEY_FILE` if it is set, or else the default path in the working directory.
  package init(environment: [String: String]) {
    let named = environment["HELIX_FINGERPRINT_KEY_FILE"] ?? ""
    path = named.isEmpty ? Self.defaultPath : named
  }

  /// Returns the key as 64 hex digits, creating it if necessary.
  ///
  /// - Throws: a `Diagnostic` if the file is insecure or invalid. An existing file is never replaced, because that
  ///   would change every fingerprint.
  package func key() throws(Diagnostic) -> SecretValue {
    // Make git ignore the default directory. Errors are discarded so that `plan` works in a read-only checkout. If git
    // would still commit the key, `secrets check` reports it.
    defer { if path == Self.defaultPath { try? LocalFile.ignoreInGit(Self.defaultFolder) } }
    guard path.utf8.count != 64 || !path.allSatisfy(\.isHexDigit) else {
      throw Diagnostic(
        "HELIX_FINGERPRINT_KEY_FILE contains a key instead of a path",
        remedy: "write the key to a file with mode 0600, and set the variable to its path")
    }
    if let key = try readStoredKey() { return key }
    try create()
    guard let key = try readStoredKey() else {
      throw saveError("the file disappeared after it was created", code: ENOENT)
    }
    return key
  }

  private func readStoredKey() throws(Diagnostic) -> SecretValue? {
    let bytes: [UInt8]
    do {
      bytes = try PrivateFile.read(path)
    } catch .missing {
      return nil
    } catch {
      throw PrivateFile.diagnostic(for: error, at: path)
    }
    let key = bytes.last == 0x0A ? Array(bytes.dropLast()) : bytes
    guard key.count == 64, key.allSatisfy(hexDigits.contains) else { throw invalidKeyError() }
    return SecretValue(key)
  }

  /// Writes a key to a temporary file and hard-links it into place, so that concurrent runs agree on one key.
  private func create() throws(Diagnostic) {
    let folder = path.parentPath
    if !folder.isEmpty, mkdir(folder, 0o700) != 0, errno != EEXIST {
      throw saveError("cannot create the directory", code: errno)
    }
    let temporaryPath = LocalFile.temporaryPath(of: path, "new")
    do {
      if path != Self.defaultPath { try GitExclusion(path).add() }
      try LocalFile.create(temporaryPath, newKey())
    } catch {
      throw saveError("cannot write the file", code: error.code)
    }
    defer { unlink(temporaryPath) }
    guard link(temporaryPath, path) == 0 || errno == EEXIST else {
      throw saveError("cannot move the file into place", code: errno)
    }
  }

  private func newKey() -> [UInt8] {
    var random = SystemRandomNumberGenerator()
    let bytes = (0..<32).map { _ in UInt8.random(in: .min ... .max, using: &random) }
    return Array(hexadecimal(bytes).utf8) + [0x0A]
  }
}

extension FingerprintKeyFile {
  private func invalidKeyError() -> Diagnostic {
    Diagnostic(
      "\(path) is not a valid fingerprint key",
      reason: "the key must be one line of 64 lower-case hex digits",
      remedy: "restore the file, or remove it to generate a new key; a new key invalidates"
        + " existing saved plans")
  }

  private func saveError(_ what: String, code: Int32) -> Diagnostic {
    Diagnostic(
      "cannot save the fingerprint key \(path)",
      reason: "\(what): \(String(cString: strerror(code)))",
      remedy: "make the directory writable, or set HELIX_FINGERPRINT_KEY_FILE to another path")
  }
}
