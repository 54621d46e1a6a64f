import Foundation
@testable import HelixCluster
import HelixFailover
import HelixInventory
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Checks that settings reach the host byte for byte.
@Suite("quoting of text sent to hosts")
struct TextToHostTests {
  @Test("config values round-trip through the YAML parser of k3s", .needsKubectl)
  func config() throws {
    let texts = awkwardTexts(tries(300), seed: 4)
    let settings = K3sSettings(["node-label": .list(texts), "node-name": .text(texts[1])])
    let written = try #require(settings.rendered.plain)
    let read = try parsedValues(ofYAML: written)["node-label"]
    #expect(read == .texts(texts.map { ExactText($0) }))
    // helix-infra's own parser must agree, with both LF and CRLF line endings.
    for text in [written, written.replacing("\n", with: "\r\n")] {
      let reparsed = K3sConfigReader.entries(text)?["node-label"]?.texts.map { ExactText($0) }
      // Like k3s, the parser trims each value.
      #expect(reparsed == texts.map { ExactText($0.trimmingWhitespace) })
    }
  }

  /// Returns a single-server cluster with `config` as the `server-config` section of cluster.yaml.
  private func cluster(_ config: String, host: String = "{}") throws -> K3sCluster {
    let inventory = try InventoryReader.read(
      folder: "inventory",
      reader: TextReader(texts: [
        "inventory/hosts.yaml": "all: { hosts: { s1: { k3s_config: \(host) } } }\n",
        "inventory/cluster.yaml": """
        cluster: home
        k3s:
          version: v1.29.15+k3s1
          servers: all
          token: { secret: k3s-token }
          server-config:
        \(config.indented(by: 4))

        """,
      ]))
    return try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
  }

  @Test("settings such as 0640, 1.10 and 2024_01 reach k3s verbatim")
  func verbatimSettings() throws {
    let settings = try cluster(
      """
      write-kubeconfig-mode: 0640
      etcd-s3-folder: 2024_01
      etcd-s3-region: no
      etcd-s3-bucket: 1.10
      disable-network-policy: yes
      etcd-snapshot-retention: 5
      """, host: "{ resolv-conf: 1e3, tls-san: [0x7F] }"
    ).settings(of: "s1", .server)
    let expected = [
      "write-kubeconfig-mode": "0640", "etcd-s3-folder": "2024_01", "etcd-s3-region": "no",
      "etcd-s3-bucket": "1.10", "disable-network-policy": "true", "etcd-snapshot-retention": "5",
      "resolv-conf": "1e3", "tls-san": "0x7F",
    ]
    #expect(settings.values.mapValues(\.joinedText) == expected)
    // Values are quoted if k3s would otherwise parse them as another type.
    let file = try #require(settings.rendered.plain)
    #expect(file.contains("write-kubeconfig-mode: '0640'\n"), "\(file)")
  }

  @Test("random scalars that resemble numbers, times or Booleans reach k3s verbatim", .needsKubectl)
  func randomScalars() throws {
    let parts = [
      "0", "7", "12", ".", "_", "e", "x", "o", "b", "+", ":", "-", "T", "Z", "yes", "on",
    ]
    var random = SeededGenerator(seed: 7)
    let texts = (0..<500).map { _ in
      ["0", "1", "9", "n", "y", "."].randomElement(using: &random).map { first in
        first
          + (0..<Int.random(in: 0...5, using: &random))
          .map { _ in parts.randomElement(using: &random) ?? "" }.joined()
      } ?? ""
    }.filter { !$0.hasSuffix(":") }
    let settings = try cluster(
      "tls-san:\n" + texts.map { "  - \($0)" }.joined(separator: "\n")
    ).settings(of: "s1", .server)
    #expect(settings["tls-san"]?.texts == texts)
    let read = try parsedValues(ofYAML: try #require(settings.rendered.plain))["tls-san"]
    #expect(read == .texts(texts.map { ExactText($0) }))
  }

  @Test("a newline in a file name cannot add an entry to the snapshot list")
  func snapshots() throws {
    let host = try ShellHost()
    for name in ["first-s1-1", "a\nsnapshot matches 1 1 \\etc\\passwd"] {
      try host.write("x", to: "var/lib/rancher/k3s/server/db/snapshots/\(name)")
    }
    let list = try host.ask(SnapshotList.fact(of: try cluster("debug: false"), on: "s1"))
    #expect(list.snapshots.map(\.name) == ["first-s1-1"])
  }

  @Test("registries.yaml preserves names and passwords exactly", .needsKubectl)
  func registries() throws {
    let texts = awkwardTexts(tries(200), seed: 5)
    let location = SourceLocation(file: "cluster.yaml", line: 1, column: 1)
    func entry(_ key: String, _ value: Value) -> Mapping.Entry {
      .init(key: key, keyLocation: location, value: YAMLNode(value, at: location))
    }
    let declared = Mapping([
      entry("mirrors", .list(texts.map { YAMLNode(.text($0), at: location) })),
      entry("configs", .list([YAMLNode(.sensitive("\(secret: SecretName("pw"))"), at: location)])),
    ])
    var problems: [Diagnostic] = []
    let file = RegistriesFile(Located(declared, at: location), &problems)
    #expect(problems == [])
    for text in texts.prefix(40) {
      let written = file.content.parts.map { part in
        switch part {
        case .literal(let literal): literal
        case .secret(let name): name.splitAtLastCoding?.coding.applied(to: text) ?? "not quoted"
        default: "something else"
        }
      }.joined()
      let data = try parsedValues(ofYAML: written)
      #expect(data["mirrors"] == .texts(texts.map { ExactText($0) }))
      #expect(data["configs"] == .texts([ExactText(text)]), "\(text.debugDescription)")
    }
  }

  /// A value parsed by the Go YAML library that k3s and kubectl use.
  private enum ParsedValue: Equatable {
    case texts([ExactText])
    case other(String)
  }

  private func parsedValues(ofYAML text: String) throws -> [String: ParsedValue] {
    let head = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: x }\ndata:\n"
    let body = text.split(separator: "\n").map { "  \($0)\n" }.joined()
    let result = try run(
      "/usr/bin/env", ["kubectl", "annotate", "--local", "-f", "-", "a=b", "-o", "json"],
      input: head + body)
    try #require(result.status == 0, "\(result.errors)")
    let object = try JSONReader.read(result.output).mapping
    let entries = object?["data"]?.mapping?.entries ?? []
    return Dictionary(
      uniqueKeysWithValues: entries.map { entry in
        // k3s converts numbers and Booleans back to strings.
        let texts = entry.value.list?.map {
          $0.scalarText ?? ($0.value == .bool(true) ? "true" : nil)
        }
        guard let texts, !texts.contains(nil) else { return (entry.key, .other("\(entry.value)")) }
        return (entry.key, .texts(texts.compactMap { $0.map { ExactText($0) } }))
      })
  }
}
