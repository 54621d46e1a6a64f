import Foundation
import TestSupport
import Testing

/// `node restart` on a cluster with applications.
extension EndToEndTests {
  @Suite("restarts and reboots on demand", .long)
  struct NodeRestartTests {
    private static let bootID = "cat /proc/sys/kernel/random/boot_id"
    private static let invocationID = "systemctl show -P InvocationID k3s k3s-agent"
    private static let databaseContainer =
      "-n ledger get pod db-0 -o jsonpath='{.status.containerStatuses[*].containerID}'"
    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(try Lab.acquire())
    }

    @Test(
      "a rolling reboot defers the database's node until its budget is relaxed, and loses no row")
    func rollingReboot() throws {
      try workingCopy.writeInventory(servers: 3, agents: 1)
      let applications = try Applications(formingClusterOf: workingCopy, on: "worker-1")
      let settings = """
        rollout: { watch: 5s, hooks: { after: 'echo "$HELIX_NODE" >>hooks.log' } }
        os-update: { drain: { timeout: 45s } }
        """
      try workingCopy.editClusterFile {
        $0 = $0.replacing("rollout: { watch: 5s }", with: settings)
      }
      let database = try workingCopy.kubectl(Self.databaseContainer)
      try applications.expectWorkloadsSurvive {
        try restart(
          ["master-2,worker-1"], changes: Self.invocationID, on: ["master-2", "worker-1"])
        let hooks = try String(
          contentsOf: workingCopy.folder.appending(path: "hooks.log"), encoding: .utf8)
        #expect(hooks == "master-2\nworker-1\n")

        let blocked = try restart(
          ["all", "--reboot"], status: 3, changes: Self.bootID,
          on: ["master-1", "master-2", "master-3"])
        #expect(blocked.contains("cannot drain worker-1"), "\(blocked)")
        #expect(try workingCopy.kubectl(Self.databaseContainer) == database)
        try workingCopy.expectAllNodesRun(Lab.release)

        try relaxBudget()
        try restart(["all", "--reboot"], changes: Self.bootID, on: ["worker-1"])
        try workingCopy.expectAllNodesReady()
      }
      let files = try workingCopy.runOnAllHosts("ls /var/lib/helix-infra")
      #expect(!files.values.contains { $0.contains("node-restarted") }, "\(files)")
    }

    /// Runs `node restart`, and requires the output of `query` to change on exactly the given hosts.
    @discardableResult
    private func restart(
      _ arguments: [String], status: Int32 = 0, changes query: String, on hosts: [String]
    ) throws -> String {
      let before = try workingCopy.runOnAllHosts(query)
      let result = try workingCopy.helix(["node", "restart", "--auto-approve"] + arguments)
      try #require(result.status == status, "\(result.all)")
      let changed = try workingCopy.runOnAllHosts(query).filter { before[$0.key] != $0.value }
      try #require(changed.keys.sorted() == hosts, "\(result.all)")
      return result.all
    }

    /// Allows the eviction of the database, and gives the pods time to terminate.
    private func relaxBudget() throws {
      try workingCopy.kubectl(
        #"-n ledger patch pdb db --type merge -p '{"spec":{"minAvailable":0}}'"#)
      try workingCopy.editClusterFile { $0 = $0.replacing("timeout: 45s", with: "timeout: 300s") }
    }
  }
}
