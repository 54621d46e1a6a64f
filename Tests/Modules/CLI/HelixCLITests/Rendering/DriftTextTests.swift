import HelixK3s
import HelixModel
import HelixPlan
import Testing

@testable import HelixApp
@testable import HelixCLI

@Suite("the output of drift")
struct DriftTextTests {
  private func change(
    _ host: HostName, _ kind: String, _ status: ChangeStatus = .planned
  ) -> Change {
    Change(
      address: ResourceAddress(host: host, kind: kind),
      action: status == .planned ? .update : .none, reason: status == .planned ? "differs" : "",
      status: status)
  }

  private func plan(_ changes: [Change]) throws -> Plan {
    Plan(changes: changes, graph: try StepGraph([]))
  }

  @Test("reports an unreachable host in one line")
  func unreachableHost() throws {
    let why = Diagnostic("cannot connect")
    var plan = try plan(
      ["k3s-token", "k3s-config"].map { change("master-3", $0, .refused(why)) }
        + [change("master-3", "hostname", .deferred(why))])
    plan.notes.unreachableHosts["master-3"] = why
    #expect(DriftText(plan: plan).lines == ["master-3  could not be checked: cannot connect"])
  }

  @Test("groups resources deferred or refused for the same reason on one line")
  func groupsUncomparedResources() throws {
    let waiting = ["k3s-token", "k3s-config"].map {
      change("worker-1", $0, .deferred(Diagnostic("no quorum")))
    }
    let refused = change("worker-2", "k3s-token", .refused(Diagnostic("another token")))
    #expect(
      DriftText(plan: try plan(waiting + [refused])).lines
        == ["worker-1  deferred: no quorum", "worker-2/k3s-token  refused: another token"])
  }

  @Test("does not report changes to the local kubeconfig as drift")
  func kubeconfig() throws {
    for status in [ChangeStatus.planned, .refused(Diagnostic("contains other clusters"))] {
      let change = Change(address: .kubeconfig, action: .create, reason: "missing", status: status)
      let drift = DriftText(plan: try plan([change]))
      #expect(drift.lines.isEmpty && drift.diagnostics.isEmpty)
    }
  }

  @Test(
    "warns if another run holds the cluster lock, and names the holder",
    arguments: ["live", "expired", "free"])
  func lockHolder(state: String) {
    let lock =
      "helix-lock seen \(state)\nuser alice\nhost laptop\npid 7\ncommand apply\nstarted noon\n"
    let observation = Observation(hosts: [
      "master-1": .unreachable(Diagnostic("cannot connect")),
      "master-2": .answered([LockQuery.fact.request.id: FactAnswer(status: 0, output: lock)]),
    ])
    let locked = "the cluster is locked by alice on laptop (apply, process 7, started noon)"
    let expected: String? = state == "live" ? locked : nil
    #expect(CommandContext.otherRunWarning(in: observation)?.summary == expected)
  }

  @Test("lists follow-up changes, such as hooks, only if there are no other changes")
  func consequences() throws {
    var config = change("worker-1", "k3s-config")
    config.origin = .files
    let hook = change("worker-1", "before")
    var plan = try plan([hook, config])
    plan.notes.triggeredChanges = [hook.address]
    #expect(DriftText(plan: plan).lines == ["worker-1/k3s-config  differs  (changed in the files)"])
    plan.changes = [hook]
    #expect(DriftText(plan: plan).lines == ["worker-1/before  differs"])
  }
}
