import HelixModel
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import Testing

@Suite("upgrade status")
struct UpgradeStatusTests {
  private static let outdatedNodes = """
    node master-1 v1.29.1+k3s2 server
    node worker-1 v1.29.1+k3s2

    """

  private func status(_ text: String) throws -> UpgradeStatus {
    guard case .answered(let status) = try UpgradeCase(name: "status", text: text).status() else {
      throw Diagnostic("the status is unavailable")
    }
    return status
  }

  @Test("without an upgrade section, nodes are upgraded over SSH and need no controller")
  func withoutUpgradeSection() throws {
    let status = try status("strategy none\ncontroller absent\n" + Self.outdatedNodes)
    #expect(status.strategy == "ssh")
    #expect(status.problems.isEmpty, "\(status.problems)")
    #expect(status.state == .underWay)
  }

  @Test("an upgrade is in progress while a node is cordoned by helix-infra")
  func inProgressWhileCordoned() throws {
    let nodes = """
      node master-1 v1.29.15+k3s1 server
      node worker-1 v1.29.15+k3s1 cordoned ours
      node worker-2 v1.29.15+k3s1

      """
    let status = try status("strategy ssh\ncontroller absent\n" + nodes)
    #expect(status.nodes.map(\.cordoned) == [nil, "helix-infra", nil])
    #expect(status.state == .underWay)
  }

  @Test(
    "reports a blocking disruption budget only while an upgrade Job is draining a node",
    arguments: ["servers", "agents"])
  func reportsBudgetOnlyWhenDraining(_ role: String) throws {
    let status = try status(
      """
      \(role) drain=300
      node master-1 v1.29.1+k3s2 server cordoned
      plan server-plan v1.29.15+k3s1 applying=master-1
      job apply-m1 server-plan master-1 running
      pod apply-m1 master-1 Pending drain
      budget shop/web

      """)
    let reportsBudget = status.problems.contains { $0.summary.contains("shop/web") }
    #expect(reportsBudget == (role == "servers"), "\(status.problems)")
  }

  @Test("reports an unreachable server, even if the cluster considers it healthy")
  func unreachableServer() throws {
    let text = """
      node master-1 v1.29.15+k3s1 server done
      node master-2 v1.29.15+k3s1 server done
      plan server-plan v1.29.15+k3s1

      """
    let fixture = UpgradeCase(name: "dead", text: text)
    guard case .answered(let status) = try fixture.status(without: ["master-2"]) else {
      throw Diagnostic("the status is unavailable")
    }
    #expect(try self.status(text).state == .done)
    #expect(status.state == .stuck)
    #expect(status.problems.map(\.summary) == ["master-2 is unreachable"])
    #expect(status.problems.first?.reason == "cannot connect")
  }

  @Test("with the external strategy, follows the other tool's UpgradePlans instead of k3s.version")
  func externalStrategy() throws {
    let cluster = "strategy external\nversion v1.28.5+k3s1\n" + Self.outdatedNodes
    let idle = try status(cluster)
    #expect(idle.state == .done)
    #expect(idle.problems.map(\.remedy) == ["set k3s.version to v1.29.1+k3s2"])
    let upgrading = cluster + "foreign k3s v1.29.9+k3s1\n"
    #expect(try status(upgrading).wanted == "v1.29.9+k3s1")
    #expect(try status(upgrading + "job a os master-1 failed").state == .underWay)
    #expect(try status(upgrading + "job a k3s master-1 failed").state == .stuck)
  }

  @Test("reports an error if Flux applies an UpgradePlan of the same name")
  func planOfFlux() throws {
    let status = try status(Self.outdatedNodes + "foreign server-plan v1.29.1+k3s2 flux=apps")
    #expect(status.problems.contains { $0.summary.hasPrefix("Flux also") && $0.severity == .error })
  }

  @Test("ignores a completed Job for an earlier target version")
  func earlierHop() throws {
    let status = try status(
      """
      node master-1 v1.29.1+k3s2 server done
      plan server-plan v1.29.1+k3s2
      job apply-m1 server-plan master-1 complete

      """)
    #expect(status.nodes.map(\.job) == [nil])
    #expect(status.nodes.map(\.mark) == ["waiting"])
    #expect(!status.hasStarted)
  }

  @Test("reports the status as unavailable if the response is incomplete")
  func incompleteResponse() throws {
    let fixture = UpgradeCase(name: "half", text: Self.outdatedNodes)
    let broken = try UpgradeStatus.read(
      fixture.observation(answering: "node master-1"), inventory: fixture.inventory)
    guard case .unavailable(let why) = broken else {
      Issue.record("\(broken)")
      return
    }
    #expect(why.reason == "cannot read the upgrade state: incomplete response")
  }
}
