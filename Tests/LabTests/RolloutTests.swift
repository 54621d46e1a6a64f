import Foundation
import TestSupport
import Testing

/// New packages and reboots of machines that bear a living cluster.
extension OnRealMachines {
  @Suite("packages and reboots", .long)
  struct RolloutTests {
    private static let playbook = "playbooks/rollout-update.yaml"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      // No host has a record of a complete refresh yet.
      try workingCopy.apply(Self.playbook, expecting: 3)
    }

    @Test("servers reboot one after the other, then agents, during constant writes")
    func nodeByNode() throws {
      let hosts = ["master-1", "master-2", "worker-1"]
      for host in hosts { try lab.publishUpdate(on: host, "touch /run/reboot-required") }
      // What is new there is not known before its lists are read.
      _ = try lab.inside("worker-1", "rm -rf /var/lib/apt/lists/*")
      let before = try hosts.map(lab.bootID)
      let third = try lab.bootID("master-3")
      let writer = try APIWriter(workingCopy)
      // The lists of one host are refreshed by this run, and the next knows what is new.
      try workingCopy.apply(Self.playbook, expecting: 3)
      #expect(try lab.bootID("worker-1") == before[2])
      try workingCopy.apply(Self.playbook)
      for (host, earlier) in zip(hosts, before) {
        #expect(try lab.bootID(host) != earlier, "\(host)")
        #expect(try lab.updateVersion(on: host) == "2.0", "\(host)")
        #expect(try lab.updateCount(on: host) == 1, "\(host)")
      }
      #expect(try lab.bootID("master-3") == third)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEverywhere(Lab.release)
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
      try writer.expectNothingLost()
    }

    @Test(
      "a run that is killed during an update or a reboot is continued by the next")
    func killed() throws {
      try lab.publishUpdate(on: "master-2", "sleep 12; touch /run/reboot-required")
      let before = try lab.bootID("master-2")
      try workingCopy.apply(Self.playbook, killedAt: "master-2/os-update#update") {
        try lab.updateCount(on: "master-2") == 1
      }
      let second = try workingCopy.apply(Self.playbook)
      #expect(second.all.contains("by run "), "\(second.all)")
      #expect(try lab.bootID("master-2") == before)
      // That a reboot is asked for is known when the update is over.
      try workingCopy.apply(Self.playbook, killedAt: "master-2/os-update#reboot")
      // While the server boots it is silent, and a plan is refused.
      var last = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
      _ = try waited {
        if last.status == 4 {
          last = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
        }
        return last.status != 4
      }
      #expect(last.status == 0, "\(last.all)")
      #expect(try lab.updateCount(on: "master-2") == 1)
      #expect(try lab.bootID("master-2") != before)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEverywhere(Lab.release)
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
    }
  }
}
