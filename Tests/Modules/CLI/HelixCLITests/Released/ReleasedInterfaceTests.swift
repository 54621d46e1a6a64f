import Foundation
import TestSupport
import Testing

/// Compares the commands and schemas with those of the last release; each removal has an upgrade step in the changelog.
@Suite("the interface of the last release")
struct ReleasedInterfaceTests {
  private static let snapshot = repository.appending(path: "Tests/Released/0.3-a90082fd")
  private static let schemaFiles =
    ((try? FileManager.default.contentsOfDirectory(atPath: snapshot.path + "/schemas")) ?? [])
    .sorted()

  @Test("every command still accepts its released arguments")
  func commands() throws {
    let help = try run(helixInfra, ["--experimental-dump-help"])
    try #require(help.status == 0)
    let now = try JSONDecoder().decode(Help.self, from: Data(help.output.utf8)).command.lines()
    let before = try JSONDecoder().decode(Help.self, from: Self.read("commands.json"))
      .command
      .lines()
    #expect(before.count > 200)
    // `failover status` ignored the options of a run.
    let ignored =
      #/^helix-infra failover status (auto-approve|limit|l|lost|markdown|summary|parallelism|skip-tags|tags|t|target|verbose|v):/#
    let removed = before.subtracting(now).filter { !$0.contains(ignored) }
    #expect(removed.sorted() == [])
  }

  @Test("every released JSON key still exists with the same type", arguments: schemaFiles)
  func keys(file: String) throws {
    let name = URL(filePath: file).deletingPathExtension().lastPathComponent
    let printed = try run(helixInfra, ["schema", name])
    try #require(printed.status == 0, "\(printed.all)")
    let before = SchemaKeys(try JSONSerialization.jsonObject(with: Self.read("schemas/\(file)")))
    let now = SchemaKeys(try JSONSerialization.jsonObject(with: Data(printed.output.utf8)))
    #expect(!before.all.isEmpty)
    #expect(before.all.subtracting(now.all).filter { !$0.hasPrefix(".turns") }.sorted() == [])
    if ["cluster", "linode", "aws"].contains(name) {
      // Required keys inside a new object do not affect old files.
      let newlyRequired = now.required.subtracting(before.required).filter { key in
        let parent = key.lastIndex(of: ".").map { String(key[..<$0]) } ?? ""
        return parent.isEmpty || before.all.contains { $0.hasPrefix("\(parent).") }
      }
      #expect(newlyRequired.sorted() == [], "old files lack these")
    } else {
      #expect(before.required.subtracting(now.required).sorted() == [], "programs rely on these")
    }
  }

  private static func read(_ name: String) throws -> Data {
    try Data(contentsOf: snapshot.appending(path: name))
  }
}

/// The output of `--experimental-dump-help`.
private struct Help: Decodable {
  let command: Command

  struct Command: Decodable {
    let commandName: String
    let arguments: [Argument]?
    let subcommands: [Command]?

    /// Returns one line per argument property, for this command and all its subcommands.
    func lines(below path: String = "") -> Set<String> {
      let path = "\(path)\(commandName) "
      let own = (arguments ?? []).flatMap { argument in
        argument.spellings.flatMap { spelling in
          argument.properties.map { "\(path)\(spelling): \($0)" }
        }
      }
      return (subcommands ?? []).reduce(into: Set(own + [path])) {
        $0.formUnion($1.lines(below: path))
      }
    }
  }

  struct Argument: Decodable {
    struct Name: Decodable { let name: String }
    let kind: String
    let isOptional: Bool
    let isRepeating: Bool
    let defaultValue: String?
    let allValues: [String]?
    let names: [Name]?
    let valueName: String?

    /// The names of a flag or option, or a placeholder for a positional argument.
    var spellings: [String] { names?.map(\.name) ?? ["(\(kind))"] }

    var properties: [String] {
      [kind, isRepeating ? "repeats" : "once", "default \(defaultValue ?? "none")"]
        + (isOptional ? ["optional"] : []) + (allValues ?? []).map { "takes \($0)" }
    }
  }
}

/// The key paths defined by a JSON Schema.
private struct SchemaKeys {
  private(set) var all: Set<String> = []
  private(set) var required: Set<String> = []

  init(_ schema: Any) { add(schema, at: "") }

  private mutating func add(_ node: Any, at path: String) {
    if let list = node as? [Any] {
      for element in list { add(element, at: path) }
    }
    guard let object = node as? [String: Any] else { return }
    for key in object["required"] as? [String] ?? [] { required.insert("\(path).\(key)") }
    for value in object["enum"] as? [Any] ?? [] { all.insert("\(path) = \(value)") }
    for (key, value) in object["properties"] as? [String: Any] ?? [:] {
      let value = value as? [String: Any] ?? [:]
      // A key may gain alternative types, provided that it still accepts the released type.
      for form in value["anyOf"] as? [[String: Any]] ?? [value] {
        all.insert("\(path).\(key)\(form["type"].map { " is \($0)" } ?? "")")
      }
      add(value, at: "\(path).\(key)")
    }
    for (key, value) in object where !["properties", "required", "enum"].contains(key) {
      add(value, at: path)
    }
  }
}
