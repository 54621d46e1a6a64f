import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("warnings about k3s.registries and inconsistent server settings")
struct RegistriesChecksTests {
  private func warnings(_ k3s: String, host: String = "") throws -> [Diagnostic] {
    try InventoryReader.read(
      folder: "inventory",
      reader: MemoryReader(files: [
        "inventory/hosts.yaml": "all: { hosts: { a: { \(host) }, b: {}, c: {} } }",
        "inventory/cluster.yaml":
          "cluster: home\nk3s: { version: v1.31.12+k3s1, servers: all, endpoint: k3s.example.org, token: { secret: t }, \(k3s) }",
      ])
    ).warnings
  }

  @Test(
    "warns about ignored or invalid registry settings without quoting their values",
    arguments: [
      ("{ mirrors: { a: { endpoints: [canary] } } }", "unknown key \"endpoints\""),
      ("{ mirrors: { configs: { a: { auth: {} } } } }", "\"configs\" is inside"),
      ("{ configs: { 'https://a': {} } }", "has a scheme"),
      (
        "{ configs: { a: { tls: { insecure-skip-verify: true } } } }", "unknown key \"insecure-skip"
      ),
      ("{ configs: { a: { tls: { insecure_skip_verify: 'true' } } } }", "must be true or false"),
      ("{ configs: { a: { username: canary } } }", "unknown key \"username\""),
      ("{ mirrors: { a: { endpoint: canary } } }", "must be a list"),
      ("{ mirrors: [a] }", "must be a mapping"),
      ("{ mirrors: { a: { endpoint: ['https://u:canary@b'] } } }", "credentials in plain text"),
      ("{ auths: { a: {} } }", "ignores \"auths\""),
      ("{}, config: { private-registry: /other.yaml }", "names another file"),
    ])
  func invalidRegistries(registries: String, summary: String) throws {
    let found = try warnings("registries: \(registries)")
    #expect(
      found.map { $0.summary.contains(summary) } == [true] && !"\(found)".contains("canary"),
      "\(found)")
  }

  @Test("accepts a valid registries configuration")
  func validRegistries() throws {
    let mirrors =
      "{ '*': null, 'a:5000': { endpoint: ['https://b/v2', { secret: e }], rewrite: { '^a/(.*)': b/$1 } } }"
    let configs =
      "{ b: { auth: { username: 7, password: { secret: p } }, tls: { insecure_skip_verify: yes } } }"
    #expect(try warnings("registries: { mirrors: \(mirrors), configs: \(configs) }") == [])
  }
}
