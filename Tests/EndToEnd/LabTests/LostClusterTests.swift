import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("lost clusters and failed restores", .long)
  struct LostClusterTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    /// Creates a cluster with the ConfigMap `saved`, and returns the path of a copy of its snapshot.
    private func createClusterWithSnapshot(servers: Int, agents: Int) throws -> String {
      try workingCopy.writeInventory(servers: servers, agents: agents)
      try workingCopy.newCluster()
      try workingCopy.apply()
      try workingCopy.kubectl("create configmap saved")
      try workingCopy.helix.require("etcd", "save", "--copy", "backups")
      let names = try FileManager.default.contentsOfDirectory(
        atPath: workingCopy.folder.path + "/backups")
      return "backups/" + (try #require(names.first { $0.hasPrefix("on-demand") }))
    }

    private func configMaps() throws -> [String] {
      try workingCopy.kubectl("get configmaps -o jsonpath={.items[*].metadata.name}").split(
        separator: " "
      )
      .map(String.init).filter { !$0.hasPrefix("kube-root") }
    }

    @Test(
      "after the only server is lost, the advice is a restore, and the agent follows it to a new address"
    )
    func lostServer() throws {
      let snapshot = try createClusterWithSnapshot(servers: 1, agents: 1)
      try #require(try lab.control("wipe", "master-1").status == 0)
      try workingCopy.changeAddress(of: "master-1")

      for command in [
        ["status"], ["apply", "--auto-approve"],
        ["apply", "--auto-approve", "--limit", "all,!worker-1"],
      ] {
        let result = try workingCopy.helix(command)
        #expect(result.status == (command == ["status"] ? 1 : 4), "\(result.all)")
        #expect(result.all.contains("helix-infra etcd restore SNAPSHOT"), "\(result.all)")
        #expect(
          !result.all.contains("uninstall") && !result.all.contains("add: --limit"), "\(result.all)"
        )
      }

      let restored = try workingCopy.helix("etcd", "restore", snapshot, "--auto-approve")
      #expect(restored.status == 0, "\(restored.all)")
      try #require(try lab.shell("worker-1", "systemctl is-active k3s-agent").output == "active\n")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      #expect(try configMaps() == ["saved"])

      // This copy has the run records and the kubeconfig of the cluster, but no record of its reset.
      let colleague = try WorkingCopy(lab, copying: workingCopy.folder)
      try workingCopy.helix.require("reset", "--auto-approve", "--no-snapshot")
      #expect(try colleague.helix.require("plan").output.hasPrefix("Create cluster"))
    }

    @Test("apply restarts an agent that keeps trying a former address of the server")
    func agentWithFormerAddress() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      let stuck = try lab.shell(
        "worker-1",
        "sed -i 's|^server: .*|server: https://10.77.0.99:6443|' /etc/rancher/k3s/config.yaml"
          + " && systemctl stop k3s-agent && systemctl start --no-block k3s-agent")
      try #require(stuck.status == 0, "\(stuck.all)")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }

    @Test("a play for agents refuses an agent of another cluster")
    func foreignAgent() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      func play(_ content: String) throws -> ProcessResult {
        try workingCopy.write(
          "- { hosts: worker, become: true, tasks: [{ copy: { content: \(content), dest: /etc/note } }] }\n",
          to: "note.yaml")
        return try workingCopy.helix("apply", "note.yaml", "--auto-approve")
      }
      #expect(try play("ours").status == 0)
      // A running agent would download the CA again.
      let replaced = try lab.shell(
        "worker-1",
        "systemctl stop k3s-agent && cd /var/lib/rancher/k3s/agent && cp client-ca.crt server-ca.crt"
      )
      try #require(replaced.status == 0, "\(replaced.all)")
      let refused = try play("theirs")
      #expect(
        refused.status == 4 && refused.errors.contains("worker-1 belongs to another cluster"),
        "\(refused.all)")
      #expect(try lab.shell("worker-1", "cat /etc/note").output == "ours")
    }

    @Test(
      "a corrupt snapshot stops no server, and apply starts the old cluster after a failed restore",
      .disabled(if: Lab.isOfficialK3s, "injects a fault into the stand-in"))
    func failedRestore() throws {
      let snapshot = try createClusterWithSnapshot(servers: 3, agents: 1)
      try workingCopy.kubectl("create configmap later")

      var bytes = try Data(contentsOf: workingCopy.folder.appending(path: snapshot))
      bytes[bytes.count / 2] ^= 1
      // The copy has the name of the server's own snapshot, which it must not replace.
      let corrupt = snapshot.replacing("backups/", with: "./")
      try bytes.write(to: workingCopy.folder.appending(path: corrupt))
      let refused = try workingCopy.helix("etcd", "restore", corrupt, "--auto-approve")
      #expect(refused.status != 0 && refused.errors.contains("etcd's checksum"), "\(refused.all)")
      #expect(
        Set(
          try workingCopy.runOnAllHosts("systemctl is-active k3s k3s-agent | grep -cx active")
            .values) == ["1\n"])

      _ = try lab.shell(
        "master-1",
        "mkdir -p /run/k3s-stand-in/faults && touch /run/k3s-stand-in/faults/restore-fails")
      let failed = try workingCopy.helix(
        "etcd", "restore", String(corrupt.dropFirst(2)), "--auto-approve")
      try #require(failed.errors.contains("no space left on device"), "\(failed.all)")
      #expect(
        Set(
          try (1...3).map {
            try lab.shell("master-\($0)", "test -d /var/lib/rancher/k3s/server/db/etcd/member")
              .status
          }) == [0])
      let started = try workingCopy.follow(adviceOf: failed, in: "fix: ", adding: "--auto-approve")
      try #require(started.status == 0, "\(started.all)")
      try workingCopy.expectAllNodesReady()
      #expect(try configMaps() == ["later", "saved"])
    }

    @Test(
      "the advice after an interrupted restore keeps the writes since the restored server started")
    func interruptedRestore() throws {
      let snapshot = try createClusterWithSnapshot(servers: 3, agents: 1)
      let interrupted = try workingCopy.interrupt(
        "etcd", "restore", snapshot, at: "cluster/restore#start")
      try #require(interrupted.status == 130, "\(interrupted.all)")
      try #require(try lab.shell("master-1", "k3s kubectl create configmap later").status == 0)

      let repeated = try workingCopy.helix("etcd", "restore", snapshot)
      #expect(
        repeated.errors.contains("restore also discards every write since 20"), "\(repeated.all)"
      )

      let continued = try workingCopy.follow(adviceOf: interrupted, adding: "--auto-approve")
      try #require(continued.status == 0, "\(continued.all)")
      try workingCopy.expectAllNodesReady()
      #expect(try configMaps() == ["later", "saved"])
    }
  }
}
