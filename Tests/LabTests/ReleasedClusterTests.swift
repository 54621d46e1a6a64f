import Foundation
import TestSupport
import Testing

/// The path of helix-infra 0.1 at commit 5d12ef04.
private let releasedBinary = ProcessInfo.processInfo.environment["HELIX_RELEASED_BINARY"]

extension EndToEndTests {
  @Suite(
    "a cluster that version 0.1 built", .long,
    .enabled(if: releasedBinary != nil, "needs HELIX_RELEASED_BINARY, which scripts/test sets"))
  struct ReleasedClusterTests {
    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(Lab.acquire())
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.setUpgradeSection("  strategy: ssh")
    }

    @Test("plans no restart, then changes a setting, upgrades, and restores a snapshot of 0.1")
    func lifecycle() throws {
      workingCopy.binary = try #require(releasedBinary)
      try #require(try helix("--version") == "0.1.0\n")
      let applications = try Applications(formingClusterOf: workingCopy)
      try workingCopy.kubectl("create secret generic before --from-literal=a=b")
      try helix("etcd", "save", "--auto-approve", "--name", "released")
      try workingCopy.kubectl("create secret generic after --from-literal=a=c")
      try workingCopy.waitForActiveServers()

      workingCopy.binary = helixInfra
      try applications.expectWorkloadsSurvive {
        try applyWithoutRestart()
        try changeSetting()
        try upgrade()
      }
      try applications.expectWorkloadsSurvive(restoreSnapshot)
      // The restored Nodes have the old version until their kubelets report again.
      try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
    }

    private func applyWithoutRestart() throws {
      let before = try invocationIDs()
      try workingCopy.requireNoInterruption(in: helix("plan", "--json"), text: helix("plan"))
      try workingCopy.apply()
      #expect(try invocationIDs() == before)
      try workingCopy.expectEmptyPlan()
    }

    private func changeSetting() throws {
      try workingCopy.editClusterFile {
        $0.replace("    kubelet-arg:\n", with: "    kubelet-arg:\n      - max-pods=123\n")
      }
      try workingCopy.apply()
      try workingCopy.kubectl(
        "wait nodes --all --timeout=5m --for=jsonpath='{.status.capacity.pods}'=123")
      try workingCopy.expectEmptyPlan()
    }

    private func upgrade() throws {
      try workingCopy.setRelease(Lab.nextMinorRelease)
      try workingCopy.apply()
      try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
    }

    private func restoreSnapshot() throws {
      let list = try helix("etcd", "list")
      let name = try #require(list.firstMatch(of: /released-\S+/), "\(list)")
      try helix("etcd", "restore", "--auto-approve", String(name.output))
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      #expect(try workingCopy.kubectl("get secrets -o jsonpath='{.items[*].data.a}'") == "Yg==")
    }

    /// Returns systemd's ID of the current start of k3s on each host.
    private func invocationIDs() throws -> [String: String] {
      let ids = try workingCopy.runOnAllHosts(
        "systemctl show -P InvocationID k3s k3s-agent | grep .")
      try #require(!ids.values.contains(""), "\(ids)")
      return ids
    }

    /// Runs a command that must succeed, and returns its output.
    @discardableResult
    private func helix(_ arguments: String...) throws -> String {
      let result = try workingCopy.start(arguments).finish()
      try #require(result.status == 0, "\(arguments): \(result.all)")
      return result.output
    }
  }
}
