import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("k3s files that the inventory does not declare")
struct UndeclaredFilesTests {
  private var scenario: K3sScenario

  init() throws {
    scenario = try K3sScenario(
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]",
      "server-config secrets-encryption true", "endpoint 192.0.2.10", "server master-1 server",
      "agent worker-1 agent")
  }

  @Test("a registries.yaml that helix-infra wrote is deleted without a restart")
  mutating func removedRegistries() throws {
    scenario.answers["worker-1/k3s-state"] =
      try K3sScenario.profile("agent", "k3s-state") + "own-registries\n"
    let changes = try scenario.plan().pendingChanges
    #expect(changes.map { "\($0.action) \($0.address)" } == ["delete worker-1/k3s-registries"])
    #expect(changes.first?.reason.hasSuffix("end at the next restart of k3s") == true)
  }

  @Test("a drop-in and a node count only as drift")
  mutating func drift() throws {
    scenario = try K3sScenario(
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]",
      "server-config secrets-encryption true", "endpoint 192.0.2.10", "server master-1 server",
      "node old ready")
    scenario.answers["master-1/k3s-config"] = try K3sScenario.profile("server", "k3s-config")
      .replacing("end\n", with: "drop-in 50-hand.yaml\n:|debug: true\nend\n")
    let plan = try scenario.plan()
    #expect(plan.pendingChanges.isEmpty)
    #expect(
      plan.notes.undeclared.keys.map(\.description).sorted()
        == ["cluster/node:old", "master-1/file:/etc/rancher/k3s/config.yaml.d/50-hand.yaml"])
  }

  @Test("servers with one hostname get a warning")
  func sharedHostname() throws {
    var scenario = try K3sScenario(
      "server master-1 fresh", "server master-2 fresh", "server master-3 fresh")
    for host in ["master-1", "master-3"] {
      scenario.answers["\(host)/k3s-machine"] = try K3sScenario.profile("fresh", "k3s-machine")
        .replacing("hostname {name}", with: "hostname ubuntu")
    }
    #expect(
      try scenario.plan().warnings.contains {
        $0.summary == "master-1, master-3 have the same hostname, ubuntu"
      })
  }
}
