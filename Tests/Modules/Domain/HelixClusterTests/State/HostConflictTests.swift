import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixStatus
@testable import ResourceTestSupport
import Testing

@Suite("hosts whose state conflicts with their cluster")
struct HostConflictTests {
  private func statusProblems(_ scenario: K3sScenario) throws -> [Diagnostic] {
    let inventory = scenario.cluster.inventory
    let query = try StatusQuery(
      #require(inventory.cluster), inventory: inventory, shown: inventory.hosts.map(\.name),
      pools: nil)
    let observation = try scenario.cluster.observation { scenario.answers["\($0)/\($1.rawValue)"] }
    return query.report(observation, now: 1_700_000_000).problems
  }

  @Test(
    "a mix of SQLite and etcd servers is refused by plan and reported by status",
    arguments: ["master-1", "master-3"], ["active", "inactive"])
  func mixedDatastores(host: String, activity: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server master-3 server")
    for number in 1...3 { try scenario.setConfig(of: "master-\(number)") }
    scenario.answers["\(host)/k3s-state"] = try K3sScenario.profile("server", "k3s-state")
      .replacing("etcd healthy", with: "etcd absent").replacing(
        "datastore etcd", with: "datastore sqlite"
      )
      .replacing("k3s active", with: "k3s \(activity)")
    let plan = try scenario.plan()
    let refusal = try #require(plan.refusals.first)
    #expect(refusal.summary.contains("has split: the datastore is SQLite on \(host),"))
    #expect(refusal.remedy?.text.contains("mv /var/lib/rancher/k3s/server/db ") == true)
    #expect(plan.graph.steps.count == 0)
    #expect(try statusProblems(scenario).first?.summary == refusal.summary)
  }

  @Test(
    "status reports a node-ip that is not assigned to the host",
    arguments: [
      ("192.0.2.99", [Diagnostic.Severity.error]), ("192.0.2.11,fd00::2", [.warning]),
      ("192.0.2.11,FD00:0::1", []), ("0.0.0.0", []), ("127.0.0.1", []),
    ])
  func nodeIP(value: String, expected: [Diagnostic.Severity]) throws {
    var scenario = try K3sScenario("server master-1 server also=fd00::1")
    try scenario.setHostFiles(of: "master-1", [K3sInstallation.config: "node-ip: \(value)\n"])
    let found = try statusProblems(scenario).filter { $0.summary.contains("address of master-1") }
    #expect(found.map(\.severity) == expected)
  }

  @Test(
    "status reports a server's changed address as the cause and omits the resulting errors",
    arguments: ["node-ip: 192.0.2.77\n", ""])
  func changedAddress(config: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server master-3 stopped-server",
      "node master-3 unhealthy ip=192.0.2.77")
    try scenario.setHostFiles(of: "master-3", [K3sInstallation.config: config])
    let found = try statusProblems(scenario).filter {
      $0.severity == .error && $0.place == .host("master-3", address: "192.0.2.13")
    }
    #expect(found.map(\.summary) == ["the address of master-3 has changed"])
    #expect(found.first?.remedy?.text.hasSuffix(": helix-infra node rejoin master-3") == true)
  }

  @Test(
    "suggests disabling a leftover server unit on an agent",
    arguments: ["inactive", "activating"], ["active", "inactive"])
  func leftoverUnit(server: String, agent: String) throws {
    var scenario = try K3sScenario("server master-1 server", "agent worker-1 agent")
    try scenario.setConfig(of: "master-1")
    scenario.answers["worker-1/k3s-state"] = try K3sScenario.profile("agent", "k3s-state")
      .replacing("k3s inactive ", with: "k3s \(server) enabled")
      .replacing("k3s-agent active", with: "k3s-agent \(agent)")
    let refusal = try #require(try scenario.plan().refusals.first)
    #expect(refusal.summary.hasPrefix("worker-1 has a second k3s unit, k3s.service"))
    #expect(refusal.remedy?.text.contains("systemctl disable k3s.service") == true)
    #expect(refusal.remedy?.text.contains("--now") == (server == "activating"))
  }
}
