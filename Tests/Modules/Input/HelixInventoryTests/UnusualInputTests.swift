import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("unusual manifests, aliases and groups")
struct UnusualInputTests {
  private func read(_ files: [String: String]) throws(Diagnostics) -> Inventory {
    let files = files.merging(["inventory/hosts": "[server]\nm1\n"]) { given, _ in given }
    return try InventoryReader.read(folder: "inventory", reader: ConfiguredReader(files: files))
  }

  private func read(manifest: String) throws -> Inventory {
    try read([
      "a.yaml": "apiVersion: v1\n\(manifest)",
      "inventory/cluster.yaml": """
      cluster: home
      k3s: { version: v1.34.3+k3s1, servers: server, token: { secret: k3s-token } }
      manifests: { files: [a.yaml] }
      """,
    ])
  }

  @Test("warns about manifest values that kubectl or the API server would alter or reject")
  func manifest() throws {
    let inventory = try read(
      manifest: #"""
        kind: ConfigMap
        metadata: { name: a }
        data: { start: 22:30, on: a, b: "a\Nb", c: "\x7f", d: "\L\e", e: !vault a, f: .inf }
        """#)
    let body = try #require(inventory.cluster?.manifests?.objects.first?.body)
    #expect(body["data"]?.mapping?["start"]?.text == "22:30")
    #expect(
      inventory.warnings.map(\.summary) == [
        "the key on is applied as \"true\"",
        "server-side apply cannot store the character U+0085",
        "server-side apply cannot store the character U+007F", "the YAML tag !vault is ignored",
        "Kubernetes does not accept infinity or NaN",
      ])
  }

  @Test(
    "a name or label that kubectl does not read as a string is an error",
    arguments: ["name: y", "name: a, labels: { a: 12e3 }"])
  func ambiguousMetadata(fields: String) {
    let error = #expect(throws: Diagnostics.self) {
      try read(manifest: "kind: ConfigMap\nmetadata: { \(fields) }")
    }
    #expect(error?.all.map(\.remedy) == ["put the value in quotes"])
  }

  @Test("in an encrypted Secret, !!binary values are decoded and the key 'on' stays a string")
  func secret() {
    let text = """
      apiVersion: v1
      kind: Secret
      metadata: { name: a, annotations: { a: !!binary aGk= } }
      stringData: { on: "ENC[AES256_GCM,data:a]" }
      sops: { mac: a }
      """
    var reader = SecretManifestReader(reader: ConfiguredReader(files: ["a.yaml": text]))
    let secret = reader.read([Located("a.yaml", at: SourceLocation(file: ""))]).first
    #expect(secret?.annotations == ["a": "hi"])
    #expect(secret?.data.map(\.key) == ["on"])
  }

  @Test(
    "enforces the nesting limit across YAML aliases", arguments: [("[", "]"), ("{ <<: ", " }")])
  func aliasDepth(open: String, close: String) {
    let (before, after) = (
      String(repeating: open, count: 100), String(repeating: close, count: 100)
    )
    let lines = ["a0: &a0 {}"] + (1...60).map { "a\($0): &a\($0) \(before)*a\($0 - 1)\(after)" }
    let error = #expect(throws: Diagnostics.self) {
      try read(["inventory/group_vars/all.yaml": lines.joined(separator: "\n")])
    }
    #expect(
      error?.all.map(\.summary) == ["mappings and lists are nested more than 300 levels deep"])
  }

  @Test("reads a chain of 5,000 groups, and detects a cycle in it")
  func chain() throws {
    let order = Array(stride(from: 0, to: 5000, by: 2)) + stride(from: 1, to: 5000, by: 2)
    let text =
      order.map { "[g\($0):children]\ng\($0 + 1)\n" }.joined()
      + "[g5000]\nm1 ansible_user='{{ groups.g4000[0] }}'\n[g999:vars]\nv=a\n[g1000:vars]\nv=b\n"
    let inventory = try read(["inventory/hosts": text])
    #expect(inventory.hosts.first?.connection.user == "m1")
    #expect(inventory.hosts.first?.variables["v"]?.text == "b")
    let pattern = try HostPattern(Located("g*", at: SourceLocation(file: "")))
    #expect(try pattern.select(from: inventory) == ["m1"])
    #expect(throws: Diagnostics.self) {
      try read(["inventory/hosts": text + "[g5000:children]\ng0"])
    }
  }

  @Test("the 'all' group cannot be a child group")
  func allAsChild() {
    let error = #expect(throws: Diagnostics.self) {
      try read(["inventory/hosts": "[a]\nm1\n[a:children]\nall\n"])
    }
    #expect(error?.all.map(\.summary) == ["the group \"all\" is already an ancestor of \"a\""])
  }
}
