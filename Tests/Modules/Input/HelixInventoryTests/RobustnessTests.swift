import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixInventory

/// Files in memory, by path.
struct MemoryReader: SourceReader {
  var files: [String: String]

  func text(of path: String) throws(Diagnostic) -> String? { files[path] }

  func names(in folder: String) -> [String]? {
    let inside = files.keys.filter { $0.hasPrefix(folder + "/") }
      .compactMap { $0.dropFirst(folder.count + 1).split(separator: "/").first.map(String.init) }
    return inside.isEmpty ? nil : Set(inside).sorted()
  }
}

@Suite("Malformed and large inventories")
struct RobustnessTests {
  private func files(_ url: URL) throws -> [String: String] {
    let names = try #require(FileManager.default.enumerator(atPath: url.path))
    var files: [String: String] = [:]
    for case let name as String in names {
      if let text = try? String(contentsOf: url.appendingPathComponent(name), encoding: .utf8) {
        files["inventory/" + name.trimmingPrefix("clouds/")] = text
      }
    }
    return files
  }

  /// Returns variants with a typo in one line, such as deletion, duplication, truncation or lost punctuation.
  private func typoVariants(_ lines: [Substring], at line: Int) -> [[Substring]] {
    let text = lines[line]
    let half = text.prefix(text.count / 2)
    let replacements: [[Substring]] = [
      [], [text, text], ["  " + text], [half], ["\t" + text], [text + ": x"], ["- " + text],
      [text.filter { !":\"'".contains($0) }[...]], [text.filter { !"{}[]".contains($0) }[...]],
      ["\(text.filter { $0 != " " })"],
    ]
    return replacements.map { Array(lines[..<line]) + $0 + Array(lines[(line + 1)...]) }
  }

  @Test("skips an excluded directory even if it is named like a YAML file")
  func rejectedDirectory() throws {
    let tooDeep: String = "vars/old.yaml/" + String(repeating: "loop/", count: 20) + "b.yaml"
    let reader = MemoryReader(files: ["vars/a.yaml": "", tooDeep: ""])
    let found: [String]? = try reader.files(below: "vars") { _, isFolder in !isFolder }
    #expect(found == ["vars/a.yaml"])
  }

  @Test("a malformed line never crashes the reader, and every error has a location and summary")
  func malformedLines() throws {
    var good = try files(FixtureFolder.exampleInventory.url)
    #expect(good.count == 5)
    good["manifests/namespace.yaml"] = try String(
      contentsOf: repository.appending(path: "manifests/namespace.yaml"), encoding: .utf8)
    _ = try InventoryReader.read(folder: "inventory", reader: MemoryReader(files: good))
    var refused = 0
    for (path, text) in good.sorted(by: { $0.key < $1.key }) {
      let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
      for line in sampled(lines.indices) {
        for variant in typoVariants(lines, at: line) {
          var files = good
          files[path] = variant.joined(separator: "\n")
          do {
            _ = try InventoryReader.read(folder: "inventory", reader: MemoryReader(files: files))
          } catch {
            refused += 1
            #expect(!error.all.isEmpty)
            #expect(error.all.allSatisfy { $0.location != nil && !$0.summary.isEmpty })
          }
        }
      }
    }
    #expect(refused > tries(200))
  }

  @Test(
    "reads 10,000 hosts from a 10 MB file", .long,
    .timeLimit(.minutes(5)))
  func tenThousandHosts() throws {
    var hosts = "all:\n  children:\n    servers:\n      hosts:\n        server-[1:3]:\n"
    hosts += "    agents:\n      vars: { ansible_user: ops }\n      hosts:\n"
    let notes = String(repeating: "n", count: 1000)
    for number in 0..<10_000 {
      let address = "10.\(number / 250).\(number % 250).1"
      hosts += "        agent-\(number): { ansible_host: \(address), notes: \(notes) }\n"
    }
    #expect(hosts.utf8.count > 10_000_000)
    let cluster = """
      cluster: large
      k3s:
        version: v1.29.1+k3s2
        servers: servers
        agents: agents:!agent-17
        endpoint: 192.168.0.1
        token: { secret: k3s-token }
        server-config: { cluster-cidr: 172.16.0.0/16, service-cidr: 172.17.0.0/16 }
      """
    let reader = MemoryReader(files: [
      "inventory/hosts.yaml": hosts, "inventory/cluster.yaml": cluster,
    ])
    let inventory = try InventoryReader.read(folder: "inventory", reader: reader)
    #expect(inventory.hosts.count == 10_003)
    #expect(inventory.cluster?.k3s.agents.count == 9_999)
  }
}
