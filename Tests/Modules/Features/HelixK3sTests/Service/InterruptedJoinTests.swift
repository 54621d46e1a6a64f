import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("a join that was interrupted before its etcd learner had a name")
struct InterruptedJoinTests {
  @Test("the next server joins after the starting one", arguments: ["", "learner\n"])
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
}
