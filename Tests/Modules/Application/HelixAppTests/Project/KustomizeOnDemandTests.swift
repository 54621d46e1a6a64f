@testable import HelixApp
import HelixModel
import HelixSpec
import TestSupport
import Testing

@Suite("Kustomizations are built on demand")
struct KustomizeOnDemandTests {
  /// Reads files from disk, and fails every build.
  private struct OfflineReader: SourceReader {
    let disk = DiskSourceReader()
    func text(of path: String) throws(Diagnostic) -> String? { try disk.text(of: path) }
    func names(in folder: String) throws(Diagnostic) -> [String]? { try disk.names(in: folder) }
    func kustomizeOutputs(_ folders: [String]) -> [Result<String, Diagnostic>] {
      folders.map { _ in .failure(Diagnostic("offline")) }
    }
  }

  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    try folder.write(
      "all: { hosts: { m: { ansible_host: 192.0.2.1 } } }\n", to: "inventory/hosts.yaml")
    try folder.write(
      """
      cluster: home
      k3s: { version: v1.29.15+k3s1, servers: m, token: { secret: k3s-token } }
      manifests: { files: [flux] }
      upgrade: { strategy: controller, controller: { manifests: flux } }
      """, to: "inventory/cluster.yaml")
    try folder.write("resources: [../flux, ., git.yaml]\n", to: "flux/kustomization.yaml")
    try folder.write(
      """
      kind: Secret
      data: { key: "ENC[AES256_GCM,data:a]" }
      sops: { mac: "ENC[AES256_GCM,data:mac]" }
      """, to: "flux/git.yaml")
  }

  private func load(_ role: String) throws(Diagnostics) -> Project {
    try Project.load(
      PlanRequest(inventory: folder.file("inventory"), playbooks: ["helix.infra.\(role)"]),
      catalogue: .core, reader: OfflineReader())
  }

  @Test("only the role that applies a kustomization builds it")
  func buildsForRole() throws {
    try load("k3s").requireBuiltKustomizations()
    let project = try load("manifests")
    #expect(throws: Diagnostics.self) { try project.requireBuiltKustomizations() }
    let errors = #expect(throws: Diagnostics.self) { _ = try load("system_upgrade") }
    #expect(errors?.all.map(\.summary) == ["offline"])
  }

  @Test("redacts the Secrets of an unbuilt kustomization, even if it includes itself")
  func redacts() throws {
    let name = SecretName(folder.file("flux/git.yaml")).entry("data").entry("key")
    let declared = try load("k3s").declaredSecrets
    #expect(declared.contains(name) && declared.contains(name.coded(.decodedFromBase64)))
  }
}
