import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("keys of the cluster change", .long)
  struct RotationTests {
    private static let servers = ["master-1", "master-2", "master-3"]

    private func cluster() throws -> (WorkingCopy, APIWriter) {
      let workingCopy = try WorkingCopy(Lab.take())
      try workingCopy.inventory(servers: 3, agents: 1)
      // Before v1.29.15, servers take old keys from each other, so helix-infra refuses to rotate them.
      try workingCopy.setRelease(Lab.newest)
      try workingCopy.newCluster()
      return (workingCopy, try APIWriter(workingCopy))
    }

    @Test(
      "that of Secrets, with a server that crashes in its stages, and no Secret is ever unreadable",
      .injectsFault
    )
    func secretsKey() throws {
      let (workingCopy, writer) = try cluster()
      let stages = ["prepare", "rotate", "reencrypt_finished"]
      // Wherever a stage is begun, it crashes once.
      let fault = { (stage: String) in "/run/k3s-stand-in/faults/secrets-encrypt-crash-\(stage)" }
      let onServers = { (command: String) in
        try Self.servers.map { try workingCopy.lab.inside($0, command).status }
      }
      for stage in stages {
        _ = try onServers("mkdir -p /run/k3s-stand-in/faults && touch \(fault(stage))")
      }
      var failures = 0
      var ran = try workingCopy.helix("secrets-encrypt", "rotate-keys", "--auto-approve")
      while ran.status != 0, failures < 4 {
        failures += 1
        for stage in stages
        where try onServers("[ -e \(fault(stage)) ]").contains(where: { $0 != 0 }) {
          _ = try onServers("rm -f \(fault(stage))")
        }
        let status = try workingCopy.helix("status")
        let mayNotHaveBegun = failures == 1
        #expect(status.all.contains("secrets-encrypt") || mayNotHaveBegun, "\(status.all)")
        ran = try workingCopy.helix("secrets-encrypt", "rotate-keys", "--auto-approve")
      }
      #expect(ran.status == 0 && failures == stages.count, "\(failures): \(ran.all)")
      #expect(ran.errors.hasSuffix("The Secrets encryption key was rotated.\n"), "\(ran.all)")
      #expect(!ran.output.contains("No changes"), "\(ran.all)")
      let keys = try workingCopy.lab.inside("master-3", "k3s secrets-encrypt status -o json")
      #expect(keys.output.contains("reencrypt_finished"), "\(keys.all)")
      #expect(!keys.output.contains("inactivekeys"), "\(keys.all)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()
      try writer.expectNothingLost()
    }

    @Test("the CA, with a run and a server that die in between; then certificates")
    func authorities() throws {
      let (workingCopy, writer) = try cluster()
      let lab = workingCopy.lab
      let first = try workingCopy.identity(on: "master-1")
      for step in ["make", "note-master-1", "store"] {
        try workingCopy.kill(
          "certificate", "rotate-ca", at: "cluster/certificate-authorities#\(step)")
      }
      let begun = try workingCopy.begin("certificate", "rotate-ca", "--auto-approve")
      let isHalf = try waited {
        try workingCopy.identity(on: "master-1") != first || !begun.isRunning
      }
      let isInterrupted = begun.isRunning
      begun.signal(SIGKILL)
      let killed = begun.finish()
      try #require(isHalf && isInterrupted, "\(killed.all)")
      let plan = try workingCopy.helix("plan")
      #expect(plan.status == 4 && plan.all.contains("certificate rotate-ca"), "\(plan.all)")
      #expect(!plan.all.contains("move"), "\(plan.all)")
      #expect(try workingCopy.helix("status").all.contains("a CA rotation is in progress"))
      // It takes the new authorities by itself.
      try workingCopy.expectAllNodesReady()
      try workingCopy.powerOff("master-2")
      try workingCopy.powerOn("master-2")
      let resumed = try workingCopy.helix("certificate", "rotate-ca", "--auto-approve")
      #expect(resumed.status == 0, "\(resumed.all)")
      #expect(resumed.errors.hasSuffix("an earlier run started is complete.\n"), "\(resumed.all)")
      let identities = try Set(Self.servers.map { try workingCopy.identity(on: $0) })
      #expect(identities.count == 1 && !identities.contains(first), "\(identities)")
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()

      let serial =
        "openssl x509 -noout -serial -in /var/lib/rancher/k3s/server/tls/client-admin.crt"
      let before = try lab.inside("master-1", serial).output
      try workingCopy.kill("certificate", "rotate", at: "master-2/k3s-service#restart")
      let renewed = try workingCopy.helix("certificate", "rotate", "--auto-approve")
      #expect(renewed.status == 0, "\(renewed.all)")
      #expect(renewed.errors.hasSuffix("The certificates were rotated.\n"), "\(renewed.all)")
      #expect(try lab.inside("master-1", serial).output != before)
      for command in ["rotate", "rotate-ca"] {
        let again = try workingCopy.helix("certificate", command, "--auto-approve")
        #expect(again.status == 0 && again.output.contains("No changes"), "\(again.all)")
        #expect(again.errors.contains("not rotated again"), "\(again.all)")
      }
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()
      // With the kubeconfig of before all of it.
      try writer.expectNothingLost()
      try restore(workingCopy, to: first)
    }

    /// Brings the first CA back.
    private func restore(_ workingCopy: WorkingCopy, to first: String) throws {
      let list = try workingCopy.helix("etcd", "list")
      // The oldest: a run that was killed may have stored the new CA before the next one saved its own.
      let name = try #require(
        list.output.split(whereSeparator: \.isWhitespace).sorted().first {
          $0.hasPrefix("before-certificate-authorities")
        }, "\(list.all)")
      let restored = try workingCopy.helix("etcd", "restore", String(name), "--auto-approve")
      #expect(restored.status == 0, "\(restored.all)")
      #expect(restored.all.contains("also restores the old CAs"), "\(restored.all)")
      try workingCopy.apply()
      #expect(try workingCopy.identity(on: "master-2") == first)
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectNothingToDo()
    }
  }
}
