import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("upgrades through system-upgrade-controller", .long)
  struct ControllerUpgradeTests {
    private static let playbook = "playbooks/upgrade.yaml"

    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(Lab.acquire())
    }

    @Test("upgrades through system-upgrade-controller without losing an acknowledged write")
    func upgradesWithController() throws {
      try configureUpgrade("controller: { version: v0.13.4 }")
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "  artifacts:",
          with: """
              registries:
                mirrors: { docker.io: { endpoint: ["http://10.77.0.1:8000"] } }
              artifacts:
            """)
      }
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.formCluster()
      let writer = try APIWriter(workingCopy)

      try workingCopy.setRelease(Lab.patchRelease)
      try upgrade(to: Lab.patchRelease)

      // Also upgrade the controller. The newest version cannot decode drain timeouts written for the oldest version.
      try workingCopy.setRelease(Lab.nextMinorRelease)
      let channel = try workingCopy.channel(to: Lab.nextMinorRelease)
      try configureUpgrade("controller: { version: v0.20.1 }\n  channel: \(channel)")
      try upgrade(to: Lab.nextMinorRelease)

      try writer.expectNoLostWrites()
    }

    private func configureUpgrade(_ settings: String) throws {
      try workingCopy.setUpgradeSection(
        """
          strategy: controller
          \(settings)
          plans:
            servers: { concurrency: 1, drain: { timeout: 60s } }
            agents: { concurrency: 2, drain: { timeout: 60s } }
        """)
    }

    private func upgrade(to release: String) throws {
      try workingCopy.apply(Self.playbook)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectAllNodesRun(release)
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
      let status = try workingCopy.helix("upgrade", "status")
      #expect(status.status == 0, "\(status.all)")
    }
  }
}
