import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("one of three servers goes away", .long)
  struct DyingServerTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
    }

    @Test("no other one is restarted meanwhile, the run says why, and the next one goes on")
    func majorityStays() throws {
      let writer = try APIWriter(workingCopy)
      try keepSnapshots(7)
      try refuseWhileStopped("master-3", to: "master-1")
      try keepSnapshots(8)
      // Each run ends what the one before left, up to the next death.
      let deaths = [
        ("master-3", "master-1/k3s-config#write"), ("master-1", "master-2/k3s-config#write"),
        ("master-2", "master-3/k3s-config#write"),
      ]
      for (server, step) in deaths {
        try stop(at: step, byDeathOf: server)
        try workingCopy.powerOn(server)
      }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()
      try writer.expectNothingLost()
    }

    /// Changes a setting that every server takes up by a restart, and no agent.
    private func keepSnapshots(_ count: Int) throws {
      try workingCopy.editClusterFile { text in
        text = text.replacing(
          /server-config:\n(    etcd-snapshot-retention: \d+\n)?/,
          with: "server-config:\n    etcd-snapshot-retention: \(count)\n")
      }
    }

    /// Requires that a server's change is refused while k3s is stopped on another, and made after.
    private func refuseWhileStopped(_ server: String, to changed: String) throws {
      _ = try lab.inside(server, "systemctl stop k3s")
      let refused = try workingCopy.helix("apply", "--auto-approve", "--limit", changed)
      #expect(refused.status == 4, "\(refused.all)")
      expectMajority(without: server, in: refused)
      _ = try lab.inside(server, "systemctl start k3s")
      let applied = try workingCopy.helix("apply", "--auto-approve", "--limit", changed)
      #expect(applied.status == 0, "\(applied.all)")
    }

    /// Applies, cuts a server's power when a step begins on another, and requires that the run gives
    /// up for want of a majority.
    private func stop(at step: String, byDeathOf server: String) throws {
      try workingCopy.letLastServerLead()
      var isDead = false
      let ran = try workingCopy.apply(try impatientPlan()) { begun, _ in
        guard begun == step else { return }
        isDead = true
        try lab.lab("kill", server)
      }
      try #require(isDead, "\(step) never began: \(ran.all)")
      #expect(ran.status == 3, "\(ran.all)")
      expectMajority(without: server, in: ran)
    }

    /// Saves a plan whose steps wait for a vote for seconds, not for minutes.
    private func impatientPlan() throws -> String {
      let name = "impatient.plan"
      let saved = try workingCopy.helix("plan", "--out", name)
      try #require(saved.status == 0, "\(saved.all)")
      let text = try String(
        contentsOf: workingCopy.folder.appendingPathComponent(name), encoding: .utf8)
      let changed = text.replacing(/"patience" ?: ?\d+/, with: #""patience": 5"#)
      try #require(changed != text)
      try workingCopy.write(changed, to: name)
      return name
    }

    /// Requires that the arithmetic is told, and that the server is among those that are not well.
    private func expectMajority(without server: String, in ran: ProcessResult) {
      let words = ran.errors.firstMatch(
        of: /\d of 3 etcd members (is|are) healthy \(not healthy: ([^;]*)\);.* quorum requires 2/)
      #expect(words?.output.2.contains(server) == true, "\(ran.all)")
    }
  }
}
