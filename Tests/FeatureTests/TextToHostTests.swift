import Foundation
import HelixInventory
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixK3s

/// Checks that user text reaches the host byte for byte and is never executed.
@Suite("quoting of text sent to hosts")
struct TextToHostTests {
  @Test("every shell parses a quoted string as a single unchanged argument", arguments: ["sh", "bash", "busybox sh"])
  func words(shell: String) throws {
    let texts = awkwardTexts(2000, seed: 1)
    // Run in an empty directory, so that a file created by an injected command is detected.
    let folder = try ScratchFolder()
    let script =
      "cd \(folder.path)\n" + texts.map { "printf '%s\\0' \(shellQuoted($0))\n" }.joined()
    let said = try run(script: script, in: shell).output.utf8
      .split(separator: 0, omittingEmptySubsequences: false)
    #expect(said.count == texts.count + 1)
    for (text, bytes) in zip(texts, said) {
      #expect(bytes.elementsEqual(text.utf8), "\(text.debugDescription)")
    }
    #expect(folder.files(below: "") == [])
  }

  @Test(
    "the copy task preserves file names and content byte for byte", .needsRootOrUserNamespace
  )
  func files() async throws {
    let host = LocalTaskRunner()
    let folder = try AwkwardFolder()
    let names = awkwardTexts(40, seed: 2, without: ["/", "\n", "\r"])
    for (number, text) in awkwardTexts(40, seed: 3).enumerated() {
      let path = folder("\(number)\(names[number])")
      let arguments: [String: Value] = ["dest": .text(path), "content": .text(text)]
      await host.apply(try await host.plan("copy", arguments))
      let written = try Data(contentsOf: URL(fileURLWithPath: path))
      #expect(written.elementsEqual(text.utf8), "\(path.debugDescription)")
      let again = try await host.plan("copy", arguments)
      #expect(again.changes.map(\.action) == [.none], "\(path.debugDescription)")
    }
    #expect(try folder.names.count == 40)
  }

  @Test("config values round-trip through the YAML parser of k3s", .needsKubectl)
  func config() throws {
    let texts = awkwardTexts(tries(300), seed: 4)
    let settings = K3sSettings(["node-label": .list(texts), "node-name": .text(texts[1])])
    let written = try #require(settings.rendered.plain)
    let read = try data(ofYAML: written)["node-label"]
    #expect(read == .texts(texts.map { ExactText($0) }))
    // helix-infra's own parser must agree, with both LF and CRLF line endings.
    for text in [written, written.replacing("\n", with: "\r\n")] {
      let own = K3sConfigReader.entries(text)?["node-label"]?.texts.map { ExactText($0) }
      // Like k3s, the parser trims each value.
      #expect(own == texts.map { ExactText($0.trimmingBlanks) })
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
  func written() throws {
    let settings = try cluster(
      """
      write-kubeconfig-mode: 0640
      etcd-s3-folder: 2024_01
      etcd-s3-region: no
      etcd-s3-bucket: 1.10
      disable-network-policy: yes
      etcd-snapshot-retention: 5
      """, host: "{ resolv-conf: 1e3, node-ip: [0x7F] }"
    ).settings(of: "s1", .server)
    let expected = [
      "write-kubeconfig-mode": "0640", "etcd-s3-folder": "2024_01", "etcd-s3-region": "no",
      "etcd-s3-bucket": "1.10", "disable-network-policy": "true", "etcd-snapshot-retention": "5",
      "resolv-conf": "1e3", "node-ip": "0x7F",
    ]
    #expect(settings.values.mapValues(\.plain) == expected)
    // Values are quoted if k3s would otherwise parse them as another type.
    let file = try #require(settings.rendered.plain)
    #expect(file.contains("write-kubeconfig-mode: '0640'\n"), "\(file)")
  }

  @Test("random scalars that resemble numbers, times or Booleans reach k3s verbatim", .needsKubectl)
  func anyScalar() throws {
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
      "kubelet-arg:\n" + texts.map { "  - \($0)" }.joined(separator: "\n")
    ).settings(of: "s1", .server)
    #expect(settings["kubelet-arg"]?.texts == texts)
    let read = try data(ofYAML: try #require(settings.rendered.plain))["kubelet-arg"]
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
    let place = SourceLocation(file: "cluster.yaml", line: 1, column: 1)
    func entry(_ key: String, _ value: Value) -> Mapping.Entry {
      .init(key: key, keyLocation: place, value: YAMLNode(value, at: place))
    }
    let declared = Mapping([
      entry("mirrors", .list(texts.map { YAMLNode(.text($0), at: place) })),
      entry("configs", .list([YAMLNode(.sensitive("\(secret: SecretName("pw"))"), at: place)])),
    ])
    var problems: [Diagnostic] = []
    let file = RegistriesFile(Located(declared, at: place), &problems)
    #expect(problems == [])
    for text in texts.prefix(40) {
      let written = file.content.parts.map { part in
        switch part {
        case .literal(let literal): literal
        case .secret(let name): name.uncoded?.coding.applied(to: text) ?? "not quoted"
        default: "something else"
        }
      }.joined()
      let data = try data(ofYAML: written)
      #expect(data["mirrors"] == .texts(texts.map { ExactText($0) }))
      #expect(data["configs"] == .texts([ExactText(text)]), "\(text.debugDescription)")
    }
  }

  @Test("strings round-trip through the JSON sent to the API")
  func json() throws {
    let texts = awkwardTexts(2000, seed: 6)
    let place = SourceLocation(file: "a.yaml", line: 1, column: 1)
    let written = JSONText.write(.list(texts.map { YAMLNode(.text($0), at: place) }))
    let read = try JSONDecoder().decode([String].self, from: Data(written.utf8))
    #expect(read.elementsEqual(texts) { $0.utf8.elementsEqual($1.utf8) })
    let own = try JSONReader.read(written).list?.compactMap(\.text).map { ExactText($0) }
    #expect(own == texts.map { ExactText($0) })
  }

  @Test(
    "a kubeconfig preserves a cluster name that resembles a number or a Boolean", .needsKubectl,
    arguments: ["2024", "yes", "1e3", "null", "home"])
  func kubeconfig(name: String) throws {
    let host = try ShellHost()
    try host.write(
      """
      apiVersion: v1
      kind: Config
      clusters:
      - cluster:
          server: https://127.0.0.1:6443
        name: default
      contexts:
      - context:
          cluster: default
          user: default
        name: default
      current-context: default
      users:
      - name: default
        user: {}

      """, to: "etc/rancher/k3s/k3s.yaml")
    let rewrite = KubeconfigRewrite(server: "https://192.0.2.1:6443", name: name)
    let written = try host.run(.run(script: rewrite.script)).output
    let folder = try ScratchFolder()
    let path = try folder.write(written, to: "config")
    let said = try run(
      "/usr/bin/env", ["kubectl", "config", "--kubeconfig", path, "view", "--minify", "-o", "json"])
    #expect(said.status == 0, "\(said.errors)")
    #expect(said.output.contains(#""current-context": "\#(name)""#))
    let kept = try host.ask(KubeconfigContent.kept(at: path, name: name))
    #expect(kept?.hasOwnEntry == true)
  }

  /// A value parsed by the Go YAML library that k3s and kubectl use.
  private enum Read: Equatable {
    case texts([ExactText])
    case other(String)
  }

  private func data(ofYAML text: String) throws -> [String: Read] {
    let head = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: x }\ndata:\n"
    let body = text.split(separator: "\n").map { "  \($0)\n" }.joined()
    let said = try run(
      "/usr/bin/env", ["kubectl", "annotate", "--local", "-f", "-", "a=b", "-o", "json"],
      input: head + body)
    try #require(said.status == 0, "\(said.errors)")
    let object = try JSONReader.read(said.output).mapping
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
