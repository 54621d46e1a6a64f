import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("rewriting a server's kubeconfig")
struct KubeconfigRewriteTests {
  private let host: ShellHost

  init() throws {
    host = try ShellHost(directories: [
      "etc/rancher/k3s/config.yaml.d", "etc/systemd/system", "usr/local/bin",
    ])
  }

  @Test("rewrites only the server address and names in a kubeconfig")
  func addressAndNames() throws {
    try host.write(
      """
      apiVersion: v1
      clusters:
      - cluster:
          certificate-authority-data: REFUQQ==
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
        user:
          client-key-data: a2V5

      """, to: "etc/rancher/k3s/k3s.yaml")
    let rewrite = KubeconfigRewrite(server: "https://192.0.2.10:6443", name: "helix")
    let text = try host.run(script: rewrite.script).output
    #expect(!text.contains("default") && !text.contains("127.0.0.1"))
    #expect(text.contains("server: https://192.0.2.10:6443\n  name: helix\n"))
    #expect(text.contains("- name: helix\n") && text.contains("current-context: helix\n"))
    let served = try #require(try host.ask(KubeconfigContent.serverFact(rewrite)))
    try host.write(text, to: "kept")
    let path = host.path("kept")
    let kept = try #require(try host.ask(KubeconfigContent.localFact(at: path, name: "helix")))
    #expect(kept.valueFingerprints == served.valueFingerprints && kept.valueFingerprints.count == 3)
    #expect(kept.hasEntryForCluster && kept.clusterCount == 1)
    let fingerprint = try host.output(
      of: "HELIX_KEY=key\n\(FactPrelude.script)\nprintf a2V5 | helix_fingerprint")
    #expect(served.valueFingerprints.contains(String(fingerprint.prefix(64))))
  }

  @Test(
    "a kubeconfig preserves a cluster name that resembles a number or a Boolean", .needsKubectl,
    arguments: ["2024", "yes", "1e3", "null", "home"])
  func ambiguousName(name: String) throws {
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
    let result = try run(
      "/usr/bin/env", ["kubectl", "config", "--kubeconfig", path, "view", "--minify", "-o", "json"])
    #expect(result.status == 0, "\(result.errors)")
    #expect(result.output.contains(#""current-context": "\#(name)""#))
    let kept = try host.ask(KubeconfigContent.localFact(at: path, name: name))
    #expect(kept?.hasEntryForCluster == true)
  }
}
