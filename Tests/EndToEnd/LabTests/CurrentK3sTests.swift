import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Current k3s exits if its Node has an old address, and an agent is ready only after its Node is.
  @Suite("the start of a current k3s")
  struct CurrentK3sTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.setRelease(Lab.newestRelease)
    }

    private func succeed(_ command: String...) throws {
      let result = try workingCopy.helix(command + ["--auto-approve"])
      try #require(result.status == 0, "\(result.all)")
    }

    @Test("one restore and one apply bring back wiped servers, the first at a new address", .long)
    func restoreAtNewAddress() throws {
      try workingCopy.writeInventory(servers: 3, agents: 1)
      let applications = try Applications(formingClusterOf: workingCopy, on: "worker-1")
      // The restored server must wait for this lease before it can delete the old servers' Nodes.
      try workingCopy.kubectl(
        #"-n kube-system patch lease k3s-etcd -p '{"spec":{"holderIdentity":"master-2"}}'"#)
      try succeed("etcd", "save", "--name", "kept", "--copy", "backups")
      let backups = workingCopy.folder.appending(path: "backups").path
      let name = try #require(
        FileManager.default.contentsOfDirectory(atPath: backups).first { $0.hasPrefix("kept-") })

      try applications.expectWorkloadsSurvive(through: "master-2") {
        for server in ["master-1", "master-2", "master-3"] {
          try #require(try lab.control("wipe", server).status == 0)
        }
        let address = try workingCopy.changeAddress(of: "master-1")
        try succeed("etcd", "restore", "backups/\(name)")
        let nodes = try workingCopy.runInLab(
          "kubectl", ["--kubeconfig", ".helix-infra/kubeconfig", "get", "nodes", "-o", "name"])
        #expect(nodes.output == "node/master-1\nnode/worker-1\n", "\(nodes.all)")
        #expect(try workingCopy.internalIP(of: "master-1") == address)
        try workingCopy.apply()
      }
      try workingCopy.expectAllNodesReady()
    }

    @Test("apply moves an agent and then the only server to new addresses", .long)
    func changedAddresses() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.formCluster()
      let nodes = try workingCopy.nodeIdentities()

      let agent = try workingCopy.changeAddress(of: "worker-1")
      try workingCopy.apply()
      #expect(try workingCopy.internalIP(of: "worker-1") == agent)
      let exits = try lab.shell("worker-1", "systemctl show -P NRestarts k3s-agent")
      #expect(exits.output == "0\n")

      // The procedure of docs/guides/nodes.md#rejoin-a-server.
      let server = try workingCopy.changeAddress(of: "master-1")
      let reset = try lab.shell(
        "master-1",
        """
        systemctl stop k3s
        sed -i -e '/^server:/d' -e 's/^node-ip: .*/node-ip: \(server)/' /etc/rancher/k3s/config.yaml
        k3s server --cluster-reset
        """)
      try #require(reset.all.contains("restart without --cluster-reset"), "\(reset.all)")
      try succeed("apply", "--limit", "master-1")
      #expect(try workingCopy.internalIP(of: "master-1") == server)
      #expect(try workingCopy.nodeIdentities() == nodes)
    }

    @Test(
      "one apply installs a cluster whose manifests have its network and cloud controller", .long)
    func addOnsFromManifests() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.editClusterFile { text in
        text = text.replacing(
          "  server-config:\n",
          with: "  server-config:\n    flannel-backend: none\n    disable-cloud-controller: true\n"
        ).replacing("kubelet-arg:\n", with: "kubelet-arg:\n      - cloud-provider=external\n")
      }
      try workingCopy.write(
        String(contentsOf: repository.appending(path: "Tests/Lab/add-ons.yaml"), encoding: .utf8),
        to: "manifests/add-ons.yaml")
      try workingCopy.formCluster()
      let hasStarted = try pollBlocking {
        try lab.shell("worker-1", "systemctl is-active k3s-agent").status == 0
      }
      #expect(hasStarted)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }
  }
}
