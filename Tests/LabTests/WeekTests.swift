import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("a week's work")
  struct WeekTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 2)
      try workingCopy.newCluster()
    }

    /// Only what happens to machines is done on machines; all work is helix-infra's.
    @Test(
      "is done from the files alone, and each evening there is nothing to do",
      .long)
    func week() throws {
      let summary = try workingCopy.helix("apply", "--auto-approve", "--summary")
      #expect(summary.output == "No changes. 5 hosts match.\n", "\(summary.all)")
      // The example's clouds are quiet until somebody switches them on.
      let status = try workingCopy.helix("status")
      #expect(status.status == 0 && !status.output.contains(".yaml:"), "\(status.all)")
      try applied("a setting and a label") {
        try workingCopy.editClusterFile {
          $0 = $0.replacing("image-gc-high-threshold=55", with: "image-gc-high-threshold=60")
        }
        try workingCopy.write(
          "k3s_config: { node-label+: [example.org/rack=a1] }\n",
          to: "inventory/host_vars/worker-1.yaml")
      }
      let label = try lab.inside(
        "master-2", "k3s kubectl get nodes -l example.org/rack=a1 -o name")
      #expect(label.output == "node/worker-1\n", "\(label.all)")
      try applied("a package") {
        try workingCopy.write("packages: [sudo, jq]\n", to: "inventory/group_vars/worker.yaml")
      }
      #expect(try lab.inside("worker-2", "echo '{}' | jq .").output == "{}\n")

      _ = try lab.inside("worker-1", "echo changed >>/etc/motd")
      let drift = try workingCopy.helix("drift")
      #expect(
        drift.output == "worker-1/file:/etc/motd  file differs  (changed on the host)\n",
        "\(drift.all)")
      try applied("what somebody has changed", isDrift: true) {}

      let release = Lab.patchRelease
      try applied("an upgrade") {
        try workingCopy.setRelease(release)
        try workingCopy.upgrade("  strategy: ssh")
      }
      try workingCopy.expectEverywhere(release)
      try applied("a worker that is replaced") { try workingCopy.wipe("worker-2") }

      try workingCopy.powerOff("master-3")
      let without = try workingCopy.helix("apply", "--auto-approve", "--lost", "master-3")
      try #require(without.status == 0, "\(without.all)")
      try applied("another machine for a lost server") { try lab.lab("wipe", "master-3") }

      let saved = try workingCopy.helix("etcd", "save", "--name", "friday", "--copy", "backups")
      try #require(saved.status == 0, "\(saved.all)")
      let backups = workingCopy.folder.appending(path: "backups").path
      let names = try FileManager.default.contentsOfDirectory(atPath: backups)
      let name = try #require(names.first { $0.hasPrefix("friday-") })
      let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", "backups/\(name)")
      try #require(restored.status == 0, "\(restored.all)")
      #expect(
        restored.errors.hasSuffix(
          "The other servers are stopped. To rejoin them, run: helix-infra apply\n"),
        "\(restored.all)")
      try applied("a cluster that went back") {}
      try workingCopy.expectAllNodesReady()

      let history = try workingCopy.helix("history")
      let last = history.output.split(separator: "\n").last.map(String.init) ?? ""
      #expect(last.contains(/^\d{8}T\d{6}Z  done  \d+ s +apply +\S+ on \S+  \S/), "\(history.all)")
      let shared = try workingCopy.helix("history", "--cluster")
      for part in ["--lost master-3", "etcd restore", String(last.prefix(16))] {
        #expect(shared.output.contains(part), "\(shared.all)")
      }
    }

    /// Plans, shows who has changed what, applies, and requires that nothing is left to do.
    private func applied(
      _ work: String, isDrift: Bool = false, after change: () throws -> Void
    ) throws {
      try change()
      let ran = try workingCopy.helix("apply", "--auto-approve")
      try #require(ran.status == 0, "\(work): \(ran.all)")
      let plan = try workingCopy.helix("plan", "-v")
      #expect(plan.output.contains("No changes"), "\(work): \(plan.all)")
      #expect(ran.output.contains("changed on the host") == isDrift, "\(work): \(ran.all)")
      #expect(!ran.errors.contains("warning"), "\(work): \(ran.all)")
    }
  }
}
