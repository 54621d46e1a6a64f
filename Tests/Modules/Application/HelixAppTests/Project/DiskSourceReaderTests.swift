import Foundation
import HelixApp
import HelixModel
import TestSupport
import Testing

@Suite("reading a project's files from disk")
struct DiskSourceReaderTests {
  @Test("refuses to parse a file above the size limit")
  func sizeLimit() throws {
    let scratch = try ScratchFolder()
    let path = try scratch.write("", to: "all.yaml")
    try #require(truncate(path, 65 << 20) == 0)
    let error = #expect(throws: Diagnostic.self) { try DiskSourceReader().text(of: path) }
    #expect(error?.summary.hasSuffix("is larger than 64 MiB") == true)
  }

  @Test("ignores an unreadable directory if the file name filter excludes it")
  func skipsUnlistableDirectory() throws {
    let folder = try ScratchFolder()
    let wanted = try folder.write("", to: "all.yaml")
    // Root can read any directory, so a name that is not valid UTF-8 makes the listing fail.
    let script = #"mkdir "$0/old.yaml" && touch "$0/old.yaml/$(printf '\377')""#
    try #require(run("sh", ["-c", script, folder.path]).status == 0)
    defer { _ = try? run("rm", ["-r", folder.file("old.yaml")]) }
    let reader = DiskSourceReader(vault: nil, unsaved: [:])
    #expect(throws: Diagnostic.self) { try reader.files(below: folder.path) { _, _ in true } }
    #expect(try reader.files(below: folder.path) { _, isFolder in !isFolder } == [wanted])
  }
}
