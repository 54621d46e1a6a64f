import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("k3s.files in cluster.yaml")
struct K3sFilesReaderTests {
  private struct Reader: SourceReader {
    let files: [String: String]

    func text(of path: String) throws(Diagnostic) -> String? {
      guard path != "binary" else { throw Diagnostic("not text", remedy: "save it as UTF-8") }
      return files[path]
    }

    func names(in folder: String) -> [String]? { MemoryReader(files: files).names(in: folder) }
  }

  private func read(_ entries: String) throws -> K3sSpec? {
    try InventoryReader.read(
      folder: "inventory",
      reader: Reader(files: [
        "inventory/hosts.yaml": "all: { hosts: { a: { level: None } } }",
        "files/containerd.tmpl": "{{ template \"base\" . }}",
        "inventory/cluster.yaml":
          "cluster: home\nk3s: { version: v1.31.12+k3s1, servers: all, token: { secret: t }, files: [\(entries)] }",
      ])
    ).cluster?.k3s
  }

  @Test("renders inline content, copies a source unchanged, and refers to secrets by name")
  func contents() throws {
    let entries = """
      { path: /c, role: agent, content: { secret: key } }, \
      { path: /a, role: server, content: 'level: {{ level }}' }, \
      { path: /b, role: all, source: files/containerd.tmpl }
      """
    let k3s = try #require(try read(entries))
    let texts = k3s.files.map(\.content.displayText)
    #expect(texts == ["level: None", "{{ template \"base\" . }}", "‹secret key›"])
    #expect(k3s.files.map(\.roles) == [[.server], [.server, .agent], [.agent]])
    #expect(k3s.secrets.contains(SecretName("key")))
  }

  @Test(
    "reports the line and the fix of a common mistake",
    arguments: [
      ("content: x, mode: '0644'", "0600"), ("source: binary", "UTF-8"),
      ("content: '{{ template \"base\" . }}'", "set source"),
    ])
  func commonMistake(entry: String, remedy: String) throws {
    let error = #expect(throws: Diagnostics.self) { try read("{ path: /a, role: all, \(entry) }") }
    let problem = try #require(error?.all.first)
    #expect(problem.location?.line == 2)
    #expect(problem.remedy?.text.contains(remedy) == true)
  }

  @Test(
    "rejects an invalid entry",
    arguments: [
      ("path: a, content: x", "invalid path"), ("path: /a b, content: x", "invalid path"),
      ("path: /b/../a, content: x", "invalid path"), ("path: /a.next, content: x", "extension"),
      ("path: /etc/rancher/k3s/config.yaml.d/a.yaml, content: x", "cannot manage"),
      ("path: /first, content: x", "conflicts"), ("path: /first/a, content: x", "conflicts"),
      ("path: /a", "either"), ("path: /a, content: x, source: b", "either"),
      ("path: /a, content: { kind: Policy }", "must be text or a secret reference"),
      ("path: /a, source: absent", "does not exist"),
      ("path: /a, content: '-----BEGIN EC PRIVATE KEY-----'", "private key"),
    ])
  func invalidEntry(entry: String, summary: String) {
    let error = #expect(throws: Diagnostics.self) {
      try read("{ path: /first, role: server, content: x }, { role: all, \(entry) }")
    }
    let summaries = error?.all.filter { $0.severity == .error }.map(\.summary) ?? []
    #expect(summaries.map { $0.contains(summary) } == [true], "\(summaries)")
  }
}
