import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSecrets

@Suite("atomic replacement of files")
struct AtomicFileTests {
  private let scratch: ScratchFolder

  init() throws { scratch = try ScratchFolder() }

  private func path(_ name: String) -> String { "\(scratch.path)/\(name)" }

  private func write(_ text: String, to name: String) throws -> AtomicFile {
    try text.write(toFile: path(name), atomically: true, encoding: .utf8)
    return try AtomicFile(reading: path(name))
  }

  private func fileContents(_ name: String) throws -> String {
    try String(contentsOfFile: path(name), encoding: .utf8)
  }

  private var fileNames: [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: scratch.path).sorted()) ?? []
  }

  @Test("replacing a file preserves its mode and any symlink to it")
  func preservesModeAndSymlinks() throws {
    _ = try write("old", to: "a")
    try FileManager.default.setAttributes([.posixPermissions: 0o640], ofItemAtPath: path("a"))
    try FileManager.default.createSymbolicLink(
      atPath: path("link"), withDestinationPath: path("a"))
    try AtomicFile(reading: path("link")).replace(with: Array("new".utf8))
    #expect(try fileContents("a") == "new")
    let attributes = try FileManager.default.attributesOfItem(atPath: path("a"))
    #expect(attributes[.posixPermissions] as? Int == 0o640)
    #expect(try FileManager.default.destinationOfSymbolicLink(atPath: path("link")) == path("a"))
    #expect(fileNames == ["a", "link"])
  }

  @Test("does not replace a file that was modified after it was read")
  func concurrentChange() throws {
    let file = try write("old", to: "a")
    _ = try write("theirs", to: "a")
    let error = #expect(throws: Diagnostic.self) { try file.replace(with: Array("ours".utf8)) }
    #expect(error?.summary.hasSuffix("changed after it was read") == true)
    #expect(try fileContents("a") == "theirs")
    #expect(fileNames == ["a"])
  }

  @Test("replaces either all files or none")
  func allOrNothing() throws {
    let files = [try write("1", to: "a"), try write("2", to: "b"), try write("3", to: "c")]
    // Replace the last file with a directory to make the operation fail.
    let last = files[2]
    try FileManager.default.removeItem(atPath: path("c"))
    try FileManager.default.createDirectory(atPath: path("c"), withIntermediateDirectories: false)
    #expect(throws: Diagnostic.self) {
      try AtomicFile.replaceAll([(files[0], [65]), (files[1], [66]), (last, [67])])
    }
    #expect(try [fileContents("a"), fileContents("b")] == ["1", "2"])
    #expect(fileNames == ["a", "b", "c"])
    try AtomicFile.replaceAll([(files[0], [65]), (files[1], [66])])
    #expect(try [fileContents("a"), fileContents("b")] == ["A", "B"])
    #expect(fileNames == ["a", "b", "c"])
  }

  @Test("rolls back the replaced files when a later rename fails")
  func rollback() throws {
    let files = [try write("1", to: "a"), try write("2", to: "b"), try write("3", to: "c")]
    let last: String = path("c")
    let error = #expect(throws: Diagnostic.self) {
      try AtomicFile.replaceAll([(files[0], [65]), (files[1], [66]), (files[2], [67])]) {
        _ = unlink(last)
        _ = mkdir(last, 0o700)
      }
    }
    #expect(error?.reason == "Is a directory")
    #expect(try [fileContents("a"), fileContents("b")] == ["1", "2"])
    #expect(fileNames == ["a", "b", "c"])
  }

  @Test("never overwrites an existing file when creating a file")
  func newFile() throws {
    try NewFile.write([65], to: path("a"))
    #expect(throws: Diagnostic.self) { try NewFile.write([66], to: path("a")) }
    #expect(try fileContents("a") == "A")
    let attributes = try FileManager.default.attributesOfItem(atPath: path("a"))
    #expect(attributes[.posixPermissions] as? Int == 0o600)
  }
}
