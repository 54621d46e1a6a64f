import Foundation
import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
@testable import HelixRollout
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the scripts that manage an UpgradePlan and its nodes in a real shell, with a k3s stub.
@Suite("UpgradePlan scripts")
struct UpgradeScriptTests {
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  private func scripts(
    _ role: K3sNodeRole, blocked: [String] = []
  ) throws -> UpgradeScripts {
    let location = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)
    let release = try #require(K3sVersion("v1.29.15+k3s1"))
    return UpgradeScripts(
      plan: UpgradePlanObject(
        role: role, target: .release(release), spec: UpgradeSpec.PlanSpec(location: location),
        registry: nil, release: nil, taints: []),
      blockedNodeNames: blocked)
  }

  /// Stubs the kubectl output for UpgradePlans, Jobs and nodes; all other commands succeed.
  private func stubKubectl(
    plan: String = "", jobs: String = "", nodes: String = "", node: String = "",
    obsoleteJobs: String = "", names: String = ""
  ) throws {
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get plans.'*) printf '%s' '\(plan)' ;;
      *' get jobs '*version!=*metadata.name*) printf '%s\\n' '\(names)' ;;
      *' get jobs '*version!=*) printf '%s\\n' '\(obsoleteJobs)' ;;
      *' get jobs '*) printf '%s\\n' '\(jobs)' ;;
      *' get nodes '*) printf '%s\\n' '\(nodes)' ;;
      *' get node '*) printf '%s' '\(node)' ;;
      esac
      """)
  }

  /// Runs a script, and returns its kubectl calls other than `get`.
  private func mutatingCalls(_ script: Instruction) throws -> [String] {
    let result = try host.run(script)
    #expect(result.status == 0, "\(result.errors)")
    return try host.calls.filter { !$0.contains(" get ") }.map {
      $0.replacingOccurrences(of: "kubectl --request-timeout=20s ", with: "")
    }
  }

  @Test("k3s-upgrade does not mistake polling commands for a second k3s process")
  func pollingIsNotMistakenForK3s() throws {
    try host.program("k3s", "true")
    try host.program("timeout", "true")
    _ = try host.run(.run(script: "ln -s k3s /usr/local/bin/kubectl"))
    let cluster = try K3sCaseCluster("server server-1 server")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let gate = HealthGate(
      node: k3s.node(k3s.servers[0], .server, at: cluster.placeholderLocation, for: .apply))
    let plan = try scripts(.server)
    for wait in [
      plan.untilUpgraded("server-1", within: 1), plan.untilDone("server-1"), gate.serverReady,
    ] {
      _ = try host.run(.wait(wait))
    }
    let commandLines = try host.calls
    #expect(commandLines.count == 3)
    // k3s-upgrade finds k3s with this pattern (k3s-io/k3s-upgrade scripts/upgrade.sh, `get_k3s_process_info`).
    #expect(commandLines.filter { $0.firstMatch(of: /k3s .*(server|agent)/) != nil } == [])
  }

  @Test(
    "detects with one kubectl call whether a node's upgrade has finished",
    arguments: [
      ("abc|abc||", true), ("abc|old||", false), ("|||", false), ("abc|abc|true|open", false),
      ("abc|abc|true|", true), ("abc|abc||open", true), ("", false),
    ])
  func detectsFinishedNode(answer: String, isDone: Bool) throws {
    try stubKubectl(plan: answer)
    let wait = try scripts(.server).untilDone("server-1")
    #expect((try host.run(.wait(wait)).status == 0) == isDone)
    #expect(try host.calls.count == 1)
  }

  @Test(
    "waits until an agent is upgraded, ready and schedulable",
    arguments: [
      ("v1.29.15+k3s1|True||", true), ("v1.29.1+k3s2|True||", false),
      ("v1.29.15+k3s1|False||", false), ("v1.29.15+k3s1|True|true|due", false),
      ("v1.29.15+k3s1|True|true|" + Self.hash, true), ("", true),
    ])
  func waitsForUpgradedAgent(row: String, isDone: Bool) throws {
    try stubKubectl(node: row)
    let result = try host.run(.wait(scripts(.agent).untilAgentIsDone("worker-1", within: 1)))
    #expect((result.status == 0) == isDone)
    #expect(result.output.contains("worker-1 runs") != isDone)
  }

  private func heldNodes(_ calls: [String]) -> [String] {
    calls.filter { $0.hasSuffix("=disabled") }.compactMap { call in
      call.split(separator: " ").dropFirst(2).first.map(String.init)
    }
  }

  @Test("pauses the upgrade of each outdated server that has no running Job")
  func marksServers() throws {
    let old = "v1.29.1+k3s2"
    try stubKubectl(
      plan: #"["master-1","master-2","master-3","master-5"]|"#,
      jobs: "master-1|True|\nmaster-2||\nmaster-4||\nmaster-5||True",
      nodes: (1...5).map { "master-\($0)|\(old)|||True|master-\($0)||" }
        .joined(separator: "\n"))
    // Only master-2 is being upgraded. master-1 has a failed Job, master-3 has no Job yet, master-4 is not in the
    // UpgradePlan's `status.applying`, and master-5 has a completed Job.
    #expect(
      try heldNodes(mutatingCalls(scripts(.server).labelNodes)) == [
        "master-1", "master-3", "master-4", "master-5",
      ])
  }

  @Test("keeps an upgraded node held while the UpgradePlan has another target")
  func holdsUntilPlanChanges() throws {
    try stubKubectl(
      plan: "||v1.30.14+k3s2",
      nodes: "master-1|v1.29.15+k3s1|disabled|server-plan|True|master-1||")
    let calls = try mutatingCalls(scripts(.server).labelNodes)
    #expect(heldNodes(calls) == ["master-1"] && calls.count == 2, "\(calls)")
  }

  @Test(
    "holds a node before it deletes the Job, and removes only the Job's cordon",
    arguments: [("open", true), ("", true), ("cordoned", false)])
  func stopsJob(before: String, uncordons: Bool) throws {
    try stubKubectl(jobs: "complete=", node: before)
    let calls = try mutatingCalls(.run(script: scripts(.agent).stopJobScript(on: "worker-1")))
    let deletion = try #require(calls.firstIndex { $0.contains("delete jobs,pods") })
    #expect(heldNodes(Array(calls[..<deletion])) == ["worker-1"])
    #expect(calls.contains("uncordon worker-1") == uncordons, "\(calls)")
  }

  @Test(
    "stops waiting for the version of an agent that is unreachable, or whose host reports the restart",
    arguments: [("Unknown", true), ("True", false), ("v1.29.15+k3s1", true)])
  func detectsCrashedAgent(answer: String, isOver: Bool) throws {
    try stubKubectl(node: answer)
    let wait = try scripts(.agent).untilRestarted("worker-1", on: "agent-host", within: 1)
    #expect((try host.run(.wait(wait)).status == 0) == isOver)
    #expect(wait.alternative == .init(host: "agent-host", script: JobUpgrade.restartCheck))
  }

  @Test("deletes a server's failed Job before retrying the server's upgrade")
  func releasesAfterFailure() throws {
    try stubKubectl(jobs: "apply-m1|True\napply-m1-old|", node: "server-plan||")
    let calls = try mutatingCalls(scripts(.server).allowUpgrade("master-1"))
    let words = ["delete job", "server-plan=due", "holds-plan-", "helix.infra/retried="]
    let indices = words.map { word in calls.firstIndex { $0.contains(word) } }
    #expect(!indices.contains(nil), "\(calls)")
    #expect(indices.compactMap(\.self) == indices.compactMap(\.self).sorted(), "\(calls)")
    #expect(calls[0].hasSuffix("--ignore-not-found apply-m1"))
  }

  @Test("deletes a held node's completed Job, which would prevent a new one")
  func releasesAfterCompletion() throws {
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get jobs '*Complete*) echo 'apply-m1|True' ;;
      *' get node '*) printf 'server-plan|open|' ;;
      esac
      """)
    let calls = try mutatingCalls(scripts(.server).allowUpgrade("master-1"))
    #expect(calls.first == "-n system-upgrade delete job --ignore-not-found apply-m1", "\(calls)")
  }

  @Test(
    "records a server's cordon state before the first upgrade attempt, and keeps it on retries",
    arguments: [
      ("server-plan||", "open"), ("server-plan||true", "cordoned"), ("server-plan|open|true", nil),
      ("server-plan|cordoned|", nil), ("||true", nil), ("server-plan||trueupgrade", "open"),
    ])
  func recordsServerCordon(_ node: String, _ note: String?) throws {
    try stubKubectl(node: node)
    let notes = try mutatingCalls(scripts(.server).allowUpgrade("master-1")).filter {
      $0.contains("before-upgrade")
    }
    #expect(
      notes
        == (note.map { ["annotate node master-1 --overwrite helix.infra/before-upgrade=\($0)"] }
          ?? []))
  }

  @Test(
    "treats an agent as cordoned by a user when no upgrade Job could have cordoned it",
    arguments: [
      // While the UpgradePlan has the old version, a user set the cordon unless the controller selected the node.
      ("[]|v1.29.1+k3s2", "", "", true), ("", "", "", true),
      ("[]|v1.29.1+k3s2", "worker-1|True|", "", false),
      ("[]|v1.29.1+k3s2", "worker-1||", "", false),
      (#"["worker-1"]|"#, "", "", false),
      // Once the UpgradePlan has the new version, a Job that was since deleted may have cordoned the node. Assume that
      // a user cordoned it only if its upgrades were disabled throughout.
      ("[]|v1.29.15+k3s1", "", "", false), ("[]|v1.29.15+k3s1", "", "disabled|agent-plan", true),
    ])
  func recordsAgentCordon(_ plan: String, _ jobs: String, _ hold: String, _ isRecorded: Bool) throws
  {
    let marks = hold.isEmpty ? "|" : hold
    try stubKubectl(
      plan: plan, jobs: jobs, nodes: "worker-1|v1.29.1+k3s2|\(marks)|True|worker-1|true|")
    let calls = try mutatingCalls(scripts(.agent).labelNodes)
    #expect(
      calls.contains("annotate node worker-1 --overwrite helix.infra/before-upgrade=cordoned")
        == isRecorded, "\(calls)")
  }

  @Test(
    "restores the recorded cordon state after the upgrade, even after an interrupted run",
    arguments: [true, false])
  func restoresCordons(_ wasInterrupted: Bool) throws {
    let release = "v1.29.15+k3s1"
    let notes = [("worker-1", "cordoned"), ("worker-2", "open"), ("worker-3", "")]
    let rows = notes.map { node, note in
      wasInterrupted ? "\(node)|\(release)|hash||True|\(node)||\(note)" : "\(node)|\(note)"
    }
    try stubKubectl(nodes: rows.joined(separator: "\n"))
    let names = ["worker-1", "worker-2", "worker-3"]
    let script =
      try wasInterrupted ? scripts(.agent).labelNodes : scripts(.agent).restoreCordons(of: names)
    let calls = try mutatingCalls(script).filter { !$0.hasPrefix("label") }
    #expect(
      calls == [
        "cordon worker-1", "annotate node worker-1 helix.infra/before-upgrade-",
        "annotate node worker-2 helix.infra/before-upgrade-",
      ])
  }

  @Test(
    "deletes a node's completed upgrade Job before cordoning the node again",
    arguments: [true, false])
  func deletesCompletedJobs(_ wasInterrupted: Bool) throws {
    let row =
      wasInterrupted ? "worker-1|v1.29.15+k3s1|hash||True|worker-1||cordoned" : "worker-1|cordoned"
    try stubKubectl(jobs: "apply-w1|True\napply-w1-new|", nodes: row)
    let script =
      try wasInterrupted
      ? scripts(.agent).labelNodes : scripts(.agent).restoreCordons(of: ["worker-1"])
    let calls = try mutatingCalls(script).filter { !$0.hasPrefix("label") }
    try #require(calls.count == 3, "\(calls)")
    #expect(calls[0].hasSuffix("delete job --ignore-not-found apply-w1"), "\(calls)")
    #expect(calls[1] == "cordon worker-1", "\(calls)")
  }

  @Test("keeps a node's upgrade paused until its obsolete Job is deleted")
  func cancelsJobs() throws {
    let row = "master-1|v1.29.15+k3s1|||True|master-1|true|"
    try stubKubectl(
      jobs: "master-1||", nodes: row, obsoleteJobs: "master-1||",
      names: "apply-m1|master-1\napply-m2|master-2")
    let calls = try mutatingCalls(scripts(.server).cancelJobs(on: ["master-1"]))
    #expect(
      calls == [
        "-n system-upgrade delete job --ignore-not-found apply-m1",
        "annotate node master-1 --overwrite helix.infra/before-upgrade=open",
        "annotate node master-1 --overwrite helix.infra/holds-plan=server-plan",
        "label node master-1 --overwrite plan.upgrade.cattle.io/server-plan=disabled",
      ])
  }

  @Test(
    "uncordons a node left cordoned by an unfinished Job",
    arguments: [
      ("disabled|server-plan", "open", "", true), ("|", "open", "", true),
      // A cordon is attributed to a user if the node is already upgraded, or was not recorded as schedulable.
      (Self.hash + "|", "open", "", false), ("|", "", "", false), ("|", "cordoned", "", false),
      // The controller uncordons the node itself when the running Job completes.
      ("|", "open", "master-1||", false),
    ])
  func uncordonsAfterUnfinishedJob(
    _ marks: String, _ before: String, _ jobs: String, _ isUncordoned: Bool
  ) throws {
    try stubKubectl(
      jobs: jobs, nodes: "master-1|v1.29.15+k3s1|\(marks)|True|master-1|true|\(before)")
    let calls = try mutatingCalls(scripts(.server).labelNodes)
    #expect(calls.contains("uncordon master-1") == isUncordoned, "\(calls)")
    #expect(!isUncordoned || calls.contains("annotate node master-1 helix.infra/before-upgrade-"))
  }

  /// The label value of a node that has been upgraded to v1.29.15-k3s1.
  private static let hash = "59d1797a56ad1e8f6fdd848c413812b6040ff19b489588930a0e545a"

  @Test("pauses the upgrade of an agent whose drain is blocked by a disruption budget")
  func marksAgents() throws {
    let nodes = ["worker-1", "worker-2"].map { "\($0)|v1.29.1+k3s2|old||True|\($0)||" }
    try stubKubectl(
      plan: #"["worker-1","worker-2"]|"#, jobs: "worker-1||\nworker-2||",
      nodes: nodes.joined(separator: "\n"))
    #expect(
      try heldNodes(mutatingCalls(scripts(.agent, blocked: ["worker-2"]).labelNodes)) == [
        "worker-2"
      ])
    try stubKubectl(
      nodes: "worker-2|v1.29.1+k3s2|disabled|agent-plan|True|worker-2||", node: "agent-plan||")
    #expect(try !mutatingCalls(scripts(.agent).labelNodes).contains { $0.contains("=due") })
    #expect(
      try mutatingCalls(scripts(.agent).allowUpgrade("worker-2")).suffix(2) == [
        "label node worker-2 --overwrite plan.upgrade.cattle.io/agent-plan=due",
        "annotate node worker-2 helix.infra/holds-plan-",
      ])
  }
}
