import Foundation
import TestSupport
import Testing

/// Invalid k3s settings, applied to a cluster that is serving clients.
extension EndToEndTests {
  @Suite("rollback of invalid settings")
  struct ConfigRollbackTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 2)
      try workingCopy.newCluster()
    }

    private static let invalidSettings = [
      ("server", "kubelet-arg: [event-qps=high]"),
      ("agent", "kubelet-arg: [max-pods=many]"),
      ("agent", "kubelet-arg: [sync-frequency=often]"),
      ("agent", "kubelet-arg: [fail-swap-on=perhaps]"),
      ("agent", "kube-proxy-arg: [conntrack-tcp-timeout-established=long]"),
      // k3s does not exit with this setting, but the node never becomes Ready.
      ("agent", "container-runtime-endpoint: /run/no-such-runtime.sock"),
      ("server", "kube-apiserver-arg: [audit-log-maxage=old]"),
      ("server", "kube-apiserver-arg: [request-timeout=long]"),
      ("server", "kube-controller-manager-arg: [node-monitor-grace-period=soon]"),
      ("server", "kube-scheduler-arg: [profiling=perhaps]"),
    ]

    @Test(
      "rolls back invalid settings and applies a valid setting without client downtime",
      .long)
    func rollout() throws {
      let app = try WebApp(workingCopy)
      let writer = try APIWriter(workingCopy)
      try rollBackInvalidSettings()
      try restartAllNodes()
      try writer.expectNoLostWrites()
      #expect(try app.expectNoDowntime().count == 3, "a restart of k3s replaced a pod")
    }

    /// Checks that each invalid setting reaches only one node, and that a rolled-back setting is not retried.
    private func rollBackInvalidSettings() throws {
      let cluster = try workingCopy.clusterText()
      let before = try configChecksums()
      for (role, setting) in Self.invalidSettings {
        let startTimes = try startTimes()
        try workingCopy.set(setting, of: role, in: cluster)
        let applied = try workingCopy.helix("apply", "--auto-approve")
        let isRolledBack = applied.all.contains(/was rolled back|rolled back on/)
        #expect(applied.status != 0 && isRolledBack, "\(applied.all)")
        let restarted = try self.startTimes().filter { startTimes[$0.key] != $0.value }.keys
          .sorted()
        #expect(restarted == [role == "agent" ? "worker-1" : "master-1"], "\(applied.all)")
        #expect(try configChecksums() == before, "\(setting)")
      }
      try workingCopy.expectAllNodesReady()
      // The last invalid setting is still in cluster.yaml, but apply does not retry a setting that was rolled back.
      let startTimes = try startTimes()
      let again = try workingCopy.helix("apply", "--auto-approve")
      #expect(
        again.status == 3 && again.all.contains("was previously rolled back on master-1"),
        "\(again.all)"
      )
      #expect(try self.startTimes() == startTimes)
      try workingCopy.editClusterFile { $0 = cluster }
      try workingCopy.expectEmptyPlan()
    }

    /// Restarts k3s on all nodes with a valid change.
    ///
    /// The etcd leader must transfer leadership before restarting. Otherwise, other servers could lose their leases and
    /// exit.
    private func restartAllNodes() throws {
      let before = try startTimes()
      try workingCopy.editClusterFile { $0 = $0.replacing("threshold=55", with: "threshold=56") }
      var order: [String] = []
      let applied = try workingCopy.apply(onStep: { step, host in
        if step.hasSuffix("/k3s-service#restart") { order.append(host) }
      })
      try #require(applied.status == 0, "\(applied.all)")
      // The agent canary starts together with the second server.
      #expect(order.count == 5 && order.prefix(3).dropFirst().contains("worker-1"), "\(order)")
      try workingCopy.expectAllNodesReady()
      #expect(try startTimes().allSatisfy { before[$0.key] != $0.value })
      let transfers = try workingCopy.runOnAllHosts(
        "journalctl -b -u k3s | grep 'leadership transfer finished'")
      #expect(transfers["master-3"]?.isEmpty == false, "the leader restarted without a transfer")
      let lost = try workingCopy.runOnAllHosts(
        "journalctl -b -u k3s | grep -ci 'leaderelection lost'")
      #expect(lost.values.allSatisfy { $0 == "0\n" }, "\(lost)")
    }

    @Test(
      "a node rolls back an invalid setting even if the run is killed",
      .long)
    func killedRun() throws {
      let cluster = try workingCopy.clusterText()
      let before = try configChecksums()
      try workingCopy.set("kubelet-arg: [max-podz=80]", of: "agent", in: cluster)
      let warned = try workingCopy.helix("plan")
      #expect(warned.status == 0 && warned.all.contains("did you mean max-pods?"), "\(warned.all)")
      try workingCopy.set("kubelet-arg: [max-pods=many]", of: "agent", in: cluster)
      try workingCopy.apply(killedAt: "worker-1/k3s-service#restart") {
        try configChecksums()["worker-1"] != before["worker-1"]
      }
      // Wait for the rollback to finish. By design, an apply started earlier would report the rollback and fail.
      let steps = "systemctl list-units --no-legend --state=activating,active 'helix-step-*'"
      let isRolledBack = try pollBlocking {
        try configChecksums() == before && lab.shell("worker-1", steps).output.isEmpty
          && lab.shell("worker-1", "systemctl is-active k3s-agent").status == 0
      }
      #expect(isRolledBack)
      try workingCopy.editClusterFile { $0 = cluster }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
    }

    private func configChecksums() throws -> [String: String] {
      try workingCopy.runOnAllHosts("sha256sum </etc/rancher/k3s/config.yaml; ls /etc/rancher/k3s")
    }

    /// Returns the time at which k3s last started on each node.
    private func startTimes() throws -> [String: String] {
      try workingCopy.runOnAllHosts("systemctl show -p ActiveEnterTimestampMonotonic k3s k3s-agent")
    }
  }
}
