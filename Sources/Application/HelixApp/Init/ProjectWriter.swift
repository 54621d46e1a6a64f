import Glibc
package import HelixModel
import HelixSecrets
import HelixSystem

/// Writes the files and secrets of a new project below the working directory, and never overwrites a file.
package enum ProjectWriter {
  private static let gitignore = ".gitignore"

  /// - Throws: a `Failure` listing the paths that already exist.
  package static func refuseExisting(_ paths: [String]) throws {
    let problems = try paths.filter { try AtomicFile.exists($0) }.map { path in
      Diagnostic(
        "\(path) already exists", reason: "init never overwrites a file; nothing was written",
        remedy: "rename the file, or run init in another directory")
    }
    guard problems.isEmpty else { throw Failure(.failed, problems) }
  }

  /// Creates `files`, appends lines to the existing files in `additions`, and stores the secrets.
  ///
  /// The state directory, the plaintext secrets and `patterns` are added to `.gitignore` first.
  ///
  /// - Returns: The paths that were created or extended, and a warning if git ignores the encrypted secrets.
  /// - Throws: if a file exists or cannot be written. The files created so far are removed.
  package static func write(
    _ files: [(path: String, text: String)],
    appending additions: [(path: String, text: String)] = [],
    secrets: NewSecrets, ignoring patterns: [String] = []
  ) throws -> (paths: [String], warnings: [Diagnostic]) {
    try refuseExisting(files.map(\.path) + secrets.plaintextFiles.map(\.path))
    var extended = try additions.map { try AtomicFile(reading: $0.path).appending($0.text) }
    let unencrypted = secrets.existingPlaintextPaths + secrets.plaintextFiles.map(\.path)
    let ignored = try addToGitignore(["/.helix-infra/"] + patterns + unencrypted.map { "/\($0)" })
    try unencrypted.forEach(refuseIfGitWouldCommit)
    var created: [String] = []
    func create(_ path: String, _ bytes: [UInt8], mode: mode_t) throws {
      try createParent(of: path)
      try NewFile.write(bytes, to: path, mode: mode)
      created.append(path)
    }
    do {
      for (path, text) in files { try create(path, Array(text.utf8), mode: 0o644) }
      for (path, value) in secrets.plaintextFiles {
        try create(path, value.reveal() + [0x0A], mode: 0o600)
      }
      if let (bytes, replaced) = secrets.encryptedFile {
        if let replaced {
          extended.append((replaced, bytes))
        } else {
          try create(secrets.sopsFile, bytes, mode: 0o644)
        }
      }
      try AtomicFile.replaceAll(extended)
      return (created + extended.map(\.file.path) + ignored, ignoredFileWarnings(secrets))
    } catch {
      for path in created { try? LocalFile.remove(path) }
      throw error
    }
  }

  /// Returns the `.gitignore` pattern for a path; nil if the path is outside the project.
  ///
  /// Paths such as ~/.kube can be inside the project, because the project may be the home directory.
  static func gitignorePattern(for path: String?) -> String? {
    guard let path else { return nil }
    let root = LocalFile.workingFolder + "/"
    let absolute = path.hasPrefix("/") ? path : root + path.trimmingPrefix("./")
    return absolute.hasPrefix(root) ? "/" + absolute.dropFirst(root.count) : nil
  }

  /// Appends any missing patterns to `.gitignore`, and returns the file's path if the file changed.
  private static func addToGitignore(_ patterns: [String]) throws -> [String] {
    let file = try AtomicFile.exists(gitignore) ? try AtomicFile(reading: gitignore) : nil
    let old = file?.bytes ?? []
    let lines = old.split { $0 == 0x0A || $0 == 0x0D }.map { String(decoding: $0, as: UTF8.self) }
    let added = patterns.filter { !lines.contains($0) }.map { "\($0)\n" }.joined()
    guard !added.isEmpty else { return [] }
    if let file {
      try file.replace(with: file.appending(added).bytes)
    } else {
      try NewFile.write(Array(added.utf8), to: gitignore, mode: 0o644)
    }
    return [gitignore]
  }

  private static func ignoredFileWarnings(_ secrets: NewSecrets) -> [Diagnostic] {
    let path = secrets.sopsFile
    guard secrets.encryptedFile != nil, GitWorkingTree().ignores(path) else { return [] }
    return [
      Diagnostic(
        "git ignores \(path)",
        reason: "the file is encrypted, and other clones of the project need its secrets",
        remedy: "add it anyway: \(.shell("git add --force \(shellQuoted(path))"))",
        severity: .warning)
    ]
  }

  private static func refuseIfGitWouldCommit(_ path: String) throws {
    guard GitWorkingTree().wouldCommit(path) else { return }
    throw Diagnostic(
      "git would commit the plaintext secret \(path)",
      reason: "git tracks the path, or another pattern overrides its line in \(gitignore)",
      remedy: "find the pattern:"
        + " \(.shell("git check-ignore --verbose --no-index \(shellQuoted(path))"))")
  }

  private static func createParent(of path: String) throws {
    let parent = path.parentPath
    guard !parent.isEmpty else { return }
    do {
      try LocalFile.createSharedDirectory(parent)
    } catch {
      throw Diagnostic(
        "cannot create the directory \(parent)", reason: error.reason,
        remedy: "run init in a writable directory that has no file with this name")
    }
  }
}

extension AtomicFile {
  /// Returns this file and its new contents, with `text` appended on a new line.
  func appending(_ text: String) -> (file: AtomicFile, bytes: [UInt8]) {
    let separator: [UInt8] = bytes.isEmpty || bytes.last == 0x0A ? [] : [0x0A]
    return (self, bytes + separator + Array(text.utf8))
  }
}
