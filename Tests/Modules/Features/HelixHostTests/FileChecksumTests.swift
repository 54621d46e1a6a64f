@testable import HelixHost
import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("file facts on a host without sha256sum")
struct FileChecksumTests {
  @Test("only a fact that compares the content reports it, even if the file is new")
  func newFile() throws {
    let facts = [
      Fact<FileState>.file("/new"), Fact<FileState>.secretFile("/new"),
      Fact<FileState>.followedAttributes("/new"),
    ]
    let outputs = try facts.map {
      try run("sh", ["-c", "PATH=/none\n\($0.request.command)"]).output
    }
    #expect(outputs.map { $0.contains("has no sha256sum") } == [true, true, false])
  }
}
