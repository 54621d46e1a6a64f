import Foundation
import TestSupport
import Testing

/// Settings that k3s cannot live with, on a cluster that is in use.
extension OnRealMachines {
  @Suite("changes that are taken back")
  struct BadChangeTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 2)
      try workingCopy.newCluster()
    }

    private static let settings = [
      ("server", "kubelet-arg: [event-qps=high]"),
      ("agent", "kubelet-arg: [max-pods=many]"),
      ("agent", "kubelet-arg: [sync-frequency=often]"),
      ("agent", "kubelet-arg: [fail-swap-on=perhaps]"),
      ("agent", "kube-proxy-arg: [conntrack-tcp-timeout-established=long]"),
      // Nothing ends for it: the node is never ready.
      ("agent", "container-runtime-endpoint: /run/no-such-runtime.sock"),
      ("server", "kube-apiserver-arg: [audit-log-maxage=old]"),
      ("server", "kube-apiserver-arg: [request-timeout=long]"),
      ("server", "kube-controller-manager-arg: [node-monitor-grace-period=soon]"),
      ("server", "kube-scheduler-arg: [profiling=perhaps]"),
    ]

    @Test(
      "wrong settings are rolled back and a valid one is rolled out, while clients are served",
      .long)
    func rollout() throws {
      let app = try WebApp(workingCopy)
      let writer = try APIWriter(workingCopy)
      try rollBackWrongSettings()
      try restartAllNodes()
      try writer.expectNothingLost()
      #expect(try app.expectAlwaysAnswered().count == 3, "a restart of k3s replaced a pod")
    }

    /// Each setting reaches one node, and is not tried again until it is edited.
    private func rollBackWrongSettings() throws {
      let cluster = try workingCopy.clusterText()
      let before = try configs()
      for (role, setting) in Self.settings {
        let starts = try starts()
        try workingCopy.set(setting, of: role, in: cluster)
        let applied = try workingCopy.helix("apply", "--auto-approve")
        let isRolledBack = applied.all.contains(/was rolled back|rolled back on/)
        #expect(applied.status != 0 && isRolledBack, "\(applied.all)")
        let restarted = try self.starts().filter { starts[$0.key] != $0.value }.keys.sorted()
        #expect(restarted == [role == "agent" ? "worker-1" : "master-1"], "\(applied.all)")
        #expect(try configs() == before, "\(setting)")
      }
      try workingCopy.expectAllNodesReady()
      // Nobody has edited it since.
      let starts = try starts()
      let again = try workingCopy.helix("apply", "--auto-approve")
      #expect(
        again.status == 3 && again.all.contains("was previously rolled back on master-1"),
        "\(again.all)"
      )
      #expect(try self.starts() == starts)
      try workingCopy.editClusterFile { $0 = cluster }
      try workingCopy.expectNothingToDo()
    }

    /// The etcd leader transfers its leadership first, so that no other server loses its leases and exits.
    private func restartAllNodes() throws {
      let before = try starts()
      try workingCopy.editClusterFile { $0 = $0.replacing("threshold=55", with: "threshold=56") }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      #expect(try starts().allSatisfy { before[$0.key] != $0.value })
      let transfers = try workingCopy.onEach(
        "journalctl -b -u k3s | grep 'leadership transfer finished'")
      #expect(transfers["master-3"]?.isEmpty == false, "the leader restarted without a transfer")
      let lost = try workingCopy.onEach("journalctl -b -u k3s | grep -ci 'leaderelection lost'")
      #expect(lost.values.allSatisfy { $0 == "0\n" }, "\(lost)")
    }

    @Test(
      "a run that is killed while a bad change is tried leaves the node healthy with its old files",
      .long)
    func killed() throws {
      let cluster = try workingCopy.clusterText()
      let before = try configs()
      try workingCopy.set("kubelet-arg: [max-podz=80]", of: "agent", in: cluster)
      let warned = try workingCopy.helix("plan")
      #expect(warned.status == 0 && warned.all.contains("did you mean max-pods?"), "\(warned.all)")
      try workingCopy.set("kubelet-arg: [max-pods=many]", of: "agent", in: cluster)
      try workingCopy.apply(killedAt: "worker-1/k3s-service#restart") {
        try configs()["worker-1"] != before["worker-1"]
      }
      // An apply that starts before the rollback has finished reports it and fails, by design.
      let steps = "systemctl list-units --no-legend --state=activating,active 'helix-step-*'"
      let isBack = try waited {
        try configs() == before && lab.inside("worker-1", steps).output.isEmpty
          && lab.inside("worker-1", "systemctl is-active k3s-agent").status == 0
      }
      #expect(isBack)
      try workingCopy.editClusterFile { $0 = cluster }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
    }

    private func configs() throws -> [String: String] {
      try workingCopy.onEach("sha256sum </etc/rancher/k3s/config.yaml; ls /etc/rancher/k3s")
    }

    /// When k3s last started on each node.
    private func starts() throws -> [String: String] {
      try workingCopy.onEach("systemctl show -p ActiveEnterTimestampMonotonic k3s k3s-agent")
    }
  }
}
