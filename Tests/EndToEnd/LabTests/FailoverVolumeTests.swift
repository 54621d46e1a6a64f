import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests failover with a real pod that writes to a local volume.
  ///
  /// The bundled restic recipe backs up the volume to moto.
  @Suite("failover with volumes", .long)
  struct FailoverVolumeTests {
    @Test(
      "preserves volume data through a failover and an interrupted failback")
    func lostSite() throws {
      let site = try FailoverLab()
      try site.deployShopWithBackup()
      for host in site.workingCopy.hosts { try site.lab.control("kill", host) }
      let moved = try site.failover("apply", "--auto-approve", "pilot-light")
      #expect(try site.consumeHealthCheckOutput() == "before\n")
      #expect(moved.output.contains(":/var/lib/rancher/k3s/storage/pvc-"), "\(moved.all)")
      #expect(try site.pausedState(on: "worker-3") == "1 false")
      #expect(moved.output.contains("take backup helix-after-"), "\(moved.all)")
      #expect(!moved.errors.contains("no backup was taken"), "\(moved.all)")
      try site.addOrder("during", on: "worker-3")

      for host in site.workingCopy.hosts { try site.lab.control("start", host) }
      try site.workingCopy.write("", to: "hold")
      let killed = try site.start(
        helixInfra, ["failover", "back", "--auto-approve", "pilot-light"])
      while killed.isRunning, !FileManager.default.fileExists(atPath: site.file("held").path) {
        Thread.sleep(forTimeInterval: 1)
      }
      try #require(killed.isRunning, "\(killed.finish().all)")
      killed.signal(SIGKILL)
      _ = killed.finish()
      try FileManager.default.removeItem(at: site.file("hold"))
      #expect(try site.instanceStates() == "stopped\tstopped")
      #expect(try site.dnsRecord == "10.77.0.24")
      #expect(try site.pausedState(on: "master-1") == "0 true")
      let applied = try site.start(helixInfra, ["apply", "--auto-approve"]).finish()
      #expect(applied.status == 4 && applied.errors.contains("not been restored"), "\(applied.all)")

      try site.failover("back", "--auto-approve", "pilot-light")
      #expect(try site.consumeHealthCheckOutput() == "before\nduring\n")
      #expect(try site.instanceStates() == "" && site.dnsRecord == "203.0.113.7")
      #expect(try site.pausedState(on: "master-1") == "1 false")
      #expect(try site.diskSnapshotCount == 2)
      let status = try site.start(helixInfra, ["failover", "status"]).finish()
      #expect(
        status.output.contains("disk snapshot of node pilot-light-agent-1, "), "\(status.all)")
      site.expectNoDeniedRequest()
    }

    @Test(
      "with a released stack and IAM policy, failback keeps the EC2 disks unless it has a final backup"
    )
    func deniedSnapshots() throws {
      // The k3s configuration that version 0.1 wrote at the target is that of its example.
      let site = try FailoverLab { try WorkingCopy(releasedIn: $0) }
      try site.deployShopWithBackup()
      try site.useReleasedStackAndPolicy()
      try site.addOrder("not backed up", on: "master-1")
      for host in site.workingCopy.hosts { try site.lab.control("kill", host) }
      let command = [helixInfra, "failover", "apply", "pilot-light"]
      let declined = try site.start(
        "/usr/bin/python3",
        ExpectScript.arguments(typing: "pilot-light\n", "no\n", at: "is accepted", into: command)
      ).finish().output
      #expect(
        declined.contains("shop/uploads") && declined.contains("no volume was replaced"),
        "\(declined)")
      try site.failover("apply", "--auto-approve", "pilot-light")

      for host in site.workingCopy.hosts { try site.lab.control("start", host) }
      let back = try site.failover("back", "--discard-target", "--auto-approve", "pilot-light")
      #expect(back.output.contains("stops k3s and all pods on pilot-light-server-1"), "\(back.all)")
      #expect(back.errors.contains("kept and still billed"), "\(back.all)")
      #expect(try site.consumeHealthCheckOutput() == "before\nnot backed up\n")
      #expect(try site.instanceStates() == "stopped\tstopped")
      let status = try site.failover("status")
      #expect(status.output.contains("2 instances with their disks"), "\(status.all)")
      try site.failover("drill", "--auto-approve", "pilot-light", status: 4)

      try site.useReleasedTags()
      try site.failover("apply", "--planned", "--auto-approve", "pilot-light")
      #expect(try site.consumeHealthCheckOutput() == "before\nnot backed up\n")
      try site.failBackAfterUpdate()
    }

    @Test("restores volumes in a drill, and fails back without data loss after a failed restore")
    func failedRestore() throws {
      let site = try FailoverLab()
      try site.deployShopWithBackup()
      let drill = try site.failover("drill", "--auto-approve", "pilot-light")
      #expect(drill.output.contains("volumes   1 bound claim"), "\(drill.all)")
      #expect(try site.consumeHealthCheckOutput() == "before\n")
      #expect(try site.diskSnapshotCount == 0)
      let status = try site.failover("status")
      #expect(status.output.contains("shop/uploads"), "\(status.all)")

      try site.workingCopy.write("", to: "fail")
      let failed = try site.failover(
        "apply", "--planned", "--auto-approve", "pilot-light", status: 1)
      #expect(failed.output.hasSuffix("failover apply pilot-light --planned\n"), "\(failed.all)")
      #expect(try site.dnsRecord == "" && site.pausedState(on: "worker-3") == "0 true")
      let record = try site.aws("s3", "cp", "s3://backups/helix-infra/helix/record.json", "-")
      #expect(record.contains(#""version" : 2"#) && record.contains("helix-final-"), "\(record)")

      // The file `fail` still exists, so this failback succeeds only if it skips the volume restore.
      try site.failover("back", "--auto-approve", "pilot-light")
      #expect(try site.consumeHealthCheckOutput() == "before\n")
      #expect(try site.instanceStates() == "")
      site.expectNoDeniedRequest()
    }
  }
}

extension FailoverLab {
  fileprivate func deployShopWithBackup() throws {
    // If the file `fail` exists, the restore fails. If the file `hold` exists, the restore waits for its deletion.
    try workingCopy.write(
      """
      [ ! -e fail ] || exit 1
      playbooks/restic/volumes restore
      [ ! -e hold ] || { touch held; while [ -e hold ]; do sleep 1; done; exit 1; }
      """, to: "restore")
    // The shop has no Service, so the check tries both nodes of the site.
    try workingCopy.write(
      """
      case $HELIX_ADDRESS in 10.77.0.24) nodes='23 24' ;; *) nodes='11 21' ;; esac
      for node in $nodes; do curl -fs -m 5 -o answer "http://10.77.0.$node:8080/orders" && exit; done
      """, to: "check")
    try declareTarget([
      "checks: [sh check]",
      // The shop uses host networking, so a drill would otherwise stop it.
      "unisolated-drills: true",
      "restore: { command: sh -e restore, backup: playbooks/restic/volumes backup }",
    ])
    try workingCopy.formCluster()
    try deployShop([try FailoverLab.text(of: "playbooks/restic/cronjob.yaml")])
    try kubectl("master-1", "-n shop create job nightly --from cronjob/restic-uploads")
    try kubectl(
      "master-1", "-n shop wait --for=condition=Complete job/nightly --timeout=600s")
    let saved = try workingCopy.helix("etcd", "save", "--auto-approve")
    try #require(saved.status == 0, "\(saved.all)")
  }

  fileprivate func file(_ name: String) -> URL { workingCopy.folder.appending(path: name) }

  fileprivate func instanceStates() throws -> String {
    try aws(
      "ec2", "describe-instances", "--filters", "Name=instance-state-name,Values=running,stopped",
      "--query", "Reservations[].Instances[].State.Name", "--output", "text")
  }

  fileprivate func pausedState(on server: String) throws -> String {
    try kubectl(
      server,
      "-n shop get deployments,cronjobs -o 'jsonpath={.items[*].spec.replicas} {.items[*].spec.suspend}'"
    )
  }

  /// Continues as if helix-infra had been updated while the cluster is at the target.
  fileprivate func failBackAfterUpdate() throws {
    try expectReleasedK3sConfig()
    try useReleasedHostsFileAndRecord()
    try failover("status")
    let plan = try start(
      helixInfra,
      ["plan", "--detailed-exitcode", "--inventory", FailoverLab.hostsFile, "playbooks/k3s.yaml"]
    ).finish()
    #expect(plan.status == 0, "\(plan.all)")

    try addOrder("during", on: "worker-3")
    try failover("back", "--auto-approve", "pilot-light")
    #expect(try consumeHealthCheckOutput() == "before\nnot backed up\nduring\n")
    #expect(try instanceStates() == "" && dnsRecord == "203.0.113.7")
  }
}
