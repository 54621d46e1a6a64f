import Foundation
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("special characters in the copy task")
struct CopyQuotingTests {
  @Test(
    "the copy task preserves file names and content byte for byte", .needsRootOrUserNamespace
  )
  func files() async throws {
    let host = LocalTaskRunner()
    let folder = try SpecialCharacterFolder()
    let names = awkwardTexts(40, seed: 2, without: ["/", "\n", "\r"])
    for (number, text) in awkwardTexts(40, seed: 3).enumerated() {
      let path = folder("\(number)\(names[number])")
      let arguments: [String: Value] = ["dest": .text(path), "content": .text(text)]
      await host.apply(try await host.plan("copy", arguments))
      let written = try Data(contentsOf: URL(fileURLWithPath: path))
      #expect(written.elementsEqual(text.utf8), "\(path.debugDescription)")
      let again = try await host.plan("copy", arguments)
      #expect(again.changes.map(\.action) == [.none], "\(path.debugDescription)")
    }
    #expect(try folder.names.count == 40)
  }

  @Test("a host sends the content of a file only if it differs", .needsRootOrUserNamespace)
  func unchangedContent() async throws {
    let folder = try ScratchFolder()
    let path = try folder.write("it's é\n", to: "file")
    for (content, isSent) in [("it's é\n", false), ("other\n", true)] {
      let (_, observation) = try await LocalTaskRunner().observe(
        "copy", ["dest": .text(path), "content": .text(content)])
      let answer = try #require(observation.answer(FactID("file:\(path)"), on: TaskCall.testHost))
      #expect(answer.output.contains("it's é") == isSent)
    }
  }
}
