import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("a cluster with bind-address and debug")
  struct BindAddressTests {
    @Test("rejoins a server, and refuses to remove a Ready node as lost", .long)
    func rejoinAndRefusedRemoval() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 0)
      try workingCopy.setRelease(Lab.newestRelease)
      try workingCopy.write(
        #"k3s_config: { bind-address: "{{ ansible_host }}", debug: true }"#,
        to: "inventory/group_vars/k3s_cluster.yaml")
      try workingCopy.formCluster()
      let probe = try lab.shell("master-1", "k3s kubectl config view")
      try #require(probe.errors.contains("level=debug"), "\(probe.all)")
      try #require(probe.output.contains("https://10.77.0.11:6443"), "\(probe.all)")
      let nodes: String = try workingCopy.nodeIdentities()

      let rejoined = try workingCopy.helix("node", "rejoin", "master-3", "--auto-approve")
      #expect(rejoined.status == 0, "\(rejoined.all)")
      #expect(rejoined.all.contains("master-3 has rejoined etcd."), "\(rejoined.all)")

      let lost: [String] = ["--lost", "master-3", "--auto-approve"]
      let refused = try workingCopy.helix(["node", "remove", "master-3"] + lost)
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.all.contains("k3s is still running on master-3"), "\(refused.all)")
      // `apply` plans the removal, because a machine that has just failed is still Ready. The step checks it.
      let removal = try workingCopy.helix(["apply"] + lost)
      #expect(removal.status != 0, "\(removal.all)")
      for text in ["waiting until node master-3 is no longer Ready", "master-3 Ready=True"] {
        #expect(removal.errors.contains(text), "\(removal.all)")
      }
      #expect(!(rejoined.all + removal.all).contains("level=debug"))

      #expect(try workingCopy.nodeIdentities() == nodes)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }
  }
}
