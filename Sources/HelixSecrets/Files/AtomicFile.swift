package import Foundation
package import HelixModel
import HelixSystem

/// A file that is replaced atomically, unless it was changed in the meantime.
package struct AtomicFile: Sendable {
  /// As the user wrote it.
  package let path: String
  package let bytes: [UInt8]
  /// The path without links, so that a link stays one.
  private let target: String
  private let mode: mode_t

  /// No file of secrets comes near it; more would be a mistake in a path.
  package static let largest = 256 * 1024 * 1024

  /// - Throws: a `Diagnostic` when there is no such file, or it cannot be read.
  package init(reading path: String) throws(Diagnostic) {
    self.path = path
    guard let real = realpath(path, nil) else { throw Self.unreadable(path, code: errno) }
    target = String(cString: real)
    free(real)
    let descriptor = open(target, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { throw Self.unreadable(path, code: errno) }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw Self.unreadable(path, code: errno) }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw Diagnostic(
        "\"\(path)\" is not a regular file", remedy: "specify a file, not a directory or device")
    }
    mode = status.st_mode & 0o7777
    do {
      bytes = try LocalFile.read(descriptor, limit: Self.largest)
    } catch {
      throw Self.unreadable(path, code: error.code)
    }
  }

  /// Puts other bytes in the file's place, at once and flushed, with the mode that it had.
  ///
  /// - Throws: a `Diagnostic` when the file was changed since it was read, or cannot be written; it
  ///   is then as it was.
  package func replace(with bytes: [UInt8]) throws(Diagnostic) {
    try Self.replaceAll([(self, bytes)])
  }

  /// Puts other bytes in the places of several files: in all of them, or in none.
  ///
  /// - Throws: a `Diagnostic` when one was changed since it was read, or cannot be written; all are
  ///   then as they were.
  package static func replaceAll(_ files: [(file: AtomicFile, bytes: [UInt8])]) throws(Diagnostic) {
    var drafts: [Draft] = []
    defer { for draft in drafts { draft.discard() } }
    for (file, bytes) in files {
      drafts.append(
        try Draft(of: file.target, bytes, mode: file.mode, keepingOld: files.count > 1))
    }
    for (file, _) in files { try file.refuseForeignChange() }
    for (number, draft) in drafts.enumerated() {
      do throws(Diagnostic) {
        try draft.install()
      } catch {
        for done in drafts[..<number].reversed() { done.rollBack() }
        throw error
      }
    }
  }

  /// Whether anything has that name; a link counts as there, wherever it leads.
  ///
  /// - Throws: a `Diagnostic` when that cannot be told: what is taken for absent is made a second time.
  package static func exists(_ path: String) throws(Diagnostic) -> Bool {
    var status = stat()
    if lstat(path, &status) == 0 { return true }
    guard errno == ENOENT || errno == ENOTDIR else { throw unreadable(path, code: errno) }
    return false
  }

  private func refuseForeignChange() throws(Diagnostic) {
    let now = try AtomicFile(reading: path)
    guard now.target == target, now.bytes == bytes else {
      throw Diagnostic(
        "\"\(path)\" changed after it was read",
        reason: "writing the file would overwrite that change",
        remedy: "review the file, then run the command again")
    }
  }

  static func unreadable(_ path: String, code: Int32) -> Diagnostic {
    code == ENOENT
      ? Diagnostic("\"\(path)\" does not exist", remedy: "correct the path")
      : Diagnostic(
        "cannot read \"\(path)\"", reason: String(cString: strerror(code)),
        remedy: "check the owner and permissions: ls -ld \(shellQuoted(path))")
  }
}

/// New content beside a file, waiting for its turn.
private struct Draft {
  private let target: String
  private let path: String
  /// The old content, kept under a name of its own until all is done; nil when nothing follows.
  private let old: String?

  init(
    of target: String, _ bytes: [UInt8], mode: mode_t, keepingOld: Bool
  ) throws(Diagnostic) {
    self.target = target
    path = LocalFile.sibling(of: target, "new")
    old = keepingOld ? LocalFile.sibling(of: target, "old") : nil
    try NewFile.write(bytes, to: path, mode: mode)
    if let old, link(target, old) != 0 {
      let code = errno
      unlink(path)
      throw Self.failure(target, code: code)
    }
  }

  func install() throws(Diagnostic) {
    do {
      try LocalFile.move(path, to: target)
    } catch {
      throw Self.failure(target, code: error.code)
    }
  }

  func rollBack() {
    if let old { rename(old, target) }
  }

  func discard() {
    unlink(path)
    if let old { unlink(old) }
  }

  private static func failure(_ path: String, code: Int32) -> Diagnostic {
    Diagnostic("cannot write \"\(path)\"", reason: String(cString: strerror(code)))
  }
}

/// Files that are written whole and never over another.
package enum NewFile {
  /// - Throws: a `Diagnostic` when there is a file already, or it cannot be written; nothing is left
  ///   of it then.
  package static func write(
    _ bytes: [UInt8], to path: String, mode: mode_t = 0o600
  ) throws(Diagnostic) {
    do {
      try LocalFile.create(path, bytes, mode: mode)
    } catch {
      throw failure(path, code: error.code)
    }
  }

  private static func failure(_ path: String, code: Int32) -> Diagnostic {
    code == EEXIST
      ? Diagnostic(
        "\"\(path)\" already exists", reason: "this command never overwrites an existing file",
        remedy: "specify another path, or move the existing file")
      : Diagnostic(
        "cannot write \"\(path)\"", reason: String(cString: strerror(code)),
        remedy: "specify a path in a writable directory")
  }
}
