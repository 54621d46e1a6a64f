import HelixCluster
import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("object scripts when k3s or kubectl log to stderr")
struct KubectlLogTests {
  private let kubectl: FakeKubectl

  init() throws {
    kubectl = try FakeKubectl { root in
      """
      #!/bin/sh
      \(launcherLog)
      echo 'Warning: this version is already deprecated' >&2
      case "$*" in *--dry-run=server*) echo 'error: denied' >&2; exit 1 ;; esac
      [ ! -e \(root)/answer-get ] || cat \(root)/answer-get
      """
    }
  }

  private func cluster(checks: [ReadyCheck] = []) throws -> K3sCaseCluster {
    var cluster = try K3sCaseCluster(
      """
      config kubelet-arg [image-gc-high-threshold=55]
      server-config disable [traefik,servicelb]
      server-config secrets-encryption true
      server master-1 server
      phase apps 0
      """)
    (cluster.objects, cluster.checks) = ([], checks)
    return cluster
  }

  @Test("a missing object is gone", arguments: ["sh", "bash", "busybox sh"])
  func missingObject(shell: String) throws {
    let script: String =
      renderScript(
        "\(ScriptLibrary.kubectl)\n\(ScriptLibrary.objectOwnership)\nhelix_ownership v1 Namespace - old"
      )
    #expect(try kubectl.perform(script, in: shell).output == "gone\n")
  }

  @Test("a readiness check finds its text only in the response")
  func textInResponse() throws {
    let cluster = try cluster(checks: [.answer(path: "/web/ready", text: "ready")])
    let plan = try planCluster(cluster, cluster.observation { _, _ in nil })
    let script: String = try #require(
      plan.graph.steps.flatMap(\.instructions).compactMap(\.script).first {
        $0.contains("/web/ready")
      })
    for (answer, isReady) in [("starting", false), ("ready", true)] {
      try kubectl.answer("get", answer)
      #expect(try (kubectl.perform(script, stopping: false).status == 0) == isReady)
    }
  }

  @Test("a rejected object has only the API's message")
  func rejectedObject() throws {
    let inventory = try cluster().inventory
    let api = ClusterAPI(
      cluster: try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: []),
      operation: .apply)
    let object = ClusterObject(api: api, manifest: try WaitCase.manifest("v1 ConfigMap"))
    let message: String = "Warning: this version is already deprecated\nerror: denied"
    #expect(
      try kubectl.ask(LiveObject.fact(object)) == .refused(live: nil, message: message))
  }
}
