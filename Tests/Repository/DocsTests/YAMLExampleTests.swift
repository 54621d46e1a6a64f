import Foundation
import HelixModel
import HelixSpec
import HelixYAML
import TestSupport
import Testing

@testable import HelixInventory

/// Validates YAML examples that start with a file name comment, such as `# inventory/cluster.yaml`.
///
/// If the file name is followed by `(excerpt)`, the example may omit required keys.
@Suite("YAML examples in the manual")
struct YAMLExampleTests {
  private static let schemas = [
    "inventory/cluster.yaml": ClusterDocument.schema,
    "inventory/linode.yaml": LinodeDocument.schema,
    "inventory/aws.yaml": AWSDocument.schema,
  ]

  @Test("each YAML example in the manual is valid", arguments: Page.all)
  func valid(page: Page) throws {
    for block in page.codeBlocks where block.language == "yaml" {
      let documents = try YAMLReader.read(block.text, file: page.path)
      for (file, schema) in Self.schemas where block.text.hasPrefix("# \(file)") {
        if block.text.hasPrefix("# \(file) (excerpt)") {
          var validator = SchemaValidator()
          validator.check(try #require(documents.first), is: schema.withOptionalKeys, name: file)
          #expect(validator.problems.map(\.summary) == [], "\(block.text)")
        } else {
          #expect(throws: Never.self, "\(block.text)") {
            try InventoryReader.read(
              folder: "inventory", reader: ExampleProject(replacing: [file: block.text]))
          }
        }
      }
    }
  }
}

/// The example project, with some files replaced.
///
/// Its linode.yaml and aws.yaml are enabled.
private struct ExampleProject: SourceReader {
  private static let clouds = ["aws.yaml", "linode.yaml"]
  let replacing: [String: String]

  func text(of path: String) throws(Diagnostic) -> String? {
    let stored = Self.clouds.contains(path.baseName) ? "inventory/clouds/\(path.baseName)" : path
    return replacing[path]
      ?? (try? String(contentsOf: repository.appending(path: stored), encoding: .utf8))
  }

  func names(in folder: String) -> [String]? {
    let names = try? FileManager.default.contentsOfDirectory(
      atPath: repository.appending(path: folder).path)
    return names?.flatMap { $0 == "clouds" ? Self.clouds : [$0] }.sorted()
  }
}

extension Schema {
  fileprivate var withOptionalKeys: Schema {
    switch self {
    case .fields(let fields):
      .fields(
        fields.map { field in
          var field = field
          field.isRequired = false
          field.schema = field.schema.withOptionalKeys
          return field
        })
    case .list(let element): .list(of: element.withOptionalKeys)
    case .mapping(let value): .mapping(of: value.withOptionalKeys)
    case .either(let first, let second): .either(first.withOptionalKeys, second.withOptionalKeys)
    case .text, .enumeration, .integer, .bool, .duration, .durationOrZero, .nodeCount, .secret,
      .openMapping:
      self
    }
  }
}
