import HelixCluster
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

private let healthy = RestartScenario.healthyConditions
private let notReady = RestartScenario.healthyConditions.replacing(
  "Ready|True", with: "Ready|False")

@Suite("node health checks after a restart")
struct NodeCheckTests {
  private func scenarioWithCustomCNI() throws -> RestartScenario {
    var scenario = try RestartScenario(before: healthy)
    scenario.cluster.serverSettings["flannel-backend"] = .text("none")
    try scenario.setAPIState(notReady)
    try scenario.setAPIState(healthy, afterRestart: 2)
    return scenario
  }

  @Test(
    "rolls back a NotReady node before Kubernetes evicts its pods",
    arguments: [("False", 0), ("False", 600), ("Unknown", 0)])
  func staysNotReady(status: String, watch: Int) throws {
    let scenario = try scenarioWithCustomCNI()
    try scenario.setAPIState(healthy.replacing("Ready|True", with: "Ready|\(status)"), from: 5)
    // The node recovers at 250 s, so a check that waits too long would pass.
    try scenario.setAPIState(healthy, from: 250)
    let result = try scenario.applyConfigChange(watch: watch)
    #expect(
      result.status == 81 && result.output.contains("worker-1 is no longer Ready"), "\(result.all)")
    #expect(try scenario.activeConfig == "old\n")
  }

  @Test("waits for a network plugin that restarts")
  func waitsForNetworkPlugin() throws {
    let scenario = try scenarioWithCustomCNI()
    try scenario.setAPIState(healthy, from: 120)
    #expect(try scenario.applyConfigChange().status == 0)
  }

  @Test("reports a rollback as failed if the node is still not Ready")
  func failedRollback() throws {
    let scenario = try scenarioWithCustomCNI()
    try scenario.setAPIState(notReady, afterRestart: 2)
    #expect(try scenario.applyConfigChange().status == 82)
  }

  @Test("does not require Ready from a node that migrates away from flannel")
  func migration() throws {
    let scenario = try scenarioWithCustomCNI()
    let config = "var/lib/rancher/k3s/agent/etc/containerd/config.toml"
    try scenario.host.write(
      "  conf_dir = \"/var/lib/rancher/k3s/agent/etc/cni/net.d\"\n", to: config)
    try scenario.intercept("systemctl", #"[ "$count" = 0 ] || : >"$ROOT/\#(config)""#)
    #expect(try scenario.applyConfigChange().status == 0)
  }

  @Test(
    "rolls back after a k3s crash, even if the node has no pods or their earlier health is unknown",
    arguments: [
      RestartScenario.healthyConditions + RestartScenario.readyPod,
      RestartScenario.healthyConditions, "",
    ])
  func crash(before: String) throws {
    let scenario = try RestartScenario(before: before)
    for restart in 1...2 {
      try scenario.setAPIState(healthy + RestartScenario.readyPod, afterRestart: restart)
    }
    try scenario.intercept(
      "systemctl",
      #"case "$count $*" in 1*NRestarts*) echo "NRestarts=$((age > 20))"; exit ;; esac"#)
    let result = try scenario.applyConfigChange()
    #expect(result.status == 81 && result.output.contains("k3s exited during"), "\(result.all)")
  }

  @Test(
    "does not restart a server while reads from an etcd peer hang",
    arguments: [
      ("printf 0.012; exit 28", true), ("printf 0.000000; exit 28", false), ("exit 2", false),
    ])
  func stalledPeer(answer: String, isStalled: Bool) throws {
    let result = try restartWithPeer(
      field: "clientURLs", path: "etcdserverpb.KV/Range", answering: answer)
    #expect(result.status == (isStalled ? 87 : 0), "\(result.all)")
    #expect(result.output.contains("hung disk: master-3-") == isStalled, "\(result.all)")
  }

  @Test(
    "does not restart a server if an etcd peer is down, even if etcd's metrics show it as active",
    arguments: [("exit 7", true), ("printf 0.000000; exit 28", true), ("exit 2", false)])
  func stoppedPeer(answer: String, isDown: Bool) throws {
    let result = try restartWithPeer(field: "peerURLs", path: "version", answering: answer)
    #expect(result.status == (isDown ? 87 : 0), "\(result.all)")
  }

  /// Restarts one of three servers; `answer` is the shell code that replaces a request to master-3.
  private func restartWithPeer(field: String, path: String, answering answer: String) throws
    -> ProcessResult
  {
    let scenario = try RestartScenario(.server, before: healthy)
    try scenario.setAPIState(healthy)
    try scenario.runEtcd(voters: 3, connected: 2)
    let members = try scenario.host.read("members")
    try scenario.host.write(
      members.replacing(#""13","#, with: #""13","\#(field)":["https://[fd00::3]:2379"],"#),
      to: "members")
    try scenario.intercept(
      "curl", "case \"$*\" in *' https://[fd00::3]:2379/\(path)') \(answer) ;; esac")
    return try scenario.applyConfigChange()
  }
}
