import HelixModel
import HelixPlan
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("an upgrade Job that completes without restarting k3s")
struct UnrestartedNodeTests {
  private static let cluster = """
    node master-1 v1.29.15+k3s1 server done
    node worker-1 v1.29.1+k3s2 done
    plan server-plan v1.29.15+k3s1
    plan agent-plan v1.29.15+k3s1
    job apply-w1 agent-plan worker-1 complete

    """

  /// Returns a host on which worker-1 is labeled as done; the times are arguments of `date -d`.
  ///
  /// `completed` is `running` for an unfinished Job, and `expired` for none.
  private func host(version: String, completed: String, renewed: String) throws -> ShellHost {
    let host = try ShellHost()
    try host.program("systemctl", "exit 0")
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get plans.'*latestHash*) printf '%s\\n' 'os other 12.5' 'agent-plan hash v1.29.15-k3s1' ;;
      *' get nodes -l plan.upgrade.cattle.io/agent-plan=hash '*) echo 'worker-1 \(version)' ;;
      *' get jobs '*version=v1.29.15-k3s1,upgrade.cattle.io/node=worker-1*completionTime*)
        case '\(completed)' in
        running) echo 'at ' ;;
        expired) ;;
        *) date -u -d '\(completed)' '+at %FT%TZ' ;;
        esac ;;
      *' get lease worker-1 '*) date -u -d '\(renewed)' +%FT%T.000000Z ;;
      esac
      """)
    return host
  }

  @Test(
    "is detected only while the old kubelet keeps renewing its lease",
    arguments: [
      ("v1.29.1+k3s2", "40 seconds ago", "now", true), ("v1.29.1+k3s2", "expired", "now", true),
      // k3s is restarting.
      ("v1.29.1+k3s2", "5 minutes ago", "290 seconds ago", false),
      ("v1.29.1+k3s2", "expired", "1 minute ago", false),
      ("v1.29.1+k3s2", "running", "now", false), ("v1.29.15+k3s1", "5 minutes ago", "now", false),
    ])
  func detection(version: String, completed: String, renewed: String, isStuck: Bool) throws {
    let host = try host(version: version, completed: completed, renewed: renewed)
    let nodes = try host.ask(UpgradeBlockers.fact).unrestartedNodes
    #expect(nodes == (isStuck ? ["agent-plan": ["worker-1"]] : [:]))
    for node in ["worker-1", "worker-2"] {
      let script = UpgradeDiagnosis.diagnosis.script(of: ["agent-plan", node])
      let error = UpgradeDiagnosis.knownError(in: try host.run(.run(script: script)).output)
      #expect((error?.isFatal == true) == (isStuck && node == "worker-1"))
    }
  }

  @Test("upgrade status reports the node as stuck")
  func status() throws {
    for isStuck in [true, false] {
      let text = Self.cluster + (isStuck ? "unrestarted agent-plan worker-1" : "")
      guard case .answered(let status) = try UpgradeCase(name: "stuck", text: text).status() else {
        throw Diagnostic("the status is unavailable")
      }
      #expect(status.state == (isStuck ? .stuck : .underWay))
      #expect(status.nodes.map(\.mark) == ["done", "waiting"])
      let command =
        "helix-infra exec --become worker-1 --"
        + #" 'systemctl restart k3s-agent || systemctl try-restart "k3s*.service"'"#
      #expect(status.problems.contains { $0.remedy?.text.hasSuffix(command) == true } == isStuck)
    }
  }

  @Test("the fix of an apply names the node and its unit, not the server that waits")
  func remedy() throws {
    let fixture = UpgradeCase(
      name: "stuck",
      text: Self.cluster + "process worker-1 812 host there /usr/local/bin/k3s k3s-node.service")
    let plan = try Planner.plan(
      fixture.desired(), observation: fixture.observation(), fingerprints: PlainFingerprints())
    var remedies: [String] = []
    for case .wait(let wait) in plan.graph.steps.flatMap(\.instructions) {
      remedies += (wait.knownRemedies ?? [:]).values.map(\.text)
    }
    #expect(
      remedies == [
        "restart k3s on worker-1, then retry:"
          + " helix-infra exec --become worker-1 -- systemctl restart k3s-node.service"
      ])
  }
}
