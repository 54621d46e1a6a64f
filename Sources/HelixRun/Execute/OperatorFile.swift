import Glibc
import HelixModel
import HelixSystem

/// A file of the operator's, on the machine helix-infra runs on.
struct OperatorFile {
  /// Where it is, with `~` replaced.
  let path: String

  init(_ written: String, home: String) {
    path = written == "~" || written.hasPrefix("~/") ? home + written.dropFirst() : written
  }

  /// The text in it; nil when there is no such file.
  func text() throws(Diagnostic) -> String? {
    guard let bytes = try contents(of: path) else { return nil }
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw Diagnostic("\(path) is not valid UTF-8 text", at: .host(.controller, address: nil))
    }
    return text
  }

  /// Replaces the file in one move, and makes the folder that it stands in.
  ///
  /// Where the path is a link, as people who keep their settings elsewhere have it, the file behind
  /// it is replaced and the link stays.
  func write(_ text: String, mode: String) throws(Diagnostic) {
    guard let bits = mode_t(mode, radix: 8) else {
      throw Diagnostic("invalid file mode \"\(mode)\"")
    }
    let target = target
    if let slash = target.lastIndex(of: "/"), slash != target.startIndex {
      try StateFolder.make(String(target[..<slash]))
    }
    do {
      try LocalFile.replace(target, with: text.utf8, mode: bits)
    } catch {
      throw error.diagnostic("cannot write \(path)")
    }
  }

  /// The path without links; as it is when there is no file yet.
  private var target: String {
    guard let real = realpath(path, nil) else { return path }
    defer { free(real) }
    return String(cString: real)
  }
}

/// The bytes of a whole local file; nil when there is no such file.
func contents(of path: String) throws(Diagnostic) -> [UInt8]? {
  do {
    return try LocalFile.read(path)
  } catch {
    throw error.diagnostic("cannot read \(path)")
  }
}
