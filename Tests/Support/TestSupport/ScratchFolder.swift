import Foundation

/// A temporary directory for one test, readable only by its owner and removed on deinitialization.
package final class ScratchFolder: Sendable {
  package let path: String

  package init() throws {
    // Keep the path short, because Unix socket paths have a length limit.
    path = NSTemporaryDirectory() + "helix-test-" + UUID().uuidString.prefix(8).lowercased()
    try FileManager.default.createDirectory(
      atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  /// Returns the path of an entry in the directory.
  package func file(_ name: String) -> String { "\(path)/\(name)" }

  /// Creates a subdirectory and returns its path.
  @discardableResult
  package func folder(_ name: String) throws -> String {
    try FileManager.default.createDirectory(
      atPath: file(name), withIntermediateDirectories: true)
    return file(name)
  }

  /// Writes text to a file, creating parent directories, and returns its path.
  @discardableResult
  package func write(_ text: String, to name: String, mode: Int = 0o600) throws -> String {
    try write(Array(text.utf8), to: name, mode: mode)
  }

  /// Writes bytes to a file, creating parent directories, and returns its path.
  @discardableResult
  package func write(_ bytes: [UInt8], to name: String, mode: Int = 0o600) throws -> String {
    let url = URL(fileURLWithPath: file(name))
    try FileManager.default.createDirectory(
      at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
    // Write atomically, because the code under test may be reading the file.
    try Data(bytes).write(to: url, options: .atomic)
    try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: url.path)
    return url.path
  }

  /// Writes an executable file, creating parent directories, and returns its path.
  @discardableResult
  package func program(_ text: String, _ name: String) throws -> String {
    let url = URL(fileURLWithPath: file(name))
    try FileManager.default.createDirectory(
      at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
    try writeProgram(text, to: url.path)
    return url.path
  }

  /// Returns a file's text, or an empty string if it cannot be read.
  package func text(of name: String) -> String {
    (try? String(contentsOfFile: file(name), encoding: .utf8)) ?? ""
  }

  /// Returns the permission bits of a file.
  package func mode(of name: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: file(name))[.posixPermissions] as? Int
  }

  /// Returns the sorted relative paths of all files below a subdirectory.
  package func files(below name: String) -> [String] {
    let all = FileManager.default.enumerator(atPath: file(name))
    return (all?.compactMap { $0 as? String } ?? []).filter { path in
      var status = stat()
      return stat("\(file(name))/\(path)", &status) == 0
        && status.st_mode & S_IFMT == S_IFREG
    }.sorted()
  }
}
