import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("rejoining a server")
  struct RejoinTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    @discardableResult
    private func shell(_ host: String, _ command: String) throws -> String {
      let result = try lab.shell(host, command)
      try #require(result.status == 0, "\(result.all)")
      return result.output
    }

    private func changeAddress(of server: String) throws {
      try workingCopy.changeAddress(of: server)
      try shell(server, "systemctl --no-block restart k3s")
    }

    @Test(
      "the suggested command rejoins a server whose IP address changed, and preserves its database pod",
      .long)
    func changedAddress() throws {
      try workingCopy.writeInventory(servers: 3, agents: 0)
      let applications = try Applications(formingClusterOf: workingCopy, on: "master-3")
      let database = "-n ledger get pod db-0 -o jsonpath='{.spec.nodeName} {.metadata.uid}'"
      let (nodes, pod) = (try workingCopy.nodeIdentities(), try workingCopy.kubectl(database))
      try #require(pod.hasPrefix("master-3 "))

      // Expect an empty plan only for the k3s playbook, because the example's /etc/motd contains the changed address.
      try applications.expectWorkloadsSurvive(playbooks: ["playbooks/k3s.yaml"]) {
        try changeAddress(of: "master-3")
        var status = try workingCopy.helix("status")
        _ = try pollBlocking {
          status = try workingCopy.helix("status")
          return status.all.contains("2 of 3 voting members are healthy")
        }
        #expect(status.all.contains("the address of master-3 has changed"), "\(status.all)")
        let plan = try workingCopy.helix("plan")
        #expect(plan.status == 4, "\(plan.all)")
        for output in [status.all, plan.all] {
          #expect(output.contains("helix-infra node rejoin master-3\n"), "\(output)")
        }
        let rejoined = try workingCopy.helix("node", "rejoin", "master-3", "--auto-approve")
        try #require(rejoined.status == 0, "\(rejoined.all)")
        #expect(rejoined.all.contains("master-3 has rejoined etcd."), "\(rejoined.all)")
      }
      try workingCopy.expectAllNodesReady()
      #expect(try workingCopy.nodeIdentities() == nodes)
      #expect(try workingCopy.kubectl(database) == pod)
      #expect(try workingCopy.kubectl("get node master-3 -o wide").contains(" 10.77.0.113 "))
      try shell("master-3", "ls /var/lib/rancher/k3s/server/db/etcd-before-rejoin-*/member/wal")
      let holders = try workingCopy.runOnAllHosts(
        "ip -o address show to \(ExampleOptions.virtualIP)")
      #expect(holders.values.count { !$0.isEmpty } == 1, "\(holders)")
    }

    @Test("apply completes the interrupted rejoin of the etcd leader", .long)
    func interrupted() throws {
      try workingCopy.writeInventory(servers: 3, agents: 0)
      try workingCopy.formCluster()
      let nodes = try workingCopy.nodeIdentities()
      try workingCopy.kill("node", "rejoin", "master-3", at: "master-3/k3s-member#forget")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      #expect(try workingCopy.nodeIdentities() == nodes)
    }

    @Test(
      "rejoins a server of a two-server cluster after quorum is recovered on the other server",
      .long)
    func twoServers() throws {
      try workingCopy.writeInventory(servers: 2, agents: 0)
      try workingCopy.formCluster()
      try changeAddress(of: "master-2")
      let refused = try workingCopy.helix("node", "rejoin", "master-2", "--auto-approve")
      #expect(refused.status == 4 && refused.all.contains("one of two"), "\(refused.all)")
      try shell("master-2", "systemctl disable --now k3s")
      // The recovery defers the other changes, so it exits with 3.
      let recovered = try workingCopy.helix("apply", "--lost", "master-2", "--auto-approve")
      try #require(recovered.status == 3, "\(recovered.all)")
      try #require(recovered.all.contains("Quorum is restored"), "\(recovered.all)")
      for command in [["node", "rejoin", "master-2"], ["apply"]] {
        let result = try workingCopy.helix(command + ["--auto-approve"])
        try #require(result.status == 0, "\(result.all)")
      }
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }
  }
}
