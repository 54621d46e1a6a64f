import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("cluster provisioning")
  struct ProvisioningTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    @Test("provisions seven Ready nodes from bare hosts, and the next plan is empty")
    func fromBareHosts() throws {
      try lab.install(workingCopy.hosts)
      let plan = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(plan.status == 2, "\(plan.all)")
      #expect(
        try lab.shell("master-1", "ls /etc/rancher /usr/local/bin").output.contains("k3s") == false
      )
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      // After an automatic restart, commands also check for a crash loop.
      try workingCopy.waitForActiveServers()
      // A server probes every other server, and the first one also compares the manifests.
      try workingCopy.expectCost(
        of: "plan", "--skip-tags", "apps", processes: (server: 195, agent: 100), kubectl: 1,
        scriptBytes: 93_000)
      try workingCopy.expectCost(
        of: "plan", processes: (server: 330, agent: 100), kubectl: 6, scriptBytes: 120_000)
      try workingCopy.expectCost(
        of: "status", processes: (server: 155, agent: 62), kubectl: 6, scriptBytes: 90_000)
      try workingCopy.expectRequests(of: "plan", server: 2, agent: 1)
      // The first apply after an automatic restart also records the checksums of the new process.
      if try lab.shell("master-1", "journalctl -b -u k3s | grep 'Scheduled restart'").status == 0 {
        try workingCopy.apply()
      }
      try workingCopy.expectRequests(of: "apply", "--auto-approve", server: 6, agent: 2)
    }

    @Test("Debian 12 hosts form a cluster that runs pods", .long)
    func debian12() throws {
      let workingCopy = try WorkingCopy(Lab.acquireDebian12())
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.formCluster()
      #expect(
        try workingCopy.lab.shell("worker-1", "cat /etc/debian_version").output.hasPrefix("12."))
      let app = try WebApp(workingCopy)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      #expect(try workingCopy.helix("status").status == 0)
      try app.expectNoDowntime()
      try workingCopy.lab.install([])
    }

    @Test(
      "rejoins a wiped agent, and rejects a concurrent apply",
      .long)
    func wipedAgent() throws {
      try workingCopy.reuseOrCreateCluster(servers: 3)
      try workingCopy.wipe("worker-2")
      let plan = try workingCopy.helix("plan")
      let headings = plan.output.split(separator: "\n").filter { !$0.hasPrefix(" ") }
      #expect(plan.output.hasPrefix("Join worker-2 to cluster helix: "), "\(plan.all)")
      #expect(headings.contains("worker-2"), "\(plan.all)")
      #expect(
        !headings.contains { $0.hasPrefix("master") || $0.hasPrefix("worker-1") }, "\(plan.all)")
      let both = try (1...2).map { _ in try workingCopy.helix.start("apply", "--auto-approve") }
        .map { $0.finish() }
      let refused = try #require(both.first { $0.status == 5 }, "\(both.map(\.all))")
      #expect(refused.errors.contains("another run holds the lock"), "\(refused.all)")
      #expect(both.contains { $0.status == 0 }, "\(both.map(\.all))")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }

    @Test(
      "a reinstalled server joins the existing cluster instead of creating a new one",
      .long)
    func rebuiltServer() throws {
      try workingCopy.reuseOrCreateCluster(servers: 3)
      let identity = try workingCopy.caChecksum(on: "master-2")
      try workingCopy.wipe("master-1")
      try workingCopy.apply()
      #expect(try workingCopy.caChecksum(on: "master-1") == identity)
      #expect(
        try lab.shell("master-1", "cat /etc/rancher/k3s/config.yaml").output.contains(
          "cluster-init") == false)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }

    @Test("a server that lost its etcd data rejoins and keeps its Node object", .long)
    func lostEtcdData() throws {
      try workingCopy.reuseOrCreateCluster(servers: 3)
      let nodes = try workingCopy.nodeIdentities()
      let moved = try lab.shell(
        "master-3", "systemctl stop k3s && cd /var/lib/rancher/k3s/server/db && mv etcd etcd.old")
      try #require(moved.status == 0, "\(moved.all)")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      #expect(try workingCopy.nodeIdentities() == nodes)
    }

    @Test(
      "defers an unreachable agent, and refuses to apply if a server is unreachable",
      .long)
    func unreachableHosts() throws {
      try workingCopy.reuseOrCreateCluster(servers: 3)
      try workingCopy.wipe("worker-2")
      try lab.control("cut", "worker-1")
      defer { _ = try? lab.control("mend", "worker-1") }
      let withoutAgent = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(withoutAgent.status == 2, "\(withoutAgent.all)")
      #expect(withoutAgent.output.contains("deferred"), "\(withoutAgent.all)")
      try lab.control("cut", "master-3")
      defer { _ = try? lab.control("mend", "master-3") }
      let withoutServer = try workingCopy.helix("apply", "--auto-approve")
      #expect(withoutServer.status == 4, "\(withoutServer.all)")
      #expect(withoutServer.errors.contains("master-3"), "\(withoutServer.all)")
      #expect(try lab.shell("worker-2", "ls /usr/local/bin").output.contains("k3s") == false)
    }

    @Test(
      "refuses a saved plan that is stale or already applied",
      .long)
    func savedPlan() throws {
      try workingCopy.reuseOrCreateCluster()
      _ = try lab.shell("worker-1", "hostnamectl set-hostname elsewhere")
      let saved = try workingCopy.helix("plan", "--json", "--out", "next.plan")
      #expect(saved.status == 0, "\(saved.all)")
      #expect(try workingCopy.helix("plan", "--json").output == saved.output)
      _ = try lab.shell("worker-1", "hostnamectl set-hostname somewhere")
      let refused = try workingCopy.helix("apply", "--auto-approve", "next.plan")
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.errors.contains("hostname changed from \"elsewhere\""), "\(refused.all)")
      _ = try lab.shell("worker-1", "hostnamectl set-hostname elsewhere")
      let applied = try workingCopy.helix("apply", "--auto-approve", "next.plan")
      #expect(applied.status == 0, "\(applied.all)")
      let again = try workingCopy.helix("apply", "--auto-approve", "next.plan")
      #expect(again.status == 4, "\(again.all)")
      #expect(again.errors.contains("error: this plan has already been applied"), "\(again.all)")
      try workingCopy.expectEmptyPlan()
    }

    @Test(
      "the drift command distinguishes changes to the project files from changes on a host", .long)
    func drift() throws {
      try workingCopy.reuseOrCreateCluster()
      try workingCopy.apply()
      #expect(try workingCopy.helix("drift").status == 0)
      _ = try lab.shell("worker-1", "echo changed >>/etc/motd")
      let onHost = try workingCopy.helix("drift")
      #expect(onHost.status == 2, "\(onHost.all)")
      #expect(
        onHost.output.contains("worker-1/file:/etc/motd  file differs  (changed on the host)"),
        "\(onHost.all)")
      try workingCopy.apply()
      try workingCopy.editClusterFile { text in
        text = text.replacing(
          "image-gc-high-threshold=55", with: "image-gc-high-threshold=60")
      }
      let inFiles = try workingCopy.helix("plan")
      #expect(
        inFiles.output.contains("config file differs  (changed in the files)"), "\(inFiles.all)")
      #expect(!inFiles.output.contains("changed on the host"), "\(inFiles.all)")
    }

    @Test(
      "a plan opens at most two SSH sessions per host", .long
    )
    func limitsSSHSessions() throws {
      try workingCopy.reuseOrCreateCluster()
      let count = "journalctl -u ssh -o cat | grep -c '^Starting session' || true"
      _ = try lab.shell(
        "worker-2",
        "echo LogLevel VERBOSE > /etc/ssh/sshd_config.d/verbose.conf; systemctl restart ssh")
      let before =
        Int(try lab.shell("worker-2", count).output.trimmingCharacters(in: .newlines)) ?? -1
      try workingCopy.expectEmptyPlan()
      let after =
        Int(try lab.shell("worker-2", count).output.trimmingCharacters(in: .newlines)) ?? -1
      #expect((1...2).contains(after - before), "\(before) then \(after)")
    }

    @Test("kubectl works with the fetched kubeconfig", .long, .needsKubectl)
    func kubeconfig() throws {
      try workingCopy.reuseOrCreateCluster()
      let path = workingCopy.folder.appendingPathComponent(".helix-infra/kubeconfig")
      let attributes = try FileManager.default.attributesOfItem(atPath: path.path)
      #expect(attributes[.posixPermissions] as? Int == 0o600)
      let kubectl = try run(
        Lab.script,
        lab.runArguments("kubectl", ["--kubeconfig", path.path, "get", "nodes", "-o", "name"]))
      #expect(kubectl.status == 0, "\(kubectl.all)")
      #expect(kubectl.output.split(separator: "\n").count == 3, "\(kubectl.all)")
      let context = try run(
        "/usr/bin/env", ["kubectl", "--kubeconfig", path.path, "config", "current-context"])
      #expect(context.output == "helix\n")
      try expectBackupBeforeMerge()
    }

    /// Checks that a kubeconfig in `$HOME` is backed up before a merge replaces an entry of the same name.
    private func expectBackupBeforeMerge() throws {
      let home = try ScratchFolder()
      let other = "kind: Config\nusers: [{ name: helix, user: { token: the-only-copy } }]\n"
      try home.write(other, to: "lab-kubeconfig")
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "kubeconfig: .helix-infra/kubeconfig",
          with: "kubeconfig: { path: ~/lab-kubeconfig, merge: true }")
      }
      for arguments in [["apply", "--auto-approve"], ["plan", "--detailed-exitcode"]] {
        let result = try workingCopy.runInLab("env", ["HOME=\(home.path)", helixInfra] + arguments)
        #expect(result.status == 0, "\(result.all)")
      }
      let backups = home.files(below: "").filter { $0.hasPrefix("lab-kubeconfig.backup-") }
      #expect(backups.map(home.text) == [other])
    }
  }
}
