import Glibc
package import HelixModel

/// A local file with secrets, such as a kubeconfig, snapshot, key or saved plan; only its owner can read it, and Git
/// ignores it.
///
/// The content is written to a temporary file, which is deleted unless `finish` is called.
package struct OwnerOnlyFile: ~Copyable {
  /// What happens if the path already exists.
  package enum Existing { case replace, refuse }

  private let path: String
  private let draft: String
  private let existing: Existing

  /// Starts a file, and creates its directory if necessary.
  package init(_ path: String, existing: Existing = .replace) throws(Diagnostic) {
    guard PrivateKeys.hidden(in: path) == path else {
      throw Diagnostic(
        "the path of the new file contains a private key",
        remedy: "specify a path instead of the key")
    }
    var status = stat()
    if lstat(path, &status) == 0 {
      guard existing == .replace else { throw SystemError(code: EEXIST).creationError(path) }
      // The rename would replace a device, or a symbolic link such as /dev/stdout.
      guard status.st_mode & S_IFMT == S_IFREG else {
        throw Diagnostic(
          "cannot write \"\(path)\"", reason: "the path exists and is not a regular file",
          remedy: "specify a regular file or a new path")
      }
    }
    let draft: String = LocalFile.temporaryPath(of: path, "new")
    let isIgnored: Bool = try Self.reportingErrors(path) { () throws(SystemError) in
      let isFolderNew: Bool = try LocalFile.createDirectory(
        draft.parentPath.isEmpty ? "/" : draft.parentPath)
      return try GitExclusion(path).add(isFolderNew: isFolderNew)
    }
    guard isIgnored else {
      throw Diagnostic(
        "cannot write secrets to \"\(path)\"", reason: "Git tracks the file, and would commit them",
        remedy:
          "specify another path, or untrack the file: \(.shell("git rm --cached \(shellQuoted(path))"))"
      )
    }
    try Self.reportingErrors(path) { () throws(SystemError) in try LocalFile.create(draft, []) }
    (self.path, self.draft, self.existing) = (path, draft, existing)
  }

  deinit { unlink(draft) }

  package func append(_ bytes: [UInt8]) throws(Diagnostic) {
    try Self.reportingErrors(path) { [draft] () throws(SystemError) in
      try LocalFile.append(bytes, to: draft)
    }
  }

  /// Moves the content into place atomically.
  package func finish() throws(Diagnostic) {
    try Self.reportingErrors(path) { [draft, path, existing] () throws(SystemError) in
      // Claim the path, which another process may have taken since the start.
      if existing == .refuse { try LocalFile.create(path, []) }
      try LocalFile.publish(draft, as: path, mode: 0o600)
    }
  }

  package static func write(
    _ bytes: some Sequence<UInt8>, to path: String, existing: Existing = .replace
  ) throws(Diagnostic) {
    let file = try Self(path, existing: existing)
    try file.append(Array(bytes))
    try file.finish()
  }

  private static func reportingErrors<Value>(
    _ path: String, _ body: () throws(SystemError) -> Value
  ) throws(Diagnostic) -> Value {
    do {
      return try body()
    } catch {
      throw error.creationError(path)
    }
  }
}

extension SystemError {
  /// Returns the diagnostic for a failure to create a file at a path that the user has chosen.
  package func creationError(_ path: String) -> Diagnostic {
    code == EEXIST
      ? Diagnostic(
        "\"\(path)\" already exists", reason: "this command never overwrites an existing file",
        remedy: "specify another path, or move the existing file")
      : Diagnostic(
        "cannot write \"\(path)\"", reason: reason, remedy: "specify a path in a writable directory"
      )
  }
}
