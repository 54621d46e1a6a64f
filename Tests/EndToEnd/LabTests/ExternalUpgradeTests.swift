import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("upgrades that another tool manages", .long)
  struct ExternalUpgradeTests {
    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(Lab.acquire())
    }

    @Test("keeps another tool's upgrade through a rollback, and joins a node with that version")
    func keepsExternalUpgrade() throws {
      try workingCopy.setUpgradeSection("  strategy: external")
      try workingCopy.lab.install(["master-1", "worker-1"])
      try workingCopy.writeInventory(servers: 1, agents: 0)
      try workingCopy.apply()
      try upgradeServer()

      let valid = try workingCopy.clusterText()
      try workingCopy.set("kube-apiserver-arg: [request-timeout=long]", of: "server", in: valid)
      let failed = try workingCopy.helix("apply", "--auto-approve")
      #expect(failed.status != 0 && failed.all.contains("rolled back"), "\(failed.all)")
      try workingCopy.editClusterFile { $0 = valid }
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.apply()

      try workingCopy.expectAllNodesRun(Lab.patchRelease)
      let binaries = try workingCopy.runOnAllHosts("k3s --version")
      #expect(binaries.values.allSatisfy { $0.contains(Lab.patchRelease) }, "\(binaries)")
      let plan = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(plan.status == 0 && plan.all.contains("k3s.version is"), "\(plan.all)")
      let status = try workingCopy.helix("upgrade", "status")
      #expect(status.status == 0, "\(status.all)")
    }

    /// Replaces the binary and restarts k3s, which is the effect of an upgrade Job.
    private func upgradeServer() throws {
      try workingCopy.lab.addToMirror(Lab.patchRelease)
      let upgraded = try workingCopy.lab.shell(
        "master-1",
        """
        set -e
        case $(uname -m) in aarch64) file=k3s-arm64 ;; *) file=k3s ;; esac
        curl -fsS -o /root/k3s "http://10.77.0.1:8000/\(Lab.patchRelease)/$file"
        install /root/k3s /usr/local/bin/k3s
        systemctl restart k3s
        """)
      try #require(upgraded.status == 0, "\(upgraded.all)")
      let isReady = try pollBlocking {
        try workingCopy.releases() == ["master-1": Lab.patchRelease]
          && workingCopy.nodes().contains { $0.contains(" Ready=True") }
      }
      try #require(isReady, "the Node is not ready with the new version")
    }
  }
}
