internal import FoundationEssentials
internal import Glibc
package import HelixModel
internal import HelixSystem
private import Synchronization

/// Reads secrets from a directory in which each file holds one secret and has the secret's name.
///
/// Values are cached, so a run uses the same value everywhere. Diagnostics name the file but have no `SourceLocation`,
/// because rendering a location prints the source line.
package final class FolderSecretStore: SecretStore {
  let folder: String
  private let values = Mutex<[SecretName: SecretValue]>([:])
  /// The files of the directory that Git tracks, which are listed once.
  private let trackedFiles = Mutex<Set<String>?>(nil)

  package init(folder: String = "secrets") {
    self.folder = folder
  }

  package func value(of name: SecretName) throws(Diagnostic) -> SecretValue {
    try values.withLock { (values) throws(Diagnostic) in
      if let value = values[name] { return value }
      let value = try read(name)
      values[name] = value
      return value
    }
  }

  /// Returns the sorted names of the secrets, without checking that the files are safe to use.
  ///
  /// - Throws: a `Diagnostic` if the directory exists but cannot be read.
  package func names() throws(Diagnostic) -> [SecretName] {
    guard try AtomicFile.exists(folder) else { return [] }
    guard let files = try? FileManager.default.contentsOfDirectory(atPath: folder) else {
      throw Diagnostic(
        "cannot read \(folder)/",
        remedy: "check the owner and permissions: \(.shell("ls -ld \(shellQuoted(folder))"))")
    }
    return files.filter { isFileName($0) && !$0.hasSuffix(".sops.yaml") && $0 != "README.md" }
      .sorted().map(SecretName.init(_:))
  }

  private func read(_ name: SecretName) throws(Diagnostic) -> SecretValue {
    guard isFileName(name.rawValue) else { throw invalidNameError(name) }
    let path = "\(folder)/\(name.rawValue)"
    guard let target = LocalFile.realPath(path) else { throw notFoundError(name) }
    guard let root = LocalFile.realPath(folder), target.hasPrefix(root + "/") else {
      throw outsideSymlinkError(path)
    }
    let bytes: [UInt8]
    do {
      bytes = try PrivateFile.read(target)
    } catch {
      throw PrivateFile.diagnostic(for: error, at: path)
    }
    guard !isTracked(name.rawValue), !isTracked(String(target.dropFirst(root.count + 1))) else {
      throw trackedError(path)
    }
    return SecretValue(try validatedContents(bytes, path: path))
  }

  private func isTracked(_ name: String) -> Bool {
    trackedFiles.withLock { (files: inout Set<String>?) -> Bool in
      files = files ?? GitWorkingTree.trackedFiles(in: folder)
      return files?.contains(name) == true
    }
  }

  /// Whether `name` is a plain file name; hidden files are excluded because editors and git create them.
  private func isFileName(_ name: String) -> Bool {
    !name.isEmpty && !name.hasPrefix(".") && !name.utf8.contains { $0 == 0x2F || $0 < 0x20 }
  }

  /// Validates a secret file and returns its contents without the trailing newline.
  private func validatedContents(_ file: [UInt8], path: String) throws(Diagnostic) -> [UInt8] {
    let bytes = file.last == 0x0A ? Array(file.dropLast()) : file
    guard bytes.contains(where: { $0 > 0x20 }) else { throw emptyError(path) }
    guard !bytes.contains(where: { [0x00, 0x0A, 0x0D].contains($0) }) else {
      throw multilineError(path)
    }
    guard String(validating: bytes, as: UTF8.self) != nil else { throw invalidUTF8Error(path) }
    return bytes
  }
}

extension FolderSecretStore {
  private func notFoundError(_ name: SecretName) -> Diagnostic {
    let path = "\(folder)/\(name.rawValue)"
    let nearest = nearestName(to: name.rawValue, among: ((try? names()) ?? []).map(\.rawValue))
    let guess: Remedy = nearest.map { "did you mean \"\($0)\"? otherwise, " } ?? ""
    return Diagnostic(
      "no secret named \"\(name.rawValue)\"", reason: "\(path) does not exist",
      remedy: guess + storeRemedy(for: path))
  }

  /// Advice for a secret without a value.
  ///
  /// The advice never suggests generating a value, because a cluster may already depend on the secret.
  static let recoveryAdvice: Remedy =
    "if a cluster or account already uses this secret, recover the existing value; to store a"
    + " value, run: "

  /// Returns `recoveryAdvice` followed by a command that saves stdin to an owner-only file.
  private func storeRemedy(for path: String) -> Remedy {
    let create = access(folder, F_OK) == 0 ? "" : "mkdir -p \(shellQuoted(folder)); "
    return "\(Self.recoveryAdvice)\(.shell("(umask 077; \(create)cat > \(shellQuoted(path)))"))"
  }

  private func invalidNameError(_ name: SecretName) -> Diagnostic {
    Diagnostic(
      "invalid secret name \"\(name.rawValue)\"",
      reason: "a secret's name is the name of its file in \(folder)/",
      remedy: "use a plain file name, which does not contain \"/\" or start with \".\"")
  }

  private func outsideSymlinkError(_ path: String) -> Diagnostic {
    Diagnostic(
      "\(path) is a symlink that points outside \(folder)",
      reason: "files outside that directory are not protected as secrets",
      remedy: "replace the symlink in \(folder) with the file itself")
  }

  private func trackedError(_ path: String) -> Diagnostic {
    Diagnostic(
      "\(path) is tracked by git", reason: "every clone would contain the secret",
      remedy: "rotate the secret if it was ever pushed; add the file to .gitignore, and untrack"
        + " it: \(.shell("git rm --cached \(shellQuoted(path))"))")
  }

  private func emptyError(_ path: String) -> Diagnostic {
    Diagnostic("\(path) is empty", remedy: storeRemedy(for: path))
  }

  private func multilineError(_ path: String) -> Diagnostic {
    Diagnostic(
      "\(path) contains multiple lines, a NUL byte or a carriage return",
      reason: "a plaintext secret must be a single line of text",
      remedy: "if the value has several lines, move it to a SOPS file, as described in"
        + " docs/guides/secrets.md; otherwise, remove everything except the value from the file")
  }

  private func invalidUTF8Error(_ path: String) -> Diagnostic {
    Diagnostic(
      "\(path) is not UTF-8 text",
      reason: "secret values are written into YAML files, so they must be text",
      remedy: "store binary values in base64 or hex")
  }
}
