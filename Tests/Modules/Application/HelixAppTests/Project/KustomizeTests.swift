import Foundation
import HelixModel
import TestSupport
import Testing

@Suite(
  "Kustomize directories", .needsKubectl)
struct KustomizeTests {
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    try folder.write(
      "all: { hosts: { m: { ansible_host: 127.0.0.1, ansible_port: 1 } } }\n",
      to: "inventory/hosts.yaml")
    try folder.write(
      """
      cluster: home
      k3s: { version: v1.29.15+k3s1, servers: m, token: { secret: k3s-token } }
      manifests: { files: [platform] }

      """, to: "inventory/cluster.yaml")
    try folder.write("- { hosts: m, roles: [helix.infra.manifests] }\n", to: "site.yaml")
    try folder.write(
      "namespace: shop\nresources: [web.yaml]\n", to: "platform/shop/kustomization.yaml")
    try folder.write(configMap("plain"), to: "platform/plain.yaml")
  }

  private func configMap(_ name: String, _ more: String = "") -> String {
    "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: \(name)\(more) }\ndata: { a: \"${B}\" }\n"
  }

  private var helix: HelixCommand {
    let path: String = ProcessInfo.processInfo.environment["PATH"] ?? ""
    return HelixCommand(
      in: URL(filePath: folder.path),
      environment: ["PATH": path, "HOME": folder.path, "NO_COLOR": "1"])
  }

  @Test("builds a directory with the user's kubectl, alongside plain manifests")
  func buildsDirectory() throws {
    // Flux's own CRDs contain `${var}` syntax in their descriptions. Validation must accept these CRDs.
    try folder.write(
      configMap("web") + """
        ---
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: { name: a.example.org, annotations: { about: "fills in ${var:=default}" } }

        """, to: "platform/shop/web.yaml")
    let result = try helix("validate", "site.yaml")
    #expect(result.output == "Valid: 1 host, 1 play, 5 resources.\n", "\(result.all)")
  }

  @Test("rejects a directory that contains Flux variables or fails to build")
  func rejectsInvalidDirectory() throws {
    try folder.write(configMap("web", ", labels: { a: \"${NAME}\" }"), to: "platform/shop/web.yaml")
    let unresolved = try helix("validate", "site.yaml")
    #expect(unresolved.status == 64, "\(unresolved.all)")
    #expect(
      unresolved.errors.contains("error: ${NAME} is a Flux variable"), "\(unresolved.all)"
    )
    try folder.write("", to: "platform/shop/web.yaml")
    try folder.write("resources: [gone.yaml]\n", to: "platform/shop/kustomization.yaml")
    let broken = try helix("validate", "site.yaml")
    #expect(
      broken.errors.hasPrefix(
        "platform/shop/kustomization.yaml:1:1: error: kubectl kustomize platform/shop failed"),
      "\(broken.all)")
    // Commands that do not use the manifests still work.
    let listed = try helix("inventory", "--list")
    #expect(listed.status == 0, "\(listed.all)")
  }
}
