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

  @Test("a valid playbook produces these calls", arguments: try cases(in: "good"))
  func good(name: String) throws {
    try expectRecorded(
      dump(try read("good/\(name)")), at: fixtures.appending(path: "good/\(name)/expected.txt"))
  }

  @Test("every error is reported at its location", arguments: try cases(in: "broken"))
  func broken(name: String) throws {
    let error = try #require(throws: Diagnostics.self) {
      try read("broken/\(name)", engine: "native")
    }
    try expectRecorded(
      shown(error.all), at: fixtures.appending(path: "broken/\(name)/expected.txt"))
  }

  @Test("a play that is not all native is Ansible's, for the first reason in it")
  func ansible() throws {
    try expectRecorded(
      dump(try read("ansible")), at: fixtures.appending(path: "ansible/expected.txt"))
  }

  @Test("what no engine can run is an error", arguments: ["beside-role", "typing-mistakes"])
  func neither(name: String) throws {
    let error = try #require(throws: Diagnostics.self) { try read("neither/\(name)") }
    try expectRecorded(
      shown(error.all), at: fixtures.appending(path: "neither/\(name)/expected.txt"))
  }

  @Test("reading twice gives the same bytes")
  func repeatable() throws {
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

  /// What a case's options.yaml adds on the command line.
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
