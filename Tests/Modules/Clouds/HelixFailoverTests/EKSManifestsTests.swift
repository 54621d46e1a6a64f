@testable import HelixFailover
import HelixKubernetes
import HelixModel
import HelixPlan
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("manifests of an EKS target")
struct EKSManifestsTests {
  private let api = KubernetesAPI(server: "master-1")

  private func apply(_ documents: [String], to cluster: VolumeCluster) throws {
    let text = "# YAML\n" + documents.joined(separator: "\n---\n")
    let file = try cluster.api.server.host.root.write(
      text.replacing("NS", with: cluster.namespace), to: "manifest.yaml")
    try cluster.api.perform(
      .run(script: EKSCommands.manifestScript(file, program: "false", inventory: "", api)))
  }

  @Test("backup locations are never writable until the workloads resume", .long, RealAPI.required)
  func locationsStayReadOnly() throws {
    let cluster = try VolumeCluster()
    let modes = [("a", ", accessMode: ReadWrite"), ("b", ""), ("c", ", accessMode: ReadOnly")]
    let locations: [String] = modes.map { name, mode in
      """
      { apiVersion: velero.io/v1, kind: BackupStorageLocation, metadata: { name: \(name), namespace: NS },
        spec: { provider: aws, objectStorage: { bucket: b }\(mode) } }
      """
    }
    func field(_ path: String) throws -> String {
      try cluster.get("backupstoragelocations.velero.io", "{.items[*].\(path)}")
    }
    for _ in 1...2 { try apply(locations, to: cluster) }
    #expect(try field("spec.accessMode") == "ReadOnly ReadOnly ReadOnly")
    #expect(try field("metadata.generation") == "1 1 1")
    try cluster.run(WorkloadPause(objects: cluster.objects()).resume(.all))
    #expect(try field("spec.accessMode") == "ReadWrite ReadWrite ReadOnly")
  }

  @Test("the cleanup deletes only the LoadBalancer Services of the manifests", RealAPI.required)
  func deletesLoadBalancers() throws {
    let cluster = try VolumeCluster()
    func service(_ name: String, _ type: String) -> String {
      """
      { apiVersion: v1, kind: Service, metadata: { name: \(name), namespace: NS },
        spec: { type: \(type), ports: [{ port: 80 }] } }
      """
    }
    let balancers = EKSLoadBalancers(api: api)
    func names(_ scope: EKSLoadBalancers.Scope) throws -> [String] {
      let fact = balancers.fact(scope)
      let result = try cluster.api.server.perform(fact.request.command, stopping: false)
      return try fact.parse(FactAnswer(status: Int(result.status), output: result.output))
        .filter { $0.namespace == cluster.namespace }.map(\.name)
    }
    try cluster.create(service("manual", "LoadBalancer"))
    try apply([service("ingress", "LoadBalancer"), service("webhook", "ClusterIP")], to: cluster)
    #expect(try names(.all) == ["ingress", "manual"])
    #expect(try names(.fromManifests) == ["ingress"])
    let phase = PhaseChange(
      type: "eks", title: "", host: api.host, reason: "",
      instructions: balancers.deletionInstructions)
    #expect(try cluster.run(phase).isEmpty)
    #expect(try cluster.get("services", "{.items[*].metadata.name}") == "manual webhook")
  }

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
    let script = EKSCommands.manifestScript(
      root.file("m"), program: program, inventory: "inventory",
      KubernetesAPI(kubeconfig: root.file("kubeconfig")))
    let result = try run(
      script: """
        set -eu
        sleep() { :; }
        kubectl() {
          case "$*" in *--field-manager*) return 2 ;; esac
          case "$*" in *--local*)
            while [ "$1" != -f ]; do shift; done
            cat "$2"
            return ;;
          esac
          tee -a \(root.file("applied")) >&2
          return \(status)
        }
        \(script)
        """)
    #expect(Int(result.status) == status)
    #expect(root.text(of: "applied").hasPrefix("\(plain)hunter2\n"))
    #expect(!result.all.contains("hunter2"))
  }
}
