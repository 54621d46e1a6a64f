import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("a server that rejoins without its etcd data")
struct ServerRejoinTests {
  /// Returns the scripts that prepare master-3 to rejoin etcd.
  ///
  /// `member` names the third etcd member, or is nil if etcd has only two members.
  private func scripts(member: String?, node: String = "") throws -> String {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server master-3 stopped-server",
      "node master-3 \(member == nil ? "" : "unhealthy") \(node)")
    let members = ["master-1", "master-2", member].compactMap { $0 }
    for host in ["master-1", "master-2"] {
      try scenario.setConfig(of: host)
      scenario.answers["\(host)/k3s-state"] =
        try K3sScenario.profile("server", "k3s-state") + "self \(host)-11111111\n"
        + members.map { "member \($0)-11111111 voter\n" }.joined()
    }
    scenario.answers["master-3/k3s-state"] = try K3sScenario.profile("stopped-server", "k3s-state")
      .replacing("datastore etcd\n", with: "").replacing("etcd unhealthy\n", with: "")
    return "\(try scenario.plan().requireStep("master-3/k3s-member#forget").instructions)"
  }

  @Test("keeps the Node and removes only the stale etcd member", arguments: [nil, "master-3"])
  func sameMachine(member: String?) throws {
    let scripts = try scripts(member: member)
    #expect(!scripts.contains("delete node") && scripts.contains("master-3.node-password.k3s"))
    #expect(scripts.contains("cluster/member/remove") == (member != nil))
  }

  @Test("replaces the Node if its machine ID differs")
  func replacesMismatchedNode() throws {
    #expect(try scripts(member: "master-3", node: "machine=0123").contains("delete node"))
  }

  @Test("keeps the Node and updates its address if the host's address has changed")
  func changedAddress() throws {
    let changed = try scripts(member: nil, node: "ip=192.0.2.77")
    #expect(!changed.contains("delete node") && changed.contains("ipv4=192.0.2.13"))
    #expect(try !scripts(member: nil).contains("patch node"))
  }
}
