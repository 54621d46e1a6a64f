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

  @Test(
    "a page has one title, and no heading twice",
    arguments: Page.all.filter { $0.path.hasPrefix("docs/") })
  func headings(page: Page) {
    let headings = page.prose.split(separator: "\n").filter { $0.hasPrefix("#") }
    #expect(headings.count { $0.hasPrefix("# ") } == 1)
    #expect(Set(headings).count == headings.count)
  }

  @Test("the installed manual links only to installed files")
  func installedLinks() throws {
    let listed = try run(
      "bash", ["-c", #". scripts/common && echo "${manual_files[@]}""#], in: repository)
    let installed = Set(listed.output.split(whereSeparator: \.isWhitespace).map(String.init))
    func isInstalled(_ path: String) -> Bool {
      installed.contains(path.components(separatedBy: "/")[0])
    }
    let links = Page.all.filter { isInstalled($0.path) }.flatMap(\.links).map(\.path)
    #expect(links.count > 100)
    #expect(links.filter { !isInstalled($0) } == [])
  }

  @Test("the index links to every page")
  func index() {
    let linked = Page("docs/README.md").links.map(\.path) + ["docs/README.md"]
    let pages = Page.all.map(\.path).filter { $0.hasPrefix("docs/") }
    #expect(pages.count > 20)
    #expect(Set(pages).subtracting(linked).sorted() == [])
  }

  @Test("every page and heading referenced in messages, comments and examples exists")
  func namedPages() throws {
    // Fixtures and released files quote other projects and earlier manuals.
    let found = try run(
      "grep",
      ["-rhoIE", #"(^|[ "(`])docs/([a-z0-9/-]+\.md(#[a-z0-9-]+)?|[a-z-]+/[a-z0-9-]+)"#]
        + ["--exclude-dir=Modules", "--exclude-dir=Released", "--exclude-dir=DocsTests"]
        + ["Sources", "Plugins", "Package.swift", "Tests", "scripts", "Autoscaler", "Benchmarks"]
        + ["inventory", "playbooks", "manifests", "Taskfile.yml", ".github"],
      in: repository)
    let references = found.output.split(separator: "\n").map { String($0.drop { $0 != "d" }) }
    #expect(!references.isEmpty)
    let headings = Page.all.flatMap { page in page.anchors.map { "\(page.path)#\($0)" } }
    #expect(Set(references).subtracting(headings).filter { !Self.exists($0) }.sorted() == [])
  }

  @Test("each block of output comes from a golden file or a test", arguments: ManualOutput.all)
  func output(block: ManualOutput) throws {
    #expect(!block.linesMissing(from: "").isEmpty, "the block shows no output")
    if block.source.hasPrefix("Tests/") {
      let golden = try String(contentsOf: repository.appending(path: block.source), encoding: .utf8)
      let printed = golden.replacing(/^(out|err)> ?/.anchorsMatchLineEndings(), with: "")
      #expect(block.linesMissing(from: printed) == [])
    } else {
      let callers = try run(
        "grep", ["-rqF", "--include=*.swift", "as: \"\(block.source)\")", "Tests"], in: repository)
      #expect(callers.status == 0, "no test passes this name to expectInManual")
    }
  }

  private static func exists(_ path: String) -> Bool {
    FileManager.default.fileExists(atPath: repository.appending(path: path).path)
  }
}
