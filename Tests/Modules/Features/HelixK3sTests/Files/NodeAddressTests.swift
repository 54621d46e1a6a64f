import HelixCluster
import HelixK3s
@testable import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the automatic node-ip and tls-san")
struct NodeAddressTests {
  private static let dualStack = "server-config cluster-cidr 10.42.0.0/16,2001:db8:42::/56"

  /// Returns a running server and agent; `server` and `agent` are appended to their host declarations.
  private func runningCluster(
    server: String = "", agent: String = "", _ extraLines: String = ""
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server \(server)", "agent worker-1 agent \(agent)", extraLines)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    try scenario.setConfig(of: "worker-1", adding: "node-ip: 192.0.2.21")
    return scenario
  }

  @Test(
    "a new node gets no node-ip if the cluster uses IPv6 or flannel-iface",
    arguments: [
      dualStack, "server-config cluster-cidr [10.42.0.0/16,2001:db8:42::/56]",
      "server-config cluster-cidr 2001:db8:42::/56", "config flannel-iface eth1",
    ])
  func newNodes(setting: String) throws {
    let scenario = try K3sScenario(
      setting, "server master-1 fresh also=fd00::11", "server master-2 fresh also=fd00::12",
      "agent worker-1 fresh also=fd00::21")
    for host: HostName in ["master-1", "master-2", "worker-1"] {
      #expect(try #require(try scenario.writtenConfig(on: host))["node-ip"] == nil)
    }
    #expect(try scenario.writtenConfig(on: "master-1")?["tls-san"]?.texts == ["192.0.2.11"])
  }

  @Test("honors flannel-iface and cluster-cidr in config.yaml.d")
  func settingsOnHosts() throws {
    let file = "etc/rancher/k3s/config.yaml.d/network.yaml"
    var scenario = try runningCluster("agent worker-2 fresh")
    #expect(try scenario.writtenConfig(on: "worker-2")?["node-ip"]?.joinedText == "192.0.2.22")
    var dual = scenario
    try scenario.setHostFiles(of: "worker-2", [file: "flannel-iface: eth1\n"])
    #expect(try #require(try scenario.writtenConfig(on: "worker-2"))["node-ip"] == nil)
    try dual.setHostFiles(
      of: "master-1", [file: "cluster-cidr:\n- 10.42.0.0/16\n- 2001:db8:42::/56\n"])
    #expect(try #require(try dual.writtenConfig(on: "worker-2"))["node-ip"] == nil)
  }

  @Test(
    "pool machines get no node-ip if the cluster uses dual-stack or flannel-iface",
    arguments: [dualStack, "config flannel-iface eth1", ""])
  func pools(setting: String) throws {
    let declared = try K3sCaseCluster("server master-1 server\npool burst 1 1\n\(setting)")
    let script = JoinScript(
      cluster: try K3sCluster(
        try #require(declared.inventory.cluster), inventory: declared.inventory, managed: []),
      pool: declared.pools[0], mirror: "", installs: [], token: "token")
    #expect(
      script.userData(of: declared.pools[0]).displayText.contains(
        "\nsets_node_ip=\(setting.isEmpty)\n"))
  }

  @Test(
    "adopted nodes keep their node address when the inventory uses a secondary address",
    arguments: ["server", "stopped-server"])
  func adoption(profile: String) throws {
    var scenario = try K3sScenario(
      "server master-1 \(profile) at=100.64.0.11 also=100.64.0.11",
      "agent worker-1 agent at=100.64.0.21 also=100.64.0.21")
    try scenario.setConfigFile(of: "master-1", to: "cluster-init: true\n")
    try scenario.setConfigFile(of: "worker-1", to: "server: https://192.0.2.11:6443\n")
    let server = try #require(try scenario.writtenConfig(on: "master-1"))
    #expect(server["node-ip"] == nil)
    #expect(server["tls-san"]?.texts == ["100.64.0.11"])
    #expect(try #require(try scenario.writtenConfig(on: "worker-1"))["node-ip"] == nil)
  }

  @Test(
    "changing ansible_host neither changes nor removes node-ip",
    arguments: ["at=100.64.0.21 also=100.64.0.21", "at=worker-1.example.org", "at=203.0.113.21"])
  func inventoryChanges(agent: String) throws {
    #expect(try runningCluster(agent: agent).plan().changedAddresses == [])
    let changed = try runningCluster(agent: agent, "agent-config debug true")
    #expect(try changed.writtenConfig(on: "worker-1")?["node-ip"]?.joinedText == "192.0.2.21")
  }

  @Test("a missing config is recreated with the address of the Node")
  func missingConfig() throws {
    var scenario = try runningCluster(
      agent: "also=100.64.0.21", "node worker-1 ready ip=100.64.0.21")
    scenario.answers["worker-1/k3s-config"] = "absent\n"
    #expect(try scenario.writtenConfig(on: "worker-1")?["node-ip"]?.joinedText == "100.64.0.21")
  }

  @Test("replaces an agent's outdated node-ip with its inventory address")
  func replacesOutdatedNodeIP() throws {
    var scenario = try runningCluster()
    try scenario.setConfig(of: "worker-1", adding: "node-ip: 198.51.100.21")
    #expect(try scenario.writtenConfig(on: "worker-1")?["node-ip"]?.joinedText == "192.0.2.21")
  }

  @Test("an explicit node-ip can change the address of an agent, but not of an etcd member")
  func explicitNodeIP() throws {
    let agent = try runningCluster(
      agent: "also=100.64.0.21", "host-config worker-1 node-ip 100.64.0.21")
    #expect(try agent.writtenConfig(on: "worker-1")?["node-ip"]?.joinedText == "100.64.0.21")
    #expect(try agent.plan().restartedHosts == ["worker-1"])
    var server = try runningCluster(
      server: "also=100.64.0.11", "host-config master-1 node-ip 100.64.0.11")
    try server.setConfig(of: "master-1")
    #expect(
      try server.plan().refusals.first?.summary.contains(
        "etcd member address of master-1 cannot be changed from 192.0.2.11") == true)
  }

  @Test("removes an IPv4-only node-ip that prevents a dual-stack node from starting")
  func brokenDualStack() throws {
    var scenario = try K3sScenario(Self.dualStack, "server master-1 server also=fd00::11")
    try scenario.setConfig(
      of: "master-1", adding: "node-ip: 192.0.2.11", "cluster-cidr: 10.42.0.0/16,2001:db8:42::/56")
    scenario.answers["master-1/k3s-state"] = try K3sScenario.profile("server", "k3s-state")
      .replacing("k3s active", with: "k3s activating")
    #expect(try #require(try scenario.writtenConfig(on: "master-1"))["node-ip"] == nil)
    // A node whose drop-in already sets a dual-stack node-ip is not restarted.
    try scenario.setHostFiles(
      of: "master-1", ["etc/rancher/k3s/config.yaml.d/ip.yaml": "node-ip: 192.0.2.11,fd00::11\n"])
    #expect(try scenario.plan().restartedHosts == [])
  }

  @Test(
    "a new server has its inventory address in its certificate",
    arguments: [
      ("at=master-1.example.org", ["192.0.2.10", "master-1.example.org"]),
      ("at=203.0.113.11", ["192.0.2.10", "203.0.113.11"]), ("at=master-1", ["192.0.2.10"]),
      ("", ["192.0.2.10"]),
    ])
  func certificateNames(address: String, expected: [String]) throws {
    // Adding a second server causes the first server's config to be rewritten.
    let scenario = try K3sScenario(
      "endpoint 192.0.2.10", "server master-1 fresh \(address)", "server master-2 fresh")
    #expect(try scenario.writtenConfig(on: "master-1")?["tls-san"]?.texts == expected)
  }

  @Test(
    "warns about a running server only if its certificate lacks its address",
    arguments: [(60, true), (0, false), (7, false)])
  func warnsAboutMissingCertificateName(curlStatus: Int, isReported: Bool) throws {
    var scenario = try runningCluster(server: "at=master-1.example.org")
    let requests = try scenario.cluster.desired(hosts: ["master-1"]).requiredFacts["master-1"]
    let request = try #require(requests?.first { $0.id.rawValue == "k3s-certificate-name" })
    let host = try ShellHost()
    // With `bind-address`, an old k3s listens only on the address in its kubeconfig.
    try host.write("    server: https://[2001:db8::1]:6443\n", to: "etc/rancher/k3s/k3s.yaml")
    try host.program(
      "curl", "case $* in *' ::[2001:db8::1]:6443 '*) exit \(curlStatus) ;; esac; exit 7")
    scenario.answers["master-1/k3s-certificate-name"] =
      try host.run(.run(script: request.command)).output
    let plan = try scenario.plan()
    #expect(plan.changedAddresses == [])
    #expect(plan.warnings.contains { $0.summary.contains("master-1.example.org") } == isReported)
  }

  @Test("adding an explicit tls-san restarts the server")
  func explicitTLSSANRestartsServer() throws {
    let scenario = try runningCluster(
      server: "at=master-1.example.org", "server-config tls-san [master-1.example.org]")
    #expect(try scenario.plan().restartedHosts == ["master-1"])
  }

  @Test("a config change that needs no restart does not add the automatic tls-san")
  func omitsTLSSANWithoutRestart() throws {
    let scenario = try runningCluster(
      server: "at=master-1.example.org", "server-config node-label [a=b]")
    #expect(try scenario.plan().restartedHosts == [])
    #expect(try #require(try scenario.writtenConfig(on: "master-1"))["tls-san"] == nil)
  }

  @Test("accepts an adopted unit whose --tls-san is a subset of the generated list")
  func unitFlag() throws {
    var scenario = try runningCluster(
      server: "at=master-1.example.org", "server-config tls-san [api]")
    scenario.answers["master-1/k3s-unit"] = try K3sScenario.profile("installed", "k3s-unit")
      .replacing("k3s server", with: "k3s server --tls-san api")
    #expect(try scenario.plan().refusals == [])
  }
}
