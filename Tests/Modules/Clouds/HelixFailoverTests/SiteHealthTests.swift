import Foundation
@testable import HelixFailover
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Each test has its own control plane, because the checks read all nodes and namespaces.
@Suite("the health of a site on a real Kubernetes API server", RealAPI.required, .long)
struct SiteHealthTests {
  /// A cluster with two nodes that etcd lists as Ready, of which only `live` has a kubelet.
  private final class Cluster {
    let api: KubernetesAPI
    private let controlPlane: ControlPlane
    private let owner: RunningProcess

    /// Replaces the clock, and renews the lease of `live` during each sleep.
    private static let kubelet = #"""
      clock=0
      date() { echo $clock; }
      sleep() {
        clock=$((clock + 20))
        kubectl -n kube-node-lease patch lease live --type merge \
          -p "{\"spec\":{\"renewTime\":\"$(command date -u +%FT%T.%6NZ)\"}}" >/dev/null
      }
      """#

    init() throws {
      owner = try RunningProcess("/usr/bin/tail", ["--pid=\(getpid())", "-f", "/dev/null"])
      controlPlane = try ControlPlane(RealAPI.versions[0], owner: owner.pid)
      api = KubernetesAPI(kubeconfig: "\(controlPlane.directory)/kubeconfig")
      try kubectl("create serviceaccount app")
      for name in ["live", "stale"] {
        try kubectl("create -f -", Self.node(name, ready: "True"))
        try kubectl(
          "-n kube-node-lease create -f -",
          """
          { apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: \(name) },
            spec: { renewTime: "2020-01-01T00:00:00.000000Z" } }
          """)
      }
    }

    deinit {
      owner.signal(SIGTERM)
      _ = owner.finish()
    }

    static func node(_ name: String, ready: String) -> String {
      """
      { apiVersion: v1, kind: Node, metadata: { name: \(name) },
        status: { conditions: [{ type: Ready, status: "\(ready)", message: cni plugin not initialized }] } }
      """
    }

    func perform(_ script: String, input: String = "") throws -> ProcessResult {
      try run(
        "\(controlPlane.directory)/run", ["sh", "-c", "\(Self.kubelet)\n\(script)"], input: input)
    }

    @discardableResult
    func kubectl(_ arguments: String, _ manifest: String = "") throws -> String {
      let result = try perform(
        "kubectl -n kube-system \(arguments)", input: manifest.isEmpty ? "" : "# YAML\n\(manifest)")
      try #require(result.status == 0, "\(result.all)")
      return result.output
    }

    func read<Value>(_ fact: Fact<Value>) throws -> Value {
      let result = try perform(fact.request.command)
      return try fact.parse(FactAnswer(status: Int(result.status), output: result.output))
    }

    func addDeployment(_ name: String, replicas: Int = 1) throws {
      try kubectl(
        "create -f -",
        """
        { apiVersion: apps/v1, kind: Deployment, metadata: { name: \(name) },
          spec: { replicas: \(replicas), selector: { matchLabels: { k8s-app: \(name) } },
            template: { metadata: { labels: { k8s-app: \(name) } }, spec: { containers: [{ name: app, image: app }] } } } }
        """)
    }

    /// Adds a pod whose controller is named like the pod without its last two characters.
    ///
    /// The garbage collector cannot resolve the controller's API group, and keeps the pod.
    func addPod(
      _ name: String, of kind: String? = "ReplicaSet", on node: String = "live",
      ready: String = "True", since year: Int = 2022, spec: String = "", status: String = ""
    ) throws {
      let controller = kind.map {
        "{ apiVersion: example.org/v1, kind: \($0), name: \(name.dropLast(2)), uid: x, controller: true }"
      }
      let manifest = """
        { apiVersion: v1, kind: Pod, metadata: { name: \(name), ownerReferences: [\(controller ?? "")] },
          spec: { nodeName: "\(node)", serviceAccountName: app,
            containers: [{ name: app, image: app, env: [{ name: KEY, value: hunter2 }] }], \(spec) },
          status: { phase: Running,
            conditions: [{ type: Ready, status: "\(ready)", lastTransitionTime: "\(year)-01-01T00:00:00Z" }], \(status) } }
        """
      try kubectl("create -f -", manifest)
      try kubectl("replace --subresource=status -f -", manifest)
    }
  }

  private static let crashing =
    "containerStatuses: [{ name: app, state: { waiting: { reason: CrashLoopBackOff } } }]"

  @Test("a Ready node and cluster DNS do not count if their status comes from the snapshot")
  func staleStatus() throws {
    let cluster = try Cluster()
    let health = SiteHealth(api: cluster.api, target: VolumeCluster.target(nil), purpose: .failover)
    #expect(try cluster.perform(health.readyNode.script).status == 0)
    #expect(try cluster.perform(health.clusterDNS.script).status == 0, "DNS is not deployed")

    try cluster.addDeployment("kube-dns", replicas: 2)
    try cluster.addPod("kube-dns-abc-1", on: "deleted")
    try cluster.addPod("kube-dns-abc-2", on: "stale")
    let dns = try cluster.perform(health.clusterDNS.script)
    #expect(dns.status == 1 && dns.output.contains("kube-dns: 0 of 2 pods ready"), "\(dns.all)")
    try cluster.addPod("kube-dns-abc-3")
    #expect(try cluster.perform(health.clusterDNS.script).status == 0)

    try cluster.kubectl("replace --subresource=status -f -", Cluster.node("live", ready: "False"))
    let nodes = try cluster.perform(health.readyNode.script)
    #expect(nodes.status == 1 && nodes.output.contains("live: cni plugin not"), "\(nodes.all)")
  }

  @Test("an unready workload fails a drill unless it was stopped, excluded or unready before")
  func workloads() throws {
    let cluster = try Cluster()
    for name in ["broken", "cache", "shop"] { try cluster.addDeployment(name) }
    try cluster.addDeployment("stopped", replicas: 0)
    try cluster.addDeployment("spread", replicas: 2)
    try cluster.addPod("broken-abc-1", on: "deleted", ready: "False", since: 2020)
    try cluster.addPod(
      "cache-abc-1", on: "", ready: "False",
      spec: "volumes: [{ name: data, persistentVolumeClaim: { claimName: cache } }]")
    try cluster.addPod("shop-abc-1", ready: "False", status: Self.crashing)
    try cluster.addPod("spread-abc-1")
    try cluster.addPod("spread-abc-2", on: "", ready: "False")
    try cluster.addPod("db-1", of: "Cluster", ready: "False")
    try cluster.addPod("job-1", of: "Job", ready: "False", spec: "restartPolicy: Never")

    var restore = AWSSpec.Restore(.commands(restore: "restore", backup: "backup"))
    restore.excludedClaims = ["kube-system/cache"]
    var target = VolumeCluster.target(restore)
    let health = SiteHealth(api: cluster.api, target: target, purpose: .drill)
    let in2021 = Date(timeIntervalSince1970: 1_620_000_000)
    let before: [String] = try cluster.read(health.workloads(unreadyAt: in2021))
    #expect(before == ["kube-system/broken"])
    #expect(try cluster.read(health.unreadyWorkloads).count == 5)

    let failed = try cluster.perform(health.readyWorkloads(except: before).script)
    let expected = """
      Deployment kube-system/shop: 0 of 1 pods ready; pod shop-abc-1: CrashLoopBackOff
      Deployment kube-system/spread: 1 of 2 pods ready; pod spread-abc-2: Running
      Cluster kube-system/db: 0 of 1 pods ready; pod db-1: Running

      """
    #expect(failed.status == 1 && failed.output == expected, "\(failed.all)")

    let location = target.name.location
    target.deploymentsStoppedInDrills = ["kube-system/shop", "kube-system/db"].map {
      Located($0, at: location)
    }
    let fixed = SiteHealth(api: cluster.api, target: target, purpose: .drill)
    #expect(try cluster.perform(fixed.readyWorkloads(except: before).script).status == 0)
  }

  @Test("deletes only the pods that hang in restore-wait and have a controller")
  func restoreWait() throws {
    let cluster = try Cluster()
    let spec = "initContainers: [{ name: restore-wait, image: velero }]"
    func status(_ state: String) -> String {
      "initContainerStatuses: [{ name: restore-wait, state: { \(state) } }]"
    }
    try cluster.addPod("stuck-1", on: "", spec: spec, status: status("running: {}"))
    try cluster.addPod("bare-1", of: nil, on: "", spec: spec, status: status("running: {}"))
    try cluster.addPod("done-1", on: "", spec: spec, status: status("terminated: { exitCode: 0 }"))
    try cluster.addPod("plain-1", on: "")
    let result = try cluster.perform(
      NamespaceRestore.waitingPodDeletionScript(in: ["default", "kube-system"], cluster.api))
    #expect(result.status == 0, "\(result.all)")
    #expect(try cluster.kubectl("get pods -o name") == "pod/bare-1\npod/done-1\npod/plain-1\n")
  }

  @Test("a drill's report has pod states, events and restores, but no environment variables")
  func report() throws {
    let cluster = try Cluster()
    let definitions = shellQuoted(VolumeCluster.veleroDefinitions)
    try cluster.kubectl("apply --server-side -f \(definitions)")
    try cluster.kubectl("wait --for=condition=Established --timeout=600s -f \(definitions)")
    try cluster.addPod("shop-abc-1", ready: "False", status: Self.crashing)
    try cluster.kubectl(
      "create -f -",
      """
      { apiVersion: v1, kind: Event, metadata: { name: shop }, message: probe failed,
        involvedObject: { kind: Pod, namespace: kube-system, name: shop-abc-1 } }
      ---
      { apiVersion: velero.io/v1, kind: Restore, metadata: { name: one }, spec: { backupName: daily },
        status: { phase: PartiallyFailed } }
      """)
    let text: String = try cluster.read(
      DrillReport.fact(through: cluster.api, veleroNamespace: "kube-system"))
    for part in ["kube-system/shop-abc-1 CrashLoopBackOff", "probe failed", "PartiallyFailed"] {
      #expect(text.contains(part), "\(text)")
    }
    #expect(!text.contains("hunter2"))
  }
}
