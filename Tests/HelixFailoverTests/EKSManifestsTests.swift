@testable import HelixFailover
import HelixKubernetes
import HelixModel
import TestSupport
import Testing

@Suite("encrypted manifests of an EKS target")
struct EKSManifestsTests {
  @Test(
    "decrypts the manifests in a directory without leaking secrets in errors", arguments: [0, 1])
  func decryptsManifestDirectory(status: Int) throws {
    let root = try ScratchFolder()
    let plain = """
      kind: ConfigMap
      data:
        a.json: '{"sops": {"mac": "ENC[AES256_GCM,data:a]"}}'

      """
    try root.write(plain, to: "m/a.yaml")
    try root.write("sops:\n  mac: ENC[AES256_GCM,data:a]\n", to: "m/b c.yaml")
    let program = try root.program("#!/bin/sh\necho hunter2\n", "decrypt")
    let script = renderScript(
      PackageResources.eks_apply_manifests_sh,
      ["path": root.file("m"), "program": program, "inventory": "inventory"],
      using: [KubernetesAPI(kubeconfig: root.file("kubeconfig")).kubectl])
    let result = try run(
      script: """
        set -eu
        sleep() { :; }
        kubectl() {
          case "$*" in *--field-manager*) return 2 ;; esac
          for last; do :; done
          cat "$last" | tee -a \(root.file("applied")) >&2
          return \(status)
        }
        \(script)
        """)
    #expect(Int(result.status) == status)
    #expect(root.text(of: "applied").hasPrefix("\(plain)hunter2\n"))
    #expect(!result.all.contains("hunter2"))
  }
}
