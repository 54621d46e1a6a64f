import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the interface of flannel")
struct FlannelInterfaceTests {
  private static let vpn = ["eth0 203.0.113.5/24", "wg0 {address}/24"]
  private static let derived = "node-ip: 192.0.2.11\nflannel-iface: wg0"

  /// Returns a cluster whose hosts have these interfaces; `config` is installed on master-1.
  private func cluster(
    _ lines: String, interfaces: [String] = vpn, route: String = "eth0", config: String? = nil
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(lines)
    let rows = interfaces.map { "interface \($0)\n" }.joined()
    for host in scenario.cluster.hosts {
      scenario.answers["\(host.name)/k3s-machine"] =
        try K3sScenario.profile(host.profile, "k3s-machine") + "\(rows)default-interface \(route)\n"
    }
    guard let config else { return scenario }
    try scenario.setConfig(of: "master-1", adding: config)
    let settings = config.split(separator: "\n").map {
      "setting k3s\t\(String($0).replacing(": ", with: "\t\(K3sPaths.config)\t"))\n"
    }
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + settings.joined()
    return scenario
  }

  private func written(_ key: String, on host: HostName, _ scenario: K3sScenario) throws -> String?
  {
    let config = try #require(try scenario.writtenConfig(on: host))
    return config[key]?.joinedText
  }

  private func warnings(_ plan: Plan) -> [String] {
    plan.warnings.map(\.summary).filter { $0.hasPrefix("flannel") }
  }

  @Test("a new cluster uses the interface of its node addresses")
  func newCluster() throws {
    let scenario = try cluster("server master-1 fresh\nserver master-2 fresh\nagent worker-1 fresh")
    for host: HostName in ["master-1", "master-2", "worker-1"] {
      #expect(try written("flannel-iface", on: host, scenario) == "wg0")
    }
    #expect(try written("node-ip", on: "worker-1", scenario) == "192.0.2.21")
  }

  @Test(
    "derives nothing for the default route, loopback, another plugin or external addresses",
    arguments: [
      ("eth0", ""), ("lo", ""), ("wg0", "server-config flannel-backend none"),
      ("wg0", "server-config flannel-external-ip true"),
    ])
  func notDerived(interface: String, setting: String) throws {
    let scenario = try cluster(
      "server master-1 fresh\n\(setting)", interfaces: ["\(interface) {address}/24"])
    #expect(try written("flannel-iface", on: "master-1", scenario) == nil)
  }

  @Test("a node in the servers' LAN ignores its management network")
  func managementNetwork() throws {
    let scenario = try cluster(
      "server master-1 fresh\nagent worker-1 fresh at=100.64.0.21 also=100.64.0.21",
      interfaces: ["eth0 192.0.2.21/24", "tailscale0 100.64.0.21/32"])
    #expect(try written("flannel-iface", on: "worker-1", scenario) == nil)
  }

  @Test("later plans keep the setting, wherever the default route is", arguments: ["eth0", "wg0"])
  func stable(route: String) throws {
    let plan = try cluster("server master-1 server", route: route, config: Self.derived).plan()
    #expect(plan.changedAddresses == [] && warnings(plan) == [])
  }

  @Test(
    "follows a renamed interface, and removes a setting that is no longer declared",
    arguments: ["wg1", "eth0"])
  func outdated(installed: String) throws {
    let scenario = try cluster(
      "server master-1 server", config: "node-ip: 192.0.2.11\nflannel-iface: \(installed)")
    #expect(
      try written("flannel-iface", on: "master-1", scenario) == (installed == "wg1" ? "wg0" : nil))
  }

  @Test("an existing cluster gets a warning, and no setting even when it restarts")
  func existingCluster() throws {
    let config = "node-ip: 192.0.2.11"
    let plan = try cluster("server master-1 server", config: config).plan()
    #expect(plan.changedAddresses == [])
    #expect(warnings(plan) == ["flannel on master-1 uses eth0, but the node's address is on wg0"])
    let restarted = try cluster("server master-1 server\nconfig debug true", config: config)
    #expect(try written("flannel-iface", on: "master-1", restarted) == nil)
  }

  @Test("later nodes and pool machines follow the servers", arguments: [true, false])
  func laterNodes(isDerived: Bool) throws {
    let scenario = try cluster(
      "server master-1 server\nagent worker-1 fresh",
      config: isDerived ? Self.derived : "node-ip: 192.0.2.11")
    #expect(try written("flannel-iface", on: "worker-1", scenario) == (isDerived ? "wg0" : nil))
    let inventory = scenario.cluster.inventory
    let declared = try K3sCluster(
      try #require(inventory.cluster), inventory: inventory, managed: [])
    let observation = try scenario.cluster.observation { scenario.answers["\($0)/\($1.rawValue)"] }
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    let peer = try FlannelNetwork.peerOfPools(in: declared, &facts)
    #expect(peer == (isDerived ? "192.0.2.11" : nil))
  }

  @Test(
    "a later node stays on the default route if a server uses it explicitly or has no node-ip",
    arguments: ["node-ip: 192.0.2.11\nflannel-iface: eth0", nil] as [String?])
  func serverOnDefaultRoute(config: String?) throws {
    let scenario = try cluster("server master-1 server\nagent worker-1 fresh", config: config)
    #expect(try written("flannel-iface", on: "worker-1", scenario) == nil)
  }

  @Test("a host on the default route, such as an EC2 instance, does not inherit the setting")
  func notInherited() throws {
    var scenario = try cluster("server master-1 server\nagent worker-1 fresh", config: Self.derived)
    scenario.answers["worker-1/k3s-machine"] =
      try K3sScenario.profile("fresh", "k3s-machine")
      + "interface ens5 {address}/24\ndefault-interface ens5\n"
    #expect(try written("flannel-iface", on: "worker-1", scenario) == nil)
  }

  @Test(
    "sets node-ip if flannel-iface has several addresses or can receive the endpoint",
    arguments: [
      (["192.0.2.7/24", "192.0.2.11/24"], "", "192.0.2.11"),
      (["10.0.0.9/32", "10.0.0.1/24"], "endpoint 10.0.0.9", "10.0.0.1"),
      (["10.0.0.1/24"], "endpoint 10.0.0.9", "10.0.0.1"), (["10.0.0.1/24"], "", nil),
      (
        ["10.0.0.1/24", "10.0.0.2/24", "fd00::1/64"],
        "server-config cluster-cidr 10.42.0.0/16,2001:db8:42::/56", "10.0.0.1,fd00::1"
      ),
    ] as [([String], String, String?)])
  func severalAddresses(addresses: [String], setting: String, nodeIP: String?) throws {
    let scenario = try cluster(
      "server master-1 fresh\nconfig flannel-iface eth1\n\(setting)",
      interfaces: addresses.map { "eth1 \($0)" })
    #expect(try written("node-ip", on: "master-1", scenario) == nodeIP)
  }

  @Test("a running node with several addresses gets a warning, and node-ip with its next restart")
  func runningWithSeveralAddresses() throws {
    let lines = "server master-1 server\nconfig flannel-iface eth1\n"
    let (interfaces, config) = (["eth1 192.0.2.7/24", "eth1 192.0.2.11/24"], "flannel-iface: eth1")
    let plan = try cluster(lines, interfaces: interfaces, config: config).plan()
    #expect(plan.changedAddresses == [])
    #expect(warnings(plan) == ["flannel-iface eth1 on master-1 has several IPv4 addresses"])
    let restarted = try cluster(lines + "config debug true", interfaces: interfaces, config: config)
    #expect(try written("node-ip", on: "master-1", restarted) == "192.0.2.11")
  }
}
