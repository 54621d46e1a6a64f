import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("a join that continues after its run was interrupted")
struct InterruptedJoinTests {
  @Test("the next server joins after an etcd learner without a name", arguments: ["", "learner\n"])
  func nextServerJoins(ownReport: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 stopped-server", "server master-3 fresh")
    for host in ["master-1", "master-2"] { try scenario.setConfig(of: host) }
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state")
      + "self master-1-11111111\nmember master-1-11111111 voter\nmember unnamed learner\n"
    scenario.answers["master-2/k3s-state"] =
      try K3sScenario.profile("stopped-server", "k3s-state")
      .replacing(/unit k3s \w+/, with: "unit k3s activating")
      + "self master-2-22222222\n\(ownReport)"
    let plan = try scenario.plan()
    #expect(plan.refusals == [])
    let starting = try plan.requireStep("master-2/k3s-service#wait")
    #expect(try plan.requireStep("master-3/k3s-service#start").after.contains(starting.id))
  }

  @Test("keeps the etcd member of a server that joins while the facts are read")
  func joinsDuringPlan() throws {
    let plan = try planWithVoterWithoutNode(laterProfile: "stopped-server")
    #expect(plan.graph.steps.filter { $0.quorumCost == .removal }.map(\.id) == [])
    #expect(try plan.runs("master-3/k3s-service#start", after: "master-2/k3s-service#wait"))
  }

  @Test("removes the etcd member if the starting server still has no data afterwards")
  func cannotJoin() throws {
    let plan = try planWithVoterWithoutNode(laterProfile: "fresh")
    #expect(try plan.requireStep("master-2/k3s-member#forget").quorumCost == .removal)
  }

  /// Returns the plan for an etcd that lists master-2 as a voter, after master-2 reported a starting k3s without data.
  private func planWithVoterWithoutNode(laterProfile: String) throws -> Plan {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 stopped-server", "server master-3 fresh")
    try scenario.setConfig(of: "master-1")
    try scenario.setConfigFile(
      of: "master-2",
      to: """
        node-ip: 192.0.2.12
        node-name: master-2
        server: https://192.0.2.11:6443
        token-file: /etc/rancher/k3s/token

        """)
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state")
      + "self master-1-11111111\nmember master-1-11111111 voter\nmember master-2-22222222 voter\n"
    scenario.answers["master-2/k3s-state"] = "unit k3s activating enabled\n"
    scenario.answers["master-2/k3s-state-later"] = try K3sScenario.profile(
      laterProfile, "k3s-state")
    let plan = try scenario.plan()
    #expect(plan.refusals == [])
    return plan
  }
}
