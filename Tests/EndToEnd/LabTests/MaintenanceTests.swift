import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("routine maintenance")
  struct MaintenanceTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 2)
      try workingCopy.newCluster()
    }

    /// The test modifies machines directly only to simulate incidents; helix-infra performs all maintenance.
    @Test(
      "the next plan is empty after each of several routine maintenance tasks",
      .long)
    func routineTasks() throws {
      let summary = try workingCopy.helix("apply", "--auto-approve", "--summary")
      #expect(summary.output == "Cluster: helix\n\nNo changes. 5 hosts match.\n", "\(summary.all)")
      // The example's cloud files cause no diagnostics until a user enables them.
      let status = try workingCopy.helix("status")
      #expect(status.status == 0 && !status.output.contains(".yaml:"), "\(status.all)")
      try expectConvergence("a setting and a label") {
        try workingCopy.editClusterFile {
          $0 = $0.replacing("image-gc-high-threshold=55", with: "image-gc-high-threshold=60")
        }
        try workingCopy.write(
          "k3s_config: { node-label+: [example.org/rack=a1] }\n",
          to: "inventory/host_vars/worker-1.yaml")
      }
      let label = try lab.shell(
        "master-2", "k3s kubectl get nodes -l example.org/rack=a1 -o name")
      #expect(label.output == "node/worker-1\n", "\(label.all)")
      try expectConvergence("a package") {
        try workingCopy.write("packages: [sudo, jq]\n", to: "inventory/group_vars/worker.yaml")
      }
      #expect(try lab.shell("worker-2", "echo '{}' | jq .").output == "{}\n")

      _ = try lab.shell("worker-1", "echo changed >>/etc/motd")
      let drift = try workingCopy.helix("drift")
      #expect(
        drift.output == "worker-1/file:/etc/motd  file differs  (changed on the host)\n",
        "\(drift.all)")
      try expectConvergence("drift on a host", isDrift: true) {}

      let release = Lab.patchRelease
      try expectConvergence("an upgrade") {
        try workingCopy.setRelease(release)
        try workingCopy.setUpgradeSection("  strategy: ssh")
      }
      try workingCopy.expectAllNodesRun(release)
      try expectConvergence("a worker that is replaced") { try workingCopy.wipe("worker-2") }

      try workingCopy.powerOff("master-3")
      let removed = try workingCopy.helix("apply", "--auto-approve", "--lost", "master-3")
      try #require(removed.status == 0, "\(removed.all)")
      try expectConvergence("another machine for a lost server") {
        try lab.control("wipe", "master-3")
      }

      let saved = try workingCopy.helix("etcd", "save", "--name", "friday", "--copy", "backups")
      try #require(saved.status == 0, "\(saved.all)")
      let backups = workingCopy.folder.appending(path: "backups").path
      let names = try FileManager.default.contentsOfDirectory(atPath: backups)
      let name = try #require(names.first { $0.hasPrefix("friday-") })
      let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", "backups/\(name)")
      try #require(restored.status == 0, "\(restored.all)")
      #expect(
        restored.errors.hasSuffix(
          "The snapshot was restored.\n"),
        "\(restored.all)")
      try expectConvergence("a restored cluster") {}
      try workingCopy.expectAllNodesReady()

      let history = try workingCopy.helix("history")
      let last = history.output.split(separator: "\n").last.map(String.init) ?? ""
      let row = /^\d{8}T\d{6}Z  done  \d+ s +etcd restore: .* \S+ on \S+$/
      #expect(last.contains(row), "\(history.all)")
      let shared = try workingCopy.helix("history", "--cluster")
      for part in ["--lost master-3", "etcd restore", String(last.prefix(16))] {
        #expect(shared.output.contains(part), "\(shared.all)")
      }
    }

    /// Makes a change, runs apply, and expects no warnings and an empty plan.
    ///
    /// The output must report drift if and only if `isDrift` is true.
    private func expectConvergence(
      _ label: String, isDrift: Bool = false, after change: () throws -> Void
    ) throws {
      try change()
      let result = try workingCopy.helix("apply", "--auto-approve")
      try #require(result.status == 0, "\(label): \(result.all)")
      let plan = try workingCopy.helix("plan", "-v")
      #expect(plan.output.contains("No changes"), "\(label): \(plan.all)")
      #expect(result.output.contains("changed on the host") == isDrift, "\(label): \(result.all)")
      #expect(!result.errors.contains("warning"), "\(label): \(result.all)")
    }
  }
}
