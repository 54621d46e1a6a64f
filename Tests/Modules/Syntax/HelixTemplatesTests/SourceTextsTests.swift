import HelixModel
import HelixTemplates
import Synchronization
import Testing

@Suite("source files of diagnostics")
struct SourceTextsTests {
  private final class Reader: SourceReader {
    let paths = Mutex<[String]>([])

    func text(of path: String) -> String? {
      paths.withLock { $0.append(path) }
      return path == "a.yaml" ? "k: x {{ y }}\n" : nil
    }

    func names(in folder: String) -> [String]? { nil }
  }

  @Test("each file is read once for all errors")
  func readsOnce() {
    let reader = Reader()
    let renderer = Renderer(sources: SourceTexts(reader))
    let columns = ["a.yaml", "gone.yaml", "a.yaml", "gone.yaml"].map { file in
      let node = YAMLNode(.text("x {{ y }}"), at: SourceLocation(file: file, line: 1, column: 4))
      let error = #expect(throws: Diagnostic.self) {
        try renderer.render(node, in: Variables(Mapping()))
      }
      return error?.location?.column
    }
    #expect(columns == [9, 4, 9, 4])
    #expect(reader.paths.withLock { $0 } == ["a.yaml", "gone.yaml"])
  }
}
