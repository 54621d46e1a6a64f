import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the address through which nodes join")
struct JoinAddressTests {
  private static let nodeIP = "host-config master-1 node-ip 192.0.2.11"
  private static let addresses = [
    ("at=attic alias=192.0.2.11", "prune true"), ("at=127.0.0.1", nodeIP),
    ("at=vm alias=127.0.0.1", nodeIP),
    ("at=203.0.113.1", nodeIP),
  ]

  @Test(
    "is the node's address, and not an alias, a forwarded port or another SSH address",
    arguments: addresses)
  func newCluster(options: String, setting: String) throws {
    let scenario = try K3sScenario(
      "server master-1 fresh \(options)", "agent worker-1 fresh", setting)
    #expect(
      try scenario.writtenConfig(on: "worker-1")?["server"]?.texts == ["https://192.0.2.11:6443"])
  }

  @Test("a running cluster keeps the SSH address that version 0.3 wrote", arguments: addresses)
  func runningCluster(options: String, setting: String) throws {
    let scenario = try K3sScenario(
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]",
      "server-config secrets-encryption true", "endpoint 192.0.2.10",
      "server master-1 server \(options)",
      "agent worker-1 agent", setting)
    #expect(try scenario.plan().pendingChanges.map(\.address) == [])
  }

  @Test("the address behind an alias follows the node's name in tls-san")
  func markedAddress() throws {
    let scenario = try K3sScenario("server master-1 fresh at=attic alias=nat.example.org")
    #expect(
      try scenario.writtenConfig(on: "master-1")?["tls-san"]?.texts == [
        "master-1", "nat.example.org",
      ])
  }

  @Test(
    "an operator keeps the address of another operator's alias, but not a name that was declared",
    arguments: ["at=attic", "at=attic alias=192.0.2.11", "at=attic alias=vpn.example.org"],
    ["master-1", "old"])
  func anotherOperator(options: String, previousName: String) throws {
    var scenario = try K3sScenario(
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]",
      "server-config secrets-encryption true", "endpoint 192.0.2.10",
      "server master-1 server \(options)")
    scenario.answers["master-1/k3s-config"] = try K3sScenario.profile("server", "k3s-config")
      .replacing(/(?m)^(.*)192\.0\.2\.10(.*)$/) {
        "\($0.0)\n\($0.1)\(previousName)\($0.2)\n\($0.1)nat.example.org\($0.2)"
      }
    #expect(try scenario.plan().pendingChanges.isEmpty == (previousName == "master-1"))
  }

  @Test(
    "a kubeconfig with the SSH alias is kept only while the certificate lacks the server's address",
    arguments: [("invalid", false), ("valid", true)])
  func kubeconfigWithAlias(certificate: String, isReplaced: Bool) throws {
    var scenario = try K3sScenario(
      "server master-1 server at=attic alias=nat.example.org", "kubeconfig /tmp/config",
      "server-config secrets-encryption true")
    scenario.answers["master-1/k3s-certificate-name"] = "\(certificate)\n"
    let served = try K3sScenario.profile("server", "k3s-kubeconfig")
    scenario.answers["master-1/k3s-kubeconfig-alias"] = served.replacing(
      "fp-server", with: "fp-alias")
    scenario.answers["\(HostName.controller)/kubeconfig"] = try K3sScenario.profile(
      "controller", "kubeconfig"
    )
    .replacing("192.0.2.10", with: "attic").replacing("fp-server", with: "fp-alias")
    let change = try #require(scenario.plan().changes.first { $0.address.kind == "kubeconfig" })
    #expect(
      change.status == .planned && change.action == (isReplaced ? .update : .none), "\(change)")
  }

  @Test("a node is refused a name that it cannot resolve")
  func unknownName() throws {
    var scenario = try K3sScenario("server master-1 fresh at=attic", "agent worker-1 fresh")
    scenario.answers["worker-1/resolves"] = "2\n"
    #expect(try scenario.plan().refusals.map(\.reason) == ["worker-1 cannot resolve that name"])
  }

  @Test("a node is refused a loopback address")
  func loopback() throws {
    let plan = try K3sScenario("server master-1 fresh at=127.0.0.1", "agent worker-1 fresh").plan()
    #expect(
      plan.refusals.map(\.summary) == [
        "worker-1 cannot join through 127.0.0.1, the address of master-1"
      ])
  }
}
