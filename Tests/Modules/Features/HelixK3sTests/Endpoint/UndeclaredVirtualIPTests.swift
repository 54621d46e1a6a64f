@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("a virtual IP that cluster.yaml no longer declares")
struct UndeclaredVirtualIPTests {
  private static let address = "192.0.2.100"
  private static let runningKeepalivedOutput = "address \(address)\nenabled\n"

  /// Plans a cluster with one agent and two servers that run keepalived.
  ///
  /// `lines` extends the cluster definition. `agent` maps the agent's fact IDs to their output.
  private func plan(
    _ lines: String = "", servers: String = Self.runningKeepalivedOutput,
    agent: [String: String] = [:]
  ) throws -> Plan {
    let cluster = try K3sCaseCluster(
      "server master-1 server\nserver master-2 server\nagent worker-1 agent\n\(lines)")
    let observation = try cluster.observation { host, fact in
      if host == "worker-1" { return agent[fact.rawValue] }
      return fact == "k3s-address-use" && host.rawValue.hasPrefix("master") ? servers : nil
    }
    return try planCluster(cluster, observation)
  }

  private func hostsWithRemoval(_ plan: Plan) -> [HostName?] {
    plan.graph.steps.filter { $0.title.hasPrefix("remove the keepalived") }.map(\.host)
  }

  private func expectKept(_ plan: Plan, because reason: String) {
    #expect(hostsWithRemoval(plan).isEmpty)
    let warnings = plan.warnings.filter { $0.summary.hasPrefix("keepalived still provides") }
    #expect(warnings.map { $0.reason?.hasPrefix(reason) } == [true], "\(plan.warnings)")
  }

  @Test(
    "removes an unused virtual IP",
    arguments: [
      ("", ""), ("endpoint 192.0.2.10", ""), ("endpoint k3s.example.org", "endpoint other\n"),
    ])
  func removesUnusedAddress(line: String, answer: String) throws {
    #expect(
      hostsWithRemoval(try plan(line, servers: Self.runningKeepalivedOutput + answer)) == [
        "master-1", "master-2",
      ])
  }

  @Test(
    "keeps the virtual IP while the endpoint or an unknown node may use it",
    arguments: [
      ("endpoint \(address)", "", "the endpoint \(address) uses"),
      ("endpoint k3s.example.org", "endpoint same\n", "the endpoint k3s.example.org uses"),
      ("endpoint k3s.example.org", "", "the endpoint k3s.example.org does not resolve"),
      ("agent worker-2 silent", "", "worker-2 is unreachable"),
      ("node stray ready", "", "stray is not in the inventory"),
    ])
  func keepsAddressInUse(line: String, answer: String, reason: String) throws {
    expectKept(try plan(line, servers: Self.runningKeepalivedOutput + answer), because: reason)
  }

  @Test("keeps the virtual IP on all servers if any server resolves the endpoint to it")
  func resolvedOnOneServer() throws {
    let cluster = try K3sCaseCluster(
      "server master-1 server\nserver master-2 server\nendpoint k3s.example.org")
    let observation = try cluster.observation { host, fact in
      guard fact == "k3s-address-use", host.rawValue.hasPrefix("master") else { return nil }
      return Self.runningKeepalivedOutput
        + (host == "master-1" ? "endpoint other\n" : "endpoint same\n")
    }
    expectKept(
      try planCluster(cluster, observation), because: "the endpoint k3s.example.org uses")
  }

  @Test(
    "ignores a keepalived configuration that the user has modified",
    arguments: ["\(address)/24 dev eth0", "\(address) dev eth0\n    192.0.2.101 dev eth0"])
  func ignoresModifiedConfig(addresses: String) throws {
    let host = try ShellHost.withSystemd()
    try host.install(
      "# Written by helix-infra: …\nvrrp_instance k3s {\n  virtual_ipaddress {\n    \(addresses)\n  }\n}\n",
      at: "/etc/keepalived/keepalived.conf")
    let fact = VirtualIPUse.fact(endpoint: nil, .standard)
    #expect(try host.apply(fact.request.command).output.isEmpty)
  }

  @Test("keeps the virtual IP while an agent may use it", arguments: [address, "old.example.org"])
  func keepsAddressUsedByAgent(name: String) throws {
    let config = "mode 600 root\n|server: https://\(name):6443\nend\n"
    expectKept(try plan(agent: ["k3s-config": config]), because: "worker-1 is configured to join")
    expectKept(
      try plan(agent: ["k3s-address-use": "balancer https://\(name):6443\n"]),
      because: "the agent on worker-1 falls back")
  }

  @Test("keeps the virtual IP if the run does not include all nodes")
  func keepsAddressInLimitedRun() throws {
    #expect(hostsWithRemoval(try plan("limit master-1 master-2")).isEmpty)
  }

  @Test("removes the keepalived configuration once the user has disabled keepalived")
  func handover() throws {
    let planned = try plan("endpoint \(Self.address)", servers: "address \(Self.address)\n")
    #expect(hostsWithRemoval(planned) == ["master-1", "master-2"])
  }

  @Test(
    "reports and removes a keepalived configuration only if helix-infra wrote it",
    arguments: [true, false])
  func removesOnlyManagedConfig(isOurs: Bool) throws {
    let host = try ShellHost.withSystemd()
    let config =
      (isOurs ? "# Written by helix-infra: …\n" : "")
      + "vrrp_instance k3s {\n  virtual_ipaddress {\n    \(Self.address) dev eth0\n  }\n}\n"
    try host.install(config, at: "/etc/keepalived/keepalived.conf")
    try host.install(
      "{\n  \"ServerURL\": \"https://\(Self.address):6443\",\n  \"ServerAddresses\": []\n}",
      at: "/var/lib/rancher/k3s/agent/etc/k3s-agent-load-balancer.json")
    try host.stub("getent", "echo '\(Self.address) STREAM'")
    let fact = VirtualIPUse.fact(endpoint: "k3s.example.org", .standard)
    let output = try host.apply(fact.request.command).output
    #expect(
      try fact.parse(FactAnswer(status: 0, output: output))
        == VirtualIPUse(
          address: isOurs ? Self.address : nil, isEnabled: isOurs, isEndpoint: isOurs ? true : nil,
          balancerURL: "https://\(Self.address):6443"))
    #expect(
      try host.apply(renderScript("\(ScriptLibrary.keepalived)\nhelix_remove_keepalived")).status
        == 0)
    #expect(try host.calls.contains("disable --quiet --now keepalived") == isOurs)
    #expect(host.root.text(of: "etc/keepalived/keepalived.conf").isEmpty == isOurs)
  }
}
