import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixKubernetes

@Suite("YAML output of objects")
struct ManifestTextTests {
  /// A Python script that parses each YAML document in a file with PyYAML and prints it as JSON.
  private static let reader = """
    import json, sys, yaml
    for text in open(sys.argv[1], newline="").read().split("\\0"):
        print(json.dumps(yaml.safe_load(text), sort_keys=True, ensure_ascii=False))
    """

  @Test("arbitrary text round-trips through PyYAML")
  func roundTrip() throws {
    var random = SeededGenerator(seed: 5)
    let texts = awkwardTexts(1000, seed: 4)
    let objects = (0..<tries(400)).map { _ in randomMapping(texts, depth: 3, &random) }
    let scratch = try ScratchFolder()
    try scratch.write(objects.map(ManifestText.write).joined(separator: "\0"), to: "objects")
    let result = try run("/usr/bin/python3", ["-c", Self.reader, scratch.file("objects")])
    #expect(result.status == 0, "\(result.errors)")
    let lines = result.output.utf8.split(separator: UInt8(ascii: "\n"))
    try #require(lines.count == objects.count)
    for (object, line) in zip(objects, lines) {
      let read = try JSONReader.read(String(decoding: line, as: UTF8.self))
      #expect(
        JSONText.write(read) == JSONText.write(.mapping(object)), "\(ManifestText.write(object))")
    }
  }

  private func randomMapping(
    _ texts: [String], depth: Int, _ random: inout SeededGenerator
  ) -> Mapping {
    var mapping = Mapping()
    for _ in 0...Int.random(in: 0...3, using: &random) {
      let key = texts[Int.random(in: texts.indices, using: &random)]
      mapping.set(
        .init(key: key, keyLocation: testLocation, value: node(texts, depth: depth, &random)))
    }
    return mapping
  }

  private func node(
    _ texts: [String], depth: Int, _ random: inout SeededGenerator
  ) -> YAMLNode {
    let text = texts[Int.random(in: texts.indices, using: &random)]
    let value: Value =
      switch Int.random(in: 0...(depth > 0 ? 7 : 5), using: &random) {
      case 0: .integer(Int.random(in: -9...99999, using: &random))
      case 1: .bool(Bool.random(using: &random))
      case 2: depth > 0 ? .list([]) : .null
      case 3: .text(text + "\n" + text)
      case 4, 5: .text(text)
      case 6: .list((0...2).map { _ in node(texts, depth: depth - 1, &random) })
      default: .mapping(self.randomMapping(texts, depth: depth - 1, &random))
      }
    return YAMLNode(value, at: testLocation)
  }

  private let testLocation = SourceLocation(file: "test", line: 1, column: 1)
}
