import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixTemplates

@Suite("templates")
struct TemplateTests {
  @Test("expressions evaluate to the expected values")
  func expressionResults() throws {
    let variables = try fixtureVariables()
    var answers = ""
    for line in try lines("expressions.txt") {
      let answer: String
      do {
        answer = PythonText.representation(of: try evaluate(line, in: variables))
      } catch let error as Diagnostics {
        answer = "refused: " + error.all.map(\.summary).joined(separator: "; ")
      } catch let error as Diagnostic {
        answer = "refused: " + error.summary
      }
      answers += "\(line)\n  \(answer)\n"
    }
    try expectRecorded(answers, at: fixtures.appending(path: "expressions.expected.txt"))
  }

  @Test("template files render as expected", arguments: try cases(in: "texts", ending: ".j2"))
  func text(name: String) throws {
    let template = try Template(file: SourceText(try read("texts/\(name).j2"), file: "\(name).j2"))
    let result = try template.render(fixtureVariables()).value
    try expectRecorded(
      PythonText.string(of: result), at: fixtures.appending(path: "texts/\(name).expected.txt"))
  }

  @Test(
    "an unmatched tag such as endif or else is an error, as in Ansible",
    arguments: ["endif", "endfor", "else", "elif"])
  func unmatchedTag(name: String) throws {
    let error = #expect(throws: Diagnostics.self) {
      try Template(file: SourceText("a{% \(name) %}b", file: "a.j2"))
    }
    #expect(error?.all.map(\.summary) == ["\"{% \(name) %}\" has no opening statement"])
    #expect(error?.all.first?.location?.column == 2)
  }

  @Test(
    "reports template errors with their source location",
    arguments: try cases(in: "broken", ending: ".j2"))
  func invalidTemplates(name: String) throws {
    let variables = try fixtureVariables()
    var problems: [Diagnostic] = []
    do {
      let file = SourceText(try read("broken/\(name).j2"), file: "\(name).j2")
      _ = try Template(file: file).render(variables)
    } catch let error as Diagnostics {
      problems = error.all
    } catch let error as Diagnostic {
      problems = [error]
    }
    #expect(!problems.isEmpty)
    try expectRecorded(
      formatted(problems), at: fixtures.appending(path: "broken/\(name).expected.txt"))
  }

  @Test(
    "the expected results in the fixtures match Jinja2's output",
    .enabled(if: Oracle.isUsable, Oracle.skipReason))
  func oracle() throws {
    let answers = try Oracle.answers()
    let recorded = try read("expressions.expected.txt").split(separator: "\n").map(String.init)
    #expect(recorded.count > 300)
    for index in stride(from: 0, to: recorded.count - 1, by: 2) {
      let expected = try #require(answers[recorded[index]], "\(recorded[index])")
      #expect(recorded[index + 1] == "  \(expected)", "\(recorded[index])")
    }
    for name in try cases(in: "texts", ending: ".j2") {
      #expect(try read("texts/\(name).expected.txt") == answers["\(name).j2"], "\(name)")
    }
  }
}

/// Runs Python's Jinja2 as the reference implementation.
enum Oracle {
  static let skipReason: Comment = "python3 with jinja2 is not installed"

  /// Whether to run the comparison tests: always in CI, and otherwise only if Jinja2 is installed.
  static var isUsable: Bool {
    ProcessInfo.processInfo.environment["CI"] == "true"
      || (try? run("python3", ["-c", "import jinja2"]))?.status == 0
  }

  static func answers() throws -> [String: String] {
    let script = fixtures.appending(path: "oracle.py").path
    let ran = try run("python3", [script, fixtures.path])
    try #require(ran.status == 0, "\(ran.all)")
    var answers: [String: String] = [:]
    for line in ran.output.split(separator: "\n") {
      let pair = try JSONDecoder().decode([String].self, from: Data(line.utf8))
      answers[pair[0]] = pair[1]
    }
    return answers
  }
}

@Suite("truncated templates")
struct TruncatedTemplateTests {
  @Test("truncated expressions never crash the renderer")
  func truncatedExpressions() throws {
    let variables = try fixtureVariables()
    for line in try lines("expressions.txt") {
      let whole = Array("{{ \(line) }}")
      for length in 0..<whole.count {
        renderIgnoringErrors(String(whole[..<length]), variables)
        renderIgnoringErrors(String(whole[..<length]) + " }}", variables)
        renderIgnoringErrors("{{ " + String(whole[length...]), variables)
      }
    }
  }

  /// Renders a template and ignores the result, since the test checks only for crashes.
  private func renderIgnoringErrors(_ text: String, _ variables: Variables) {
    _ = try? Template(file: SourceText(text, file: "cut.j2")).render(variables)
  }
}
