import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("key and certificate rotation", .long)
  struct RotationTests {
    private static let servers = ["master-1", "master-2", "master-3"]

    private func makeClusterWithWriter() throws -> (WorkingCopy, APIWriter) {
      let workingCopy = try WorkingCopy(Lab.acquire())
      try workingCopy.writeInventory(servers: 3, agents: 1)
      // Use the newest k3s. helix-infra refuses to rotate keys before v1.29.15, where servers copy stale keys from each
      // other.
      try workingCopy.setRelease(Lab.newestRelease)
      try workingCopy.newCluster()
      return (workingCopy, try APIWriter(workingCopy))
    }

    @Test(
      "rotates the Secrets encryption key despite a crash in each stage, and keeps all Secrets readable",
      .injectsFault
    )
    func rotatesEncryptionKey() throws {
      let (workingCopy, writer) = try makeClusterWithWriter()
      let stages = ["prepare", "rotate", "reencrypt_finished"]
      // Each stage crashes k3s once, on whichever server starts the stage.
      let fault = { (stage: String) in "/run/k3s-stand-in/faults/secrets-encrypt-crash-\(stage)" }
      let onServers = { (command: String) in
        try Self.servers.map { try workingCopy.lab.shell($0, command).status }
      }
      for stage in stages {
        _ = try onServers("mkdir -p /run/k3s-stand-in/faults && touch \(fault(stage))")
      }
      var failures = 0
      var result = try workingCopy.helix("secrets-encrypt", "rotate-keys", "--auto-approve")
      while result.status != 0, failures < 4 {
        failures += 1
        for stage in stages
        where try onServers("[ -e \(fault(stage)) ]").contains(where: { $0 != 0 }) {
          _ = try onServers("rm -f \(fault(stage))")
        }
        let status = try workingCopy.helix("status")
        let mayNotHaveStarted = failures == 1
        #expect(status.all.contains("secrets-encrypt") || mayNotHaveStarted, "\(status.all)")
        result = try workingCopy.helix("secrets-encrypt", "rotate-keys", "--auto-approve")
      }
      #expect(result.status == 0 && failures == stages.count, "\(failures): \(result.all)")
      #expect(result.errors.hasSuffix("The Secrets encryption key was rotated.\n"), "\(result.all)")
      #expect(!result.output.contains("No changes"), "\(result.all)")
      let keys = try workingCopy.lab.shell("master-3", "k3s secrets-encrypt status -o json")
      #expect(keys.output.contains("reencrypt_finished"), "\(keys.all)")
      #expect(!keys.output.contains("inactivekeys"), "\(keys.all)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      try writer.expectNoLostWrites()
    }

    @Test("rotates the CAs and certificates despite killed runs and a server power failure")
    func rotatesCertificateAuthorities() throws {
      let (workingCopy, writer) = try makeClusterWithWriter()
      let lab = workingCopy.lab
      let first = try workingCopy.caChecksum(on: "master-1")
      for step in ["make", "note-master-1", "store"] {
        try workingCopy.kill(
          "certificate", "rotate-ca", at: "cluster/certificate-authorities#\(step)")
      }
      let running = try workingCopy.helix.start("certificate", "rotate-ca", "--auto-approve")
      let hasNewCA = try pollBlocking {
        try workingCopy.caChecksum(on: "master-1") != first || !running.isRunning
      }
      let isInterrupted = running.isRunning
      running.signal(SIGKILL)
      let killed = running.finish()
      try #require(hasNewCA && isInterrupted, "\(killed.all)")
      let plan = try workingCopy.helix("plan")
      #expect(plan.status == 4 && plan.all.contains("certificate rotate-ca"), "\(plan.all)")
      #expect(!plan.all.contains("move"), "\(plan.all)")
      #expect(try workingCopy.helix("status").all.contains("a CA rotation is in progress"))
      // A server that reboots during the rotation loads the new CAs automatically.
      try workingCopy.expectAllNodesReady()
      try workingCopy.powerOff("master-2")
      try workingCopy.powerOn("master-2")
      let resumed = try workingCopy.helix("certificate", "rotate-ca", "--auto-approve")
      #expect(resumed.status == 0, "\(resumed.all)")
      #expect(resumed.errors.hasSuffix("an earlier run started is complete.\n"), "\(resumed.all)")
      let identities = try Set(Self.servers.map { try workingCopy.caChecksum(on: $0) })
      #expect(identities.count == 1 && !identities.contains(first), "\(identities)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()

      let serial =
        "openssl x509 -noout -serial -in /var/lib/rancher/k3s/server/tls/client-admin.crt"
      let before = try lab.shell("master-1", serial).output
      try workingCopy.kill("certificate", "rotate", at: "master-2/k3s-service#restart")
      let renewed = try workingCopy.helix("certificate", "rotate", "--auto-approve")
      #expect(renewed.status == 0, "\(renewed.all)")
      #expect(renewed.errors.hasSuffix("The certificates were rotated.\n"), "\(renewed.all)")
      #expect(try lab.shell("master-1", serial).output != before)
      for command in ["rotate", "rotate-ca"] {
        let again = try workingCopy.helix("certificate", command, "--auto-approve")
        #expect(again.status == 0 && again.output.contains("No changes"), "\(again.all)")
        #expect(again.errors.contains("not rotated again"), "\(again.all)")
      }
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      // The writer still uses the kubeconfig from before the rotations.
      try writer.expectNoLostWrites()
      try restore(workingCopy, to: first)
    }

    /// Restores the snapshot from before the rotation, and expects the original CA.
    private func restore(_ workingCopy: WorkingCopy, to first: String) throws {
      let list = try workingCopy.helix("etcd", "list")
      // Use the oldest snapshot. Later snapshots may already contain the new CA from a killed run.
      let name = try #require(
        list.output.split(whereSeparator: \.isWhitespace).sorted().first {
          $0.hasPrefix("before-certificate-authorities")
        }, "\(list.all)")
      let restored = try workingCopy.helix("etcd", "restore", String(name), "--auto-approve")
      #expect(restored.status == 0, "\(restored.all)")
      #expect(restored.all.contains("also restores the old CAs"), "\(restored.all)")
      try workingCopy.apply()
      #expect(try workingCopy.caChecksum(on: "master-2") == first)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
    }
  }
}
