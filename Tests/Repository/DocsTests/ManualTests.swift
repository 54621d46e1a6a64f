import Foundation
import TestSupport
import Testing

@Suite("the manual")
struct ManualTests {
  @Test("the generated reference pages are up to date")
  func reference() throws {
    let generator = repository.appending(path: "scripts/generate-reference").path
    let result = try run(generator, [helixInfra] + (isRecording ? [] : ["--check"]))
    #expect(result.status == 0 && !isRecording, "\(result.all)")
  }

  @Test("links and their anchors resolve", arguments: Page.all)
  func links(page: Page) {
    #expect(Self.exists(page.path))
    for (path, anchor) in page.links {
      #expect(Self.exists(path), "\(path) does not exist")
      guard let anchor else { continue }
      let hasAnchor = (Page.all.first { $0.path == path } ?? Page(path)).anchors.contains(anchor)
      #expect(hasAnchor, "\(path) has no heading for #\(anchor)")
    }
  }

  @Test("the index links to every page except the decision records")
  func index() {
    let linked = Page("docs/README.md").links.map(\.path) + ["docs/README.md"]
    let pages = Page.all.map(\.path).filter { $0.hasPrefix("docs/") && !$0.contains("/decisions/") }
    #expect(pages.count > 20)
    #expect(Set(pages).subtracting(linked).sorted() == [])
  }

  @Test("the index of decisions links to every decision record")
  func decisionIndex() {
    let index = Page("docs/decisions/README.md")
    let pages = Page.all.map(\.path).filter { $0.hasPrefix("docs/decisions/") }
    #expect(Set(pages).subtracting(index.links.map(\.path)) == [index.path])
  }

  @Test("every page and heading referenced in messages, comments and examples exists")
  func namedPages() throws {
    let found = try run(
      "grep",
      [
        "-rhoIE", #"(^|[ "(`])docs/[a-z0-9/-]+\.md(#[a-z0-9-]+)?"#, "Sources", "inventory",
        "playbooks",
      ],
      in: repository)
    let references = found.output.split(separator: "\n").map { String($0.drop { $0 != "d" }) }
    #expect(!references.isEmpty)
    let targets = Page.all.flatMap { page in
      [page.path] + page.anchors.map { "\(page.path)#\($0)" }
    }
    #expect(Set(references).subtracting(targets).sorted() == [])
  }

  private static func exists(_ path: String) -> Bool {
    FileManager.default.fileExists(atPath: repository.appending(path: path).path)
  }
}
