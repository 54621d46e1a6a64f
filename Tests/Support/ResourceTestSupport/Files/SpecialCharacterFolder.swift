import Foundation
import HelixModel
import HelixRun

/// A temporary directory whose name needs shell quoting; it is deleted when the test ends.
final class SpecialCharacterFolder: Sendable {
  let path: String
  private let outer: String

  init() throws {
    outer = "/tmp/helix-kinds-tests-\(randomNonce())"
    path = "\(outer)/o'brien's \"$HOME\" `files`"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: outer) }

  func callAsFunction(_ name: String) -> String { "\(path)/\(name)" }

  func write(_ text: String, to name: String, mode: Int = 0o644) throws {
    try Data(text.utf8).write(to: URL(filePath: self(name)))
    try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: self(name))
  }

  func text(of name: String) throws -> String {
    String(decoding: try Data(contentsOf: URL(filePath: self(name))), as: UTF8.self)
  }

  func mode(of name: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: self(name))[.posixPermissions] as? Int
  }

  /// The sorted names of all entries, including hidden files, so that tests detect leftover temporary files.
  var names: [String] {
    get throws { try FileManager.default.contentsOfDirectory(atPath: path).sorted() }
  }
}
