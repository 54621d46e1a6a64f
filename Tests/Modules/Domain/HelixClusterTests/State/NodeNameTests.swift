@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("node names that differ from host names")
struct NodeNameTests {
  /// The settings that match the host profiles.
  private static let settings = """
    endpoint 192.0.2.10
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    config kubelet-arg [image-gc-high-threshold=55]
    """

  private static let names = """
    host-config 192.0.2.11 node-name a
    host-config 192.0.2.12 node-name b
    host-config 192.0.2.13 node-name c
    host-config 192.0.2.21 node-name w
    """

  /// Returns a scenario with three servers and an agent, all listed by IP address in the inventory.
  ///
  /// `third` is the host profile of the third server.
  private func scenario(third: String = "server", _ lines: String...) throws -> K3sScenario {
    try K3sScenario(
      Self.settings, "server 192.0.2.11 server as=a", "server 192.0.2.12 server as=b",
      "server 192.0.2.13 \(third) as=c", "agent 192.0.2.21 agent as=w",
      lines.joined(separator: "\n"))
  }

  private func cluster(_ scenario: K3sScenario) throws -> K3sCluster {
    let inventory = scenario.cluster.inventory
    return try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
  }

  private func stepTitles(_ plan: Plan) -> [String] { plan.graph.steps.map(\.title) }

  @Test("plans no changes if node-name matches the registered names")
  func matchingNamesNeedNoChange() throws {
    let plan = try scenario(Self.names).plan()
    #expect(plan.changedAddresses == [])
    #expect(plan.warnings.map(\.summary) == [])
  }

  @Test("quorum checks and snapshot names use the node name")
  func derivedNames() throws {
    let cluster = try cluster(scenario(Self.names))
    #expect(cluster.quorumCheck.servers.map(\.node) == ["a", "b", "c"])
    #expect(SnapshotList.pathPrefix("daily", of: cluster, on: "192.0.2.12").hasSuffix("/daily-b-"))
  }

  @Test("suggests setting node-name instead of removing a misnamed node")
  func missingName() throws {
    let plan = try scenario().plan()
    let remedies = (plan.refusals + plan.warnings).compactMap(\.remedy?.text)
    #expect(remedies.contains("set node-name: a in the k3s_config variable of 192.0.2.11"))
    #expect(!remedies.contains { $0.contains("node remove") })
  }

  @Test(
    "node remove accepts the host name or the node name",
    arguments: ["c", "192.0.2.13", "c 192.0.2.13"])
  func removal(_ names: String) throws {
    let plan = try scenario(Self.names, "remove \(names)").plan()
    #expect(plan.refusals == [])
    #expect(stepTitles(plan).count { $0.hasPrefix("delete node c ") } == 1)
    #expect(stepTitles(plan).contains("uninstall k3s on 192.0.2.13"))
  }

  @Test("--lost accepts the host name or the node name", arguments: ["c", "192.0.2.13"])
  func lostFlagAcceptsEitherName(_ name: String) throws {
    let scenario = try scenario(third: "silent", Self.names, "node c voter", "lost \(name)")
    #expect(scenario.cluster.inventory.lostNodes.names == ["c"])
    #expect(scenario.cluster.inventory.lostNodes.servers == ["192.0.2.13"])
    let plan = try scenario.plan()
    #expect(plan.refusals == [])
    #expect(stepTitles(plan).contains { $0.hasPrefix("delete node c ") })
  }

  @Test(
    "removing a node requires node-name if the Node and its inventory host have different names",
    arguments: ["remove c", "remove 192.0.2.13", "lost c", "lost 192.0.2.13"])
  func removalWithoutName(_ command: String) throws {
    let plan = try scenario(command).plan()
    #expect(
      plan.refusals.map(\.remedy) == ["set node-name: c in the k3s_config variable of 192.0.2.13"])
  }

  @Test("refuses an ambiguous name that matches both a host and a different node")
  func refusesAmbiguousName() throws {
    let plan = try scenario(Self.names, "node 192.0.2.21 ready", "remove 192.0.2.21").plan()
    #expect(plan.refusals.map(\.summary) == ["\"192.0.2.21\" is ambiguous"])
  }

  @Test(
    "a stale Node with a host's previous name can be removed",
    arguments: ["agent worker-1 fresh", "agent worker-1 agent"])
  func staleNode(_ host: String) throws {
    let old = "node old ip=192.0.2.21 machine=\(K3sCaseCluster.machineID("worker-1"))"
    let plan = try K3sScenario("server master-1 server", host, old, "remove old").plan()
    #expect(plan.refusals == [])
    #expect(stepTitles(plan).contains { $0.hasPrefix("delete node old ") })
  }

  @Test("cluster-wide settings in k3s_config apply if all servers have them")
  func sharedSettings() throws {
    let lines = ["192.0.2.11", "192.0.2.12", "192.0.2.13"].flatMap { host in
      [
        "flannel-backend none", "disable+ [coredns]", "etcd-s3 true", "agent-token {agents}",
        "flannel-iface eth1", "etcd-s3-secret-key {s3}", "etcd-s3-timeout 10m",
      ].map { "host-config \(host) \($0)" }
    }
    let cluster = try cluster(scenario(lines.joined(separator: "\n")))
    #expect(!cluster.providesNetwork)
    #expect(cluster.agentToken == SecretName("agents"))
    #expect(cluster.keysFromHostConfig == ["agent-token", "disable", "etcd-s3", "flannel-backend"])
    #expect(
      cluster.settings(of: "192.0.2.12", .server)["disable"]?.texts
        == ["traefik", "servicelb", "coredns"])
  }

  @Test("cluster-wide settings that differ between servers are an error")
  func differingSettings() throws {
    let scenario = try scenario("host-config 192.0.2.12 flannel-backend none")
    let error = #expect(throws: Diagnostics.self) { try cluster(scenario) }
    #expect(error?.all.map(\.summary) == ["\"flannel-backend\" must be the same on all servers"])
  }
}
