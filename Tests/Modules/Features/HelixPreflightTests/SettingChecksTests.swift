import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("preflight checks of settings")
struct SettingChecksTests {
  private static let missing = "node-ip 203.0.113.7 is not an address on worker-1"

  private func scenario(_ lines: String...) throws -> K3sScenario {
    var scenario = try K3sScenario(lines.joined(separator: "\n"))
    for host in scenario.cluster.hosts {
      try scenario.setMachine(of: host.name.rawValue, adding: "interface eth0 {address}/24")
    }
    return scenario
  }

  @Test(
    "refuses a new node only if k3s is sure to fail",
    arguments: [
      ("agent-config node-ip 203.0.113.7", ["refused: \(missing)"]),
      (
        "agent-config node-ip 192.0.2.21,203.0.113.7",
        ["warning: \(missing)"]
      ),
      ("agent-config node-ip 203.0.113.7\nagent-config vpn-auth {vpn}", []),
      ("agent-config node-ip 0.0.0.0", []), ("agent-config node-external-ip 203.0.113.7", []),
      ("agent-config flannel-iface eth0", []),
      (
        "agent-config flannel-iface wg0",
        ["refused: flannel-iface wg0 is not an interface with an address on worker-1"]
      ),
      (
        "agent-config kubelet-arg [--address=203.0.113.7]",
        ["refused: kubelet-arg address 203.0.113.7 is not an address on worker-1"]
      ),
      (
        "server-config bind-address 203.0.113.7",
        ["refused: bind-address 203.0.113.7 is not an address on master-1"]
      ),
      (
        "server-config service-cidr 10.64.0.0/11",
        ["refused: service-cidr 10.64.0.0/11 is too large"]
      ),
      (
        "server-config cluster-cidr 10.42.0.0/24",
        ["refused: cluster-cidr 10.42.0.0/24 has pod subnets for only 1 of 2 nodes"]
      ),
      (
        "server-config cluster-cidr 10.42.0.0/24\nlimit master-1",
        ["refused: cluster-cidr 10.42.0.0/24 has pod subnets for only 1 of 2 nodes"]
      ),
      ("server-config cluster-cidr 10.42.0.0/24\nserver-config flannel-backend none", []),
      (
        "server-config etcd-s3-bucket backups",
        [#"refused: "etcd-s3-bucket" has no effect without etcd-s3: true"#]
      ),
      ("server-config etcd-s3-bucket backups\nserver-config etcd-s3 false", []),
    ])
  func newNode(settings: String, results: [String]) throws {
    let scenario = try scenario("server master-1 fresh", "agent worker-1 fresh", settings)
    #expect(try scenario.plan().preflight == results)
  }

  @Test("refuses a new node with the address of another node, even if its host has the address")
  func sharedAddress() throws {
    let plan = try scenario(
      "server master-1 server", "agent worker-1 fresh also=192.0.2.11",
      "agent-config node-ip 192.0.2.11"
    ).plan()
    #expect(plan.preflight == ["refused: worker-1, master-1 would have the same node-ip"])
  }

  @Test(
    "only warns if an earlier task may create the address",
    arguments: [
      ("task", "Start the VPN", "warning"), ("service", "wg-quick@wg0", "warning"),
      ("file", "/etc/motd", "refused"),
    ])
  func earlierTask(kind: String, name: String, status: String) throws {
    let plan = try scenario(
      "server master-1 server", "agent worker-1 fresh", "agent-config node-ip 203.0.113.7"
    ).plan(afterChanging: ResourceAddress(host: "worker-1", kind: kind, name: name))
    #expect(plan.preflight == ["\(status): \(Self.missing)"])
    #expect(!plan.preflightRemedy.contains("192.0.2.21"))
  }

  @Test(
    "refuses the restart of a running node that is sure to fail, and only warns while it needs none",
    arguments: [("v1.32.5+k3s1", false), ("v1.32.6+k3s1", true)])
  func runningNode(version: String, isFatal: Bool) throws {
    var scenario = try scenario(
      "version \(version)", "server-config secrets-encryption true", "server master-1 server",
      "agent worker-1 agent",
      "agent-config node-ip 203.0.113.7")
    #expect(try scenario.plan().refusals.map(\.summary) == (isFatal ? [Self.missing] : []))
    try scenario.setConfig(of: "worker-1", adding: "node-ip: 203.0.113.7")
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty && plan.preflight == ["warning: \(Self.missing)"])
  }

  @Test(
    "refuses a node for which a running cluster has no subnet, but not its running nodes",
    arguments: [("fresh", 1), ("agent", 0)])
  func fullCluster(profile: String, refusals: Int) throws {
    var scenario = try scenario(
      "server master-1 server", "agent worker-1 \(profile)",
      "server-config cluster-cidr 10.42.0.0/24")
    try scenario.setConfig(of: "master-1", adding: "cluster-cidr: 10.42.0.0/24")
    let plan = try scenario.plan()
    #expect(plan.refusals.count == refusals && plan.preflight.count == refusals)
  }

  @Test(
    "refuses a setting that stops backups, unless a server has it already",
    arguments: [
      ("etcd-s3", "true"), ("etcd-s3-bucket", "backups"), ("etcd-snapshot-schedule-cron", "daily"),
    ])
  func stoppedBackups(key: String, value: String) throws {
    var cluster = try scenario(
      "server master-1 server", "server-config secrets-encryption true",
      "server-config \(key) \(value)")
    func isRefused() throws -> Bool {
      try cluster.plan().preflight.contains { $0.hasPrefix("refused") }
    }
    try cluster.setConfig(of: "master-1")
    #expect(try isRefused())
    try cluster.setConfig(of: "master-1", adding: "\(key): \(value)")
    #expect(try !isRefused())
  }
}
