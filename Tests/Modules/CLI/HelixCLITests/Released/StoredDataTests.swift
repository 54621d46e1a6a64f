import Foundation
@testable import HelixClusterRecord
import HelixModel
import TestSupport
import Testing

@testable import HelixApp
@testable import HelixRun

/// Reads each stored file in Tests/Released, and compares what was read with the whole file.
@Suite("stored data of every release opens whole")
struct StoredDataTests {
  private static let root = repository.appending(path: "Tests/Released")

  private static func files(_ pattern: Regex<Substring>) -> [String] {
    ((try? FileManager.default.subpathsOfDirectory(atPath: root.path)) ?? []).filter {
      $0.contains(pattern)
    }.sorted()
  }

  private func path(_ file: String) -> String { Self.root.appending(path: file).path }

  private func contents(_ file: String) throws -> Data {
    try Data(contentsOf: URL(filePath: path(file)))
  }

  /// Returns one line for each value of a JSON document, with its path.
  private func values(_ json: Data) throws -> Set<String> {
    func lines(_ value: Any, _ path: String) -> [String] {
      if let object = value as? [String: Any], !object.isEmpty {
        return object.flatMap { lines($1, "\(path).\($0)") }
      }
      guard let list = value as? [Any], !list.isEmpty else { return ["\(path) = \(value)"] }
      return list.enumerated().flatMap { lines($1, "\(path)[\($0)]") }
    }
    return Set(lines(try JSONSerialization.jsonObject(with: json), ""))
  }

  private func lostValues(of stored: Data, in read: some Encodable) throws -> [String] {
    try values(stored).subtracting(values(JSONEncoder().encode(read))).sorted()
  }

  @Test("the fixtures include every release")
  func fixtures() {
    #expect(Self.files(/saved\.plan$/).count == 6 && Self.files(/run-record\.jsonl$/).count == 6)
    #expect(
      Self.files(/\/record[^\/]*\.json$/).count >= 5 && Self.files(/secrets\/.*\.txt$/).count == 6)
  }

  @Test("a saved plan keeps every change and step", arguments: files(/saved\.plan$/))
  func savedPlan(file: String) throws {
    let saved = try SavedPlan.read(path: path(file), catalogue: .all)
    #expect(try lostValues(of: contents(file), in: saved).prefix(10) == [])
    let shown = try HelixCommand(in: Self.root).require("graph", file).output
    #expect(saved.plan.graph.steps.filter { !shown.contains("\($0.id)") }.isEmpty)
    try HelixCommand(in: Self.root).require("simulate", file)
  }

  @Test("a run record keeps every event", arguments: files(/run-record\.jsonl$/))
  func runRecord(file: String) throws {
    let record = try RunHistory.read(path(file))
    let rows = try contents(file).split(separator: UInt8(ascii: "\n"))
    #expect(record.damage == nil && record.lines.count == rows.count)
    #expect(
      try zip(rows, record.lines).flatMap { try lostValues(of: Data($0), in: $1) }.prefix(10) == [])
    let shown = try HelixCommand(in: Self.root).require("history", file).output
    #expect(
      shown.contains(/write (the token|the config|config.yaml) on master-1 +done/), "\(shown)")
  }

  @Test(
    "a cluster record keeps every field, and gets the current format",
    arguments: files(/\/record[^\/]*\.json$/))
  func clusterRecord(file: String) throws {
    guard case .record(let stored) = ClusterRecordFile.decode(try contents(file), version: "")
    else {
      throw Diagnostic("cannot decode \(file)")
    }
    #expect(stored.record.version == ClusterRecord.currentVersion)
    #expect(
      try lostValues(of: contents(file), in: stored.record).filter { $0 != ".version = 1" } == [])
  }

  @Test("an encrypted file has its original text", arguments: files(/secrets\/.*\.txt$/))
  func encryptedFile(plaintext: String) throws {
    let key = repository.appending(
      path: "Tests/Modules/Access/HelixSOPSTests/Fixtures/Versions/key.txt"
    ).path
    let decrypted = try HelixCommand(in: Self.root, environment: ["SOPS_AGE_KEY_FILE": key])
      .require("secrets", "decrypt", String(plaintext.dropLast(".txt".count)))
    #expect(try Data(decrypted.output.utf8) == contents(plaintext))
  }
}
