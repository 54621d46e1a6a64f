import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Encrypted Secrets in manifests")
struct EncryptedManifestsTests {
  private static let sopsBlock: String = "sops: { mac: \(encryptedValue("mac")) }\n"
  private static let secretHeader: String = "apiVersion: v1\nkind: Secret\nmetadata: { name: db }\n"
  private static let secret: String =
    "\(secretHeader)stringData: { a: \(encryptedValue("a")) }\n\(sopsBlock)"
  private static let manifestsSection: String = "manifests: { files: [m] }"
  private static let bootstrap: String =
    "secrets: { bootstrap: { namespace: a, name: b, secrets: [m/a.yaml] } }"

  private static func encryptedValue(_ data: String) -> String {
    "\"ENC[AES256_GCM,data:\(data)]\""
  }

  /// An in-memory reader that returns the file `built` as the output of kustomize.
  private struct Reader: SourceReader {
    let files: [String: String]
    func text(of path: String) -> String? { files[path] }
    func names(in folder: String) -> [String]? { ConfiguredReader(files: files).names(in: folder) }
    func kustomizeOutputs(_ folders: [String]) -> [Result<String, Diagnostic>] {
      folders.map { _ in .success(files["built"] ?? "") }
    }
  }

  private func read(_ files: [String: String], _ section: String = Self.manifestsSection)
    throws(Diagnostics)
    -> Inventory
  {
    var files = files
    files["inventory/hosts.yaml"] = "server: { hosts: { server-1: } }"
    files["inventory/cluster.yaml"] = """
      cluster: home
      k3s: { version: v1.29.1+k3s2, servers: server, token: { secret: k3s-token } }
      \(section)
      """
    var inventory = try InventoryReader.read(folder: "inventory", reader: Reader(files: files))
    try InventoryReader.buildManifests(in: &inventory, reader: Reader(files: files))
    return inventory
  }

  private func objects(_ files: [String: String]) throws -> [ManifestObject] {
    try #require(try read(files).cluster?.manifests?.objects)
  }

  private func names(in objects: [ManifestObject]) -> [String] {
    objects.compactMap(\.secret).flatMap(\.data).flatMap(\.value.parts).compactMap {
      part -> String? in
      if case .secret(let name) = part { name.rawValue } else { nil }
    }
  }

  private func problems(_ files: [String: String], _ section: String = Self.manifestsSection)
    -> [Diagnostic]
  {
    do {
      _ = try read(files, section)
      return []
    } catch { return error.all }
  }

  @Test("reads a multi-document file encrypted by sops 3.11, including empty documents")
  func documents() throws {
    let text = """
      \(Self.sopsBlock)---
      ---
      apiVersion: v1
      kind: Namespace
      metadata: { name: shop }
      \(Self.sopsBlock)---
      \(Self.secretHeader)immutable: true
      data: { a: \(Self.encryptedValue("1")), b: \(Self.encryptedValue("2")) }
      stringData: { b: \(Self.encryptedValue("3")), c: "", d: null }
      \(Self.sopsBlock)---
      \(Self.sopsBlock)
      """
    let found = try objects(["m/a.yaml": text])
    #expect(found.map(\.body.keys) == [["apiVersion", "kind", "metadata"], ["metadata"]])
    #expect(found.last?.secret?.isImmutable == true)
    #expect(found.last?.secret?.data.map(\.key) == ["a", "b", "c", "d"])
    #expect(
      names(in: found) == [
        #"m/a.yaml#4["data"]["a"]|b64decode"#, #"m/a.yaml#4["stringData"]["b"]"#,
      ])
  }

  @Test("reads a Secret in a JSON List")
  func list() throws {
    let text = """
      {"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1", "kind": "Secret",
      "metadata": {"name": "db"}, "stringData": {"a": \(Self.encryptedValue("a"))}}], "sops": {"mac": "a"}}
      """
    #expect(
      names(in: try objects(["m/a.json": text])) == [#"m/a.json["items"][0]["stringData"]["a"]"#])
  }

  @Test(
    "takes a Secret's name from the kustomize output, and its values from the encrypted source file"
  )
  func kustomization() throws {
    var files = [
      "m/kustomization.yaml": "resources: [base]\nnamePrefix: shop-",
      "m/base/kustomization.yaml": "resources: [a.yaml]", "m/base/a.yaml": Self.secret,
      "built": Self.secret.replacing("name: db", with: "name: shop-db"),
    ]
    let found = try objects(files)
    #expect(found.map(\.secret?.name) == ["shop-db"])
    #expect(names(in: found) == [#"m/base/a.yaml["stringData"]["a"]"#])
    files["built"] = Self.secretHeader + "stringData: { a: 'canary${A}' }"
    #expect(
      problems(files).map(\.summary) == [
        "key \"a\" of Secret db is not from a local encrypted manifest"
      ])
  }

  @Test("strips the helix.infra and last-applied annotations from a Secret")
  func annotations() throws {
    let annotations =
      "a: b, helix.infra/wait: 'false', kubectl.kubernetes.io/last-applied-configuration: canary"
    let files = [
      "m/a.yaml": Self.secretHeader.replacing("db", with: "db, annotations: { \(annotations) }")
    ]
    #expect(try objects(files).first?.secret?.annotations == ["a": "b"])
    #expect(try read(files).warnings.contains { $0.summary.contains("in plain text") })
  }

  @Test("suggests a fix for an invalid Secret without revealing its values")
  func invalidSecrets() {
    let encryptedKind = Self.secret.replacing("Secret", with: Self.encryptedValue("kind"))
    let plain = Self.secretHeader + "stringData: { a: canary }\n"
    let cases: [(text: String, section: String, fix: String)] = [
      (plain, Self.manifestsSection, "secrets encrypt -i m/a.yaml"),
      (plain + Self.sopsBlock, Self.manifestsSection, "secrets edit m/a.yaml"),
      (plain.replacing("v1", with: "core/v1"), Self.manifestsSection, "apiVersion: v1"),
      (plain.replacing("stringData", with: "stringDta"), Self.manifestsSection, "stringData"),
      (Self.secretHeader + "data: canary", Self.manifestsSection, "KEY: VALUE"),
      (encryptedKind, Self.manifestsSection, "secrets decrypt -i m/a.yaml && "),
      (encryptedKind, Self.bootstrap, "secrets decrypt -i m/a.yaml && "),
      (
        Self.secret, "\(Self.manifestsSection)\n\(Self.bootstrap)", "remove one of the declarations"
      ),
      (Self.secret, "secrets: { bootstrap: { secrets: [m/a.yaml] } }", "without Flux"),
      (Self.secret, "upgrade: { controller: { manifests: m } }", "listed under manifests"),
    ]
    for (text, section, fix) in cases {
      let found = problems(["m/a.yaml": text], section)
      #expect(found.contains { $0.remedy?.text.contains(fix) == true }, "\(fix): \(found)")
      #expect(!"\(found)".contains("canary") && !found.contains { $0.location?.line == 4 })
    }
  }
}
