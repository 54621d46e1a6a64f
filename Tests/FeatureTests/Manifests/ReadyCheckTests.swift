import HelixModel
import HelixPlan
import Testing

@testable import HelixManifests

@Suite("what a phase waits for besides its objects")
struct ReadyCheckTests {
  @Test(
    "an object may be named by any name that kubectl takes for its kind",
    arguments: [
      ("deployment", "is rolled out"), ("deployments.apps", "is rolled out"),
      ("sts", "is rolled out"), ("job", "is complete"), ("crd", "is established"),
      ("ns", "is active"), ("configmap", "exists"), ("ingresses.networking.k8s.io", "exists"),
      ("pod", "is ready"), ("ks", "is ready"), ("issuers.cert-manager.io", "is ready"),
      ("helmcharts", "is installed and ready"),
    ])
  func kinds(type: String, end: String) {
    #expect(ObjectRollout(type: type, namespace: "shop", name: "web").check.end == end)
  }

  @Test("an error of the API is no answer, whatever it says")
  func answers() throws {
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
