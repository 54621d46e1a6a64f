import Glibc
import HelixModel
import HelixSystem

/// A file on the machine that runs helix-infra.
struct ControllerFile {
  /// The path, with `~` expanded.
  let path: String

  init(_ rawPath: String, home: String) {
    path = rawPath == "~" || rawPath.hasPrefix("~/") ? home + rawPath.dropFirst() : rawPath
  }

  /// Returns the file's text; nil if the file does not exist.
  func readText() throws(Diagnostic) -> String? {
    guard let bytes = try contents(of: path) else { return nil }
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw Diagnostic("\(path) is not valid UTF-8 text", at: .host(.controller, address: nil))
    }
    return text
  }

  /// Replaces the file atomically, creating its parent directory if needed.
  ///
  /// If the path is a symlink, as is common for dotfiles, the target is replaced and the link is preserved.
  func write(_ text: String) throws(Diagnostic) {
    try OwnerOnlyFile.write(text.utf8, to: LocalFile.realPath(path) ?? path)
  }
}

/// Returns the contents of a local file; nil if the file does not exist.
func contents(of path: String) throws(Diagnostic) -> [UInt8]? {
  do {
    return try LocalFile.read(path, limit: 256 << 20)
  } catch {
    guard error.code == EFBIG else { throw error.diagnostic("cannot read \(path)") }
    throw Diagnostic("cannot read \(path)", reason: "it is larger than 256 MiB")
  }
}
