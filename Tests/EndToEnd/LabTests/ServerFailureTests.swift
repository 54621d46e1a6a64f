import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("failure of one of three servers", .long)
  struct ServerFailureTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
    }

    @Test(
      "a rolling restart stops while a server is down, and resumes in the next run")
    func preservesQuorum() throws {
      let writer = try APIWriter(workingCopy)
      try setSnapshotRetention(7)
      try expectRefusalWhileStopped("master-3", changing: "master-1")
      try setSnapshotRetention(8)
      // Each run resumes the rollout, and stops when the next server loses power.
      let failures = [
        ("master-3", "master-1/k3s-config#write"), ("master-1", "master-2/k3s-config#write"),
        ("master-2", "master-3/k3s-config#write"),
      ]
      for (server, step) in failures {
        try expectApplyStops(at: step, poweringOff: server)
        try workingCopy.powerOn(server)
      }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      try writer.expectNoLostWrites()
    }

    /// Sets the snapshot retention.
    ///
    /// Changing this setting restarts all servers, but does not restart agents.
    private func setSnapshotRetention(_ count: Int) throws {
      try workingCopy.editClusterFile { text in
        text = text.replacing(
          /server-config:\n(    etcd-snapshot-retention: \d+\n)?/,
          with: "server-config:\n    etcd-snapshot-retention: \(count)\n")
      }
    }

    /// Checks that a change to `target` is refused while k3s is stopped on `server`, and succeeds afterwards.
    private func expectRefusalWhileStopped(_ server: String, changing target: String) throws {
      _ = try lab.shell(server, "systemctl stop k3s")
      let refused = try workingCopy.helix("apply", "--auto-approve", "--limit", target)
      #expect(refused.status == 4, "\(refused.all)")
      expectQuorumError(without: server, in: refused)
      _ = try lab.shell(server, "systemctl start k3s")
      let applied = try workingCopy.helix("apply", "--auto-approve", "--limit", target)
      #expect(applied.status == 0, "\(applied.all)")
    }

    /// Runs apply, powers off `server` when `step` starts on another server, and expects a quorum error.
    private func expectApplyStops(at step: String, poweringOff server: String) throws {
      try workingCopy.makeLastServerLeader()
      var isPoweredOff = false
      let result = try workingCopy.apply(try savePlanWithShortTimeouts()) { started, _ in
        guard started == step else { return }
        isPoweredOff = true
        try lab.control("kill", server)
      }
      try #require(isPoweredOff, "\(step) never started: \(result.all)")
      #expect(result.status == 3, "\(result.all)")
      expectQuorumError(without: server, in: result)
    }

    /// Saves a plan whose quorum timeouts are seconds instead of minutes, and returns its file name.
    private func savePlanWithShortTimeouts() throws -> String {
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

    /// Expects an error that reports the etcd member counts and lists `server` as unhealthy.
    private func expectQuorumError(without server: String, in result: ProcessResult) {
      let match = result.errors.firstMatch(
        of: /\d of 3 etcd members (is|are) healthy \(not healthy: ([^;]*)\);.* quorum requires 2/)
      #expect(match?.output.2.contains(server) == true, "\(result.all)")
    }
  }
}
