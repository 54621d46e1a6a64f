import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("upgrades that replace CoreDNS", .long)
  struct PackagedComponentUpgradeTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    @Test(
      "does not roll back a single-node upgrade while the web app waits for the new CoreDNS pod")
    func singleNode() throws {
      try workingCopy.writeInventory(servers: 1, agents: 0)
      try workingCopy.setUpgradeSection("  strategy: ssh")
      let applications = try Applications(formingClusterOf: workingCopy)
      try workingCopy.setRelease(Lab.nextMinorRelease)
      try applications.expectWorkloadsSurvive { try workingCopy.apply() }
      try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
    }

    @Test("stops an SSH upgrade if an image cannot be pulled", .injectsFault)
    func missingImageOverSSH() throws {
      try upgradeWithMissingImage(strategy: "ssh", playbook: "playbooks/site.yaml")
    }

    @Test("stops a controller upgrade if an image cannot be pulled", .injectsFault)
    func missingImageWithController() throws {
      try upgradeWithMissingImage(strategy: "controller", playbook: "playbooks/upgrade.yaml")
    }

    private func upgradeWithMissingImage(strategy: String, playbook: String) throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.setUpgradeSection("  strategy: \(strategy)")
      // Keep user pods off the server. Otherwise, the server's health check would detect the outage first.
      try workingCopy.set(
        "node-taint: [\"CriticalAddonsOnly=true:NoSchedule\"]", of: "server",
        in: try workingCopy.clusterText())
      let applications = try Applications(formingClusterOf: workingCopy)
      try workingCopy.setRelease(Lab.patchRelease)
      try applications.expectWorkloadsSurvive(playbooks: [playbook]) {
        try withNewImageUnavailable {
          try expectStopAfterServer(playbook)
          // The server is already upgraded, so the second run stops only if it checks CoreDNS again.
          try expectStopAfterServer(playbook)
        }
        // Recreate the pod to avoid the kubelet's image pull back-off of up to five minutes.
        try workingCopy.kubectl("-n kube-system delete pods -l k8s-app=kube-dns")
        try workingCopy.apply(playbook)
      }
      try workingCopy.expectAllNodesRun(Lab.patchRelease)
    }

    private func withNewImageUnavailable(_ body: () throws -> Void) throws {
      let tag = "1.8.4-" + Lab.patchRelease.replacing("+", with: "-")
      let marker = ".lab/mirror/withheld/rancher/mirrored-coredns-coredns:\(tag)"
      try workingCopy.write("", to: marker)
      defer { try? FileManager.default.removeItem(at: workingCopy.folder.appending(path: marker)) }
      try body()
    }

    private func expectStopAfterServer(_ playbook: String) throws {
      let applied = try workingCopy.helix("apply", "--auto-approve", playbook)
      try #require(applied.status == 1 || applied.status == 3, "\(applied.all)")
      #expect(applied.all.contains("pod kube-system/coredns-"), "\(applied.all)")
      #expect(applied.all.contains(/ErrImagePull|ImagePullBackOff/), "\(applied.all)")
      let releases = try workingCopy.releases()
      #expect(
        releases == ["master-1": Lab.patchRelease, "worker-1": Lab.release], "\(applied.all)")
    }
  }
}
