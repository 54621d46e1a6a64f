import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("upgrade rollback", .long)
  struct UpgradeRollbackTests {
    private static let controllerPlaybook = "playbooks/upgrade.yaml"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    @Test(
      "a patch upgrade over SSH is rolled back without losing a write, also while the API is down",
      .injectsFault)
    func patchOverSSH() throws {
      let applications = try formCluster(strategy: "ssh", servers: 3)
      try rollBackPatchUpgrade(applications, playbooks: []) {
        try workingCopy.kill("upgrade", "rollback", at: "worker-1/k3s-previous-binary#stage")
        try workingCopy.kill("upgrade", "rollback", at: "master-2/k3s-service#restart")
      }

      try upgrade(to: Lab.patchRelease)
      try workingCopy.kubectl("create configmap late")
      _ = try workingCopy.runOnAllHosts(
        """
        mkdir -p /run/k3s-stand-in/faults && touch /run/k3s-stand-in/faults/broken-\(Lab.patchRelease)
        systemctl --no-block try-restart k3s || :
        """)
      try workingCopy.setRelease(Lab.release)
      try workingCopy.kill("upgrade", "rollback", at: "master-1/k3s-artifact#replace")
      try rollBack()
      #expect(try configMaps() == ["late"])
      try applications.expectWorking()
    }

    @Test("a patch upgrade by the controller is rolled back without losing a write")
    func patchByController() throws {
      let applications = try formCluster(strategy: "controller", servers: 3)
      try rollBackPatchUpgrade(applications, playbooks: [Self.controllerPlaybook]) {
        try workingCopy.kill("upgrade", "rollback", at: "cluster/upgrade-plan-removal#delete")
      }
    }

    @Test(
      "a minor upgrade over SSH is rolled back to its snapshot once, although each phase is killed")
    func minorOverSSH() throws {
      let applications = try formCluster(strategy: "ssh", servers: 3)
      try workingCopy.kubectl("create configmap before")
      try upgrade(to: Lab.nextMinorRelease)
      try workingCopy.kubectl("create configmap late")
      try workingCopy.setRelease(Lab.release)
      let unapproved = try workingCopy.helix("upgrade", "rollback")
      #expect(unapproved.output.contains("DATA LOSS: this plan deletes"), "\(unapproved.all)")
      try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)

      try applications.expectWorkloadsSurvive {
        for step in [
          "check", "save", "stop-master-2", "reset", "install-master-1", "start", "forget",
        ] {
          try workingCopy.kill("upgrade", "rollback", at: "cluster/restore#\(step)")
        }
        try workingCopy.kubectl("create configmap resumed")
        for step in ["master-2/k3s-service#start", "master-1/k3s-containers#restart-containers"] {
          try workingCopy.kill("upgrade", "rollback", at: step)
        }
        try rollBack()
      }
      #expect(try configMaps() == ["before", "resumed"])
      #expect(try restoreCount() == 1)
      #expect(try workingCopy.helix.require("etcd", "list").output.contains("before-rollback-"))
    }

    @Test("a minor upgrade by the controller is rolled back to its snapshot")
    func minorByController() throws {
      let applications = try formCluster(strategy: "controller", servers: 3)
      try workingCopy.kubectl("create configmap before")
      try upgrade(to: Lab.nextMinorRelease, playbooks: [Self.controllerPlaybook])
      try workingCopy.kubectl("create configmap late")
      try workingCopy.setRelease(Lab.release)
      try applications.expectWorkloadsSurvive { try rollBack() }
      #expect(try configMaps() == ["before"])
      try workingCopy.helix.require("plan", "--detailed-exitcode", Self.controllerPlaybook)
    }

    @Test(
      "after a rollback, a snapshot, another upgrade and its rollback work, also with a stopped server"
    )
    func twice() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.setUpgradeSection("  strategy: ssh")
      try workingCopy.formCluster()
      for round in ["first", "second"] {
        try workingCopy.kubectl("create configmap \(round)")
        try upgrade(to: Lab.nextMinorRelease)
        try workingCopy.kubectl("create configmap late")
        if round == "second" { _ = try lab.shell("master-1", "systemctl stop k3s") }
        try workingCopy.setRelease(Lab.release)
        try rollBack()
        try workingCopy.helix.require("etcd", "save")
        try workingCopy.helix.require("etcd", "verify")
        try workingCopy.expectEmptyPlan()
      }
      #expect(try configMaps() == ["first", "second"])
      let repeated = try workingCopy.helix.require("upgrade", "rollback", "--auto-approve")
      #expect(repeated.errors.contains("nothing to roll back"), "\(repeated.all)")
      #expect(try restoreCount() == 2)
    }

    @Test("a rollback removes a lost server, and an outdated clone cannot repeat the upgrade")
    func lostServer() throws {
      try workingCopy.writeInventory(servers: 3, agents: 0)
      try workingCopy.setUpgradeSection("  strategy: ssh")
      try workingCopy.formCluster()
      try workingCopy.setRelease(Lab.patchRelease)
      try workingCopy.git("git init -q -b main; git add -A; git commit -qm upgrade")
      try workingCopy.apply()
      let behind = try WorkingCopy(lab, copying: workingCopy.folder)
      try lab.control("kill", "master-3")
      try workingCopy.setRelease(Lab.release)
      try workingCopy.git("git commit -qam rollback")
      let refused = try workingCopy.helix("upgrade", "rollback", "--auto-approve")
      let result = try workingCopy.follow(adviceOf: refused, in: "--lost", adding: "--auto-approve")
      #expect(result.status == 0, "\(result.all)")
      #expect(try workingCopy.releases() == ["master-1": Lab.release, "master-2": Lab.release])

      try lab.control("wipe", "master-3")
      let repeated = try behind.helix("apply", "--auto-approve")
      #expect(repeated.errors.contains("this checkout is outdated"), "\(repeated.all)")
    }

    private func formCluster(strategy: String, servers: Int) throws -> Applications {
      try workingCopy.writeInventory(servers: servers, agents: 1)
      try workingCopy.setUpgradeSection("  strategy: \(strategy)")
      try workingCopy.editClusterFile {
        $0 = $0.replacing(
          "  artifacts:",
          with: """
              registries:
                mirrors: { docker.io: { endpoint: ["http://10.77.0.1:8000"] } }
              artifacts:
            """)
      }
      return try Applications(formingClusterOf: workingCopy)
    }

    private func rollBackPatchUpgrade(
      _ applications: Applications, playbooks: [String], interrupting: () throws -> Void
    ) throws {
      let writer = try APIWriter(workingCopy)
      try upgrade(to: Lab.patchRelease, playbooks: playbooks)
      try workingCopy.setRelease(Lab.release)
      let refused = try workingCopy.helix.start(["apply", "--auto-approve"] + playbooks).finish()
      #expect(
        refused.status == 4 && refused.errors.contains("helix-infra upgrade rollback"),
        "\(refused.all)")
      try applications.expectWorkloadsSurvive(playbooks: playbooks) {
        try interrupting()
        try rollBack()
      }
      try writer.expectNoLostWrites()
      try workingCopy.expectEmptyPlan()
      #expect(try restoreCount() == 0)
    }

    private func upgrade(to release: String, playbooks: [String] = []) throws {
      try workingCopy.setRelease(release)
      try workingCopy.apply(playbooks.first ?? "playbooks/site.yaml")
      try workingCopy.expectAllNodesRun(release)
    }

    private func rollBack() throws {
      let result = try workingCopy.helix.require("upgrade", "rollback", "--auto-approve")
      #expect(
        result.errors.hasSuffix("Rolled back cluster helix to \(Lab.release).\n"), "\(result.all)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectAllNodesRun(Lab.release)
    }

    private func configMaps() throws -> [String] {
      try workingCopy.kubectl("get configmaps -o jsonpath='{.items[*].metadata.name}'")
        .split(separator: " ").map(String.init).filter { !$0.hasPrefix("kube-") }
    }

    /// Returns how often k3s has moved the data aside for a snapshot, on all servers.
    private func restoreCount() throws -> Int {
      try workingCopy.runOnAllHosts("ls /var/lib/rancher/k3s/server/db 2>/dev/null || :").values
        .flatMap { $0.split(separator: "\n") }.count { $0.hasPrefix("etcd-old-") }
    }
  }
}
