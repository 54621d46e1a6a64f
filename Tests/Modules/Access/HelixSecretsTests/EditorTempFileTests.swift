import Foundation
import TestSupport
import Testing

@testable import HelixSecrets

@Suite(
  "temporary files for the editor", .serialized,
  .enabled(if: FileManager.default.isWritableFile(atPath: "/dev/shm"), "/dev/shm is not writable"))
struct EditorTempFileTests {
  private func makeEditDirectory() throws -> String {
    let path = "/dev/shm/helix-edit-test-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    return path
  }

  @Test("removes the temporary files of a killed edit session without following symlinks")
  func removesStaleFiles() throws {
    let scratch = try ScratchFolder()
    let elsewhere = try scratch.write("not ours to wipe", to: "elsewhere")
    let left = try makeEditDirectory()
    try FileManager.default.createSymbolicLink(
      atPath: "\(left)/link", withDestinationPath: elsewhere)
    try "plain".write(toFile: "\(left)/a.yaml", atomically: false, encoding: .utf8)
    let edit = try EditorTempFile(name: "a.yaml", Array("a: b\n".utf8))
    #expect(!FileManager.default.fileExists(atPath: left))
    #expect(try String(contentsOfFile: elsewhere, encoding: .utf8) == "not ours to wipe")
    edit.wipe()
  }

  @Test("starting an edit session keeps the temporary files of another active session")
  func keepsActiveSession() throws {
    let first = try EditorTempFile(name: "a.yaml", Array("a: b\n".utf8))
    let second = try EditorTempFile(name: "b.yaml", [])
    #expect(try first.text() == Array("a: b\n".utf8))
    second.wipe()
    first.wipe()
  }
}
