import Foundation
import TestSupport
import Testing
import Yams

@testable import HelixYAML

/// Compares the custom YAML parser with libyaml.
///
/// The custom parser exists to record exact byte ranges.
@Suite("Comparison with libyaml")
struct YAMLOracleTests {
  @Test("parses generated documents like libyaml", arguments: 0..<tries(30))
  func generatedDocuments(block: Int) throws {
    for number in 0..<60 {
      let text = YAMLGenerator.make(seed: UInt64(block * 1000 + number))
      expectMatchesYams(text, "seed \(block * 1000 + number)")
    }
  }

  @Test("accepts or rejects mutated documents like libyaml", arguments: 0..<tries(20))
  func mutatedDocuments(block: Int) throws {
    var random = SeededGenerator(seed: UInt64(7_000 + block))
    let alphabet = Array(" \n\t:-#'\"[]{},&*!|>?%@`~ab1\\.\r=".utf8)
    for number in 0..<100 {
      var bytes = Array(YAMLGenerator.make(seed: UInt64(50_000 + block * 100 + number)).utf8)
      for _ in 0..<Int.random(in: 1...3, using: &random) where !bytes.isEmpty {
        let place = bytes.indices.randomElement(using: &random) ?? 0
        guard bytes[place] < 0x80 else { continue }
        switch Int.random(in: 0..<3, using: &random) {
        case 0: bytes.remove(at: place)
        case 1: bytes[place] = alphabet.randomElement(using: &random) ?? 0x20
        default: bytes.insert(alphabet.randomElement(using: &random) ?? 0x20, at: place)
        }
      }
      expectMatchesYams(String(decoding: bytes, as: UTF8.self), "block \(block) number \(number)")
    }
  }

  @Test("parses the public SOPS test files like libyaml", .needsPublicData(.sops))
  func publicSOPSFiles() throws {
    for part in ["files", "plain", "negative"] {
      let part = PublicData.sops.directory.appending(path: part)
      for name in try FileManager.default.contentsOfDirectory(atPath: part.path)
      where name.hasSuffix(".yaml") || name.hasSuffix(".yml") {
        expectMatchesYams(
          String(decoding: try Data(contentsOf: part.appending(path: name)), as: UTF8.self), name)
      }
    }
  }

  private func expectMatchesYams(_ text: String, _ name: String) {
    var roots: [Yams.Node]?
    var problem = ""
    do {
      roots = try Array(Yams.Parser(yaml: text, resolver: .basic).roots())
    } catch {
      problem = "\(error)"
    }
    do throws(ParseError) {
      let (tree, padded) = try YAMLParser.parse(Array(text.utf8))
      guard let roots else {
        // Ignore duplicate key errors, which come from Yams and not from libyaml's grammar.
        if problem.contains("duplicat") { return }
        Issue.record("\(name): parsed, but libyaml reports \(problem)\n\(text.debugDescription)")
        return
      }
      let oracle = roots.map(Self.outline).joined(separator: "\n---\n")
      let outline = Outline(tree: tree, text: padded, bytes: Array(text.utf8))
      let ours = tree.documents.map { outline.outline($0.root) }.joined(separator: "\n---\n")
      // Skip the location comparison if there is a lone CR. Unlike editors, libyaml counts it as a line break.
      let hasLoneCR = text.replacing("\r\n", with: "").utf8.contains(0x0D)
      if Self.withoutLocations(oracle, hasLoneCR) != Self.withoutLocations(ours, hasLoneCR) {
        Issue.record("\(name):\n\(ours)\nbut libyaml:\n\(oracle)\n\(text.debugDescription)")
      }
    } catch {
      guard roots != nil else { return }
      Issue.record("\(name): \(error.reason) at \(error.offset)\n\(text.debugDescription)")
    }
  }

  /// Removes the locations of empty values, or all locations if `removesAll` is set.
  private static func withoutLocations(_ outline: String, _ removesAll: Bool) -> String {
    let outline = outline.replacing(#/[0-9]+:[0-9]+  plain ""/#, with: "nothing")
    return removesAll ? outline.replacing(#/[0-9]+:[0-9]+ /#, with: "") : outline
  }

  /// Normalizes a tag by dropping the default tags that Yams adds.
  private static func tag(_ tag: String?) -> String {
    let added = ["str", "map", "seq"].map { "tag:yaml.org,2002:\($0)" } + ["!"]
    return tag.flatMap { added.contains($0) ? nil : $0 } ?? ""
  }

  /// Formats a node with its tag and location.
  private static func outline(_ node: Yams.Node) -> String {
    let place = "\(node.mark?.line ?? 0):\(node.mark?.column ?? 0)"
    switch node {
    case .scalar(let scalar):
      let style: String =
        switch scalar.style {
        case .singleQuoted: "single"
        case .doubleQuoted: "double"
        case .literal: "literal"
        case .folded: "folded"
        default: "plain"
        }
      return "\(place) \(tag(scalar.tag.description)) \(style) \(scalar.string.debugDescription)"
    case .mapping(let mapping):
      let members = mapping.map { "\(outline($0.key)): \(outline($0.value))" }
      return "\(place) \(tag(mapping.tag.description)) {\(members.joined(separator: "; "))}"
    case .sequence(let sequence):
      let elements = sequence.map(outline).joined(separator: "; ")
      return "\(place) \(tag(sequence.tag.description)) [\(elements)]"
    case .alias: return "alias"
    }
  }

  private struct Outline {
    var tree: TextTree
    var text: [UInt8]
    var bytes: [UInt8]

    func outline(_ index: Int) -> String {
      let node = tree.nodes[index]
      let extras = tree.extras[index]
      var cursor = LocationCursor(file: "", bytes: bytes)
      let place = cursor.location(of: NodeConverter.startOffset(of: index, in: tree))
      let start = "\(place.line):\(place.column) \(YAMLOracleTests.tag(extras?.expandedTag))"
      switch node.kind {
      case .scalar:
        let value = YAMLScalar(text: text).value(of: node, extras: extras)
        return "\(start) \(node.style) \(String(decoding: value, as: UTF8.self).debugDescription)"
      case .alias: return outline(extras?.target ?? 0)
      case .list: return "\(start) [" + children(index).map(outline).joined(separator: "; ") + "]"
      case .map:
        let nodes = children(index)
        let members = stride(from: 0, to: nodes.count, by: 2).map {
          outline(nodes[$0]) + ": " + outline(nodes[$0 + 1])
        }
        return "\(start) {" + members.joined(separator: "; ") + "}"
      }
    }

    private func children(_ index: Int) -> [Int] {
      var result: [Int] = []
      var child = index + 1
      while child < tree.nodes[index].next {
        result.append(child)
        child = tree.nodes[child].next
      }
      return result
    }
  }
}

extension Yams.Parser {
  /// Returns the root of every document; an empty document is a scalar.
  fileprivate func roots() throws -> [Yams.Node] {
    var result: [Yams.Node] = []
    while let root = try nextRoot() { result.append(root) }
    return result
  }
}
