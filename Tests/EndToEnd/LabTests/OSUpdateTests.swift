import Foundation
import TestSupport
import Testing

/// Package updates and reboots on the nodes of a running cluster.
extension EndToEndTests {
  @Suite("OS updates and reboots", .long)
  struct OSUpdateTests {
    private static let playbook = "playbooks/rollout-update.yaml"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      // The first run refreshes the package lists, because no host has recorded a complete refresh yet.
      try workingCopy.apply(Self.playbook, expecting: 3)
    }

    @Test("reboots servers one at a time, then agents, without losing a write")
    func rollingReboot() throws {
      let hosts = ["master-1", "master-2", "worker-1"]
      for host in hosts { try lab.publishUpdate(on: host, "touch /run/reboot-required") }
      // Without package lists, the available updates on worker-1 are unknown.
      _ = try lab.shell("worker-1", "rm -rf /var/lib/apt/lists/*")
      let before = try hosts.map(lab.bootID)
      let third = try lab.bootID("master-3")
      let writer = try APIWriter(workingCopy)
      // The first run refreshes the lists on worker-1, and the second installs its updates.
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
      try workingCopy.expectAllNodesRun(Lab.release)
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
      try writer.expectNoLostWrites()
    }

    @Test(
      "resumes a run that was killed during an update or a reboot")
    func resumesKilledRun() throws {
      try lab.publishUpdate(on: "master-2", "sleep 12; touch /run/reboot-required")
      let before = try lab.bootID("master-2")
      try workingCopy.apply(Self.playbook, killedAt: "master-2/os-update#update") {
        try lab.updateCount(on: "master-2") == 1
      }
      let second = try workingCopy.apply(Self.playbook)
      #expect(second.all.contains("by run "), "\(second.all)")
      #expect(try lab.bootID("master-2") == before)
      // The reboot is planned only now, because the finished update requested it.
      try workingCopy.apply(Self.playbook, killedAt: "master-2/os-update#reboot")
      // apply is refused while the rebooting server is unreachable, so retry.
      var last = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
      _ = try pollBlocking {
        if last.status == 4 {
          last = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
        }
        return last.status != 4
      }
      #expect(last.status == 0, "\(last.all)")
      #expect(try lab.updateCount(on: "master-2") == 1)
      #expect(try lab.bootID("master-2") != before)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectAllNodesRun(Lab.release)
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
    }
  }
}
