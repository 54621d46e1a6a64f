import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Host patterns")
struct HostPatternTests {
  private static let place = SourceLocation(file: "p", line: 1, column: 1, length: 1)

  private static let inventory: Inventory = {
    let names: [HostName] = ["master-1", "master-2", "master-3", "worker-1", "worker-2", "db.lan"]
    let hosts = names.map {
      Host(
        name: $0, connection: Connection(address: $0.rawValue), groups: [], variables: Mapping(),
        location: place)
    }
    return Inventory(
      hosts: hosts,
      groups: [
        HelixSpec.Group(name: "all", children: ["ungrouped", "cluster"]),
        HelixSpec.Group(name: "ungrouped", hosts: ["db.lan"]),
        HelixSpec.Group(name: "cluster", children: ["master", "worker"]),
        HelixSpec.Group(name: "master", hosts: ["master-1", "master-2", "master-3"]),
        HelixSpec.Group(name: "worker", hosts: ["worker-1", "worker-2"]),
      ])
  }()

  private func selectedHostNames(_ pattern: String) throws(Diagnostic) -> String {
    let text = Located(
      pattern, at: SourceLocation(file: "p", line: 1, column: 5, length: pattern.count))
    return try HostPattern(text).select(from: Self.inventory).map(\.rawValue)
      .joined(separator: " ")
  }

  @Test(
    "selects the same hosts as Ansible",
    arguments: [
      ("all", "db.lan master-1 master-2 master-3 worker-1 worker-2"),
      ("*", "db.lan master-1 master-2 master-3 worker-1 worker-2"),
      ("worker:master", "worker-1 worker-2 master-1 master-2 master-3"),
      ("worker, master-2", "worker-1 worker-2 master-2"),
      ("all:!master", "db.lan worker-1 worker-2"),
      ("!master:all:&cluster", "worker-1 worker-2"),
      ("&worker", "worker-1 worker-2"),
      ("master[0]", "master-1"), ("master[-1]", "master-3"), ("master[1:2]", "master-2 master-3"),
      ("master[1:]", "master-2 master-3"), ("master[0:9]", "master-1 master-2 master-3"),
      ("master[0-1]", "master-1 master-2"), ("master[1-]", "master-2 master-3"),
      ("master-[1-2]*", "master-1 master-2"),
      ("master[0:0]:worker[1]", "master-1 worker-2"),
      ("*-1", "master-1 worker-1"), ("~.*-[12]$", "master-1 master-2 worker-1 worker-2"),
      ("master-?", "master-1 master-2 master-3"), ("db.lan", "db.lan"),
      ("localhost", "localhost"), ("worker:!worker", ""),
    ])
  func selections(pattern: String, hosts: String) throws {
    #expect(try selectedHostNames(pattern) == hosts)
  }

  @Test("parses the [1-2] in master-[1-2] as an index range, not as a character class")
  func rangeAfterName() {
    let error = #expect(throws: Diagnostic.self) { try selectedHostNames("master-[1-2]") }
    #expect(error?.summary == "unknown host or group \"master-\"")
  }

  @Test(
    "rejects malformed patterns and names that match nothing",
    arguments: [
      ("worker:!mastr", "p:1:12: unknown host or group \"mastr\"", "did you mean \"master\"?"),
      ("web*", "p:1:5: no host or group matches \"web*\"", nil),
      ("master[3]", "p:1:5: \"master\" has no host at index 3", "use an index within that range"),
      ("master[2-1]", "p:1:5: the start of range [2-1] is after its end", "use [1:2]"),
      ("master[2:1]", "p:1:5: the start of range [2:1] is after its end", "use [1:2]"),
      ("", "p:1:5: the host pattern is empty", nil),
      ("all:!", "p:1:9: incomplete host pattern \"!\"", nil),
      ("~(", "p:1:5: invalid regular expression \"~(\"", nil),
    ] as [(String, String, String?)])
  func invalidPatterns(pattern: String, summary: String, remedy: String?) throws {
    do {
      _ = try selectedHostNames(pattern)
      Issue.record("the pattern was accepted")
    } catch {
      #expect("\(error.location?.description ?? ""): \(error.summary)" == summary)
      if let remedy { #expect(error.remedy?.text == remedy) }
    }
  }
}
