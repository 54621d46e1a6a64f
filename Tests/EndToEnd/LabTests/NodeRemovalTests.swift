import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("node removal")
  struct NodeRemovalTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 2)
      try workingCopy.newCluster()
    }

    /// The first server is the hardest to replace, because all other nodes joined through it.
    @Test(
      "removes an agent and replaces the first server without losing an acknowledged write", .long)
    func replacesFirstServer() throws {
      try createVolume(on: "worker-2")
      try expectMountBlocksRemoval(on: "worker-2")
      let writer = try APIWriter(workingCopy)
      let removed = try workingCopy.helix(
        "node", "remove", "--auto-approve", "worker-2", "master-1")
      try #require(removed.status == 0, "\(removed.all)")
      #expect(removed.errors.contains("still in the inventory"), "\(removed.all)")
      #expect(
        removed.all.contains("claim default/photos: its data on worker-2 is deleted"),
        "\(removed.all)")
      let nodes = try workingCopy.nodes()
      #expect(nodes.count == 3 && !nodes.contains { $0.hasPrefix("master-1 ") }, "\(nodes)")
      let remaining = try lab.shell(
        "master-1",
        "ls -d /usr/local/bin/k3s /var/lib/rancher/k3s /etc/rancher/k3s 2>/dev/null; echo asked")
      #expect(remaining.output == "asked\n", "\(remaining.output)")
      let joinAddress = try lab.shell("worker-1", "grep ^server: /etc/rancher/k3s/config.yaml")
      #expect(!joinAddress.output.contains("10.77.0.11"), "\(joinAddress.output)")

      try workingCopy.replace("master-1", with: "master-4", without: "worker-2")
      try lab.control("wipe", "master-4")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      #expect(
        try workingCopy.caChecksum(on: "master-4") == workingCopy.caChecksum(on: "master-2"))
      try writer.expectNoLostWrites()

      // Shrinking to one server includes removing a running member from a two-member etcd cluster.
      let shrunk = try workingCopy.helix("node", "remove", "--auto-approve", "master-2", "master-3")
      try #require(shrunk.status == 0, "\(shrunk.all)")
      let rest = try workingCopy.nodes(from: "master-4")
      #expect(rest.count == 2 && rest.allSatisfy { $0.contains(" Ready=True") }, "\(rest)")
    }

    @Test(
      "recovers from the permanent loss of two of three servers, and adds new servers",
      .long)
    func recoversFromLostServers() throws {
      let created = try lab.shell(
        "master-2", "k3s kubectl create configmap kept --from-literal=a=b")
      try #require(created.status == 0, "\(created.all)")
      // Replace one lost server with a machine that has a different name.
      try lab.control("kill", "master-1")
      try workingCopy.replace("master-1", with: "master-4")
      try lab.control("wipe", "master-4")
      try apply(losing: ["master-1"], outcome: "Removed master-1 from the cluster.")
      try workingCopy.expectAllNodesReady()

      for server in ["master-4", "master-2"] { try lab.control("kill", server) }
      try expectLostFlagSuggested(for: ["master-2", "master-4"])
      try apply(
        losing: ["master-4", "master-2"], status: 3, outcome: "Quorum is restored on master-3.")
      try apply(losing: ["master-4", "master-2"], outcome: "The cluster no longer has master-")
      let nodes = try workingCopy.nodes(from: "master-3")
      #expect(nodes.count == 3, "\(nodes)")

      for server in ["master-4", "master-2"] { try lab.control("wipe", server) }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      let kept = try lab.shell("master-2", "k3s kubectl get configmap kept -o name")
      #expect(kept.output == "configmap/kept\n", "\(kept.all)")

      let reset = try workingCopy.helix("reset", "--auto-approve")
      #expect(reset.status == 0, "\(reset.all)")
      for host in ["master-2", "master-3", "master-4", "worker-1", "worker-2"] {
        let remaining = try lab.shell(
          host, "ls -d /var/lib/rancher/k3s /usr/local/bin/k3s 2>/dev/null; echo asked")
        #expect(remaining.output == "asked\n", "\(host): \(remaining.output)")
      }
    }

    private func createVolume(on node: String) throws {
      let volume = """
        {"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"photos"},"spec":{
        "capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],"claimRef":{"namespace":"default","name":"photos"},
        "local":{"path":"/var/lib/rancher/k3s/storage/photos"},"nodeAffinity":{"required":{"nodeSelectorTerms":[
        {"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["\(node)"]}]}]}}}}
        """
      let created = try lab.shell("master-2", "echo '\(volume)' | k3s kubectl create -f -")
      try #require(created.status == 0, "\(created.all)")
    }

    /// Checks that removing a node is refused if a file system is mounted below the k3s directory.
    ///
    /// The refusal must come before the node is cordoned or stopped.
    private func expectMountBlocksRemoval(on node: String) throws {
      let path = "/var/lib/rancher/k3s/storage/share"
      try #require(
        try lab.shell(node, "mkdir -p \(path) && mount -t tmpfs share \(path)").status == 0)
      let refused = try workingCopy.helix("node", "remove", "--auto-approve", node)
      #expect(
        refused.status == 4 && refused.all.contains("\(path) is a mount point"), "\(refused.all)")
      try #require(
        try lab.shell(node, "umount \(path) && systemctl is-active k3s-agent").status == 0)
      try workingCopy.expectAllNodesReady()
    }

    /// Checks that status, drift and apply suggest `--lost` even for servers that were removed from the inventory.
    ///
    /// apply must fail immediately instead of waiting for the lost servers.
    private func expectLostFlagSuggested(for servers: [String]) throws {
      let command = "helix-infra apply" + servers.map { " --lost \($0)" }.joined()
      let hosts = workingCopy.folder.appendingPathComponent("inventory/hosts.yaml")
      let inventory = try String(contentsOf: hosts, encoding: .utf8)
      let lines = inventory.components(separatedBy: "\n")
      let rest = lines.filter { line in !servers.contains { line.contains("\($0):") } }
      try Data(rest.joined(separator: "\n").utf8).write(to: hosts)
      try #require(try pollBlocking { try workingCopy.helix("status").all.contains(command) })
      // Only etcd knows those servers, and it is down for some seconds when k3s exits for the loss of its leases.
      try #require(try pollBlocking { try workingCopy.helix("drift").all.contains(command) })
      let refused = try workingCopy.helix("apply", "--auto-approve")
      #expect(refused.status == 4 && refused.all.contains(command), "\(refused.all)")
      try Data(inventory.utf8).write(to: hosts)
    }

    private func apply(losing nodes: [String], status: Int32 = 0, outcome: String) throws {
      let arguments = ["apply", "--auto-approve"] + nodes.flatMap { ["--lost", $0] }
      let result = try workingCopy.helix(arguments)
      try #require(result.status == status, "\(result.all)")
      let last = result.errors.split(separator: "\n").last ?? ""
      #expect(last.hasPrefix(outcome), "\(result.all)")
    }
  }
}

extension WorkingCopy {
  /// Replaces a server in the inventory, and optionally removes an agent.
  fileprivate func replace(
    _ server: String, with other: String, without agent: String? = nil
  ) throws {
    let hosts = folder.appendingPathComponent("inventory/hosts.yaml")
    var text = try String(contentsOf: hosts, encoding: .utf8)
    text = text.replacing("\(server): { ansible_host: 10.77.0.11 }", with: "")
    var lines: [String] = []
    for line in text.components(separatedBy: "\n") where line.contains(where: { $0 != " " }) {
      if let agent, line.contains("\(agent):") { continue }
      lines.append(line)
      if line.contains("master-3:") {
        let indent = String(line.prefix { $0 == " " })
        lines.append("\(indent)\(other): { ansible_host: 10.77.0.14 }")
      }
    }
    text = lines.joined(separator: "\n")
    try Data((text + "\n").utf8).write(to: hosts)
    if agent != nil { size.agents -= 1 }
  }
}
