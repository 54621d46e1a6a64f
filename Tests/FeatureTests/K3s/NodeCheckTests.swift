import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixK3s

private let healthy = WorkloadHost.healthy
private let notReady = WorkloadHost.healthy.replacing("Ready|True", with: "Ready|False")

@Suite("the health check of k3s and its node, in a shell")
struct NodeCheckTests {
  private func hostWithOwnPlugin() throws -> WorkloadHost {
    var host = try WorkloadHost(before: healthy)
    host.node.cluster.serverSettings["flannel-backend"] = .text("none")
    try host.report(notReady)
    try host.report(healthy, afterRestart: 2)
    return host
  }

  @Test(
    "rolls back a node that is no longer Ready before Kubernetes deletes its pods",
    arguments: [("False", 0), ("False", 600), ("Unknown", 0)])
  func staysNotReady(status: String, watch: Int) throws {
    let host = try hostWithOwnPlugin()
    try host.report(healthy.replacing("Ready|True", with: "Ready|\(status)"), from: 5)
    // A check that is still running by then would pass.
    try host.report(healthy, from: 250)
    let ran = try host.change(watch: watch)
    #expect(ran.status == 81 && ran.output.contains("worker-1 is no longer Ready"), "\(ran.all)")
    #expect(try host.activeConfig == "old\n")
  }

  @Test("waits for a network plugin that restarts")
  func recovers() throws {
    let host = try hostWithOwnPlugin()
    try host.report(healthy, from: 120)
    #expect(try host.change().status == 0)
  }

  @Test("reports a rollback as failed if the node is still not Ready")
  func failedRollback() throws {
    let host = try hostWithOwnPlugin()
    try host.report(notReady, afterRestart: 2)
    #expect(try host.change().status == 82)
  }

  @Test("does not require Ready from a node that leaves flannel")
  func migration() throws {
    let host = try hostWithOwnPlugin()
    let config = "var/lib/rancher/k3s/agent/etc/containerd/config.toml"
    try host.shell.write("  conf_dir = \"/var/lib/rancher/k3s/agent/etc/cni/net.d\"\n", to: config)
    try host.intercept("systemctl", #"[ "$count" = 0 ] || : >"$ROOT/\#(config)""#)
    #expect(try host.change().status == 0)
  }

  @Test(
    "rolls back any node whose k3s crashes: with pods, without pods, and without a baseline",
    arguments: [WorkloadHost.healthy + WorkloadHost.web, WorkloadHost.healthy, ""])
  func crash(before: String) throws {
    let host = try WorkloadHost(before: before)
    for restart in 1...2 { try host.report(healthy + WorkloadHost.web, afterRestart: restart) }
    try host.intercept(
      "systemctl",
      #"case "$count $*" in 1*NRestarts*) echo "NRestarts=$((age > 20))"; exit ;; esac"#)
    let ran = try host.change()
    #expect(ran.status == 81 && ran.output.contains("k3s exited during"), "\(ran.all)")
  }

  @Test(
    "does not restart a server while a peer accepts connections but answers no read",
    arguments: [
      ("printf 0.012; exit 28", true), ("printf 0.000000; exit 28", false), ("exit 2", false),
    ])
  func stalledPeer(answer: String, isStalled: Bool) throws {
    let host = try WorkloadHost(.server, before: healthy)
    try host.report(healthy)
    try host.runEtcd(voters: 3, connected: 2)
    let members = try host.shell.read("members")
    try host.shell.write(
      members.replacing(#""13","#, with: #""13","clientURLs":["https://[fd00::3]:2379"],"#),
      to: "members")
    try host.intercept(
      "curl", "case \"$*\" in *' https://[fd00::3]:2379/etcdserverpb.KV/Range') \(answer) ;; esac")
    let ran = try host.change()
    #expect(ran.status == (isStalled ? 87 : 0), "\(ran.all)")
    #expect(ran.output.contains("hung disk: master-3-") == isStalled, "\(ran.all)")
  }
}
