import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the checks of a Linode pool's settings")
struct PoolChecksTests {
  private let machine =
    "machine 101 burst-1 600\nnode burst-1 ready pool=burst provider=linode://101"

  @Test("warns about Cilium's native routing", arguments: ["native", "tunnel"])
  func ciliumRouting(mode: String) throws {
    let cluster = try PoolPlanCase(machine, "server-config flannel-backend none").cluster
    let observation = try cluster.observation { _, fact in
      fact.rawValue == "cilium-settings" ? ciliumRows(routingMode: mode) : nil
    }
    let warnings = try planCluster(cluster, observation).warnings
    let warns = warnings.contains { $0.remedy?.text.contains("routingMode=tunnel") == true }
    #expect(warns == (mode == "native"))
  }

  @Test("restarts cluster-autoscaler if the nodes of a pool change, but not if its size does")
  func autoscalerFollowsPools() throws {
    func digest(_ line: String = "subject pool", _ change: (inout LinodeSpec.Pool) -> Void) throws
      -> Substring
    {
      var pool: PoolPlanCase = try PoolPlanCase(line)
      (pool.cluster.pools[0].minimum, pool.cluster.pools[0].maximum) = (0, 5)
      change(&pool.cluster.pools[0])
      let scripts: String = "\(try pool.makePlan().graph.steps.flatMap(\.instructions))"
      return try #require(scripts.firstMatch(of: /HELIX_POOLS_DIGEST.*?([0-9a-f]{16})/)).1
    }
    let digests: [Substring] = [
      try digest { _ in }, try digest { $0.type.value = "g6-standard-1" },
      try digest { $0.labels["a"] = "b" }, try digest { $0.taints = ["a=b:NoSchedule"] },
      try digest { $0.kubeletArguments = ["max-pods=20"] },
      try digest("agent-config node-label a=b") { _ in },
    ]
    #expect(Set(digests).count == digests.count)
    #expect(try digest { $0.maximum = 9 } == digests[0])
  }

  @Test("enables a disabled firewall whose rules are up to date")
  func disabledFirewall() throws {
    let plan = try PoolPlanCase(machine, "pool-firewall disabled").makePlan()
    #expect(PoolPlanCase.stepNames(of: plan) == ["write"])
    #expect(
      fixtureText(of: plan).contains("firewall is disabled\n    status: disabled → enabled\n"))
  }

  @Test(
    "refuses to create machines from an unusable image",
    arguments: [
      ("no-cloud-init", "Linode image \"linode/debian12\" does not support cloud-init"),
      ("not-found", "unknown Linode image \"linode/debian12\""),
    ])
  func unusableImage(support: String, summary: String) throws {
    let plan = try PoolPlanCase("pool-image \(support)").makePlan()
    #expect(plan.refusals.map(\.summary) == [summary])
    #expect(plan.graph.steps.isEmpty)
  }

  @Test("a retired image is a warning, not an error, if the pool needs no new machines")
  func retiredImage() throws {
    let plan = try PoolPlanCase(machine, "pool-image not-found").makePlan()
    #expect(plan.refusals.isEmpty)
    #expect(plan.warnings.map(\.summary) == ["unknown Linode image \"linode/debian12\""])
  }

  @Test("warns about a comma in a node label without replacing existing machines")
  func commaInLabel() throws {
    let label = "agent-config node-label a=b,c=d"
    #expect(try PoolPlanCase(label).makePlan().warnings.isEmpty)
    let current = machine.replacing(" 600", with: " 600 template=ee1d31d9298ea01f")
    let plan = try PoolPlanCase(label, current).makePlan()
    #expect(plan.graph.steps.isEmpty)
    #expect(plan.warnings.map(\.summary) == ["a node-label of pool burst has a comma"])
  }

  @Test("an unknown region is an error only if the plan creates machines")
  func unknownRegion() throws {
    let summary = "unknown Linode region \"eu-central\""
    #expect(try PoolPlanCase("pool-region unknown").makePlan().refusals.map(\.summary) == [summary])
    let full = try PoolPlanCase(machine, "pool-region unknown").makePlan()
    #expect(full.refusals.isEmpty && full.warnings.map(\.summary) == [summary])
  }

  @Test(
    "warns about a private join address, unless something may start a VPN",
    arguments: [
      ("endpoint 10.0.0.9", false, true), ("endpoint api.lan", false, true),
      ("endpoint 10.0.0.9", true, false), ("endpoint api.example.org", false, false),
      ("endpoint 10.0.0.9\nagent-config vpn-auth-file /etc/vpn", false, false),
    ])
  func privateAddress(lines: String, hasUserData: Bool, warns: Bool) throws {
    var pool = try PoolPlanCase(lines)
    if hasUserData { pool.cluster.pools[0].userData = Located("#!/bin/sh", at: .init(file: "a")) }
    let plan = try pool.makePlan()
    #expect(plan.refusals.isEmpty)
    #expect(
      plan.warnings.contains { $0.remedy?.text.contains("Tailscale recipe") == true } == warns)
  }

  @Test(
    "warns about secret user data that cloud-init would ignore", arguments: ["#!/bin/sh", "ls"])
  func secretUserData(text: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "endpoint 192.0.2.10", "pool burst 1 1")
    scenario.secrets["boot"] = text
    scenario.cluster.pools[0].userData = Located(
      "\(secret: SecretName("boot"))", at: .init(file: "a"))
    let warns = try scenario.plan().warnings.contains {
      $0.summary.contains("not valid cloud-init")
    }
    #expect(warns == (text == "ls"))
  }

  @Test("allows the node address of a host that has a DNS name")
  func hostWithName() throws {
    let plan = try PoolPlanCase(machine, "agent worker-1 agent at=worker.example.org").makePlan()
    #expect(fixtureText(of: plan).contains("+192.0.2.21/32"), "\(fixtureText(of: plan))")
  }

  @Test("accepts a private image that cannot be verified")
  func privateImage() throws {
    let plan = try PoolPlanCase("pool-image unverified").makePlan()
    #expect(PoolPlanCase.stepNames(of: plan) == ["create", "join", "size"])
  }
}
