import Foundation
import HelixModel
import Testing

@testable import HelixTemplates

/// The fixture directory of this test target.
let fixtures = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Fixtures")

func read(_ path: String) throws -> String {
  try String(decoding: Data(contentsOf: fixtures.appending(path: path)), as: UTF8.self)
}

/// Returns the non-empty lines of a fixture.
func lines(_ path: String) throws -> [String] {
  try read(path).split(separator: "\n").map(String.init)
}

/// Returns the base names of the fixture files that have the given suffix.
func cases(in folder: String, ending: String) throws -> [String] {
  try FileManager.default.contentsOfDirectory(atPath: fixtures.appending(path: folder).path)
    .filter { $0.hasSuffix(ending) }.map { String($0.dropLast(ending.count)) }.sorted()
}

/// Formats diagnostics without the source excerpt.
func formatted(_ diagnostics: [Diagnostic]) -> String {
  diagnostics.map { diagnostic in
    let place = diagnostic.location.map { "\($0): " } ?? ""
    return "\(place)\(diagnostic.severity.rawValue): \(diagnostic.summary)\n"
      + (diagnostic.reason.map { "why: \($0)\n" } ?? "")
      + (diagnostic.remedy.map { "fix: \($0.text)\n" } ?? "")
  }.joined()
}

/// Source files in memory.
struct Files: SourceReader {
  var texts: [String: String]

  func text(of path: String) throws(Diagnostic) -> String? { texts[path] }
  func names(in folder: String) -> [String]? { nil }
}

/// A variable scope backed by a mapping.
struct Variables: VariableScope {
  let identity = ""
  private let mapping: Mapping

  init(_ mapping: Mapping) { self.mapping = mapping }

  func member(_ name: String) -> Member? { mapping[name].map(Member.unrendered) }

  var memberNames: [String] { mapping.keys }
  var undecryptedFile: String? { mapping.undecryptedFile }
}

extension Template {
  /// Renders the template with a new renderer.
  func render(_ scope: some VariableScope) throws(Diagnostic) -> YAMLNode {
    try Renderer().render(self, in: scope)
  }
}

/// Evaluates a single expression.
func evaluate(_ expression: String, in variables: Variables) throws -> Value {
  let template = try Template(file: SourceText("{{ \(expression) }}", file: "expression"))
  return try template.render(variables).value
}

/// The variables that all fixtures use.
func fixtureVariables() throws -> Variables {
  var mapping = Mapping()
  for line in try lines("variables.txt") {
    let parts = line.split(separator: "=", maxSplits: 1)
    let name = parts[0].trimmingCharacters(in: .whitespaces)
    let place = SourceLocation(file: "variables.txt", line: 1, column: 1)
    let value = try evaluate(String(parts[1]), in: Variables(Mapping()))
    mapping.set(.init(key: name, keyLocation: place, value: YAMLNode(value, at: place)))
  }
  return Variables(mapping)
}
