import Foundation
import TestSupport
import Testing

/// Upgrades of a running cluster while a client continuously writes through its API.
extension EndToEndTests {
  @Suite("upgrades")
  struct UpgradeTests {
    private static let plans = """
        plans:
          servers: { concurrency: 1, drain: { timeout: 60s } }
          agents: { concurrency: 2, drain: { timeout: 60s } }
      """
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    /// Creates a cluster with the lab's default k3s version and the SSH upgrade strategy.
    private func freshCluster(agents: Int) throws {
      try workingCopy.writeInventory(servers: 3, agents: agents)
      try workingCopy.newCluster()
      try workingCopy.setUpgradeSection("  strategy: ssh\n\(Self.plans)")
    }

    private func enableAirgapImages() throws {
      guard !Lab.isOfficialK3s else { return }
      try workingCopy.editClusterFile {
        $0 = $0.replacingOccurrences(of: "  artifacts:\n", with: "  artifacts:\n    images: true\n")
      }
    }

    @Test("an SSH upgrade drains each node, loses no write, and keeps the applications working")
    func upgradesOverSSH() throws {
      try workingCopy.writeInventory(servers: 3, agents: 2)
      let plans = Self.plans.replacing("{ timeout: 60s }", with: Applications.drainSettings)
      try workingCopy.setUpgradeSection("  strategy: ssh\n\(plans)")
      let applications = try Applications(formingClusterOf: workingCopy)
      let app = try WebApp(workingCopy)
      try applications.expectWorkloadsSurvive {
        try upgrade {
          try workingCopy.apply()
        }
      }
      #expect(try app.expectNoDowntime().count > 3, "no pod was evicted")
      try expectSecondCopyOfSnapshot()
    }

    /// Expects identical, private snapshots from before the upgrade on two servers, and both in `etcd list`.
    private func expectSecondCopyOfSnapshot() throws {
      let describe =
        "cd /var/lib/rancher/k3s/server/db/snapshots && stat -c '%a %U %Y' before-v* && sha256sum before-v*"
      let files = try ["master-1", "master-3"].map { try lab.shell($0, describe).output }
      #expect(files[0] == files[1] && files[1].hasPrefix("600 root "), "\(files)")
      let list = try workingCopy.helix("etcd", "list")
      let rows = list.output.split(separator: "\n").filter { $0.contains("before-v") }
      #expect(rows.count == 2 && rows.allSatisfy { $0.contains("matches") }, "\(list.all)")
    }

    @Test(
      "resumes an SSH upgrade after a dropped connection at every step",
      .long)
    func resumesAfterDroppedConnections() throws {
      try freshCluster(agents: 2)
      try upgrade(with: applyWhileConnectionsAreCut)
      try workingCopy.expectEmptyPlan()
      try rollBack()
    }

    @Test(
      "defers a node's upgrade if a PodDisruptionBudget blocks the drain",
      .long)
    func blockedDrain() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.setUpgradeSection(
        "  strategy: ssh\n  plans:\n    agents: { drain: { timeout: 60s } }")
      // The taint keeps the database on the agent.
      try workingCopy.set(
        "node-taint: [\"CriticalAddonsOnly=true:NoSchedule\"]", of: "server",
        in: try workingCopy.clusterText())
      let applications = try Applications(formingClusterOf: workingCopy)
      let query = "-n ledger get pods -o jsonpath='{.items[*].metadata.uid}'"
      let pods = try workingCopy.kubectl(query)
      try workingCopy.setRelease(Lab.patchRelease)
      try applications.expectWorkloadsSurvive {
        let blocked = try workingCopy.helix("apply", "--auto-approve")
        try #require(blocked.status == 3, "\(blocked.all)")
        #expect(blocked.all.contains("cannot drain worker-1"), "\(blocked.all)")
        #expect(try workingCopy.releases()["worker-1"] == Lab.release)
        #expect(try workingCopy.kubectl(query) == pods)
        try workingCopy.setUpgradeSection("  strategy: ssh")
        try workingCopy.apply()
      }
      try workingCopy.expectAllNodesRun(Lab.patchRelease)
    }

    private func upgrade(with apply: () throws -> Void) throws {
      try enableAirgapImages()
      let writer = try APIWriter(workingCopy)
      try workingCopy.setRelease(Lab.nextMinorRelease)
      try apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
      try expectImages(of: Lab.nextMinorRelease)
      try writer.expectNoLostWrites()
    }

    private func applyWhileConnectionsAreCut() throws {
      var runs = 0
      var severed = 0
      var status: Int32 = -1
      // Interrupt each step only once; otherwise it could never complete.
      var cut: Set<String> = []
      while status != 0, runs < 40 {
        runs += 1
        let result = try workingCopy.apply { step, host in
          guard host.hasPrefix("master") || host.hasPrefix("worker"), cut.insert(step).inserted
          else { return }
          let killed = try lab.shell(host, "pkill -KILL -c -f '^sshd(-session)?: ops' || true")
          severed += Int(killed.output.trimmingCharacters(in: .newlines)) ?? 0
        }
        status = result.status
        #expect([0, 1, 3].contains(status), "\(result.all)")
      }
      #expect(status == 0, "\(runs) runs")
      #expect(severed >= 20, "\(severed) connections were cut at \(cut.count) steps")
    }

    /// Rolls back an upgrade that has saved several snapshots, because it was resumed.
    private func rollBack() throws {
      try workingCopy.kubectl("create configmap late")
      try workingCopy.setRelease(Lab.release)
      try workingCopy.helix.require("upgrade", "rollback", "--auto-approve")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectAllNodesRun(Lab.release)
      try expectImages(of: Lab.release)
      let kept = try lab.shell("master-2", "k3s kubectl get configmaps -o name")
      #expect(kept.status == 0 && !kept.output.contains("late"), "\(kept.all)")
    }

    /// Expects the version's image archive in the k3s images directory of every node.
    private func expectImages(of release: String) throws {
      let list = try run(
        "/bin/sh", ["-c", "cat mirror/\(release)/sha256sum-*.txt"], in: lab.folder
      ).output
      for node in workingCopy.hosts {
        let sum = try lab.shell(
          node, "cd /var/lib/rancher/k3s/agent/images && sha256sum k3s-airgap-images-*.tar.zst")
        #expect(!sum.output.isEmpty && list.contains(sum.output), "\(sum.all)")
      }
    }

    @Test(
      "rolls back a node that fails after its upgrade, and stops the rollout",
      .long, .injectsFault)
    func rollsBackFailedNode() throws {
      try freshCluster(agents: 1)
      try workingCopy.setRelease(Lab.patchRelease)
      let fault = "/run/k3s-stand-in/faults/broken-\(Lab.patchRelease)"
      _ = try lab.shell("master-2", "mkdir -p /run/k3s-stand-in/faults && touch \(fault)")
      let writer = try APIWriter(workingCopy)
      let applied = try workingCopy.helix("apply", "--auto-approve")
      #expect(applied.status == 3, "\(applied.all)")
      let releases = try workingCopy.releases(from: "master-3")
      #expect(releases["master-1"] == Lab.patchRelease, "\(releases)")
      #expect(releases.filter { $0.key != "master-1" }.allSatisfy { $0.value == Lab.release })
      try workingCopy.expectAllNodesReady()
      _ = try lab.shell("master-2", "rm \(fault)")
      let unattended = try workingCopy.helix("apply", "--auto-approve")
      #expect(unattended.status == 3, "\(unattended.all)")
      #expect(
        unattended.output.contains("was previously rolled back on master-2"), "\(unattended.all)")
      try workingCopy.expectAllNodesReady()
      // A saved plan counts as reviewed, so applying it retries the upgrade.
      _ = try workingCopy.helix("plan", "--out", "again.plan")
      let again = try workingCopy.helix("apply", "again.plan", "--auto-approve")
      #expect(again.status == 0, "\(again.all)")
      try workingCopy.expectAllNodesRun(Lab.patchRelease)
      try writer.expectNoLostWrites()
    }

    @Test(
      "upgrades across two minor versions with one apply per version",
      .long
    )
    func acrossTwoMinorVersions() throws {
      try workingCopy.setUpgradeSection("  strategy: ssh\n\(Self.plans)")
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try enableAirgapImages()
      try workingCopy.formCluster()
      try expectImages(of: Lab.release)
      let releases = [Lab.nextMinorRelease, "v1.31.4+k3s1"]
      for release in releases { try workingCopy.setRelease(release) }
      let writer = try APIWriter(workingCopy)
      let refused = try workingCopy.helix("apply", "--auto-approve")
      #expect(refused.status == 4, "\(refused.all)")
      try workingCopy.expectAllNodesRun(Lab.release)
      try workingCopy.setUpgradeSection(
        "  strategy: ssh\n  through: [\(Lab.nextMinorRelease)]\n\(Self.plans)")
      for step in [
        "cluster/snapshot#save", "master-1/k3s-drain#drain", "master-2/k3s-service#restart",
        "worker-1/k3s-drain#drain",
      ] {
        try workingCopy.apply(killedAt: step)
      }
      for release in releases {
        let hop = try workingCopy.helix("apply", "--auto-approve")
        #expect(hop.status == (release == releases.last ? 0 : 3), "\(hop.all)")
        #expect(hop.errors.contains("\nUpgraded to \(release)"), "\(hop.all)")
        try workingCopy.expectAllNodesReady()
        try workingCopy.expectAllNodesRun(release)
      }
      try workingCopy.expectEmptyPlan()
      try writer.expectNoLostWrites()
      try workingCopy.setUpgradeSection("  strategy: ssh\n\(Self.plans)")
      try workingCopy.setRelease(Lab.nextMinorRelease)
      let down = try workingCopy.helix("apply", "--auto-approve")
      #expect(down.status == 4, "\(down.all)")
    }
  }
}
