@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("readiness checks of a phase")
struct ReadyCheckTests {
  @Test(
    "accepts kubectl's singular, plural and short names for a kind",
    arguments: [
      ("deployment", "is rolled out"), ("deployments.apps", "is rolled out"),
      ("sts", "is rolled out"), ("job", "is complete"), ("crd", "is established"),
      ("ns", "is active"), ("configmap", "exists"), ("ingresses.networking.k8s.io", "exists"),
      ("pod", "is ready"), ("ks", "is ready"), ("issuers.cert-manager.io", "is ready"),
      ("helmcharts", "is installed and ready"),
    ])
  func kinds(type: String, condition: String) {
    #expect(
      ObjectRollout(type: type, namespace: "shop", name: "web").check.awaitedState == condition)
  }

  @Test("an API error fails the check, even if the output contains the expected text")
  func apiError() throws {
    var cluster = try K3sCaseCluster(
      """
      config kubelet-arg [image-gc-high-threshold=55]
      server-config disable [traefik,servicelb]
      server-config secrets-encryption true
      server master-1 server
      phase apps 0
      """)
    cluster.objects = []
    cluster.checks = [.answer(path: "/readyz", text: "ok")]
    let observation = try cluster.observation { _, _ in nil }
    let instructions = try planCluster(cluster, observation).graph.steps.flatMap(\.instructions)
    let wait = try #require(
      instructions.lazy.compactMap { if case .wait(let wait) = $0 { wait } else { nil } }
        .first { $0.script.contains("/readyz") })
    let host = try ShellHost()
    try host.program("k3s", "echo '[+]ping ok'; [ -e \"$ROOT/healthy\" ]")
    #expect(try host.run(.run(script: wait.script)).status != 0)
    try host.write("", to: "healthy")
    #expect(try host.run(.run(script: wait.script)).status == 0)
  }
}
