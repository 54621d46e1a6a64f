import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixApp

@Suite("the modules in docs/reference/playbooks.md")
struct ModuleTableTests {
  @Test("the table lists the arguments that each module declares")
  func table() throws {
    let page = repository.appending(path: "docs/reference/playbooks.md")
    let text = try String(contentsOf: page, encoding: .utf8)
    let header = "| module | arguments | |\n|---|---|---|\n"
    let start = try #require(text.range(of: header)).upperBound
    let end = try #require(text.range(of: "\n\n", range: start..<text.endIndex)).lowerBound
    let rows = Set(Catalogue.core.specs.modules).map(\.row).sorted().joined(separator: "\n")
    if isRecording {
      try text.replacingCharacters(in: start..<end, with: rows)
        .write(to: page, atomically: true, encoding: .utf8)
    }
    #expect(rows == text[start..<end], "HELIX_RECORD=1 regenerates the table")
  }
}

extension ModuleSpec {
  fileprivate var row: String {
    let full = names.filter { $0.contains(".") }
    let others = full.dropFirst().map { $0.split(separator: ".").last ?? "" }.map(String.init)
    let arguments = parameters.map { parameter in
      let choices = parameter.choices.map(Self.markdownCode).joined(separator: ", ")
      return Self.markdownCode(parameter.name) + (choices.isEmpty ? "" : " (\(choices))")
    }
    let columns = [(full.prefix(1) + others).map(Self.markdownCode), arguments]
    return "| " + columns.map { $0.joined(separator: ", ") }.joined(separator: " | ")
      + (remark.isEmpty ? " | |" : " | \(remark) |")
  }

  private static func markdownCode(_ text: String) -> String { "`\(text)`" }
}
