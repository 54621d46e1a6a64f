import Foundation
import HelixInventory
import HelixModel
import HelixPlaybooks
import HelixSpec
import HelixYAML
import TestSupport
import Testing

@Suite("playbooks")
struct PlaybookFixtureTests {
  private let reader = FolderReader(root: fixtures)

  @Test(
    "a valid playbook produces the expected module and role calls", arguments: try cases(in: "good")
  )
  func validPlaybook(name: String) throws {
    try expectRecorded(
      dump(try read("good/\(name)")), at: fixtures.appending(path: "good/\(name)/expected.txt"))
  }

  @Test(
    "every playbook error is reported at its source location", arguments: try cases(in: "broken"))
  func invalidPlaybook(name: String) throws {
    let error = try #require(throws: Diagnostics.self) {
      try read("broken/\(name)", engine: "native")
    }
    try expectRecorded(
      formatted(error.all), at: fixtures.appending(path: "broken/\(name)/expected.txt"))
  }

  @Test("delegates a play with unsupported features to Ansible and reports the first reason")
  func ansible() throws {
    try expectRecorded(
      dump(try read("ansible")), at: fixtures.appending(path: "ansible/expected.txt"))
  }

  @Test(
    "rejects a play that neither helix-infra nor Ansible can run",
    arguments: ["beside-role", "typing-mistakes"])
  func unrunnablePlays(name: String) throws {
    let error = try #require(throws: Diagnostics.self) { try read("neither/\(name)") }
    try expectRecorded(
      formatted(error.all), at: fixtures.appending(path: "neither/\(name)/expected.txt"))
  }

  @Test("reading a playbook is deterministic")
  func isDeterministic() throws {
    for name in try cases(in: "good") {
      #expect(dump(try read("good/\(name)")) == dump(try read("good/\(name)")))
    }
  }

  private func read(_ folder: String, engine: String? = nil) throws -> [PlayCall] {
    let inventory = try InventoryReader.read(folder: "estate", reader: reader)
    var options = try options(folder)
    if let engine {
      let place = SourceLocation(file: "-e", line: 1, column: 1)
      options.extraVariables.set(
        .init(key: "helix_engine", keyLocation: place, value: YAMLNode(.text(engine), at: place)))
    }
    let reading = PlaybookReader(
      inventory: inventory, catalogue: .sample, sources: reader, options: options)
    return try reading.read(["\(folder)/site.yaml"]).plays
  }

  /// Returns the command-line options from a fixture's options.yaml.
  private func options(_ folder: String) throws -> PlaybookOptions {
    let path = "\(folder)/options.yaml"
    guard let text = try reader.text(of: path) else { return PlaybookOptions() }
    let mapping = try YAMLReader.readOne(text, file: path)?.mapping ?? Mapping()
    return PlaybookOptions(
      limit: mapping["limit"].flatMap { node in node.text.map { Located($0, at: node.location) } },
      tags: mapping["tags"]?.list?.compactMap(\.text) ?? [],
      skipTags: mapping["skip-tags"]?.list?.compactMap(\.text) ?? [],
      extraVariables: mapping["extra"]?.mapping ?? Mapping())
  }
}
