package import Glibc
package import HelixModel
import HelixSystem

/// A file that can be replaced atomically.
///
/// Replacement fails if the file has changed since it was read.
package struct AtomicFile: Sendable {
  /// The path as the user specified it.
  package let path: String
  package let bytes: [UInt8]
  /// The path with symlinks resolved.
  ///
  /// Writing to this path leaves the symlinks intact.
  private let target: String
  private let mode: mode_t

  /// The maximum file size.
  ///
  /// The limit is far larger than any secrets file, and only guards against reading the wrong file.
  package static let maxSize = 256 * 1024 * 1024

  /// - Throws: a `Diagnostic` when there is no such file, or it cannot be read.
  package init(reading path: String) throws(Diagnostic) {
    self.path = path
    guard let real = realpath(path, nil) else { throw Self.readError(path, code: errno) }
    target = String(cString: real)
    free(real)
    let descriptor = open(target, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { throw Self.readError(path, code: errno) }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw Self.readError(path, code: errno) }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw Diagnostic(
        "\"\(path)\" is not a regular file", remedy: "specify a file, not a directory or device")
    }
    mode = status.st_mode & 0o7777
    do {
      bytes = try LocalFile.read(descriptor, limit: Self.maxSize)
    } catch {
      throw Self.readError(path, code: error.code)
    }
  }

  /// Replaces the contents atomically and flushes them, preserving the file mode.
  ///
  /// - Throws: a `Diagnostic` if the file changed after it was read or cannot be written. The file is left unchanged.
  package func replace(with bytes: [UInt8]) throws(Diagnostic) {
    try Self.replaceAll([(self, bytes)])
  }

  /// Replaces the contents of several files as an all-or-nothing operation.
  ///
  /// - Throws: a `Diagnostic` if any file changed after it was read or cannot be written. All files are left unchanged.
  package static func replaceAll(_ files: [(file: AtomicFile, bytes: [UInt8])]) throws(Diagnostic) {
    try replaceAll(files, beforeRenaming: {})
  }

  /// Calls `beforeRenaming` after all checks, so that a test can make a rename fail.
  static func replaceAll(
    _ files: [(file: AtomicFile, bytes: [UInt8])], beforeRenaming: () -> Void
  ) throws(Diagnostic) {
    var stagedFiles: [StagedFile] = []
    defer { for staged in stagedFiles { staged.discard() } }
    for (file, bytes) in files {
      stagedFiles.append(
        try StagedFile(of: file.target, bytes, mode: file.mode, keepingBackup: files.count > 1))
    }
    for (file, _) in files { try file.checkUnmodified() }
    beforeRenaming()
    for (number, staged) in stagedFiles.enumerated() {
      do throws(Diagnostic) {
        try staged.install()
      } catch {
        for done in stagedFiles[..<number].reversed() { done.rollBack() }
        throw error
      }
    }
  }

  /// Whether `path` exists, without following a final symlink.
  ///
  /// - Throws: a `Diagnostic` if the check fails. Returning false could make the caller recreate an existing file.
  package static func exists(_ path: String) throws(Diagnostic) -> Bool {
    var status = stat()
    if lstat(path, &status) == 0 { return true }
    guard errno == ENOENT || errno == ENOTDIR else { throw readError(path, code: errno) }
    return false
  }

  private func checkUnmodified() throws(Diagnostic) {
    let now = try AtomicFile(reading: path)
    guard now.target == target, now.bytes == bytes else {
      throw Diagnostic(
        "\"\(path)\" changed after it was read",
        reason: "writing the file would overwrite that change",
        remedy: "review the file, then run \(.resume)")
    }
  }

  static func readError(_ path: String, code: Int32) -> Diagnostic {
    code == ENOENT
      ? Diagnostic("\"\(path)\" does not exist", remedy: "correct the path")
      : Diagnostic(
        "cannot read \"\(path)\"", reason: String(cString: strerror(code)),
        remedy: "check the owner and permissions: \(.shell("ls -ld \(shellQuoted(path))"))")
  }
}

/// A temporary file with new contents, staged next to its target.
private struct StagedFile {
  private let target: String
  private let path: String
  /// The path of the backup used for rollback; nil if only one file is replaced.
  private let backupPath: String?

  init(
    of target: String, _ bytes: [UInt8], mode: mode_t, keepingBackup: Bool
  ) throws(Diagnostic) {
    self.target = target
    path = LocalFile.temporaryPath(of: target, "new")
    backupPath = keepingBackup ? LocalFile.temporaryPath(of: target, "old") : nil
    try NewFile.write(bytes, to: path, mode: mode)
    if let backupPath, link(target, backupPath) != 0 {
      let code = errno
      unlink(path)
      throw Self.writeError(target, code: code)
    }
  }

  func install() throws(Diagnostic) {
    do {
      try LocalFile.move(path, to: target)
    } catch {
      throw Self.writeError(target, code: error.code)
    }
  }

  func rollBack() {
    if let backupPath { rename(backupPath, target) }
  }

  func discard() {
    unlink(path)
    if let backupPath { unlink(backupPath) }
  }

  private static func writeError(_ path: String, code: Int32) -> Diagnostic {
    Diagnostic("cannot write \"\(path)\"", reason: String(cString: strerror(code)))
  }
}

/// Creates files without overwriting existing ones.
package enum NewFile {
  /// - Throws: a `Diagnostic` if the file exists or cannot be written. No partial file is left.
  package static func write(
    _ bytes: [UInt8], to path: String, mode: mode_t = 0o600
  ) throws(Diagnostic) {
    do {
      try LocalFile.create(path, bytes, mode: mode)
    } catch {
      throw error.creationError(path)
    }
  }
}
