import HelixSystem
import Glibc
import HelixModel
import Testing

@testable import HelixRun

/// A temporary directory for one test, removed on deinitialization.
struct ScratchFolder: ~Copyable {
  let path: String

  init() throws {
    path = "/tmp/helix-run-tests-\(randomNonce())"
    try #require(mkdir(path, 0o700) == 0)
  }

  deinit { removeTree(path) }

  /// Returns the path of an entry in the directory.
  func callAsFunction(_ name: String) -> String { "\(path)/\(name)" }

  func write(_ text: String, to name: String) throws {
    try OperatorFile("\(path)/\(name)", home: "").write(text, mode: "0644")
  }

  func text(of name: String) throws -> String? {
    try contents(of: "\(path)/\(name)").map { String(decoding: $0, as: UTF8.self) }
  }

  /// The sorted names of all entries, including hidden ones.
  var names: [String] { LocalFile.names(in: path).sorted() }

  /// Returns the permission bits of an entry, in octal.
  func mode(of name: String) -> String? {
    var status = stat()
    guard stat("\(path)/\(name)", &status) == 0 else { return nil }
    return String(status.st_mode & 0o7777, radix: 8)
  }
}

private func removeTree(_ path: String) {
  var status = stat()
  guard lstat(path, &status) == 0 else { return }
  if status.st_mode & S_IFMT == S_IFDIR {
    for name in LocalFile.names(in: path) {
      removeTree("\(path)/\(name)")
    }
  }
  _ = remove(path)
}

/// Returns the path of a fixture in the source tree.
func fixture(_ name: String, file: String = #filePath) -> String {
  let folders = file.split(separator: "/", omittingEmptySubsequences: false).dropLast(2)
  return folders.joined(separator: "/") + "/Fixtures/" + name
}
