import HelixModel
import HelixTemplates
import Testing

@Suite("suggestions for undefined variables")
struct SuggestionLimitTests {
  private struct Scope: VariableScope {
    let identity = ""
    let memberNames = ["name"]
    func member(_ name: String) -> Member? { nil }
  }

  @Test("only the first 100 names get one, however often they occur")
  func limit() {
    let renderer = Renderer()
    let suggested = (Array(1...101) + [1]).map { number in
      let node = YAMLNode(.text("{{ name\(number) }}"), at: SourceLocation(file: "play.yaml"))
      let error = #expect(throws: Diagnostic.self) { try renderer.render(node, in: Scope()) }
      return error?.remedy == "did you mean \"name\"?"
    }
    #expect(suggested == Array(repeating: true, count: 100) + [false, true])
  }
}
