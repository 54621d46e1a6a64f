import Foundation
import TestSupport
import Testing

/// Checks compatibility with the interfaces and file formats of earlier releases.
///
/// Those releases generated the files in Tests/Released.
@Suite("compatibility with released versions")
struct ReleasedTests {
  private static let releasedFixtures = repository.appending(
    path: "Tests/Released")
  private static let versions = [
    "0.1-06683f4", "0.1-df6397a0", "0.1-4621a412", "0.1-5d12ef04", "0.2-ab208e9d",
  ]
  private static let documentFiles = [
    "facts": "facts.json", "lock": "lock.json", "plan": "saved.plan", "status": "status.json",
    "upgrade-status": "upgrade-status.json",
  ]
  private static let schemaFiles = versions.flatMap { version -> [String] in
    let folder = releasedFixtures.appending(path: "\(version)/schemas").path
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.sorted().map { "\(version)/schemas/\($0)" }
  }

  @Test("every command still accepts its released arguments", arguments: versions)
  func commands(version: String) throws {
    let help = try run(helixInfra, ["--experimental-dump-help"])
    try #require(help.status == 0)
    let now = try JSONDecoder().decode(Help.self, from: Data(help.output.utf8)).command.lines()
    let before = try JSONDecoder().decode(Help.self, from: Self.read("\(version)/commands.json"))
      .command
      .lines()
    #expect(before.count > 200)
    // Ignore the removed connection daemon: its command was hidden, and only helix-infra itself ran it.
    let removed = before.subtracting(now).filter { !$0.hasPrefix("helix-infra keep-connections ") }
      // Ignore the default of --inventory, which now depends on the project. InventorySelectionTests covers it.
      .filter { !$0.hasSuffix(": default inventory") }
    #expect(removed.sorted() == [])
  }

  @Test("every released JSON key still exists with the same type", arguments: schemaFiles)
  func keys(file: String) throws {
    let name = URL(filePath: file).deletingPathExtension().lastPathComponent
    let printed = try run(helixInfra, ["schema", name])
    try #require(printed.status == 0, "\(printed.all)")
    let before = SchemaKeys(try JSONSerialization.jsonObject(with: Self.read(file)))
    let now = SchemaKeys(try JSONSerialization.jsonObject(with: Data(printed.output.utf8)))
    #expect(!before.all.isEmpty)
    #expect(before.all.subtracting(now.all).sorted() == [])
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

  @Test(
    "documents from earlier releases match the current schema",
    .enabled(if: JSONSchemaOracle.isInstalled, "Python's jsonschema is not installed"),
    arguments: documentFiles.keys.sorted())
  func documents(schema: String) throws {
    let file = try #require(Self.documentFiles[schema])
    let printed = try run(helixInfra, ["schema", schema])
    let checked = try JSONSchemaOracle.check(
      Self.versions.map { Self.releasedFixtures.appending(path: "\($0)/\(file)") },
      against: printed.output)
    #expect(checked.status == 0, "\(checked.all)")
  }

  @Test("reads a saved plan from an earlier release", arguments: versions)
  func savedPlan(version: String) throws {
    let path = Self.releasedFixtures.appending(path: "\(version)/saved.plan").path
    let graph = try run(helixInfra, ["graph", path])
    #expect(graph.status == 0, "\(graph.all)")
    #expect(graph.output.contains("master-1/k3s-service#restart"), "\(graph.all)")
    let simulated = try run(helixInfra, ["simulate", path])
    #expect(simulated.status == 0, "\(simulated.all)")
  }

  @Test("reads a run record from an earlier release", arguments: versions)
  func runRecord(version: String) throws {
    let path = Self.releasedFixtures.appending(path: "\(version)/run-record.jsonl").path
    let history = try run(helixInfra, ["history", path])
    #expect(history.status == 0, "\(history.all)")
    #expect(history.output.contains("write the token on master-1  done"), "\(history.all)")
  }

  private static func read(_ name: String) throws -> Data {
    try Data(contentsOf: releasedFixtures.appending(path: name))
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
