import Foundation
import TestSupport
import Testing

/// Tests changes that break pods while the node stays Ready, and pod failures unrelated to any change.
extension EndToEndTests {
  @Suite("workload health checks during rollouts")
  struct WorkloadRollbackTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    /// An eviction threshold that always triggers, because no disk in use has this much free space.
    private static let evictionThreshold = "eviction-hard=nodefs.available<99.9%"

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, .wholeOnlyInLongRun)
    }

    @Test("rolls back a change to an agent when the agent's pods are evicted")
    func rollsBackAgent() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      try deploy("web", on: "worker-1")
      try workingCopy.set(
        "kubelet-arg: [\"\(Self.evictionThreshold)\"]", of: "agent",
        in: try workingCopy.clusterText())
      try expectRollback(of: "worker-1", quoting: /DiskPressure|kubelet evicted/)
    }

    @Test(
      "rolls back a change to a server when its pods are evicted or a health check fails", .long)
    func rollsBackServer() throws {
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      try deploy("web", on: "master-1")
      let cluster = try workingCopy.clusterText()
      let writer = try APIWriter(workingCopy)
      try workingCopy.editClusterFile {
        $0 = cluster.replacing(
          "threshold=50\n", with: "threshold=50\n      - \(Self.evictionThreshold)\n")
      }
      try expectRollback(of: "master-1", quoting: /DiskPressure|kubelet evicted/)
      try workingCopy.editClusterFile {
        $0 = cluster.replacing("threshold=55", with: "threshold=56")
          .replacing(
            "watch: 5s", with: "watch: 5s, checks: [grep -q =55 /etc/rancher/k3s/config.yaml]")
      }
      try expectRollback(of: "master-1", quoting: /failed three times in a row/)
      try writer.expectNoLostWrites()
    }

    @Test(
      "keeps a change when pods or health checks fail for unrelated reasons", .long)
    func ignoresUnrelatedFailures() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      try deploy("rolling", on: "worker-1")
      try deploy(
        "slow", on: "worker-1",
        container:
          "readinessProbe: { exec: { command: [test, '!', -e, /tmp/busy] }, periodSeconds: 2, timeoutSeconds: 10 }"
      )
      try deploy("crashing", on: "worker-1", container: "command: [sh, -c, 'sleep 10; exit 1']")
      let exits = "get pods -l app=crashing -o jsonpath='{..lastState.terminated.exitCode}'"
      try #require(try pollBlocking { try workingCopy.kubectl(exits).contains("1") })
      let cluster = try workingCopy.clusterText()
        .replacing("watch: 5s", with: "watch: 5s, checks: [exit 7]")
      try workingCopy.set("kubelet-arg: [max-pods=80]", of: "agent", in: cluster)
      let running = try workingCopy.helix.start("apply", "--auto-approve")
      let isActivated = try pollBlocking {
        try lab.shell("worker-1", "grep -q max-pods /etc/rancher/k3s/config.yaml").status == 0
      }
      // Keep the slow pod unready for 75 seconds. That outlasts the canary watch and the wait for node pressure
      // conditions.
      _ = try lab.shell(
        "worker-1",
        """
        for pid in $(grep -alz '^HOSTNAME=slow-' /proc/[0-9]*/environ | cut -d / -f 3); do
          touch "/proc/$pid/root/tmp/busy" || continue
          systemd-run --on-active=75 --timer-property=AccuracySec=1s rm -f "/proc/$pid/root/tmp/busy"
        done
        """)
      try workingCopy.kubectl("set image deployment/rolling main=lab/web:2")
      let applied = running.finish()
      #expect(isActivated && applied.status == 0, "\(applied.all)")
      #expect(applied.all.contains("failed before the change and is ignored"), "\(applied.all)")
      let slow = try workingCopy.kubectl("get pods -l app=slow --no-headers")
      #expect(slow.contains("1/1"), "apply did not wait for \(slow)")
    }

    @Test("applies a change without a rollback on a cluster that has no network plugin", .long)
    func withoutNetwork() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.set("flannel-backend: none", of: "server", in: try workingCopy.clusterText())
      try workingCopy.formCluster()
      try deploy("pending", on: "worker-1", waits: false)
      try workingCopy.set(
        "kubelet-arg: [max-pods=80]", of: "agent", in: try workingCopy.clusterText())
      try workingCopy.apply()
      try workingCopy.expectEmptyPlan()
    }

    @Test(
      "rolls back a node that becomes NotReady with a third-party network plugin", .long,
      .injectsFault)
    func notReadyWithOtherNetwork() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.set("flannel-backend: none", of: "server", in: try workingCopy.clusterText())
      try workingCopy.formCluster()
      let plugin = try String(
        contentsOf: repository.appending(path: "Tests/Lab/programs/network-plugin"), encoding: .utf8
      )
      _ = try workingCopy.runOnAllHosts(
        "cat >/run/plugin <<'END'\n\(plugin)END\nsystemd-run sh /run/plugin max-pods=80")
      try workingCopy.kubectl("wait --for=condition=Ready nodes --all --timeout=10m")
      try workingCopy.set(
        "kubelet-arg: [max-pods=80]", of: "agent", in: try workingCopy.clusterText())
      try expectRollback(of: "worker-1", quoting: /worker-1 is no longer Ready/)
    }

    @Test("rolls back a pause image or a mirror with which no new pod could start", .long)
    func imagePulls() throws {
      func mirror(port: Int, in text: String) -> String {
        let mirrors = "{ \"10.77.0.1:8008\": { endpoint: [\"http://10.77.0.1:\(port)\"] } }"
        return text.replacing("\nk3s:\n", with: "\nk3s:\n  registries: { mirrors: \(mirrors) }\n")
      }
      try workingCopy.writeInventory(servers: 1, agents: 1)
      let cluster = try workingCopy.clusterText()
      let working = mirror(port: 8000, in: cluster)
      try workingCopy.editClusterFile { $0 = working }
      try workingCopy.formCluster()
      // containerd falls back from a mirror to the registry itself, so nothing listens on that port.
      try deploy("web", on: "master-1", image: "10.77.0.1:8008/lab/web:1")
      try workingCopy.set("pause-image: lab/missing:1", of: "agent", in: working)
      try expectRollback(of: "worker-1", quoting: /cannot pull the pause image lab.missing:1/)
      try workingCopy.editClusterFile { $0 = mirror(port: 8009, in: cluster) }
      try expectRollback(of: "master-1", quoting: /can no longer pull 10.77.0.1:8008/)
    }

    /// Runs apply, and expects the change to be rolled back on `node`.
    ///
    /// No other node may restart, and no pressure condition may remain.
    private func expectRollback(of node: String, quoting evidence: Regex<Substring>) throws {
      let starts = "systemctl show -p ActiveEnterTimestampMonotonic k3s k3s-agent"
      let config = "cat /etc/rancher/k3s/config.yaml"
      let before = (
        starts: try workingCopy.runOnAllHosts(starts),
        configs: try workingCopy.runOnAllHosts(config)
      )
      let applied = try workingCopy.helix("apply", "--auto-approve")
      let summary = "\(node) failed its health check; the change was rolled back"
      #expect(applied.status != 0 && applied.all.contains(summary), "\(applied.all)")
      #expect(applied.all.contains(evidence), "\(applied.all)")
      #expect(!applied.all.contains("I/O error"), "\(applied.all)")
      let restarted = try workingCopy.runOnAllHosts(starts).filter {
        before.starts[$0.key] != $0.value
      }
      #expect(Array(restarted.keys) == [node], "\(applied.all)")
      #expect(try workingCopy.runOnAllHosts(config) == before.configs, "\(applied.all)")
      let nodes = try workingCopy.nodes()
      #expect(!nodes.contains { $0.contains("Pressure=True") }, "\(nodes)")
      try workingCopy.expectAllNodesReady()
    }

    private func deploy(
      _ name: String, on node: String, image: String = "lab/web:1", container: String = "",
      waits: Bool = true
    ) throws {
      try workingCopy.kubectl(
        """
        apply -f - <<'END'
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: \(name) }
        spec:
          selector: { matchLabels: { app: \(name) } }
          template:
            metadata: { labels: { app: \(name) } }
            spec:
              nodeSelector: { kubernetes.io/hostname: \(node) }
              tolerations: [{ key: node.kubernetes.io/not-ready, operator: Exists }]
              containers:
                - name: main
                  image: \(image)
                  \(container)
        END
        """)
      if waits { try workingCopy.kubectl("rollout status deployment/\(name) --timeout=5m") }
    }
  }
}
