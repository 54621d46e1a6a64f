import Foundation
import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the health checks of a node that has just started")
struct NodeStartTests {
  private static let noNetwork = "server-config flannel-backend none"
  private static let noCloud = "server-config disable-cloud-controller true"
  private static let noPolicy = "server-config disable-network-policy true"
  private static let notReady = "node.kubernetes.io/not-ready"
  private static let uninitialized = "node.cloudprovider.kubernetes.io/uninitialized"

  /// Returns a host whose Node is Ready.
  ///
  /// Times are in seconds from now. If `renewed` is nil, there is no Lease.
  private func host(
    state: String = "running", started: Int = -100, renewed: Int? = -5, taints: String = ""
  ) throws -> ShellHost {
    let host = try ShellHost()
    let now = Int(Date().timeIntervalSince1970)
    try host.program(
      "systemctl",
      """
      case "$*" in
      *SubState*) echo SubState=\(state) ;;
      *ExecMainStartTimestamp*) date -u -d @\(now + started) '+ExecMainStartTimestamp=%a %F %T UTC' ;;
      is-active*) [ \(state) = running ] ;;
      esac
      """)
    let lease = renewed.map { "date -u -d @\(now + $0) +%FT%T.000000Z" } ?? "exit 1"
    try host.program(
      "k3s",
      """
      case "$*" in
      *'get lease '*) \(lease) ;;
      *taints*) echo \(taints) ;;
      *) echo ready=True voter=True ;;
      esac
      """)
    return host
  }

  private func passes(_ host: ShellHost, _ role: K3sNodeRole, _ settings: String = "") throws
    -> Bool
  {
    let scenario = try K3sCaseCluster("server master-1 server\nagent worker-1 agent\n\(settings)")
    let cluster = try K3sCluster(
      try #require(scenario.inventory.cluster), inventory: scenario.inventory, managed: [])
    let node = cluster.node(
      cluster.members(role)[0], role, at: scenario.placeholderLocation, for: .apply)
    return try HealthGate(node: node).localChecks.allSatisfy { try host.run(.wait($0)).status == 0 }
  }

  @Test(
    "a Ready condition counts only with a Lease that was renewed after the start",
    arguments: K3sNodeRole.allCases,
    [(-5, true), (-100, false), (-31_536_000, false), (nil, false)] as [(Int?, Bool)])
  func lease(role: K3sNodeRole, lease: (renewed: Int?, passes: Bool)) throws {
    #expect(try passes(host(renewed: lease.renewed), role) == lease.passes)
  }

  @Test(
    "restarts an agent that fails after an interrupted change, although its Node is still Ready",
    arguments: [
      ("activating", "", true), ("active", "crash-loop-of-k3s-agent oops\n", true),
      ("active", "", false),
    ])
  func staleReadiness(activity: String, crashLoop: String, restarts: Bool) throws {
    var scenario = try K3sScenario("server master-1 server\nagent worker-1 agent")
    try scenario.setConfig(of: "master-1")
    try scenario.setConfig(of: "worker-1")
    scenario.answers["worker-1/k3s-state"] =
      try K3sScenario.profile("agent", "k3s-state")
      .replacing("k3s-agent active", with: "k3s-agent \(activity)") + "\non-trial\n" + crashLoop
    #expect(try scenario.plan().restartedHosts == (restarts ? ["worker-1"] : []))
  }

  @Test(
    "only a start that creates the Node does not wait for the Lease",
    arguments: [
      ("server master-1 fresh", "master-1", false),
      ("server master-1 stopped-server", "master-1", true),
      ("server master-1 server\nagent worker-1 fresh", "worker-1", false),
      ("server master-1 stopped-server\nagent worker-1 fresh", "worker-1", true),
    ])
  func newNode(hosts: String, host: String, waits: Bool) throws {
    var scenario = try K3sScenario(hosts)
    if !hosts.hasPrefix("server master-1 fresh") { try scenario.setConfig(of: "master-1") }
    let start = try scenario.plan().requireStep("\(host)/k3s-service#start")
    #expect(
      start.instructions.contains { $0.script?.contains("\nhelix_kubelet_is_running ") == true }
        == waits)
  }

  @Test("the Lease is read with BusyBox's date")
  func busyBox() throws {
    let host = try host()
    try host.stub("date", #"exec busybox date "$@""#)
    #expect(try passes(host, .agent))
  }

  @Test("a recent renewal counts if the clock was set back", arguments: [(0, true), (-900, false)])
  func clockSetBack(renewed: Int, isAccepted: Bool) throws {
    #expect(try passes(host(started: 7200, renewed: renewed), .agent) == isAccepted)
  }

  @Test(
    "an agent may still be starting only while its Node waits for an add-on of the manifests",
    arguments: [
      (noNetwork, "start", notReady, true), (noCloud, "start", "gpu \(uninitialized)", true),
      (noNetwork, "start", "", false), (noNetwork, "start", uninitialized, false),
      (noCloud, "start", notReady, false), ("", "start", "\(notReady) \(uninitialized)", false),
      ("\(noNetwork)\n\(noPolicy)", "start", notReady, false),
      (noNetwork, "auto-restart", notReady, false),
    ])
  func startingAgent(settings: String, state: String, taints: String, isAccepted: Bool) throws {
    #expect(try passes(host(state: state, taints: taints), .agent, settings) == isAccepted)
  }

  @Test(
    "the plan does not wait for an agent that lacks only its network plugin",
    arguments: [(noNetwork, "waiting", false), (noNetwork, "ready", true), ("", "waiting", true)])
  func planOfStartingAgent(settings: String, status: String, waits: Bool) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent", "node worker-1 \(status)", settings)
    scenario.answers["worker-1/k3s-state"] = try K3sScenario.profile("agent", "k3s-state")
      .replacing("k3s-agent active", with: "k3s-agent activating")
    try scenario.setConfig(of: "worker-1")
    try scenario.setConfig(of: "master-1", adding: settings.isEmpty ? "" : "flannel-backend: none")
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty)
    #expect(plan.changedAddresses.contains("worker-1/k3s-service") == waits)
  }
}
