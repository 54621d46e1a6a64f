import HelixSystem
import TestSupport

@testable import HelixRun

extension ScratchFolder {
  /// Returns a file's text, or nil if the file does not exist.
  func textIfPresent(of name: String) throws -> String? {
    try contents(of: file(name)).map { String(decoding: $0, as: UTF8.self) }
  }

  /// The sorted names of all entries, including hidden ones.
  var names: [String] { LocalFile.names(in: path).sorted() }
}
