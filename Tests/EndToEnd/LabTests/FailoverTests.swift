import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests failover to AWS as simulated by moto.
  ///
  /// EC2 instances boot in the lab, where Debian's cloud-init runs their user data.
  @Suite("failover to AWS")
  struct FailoverTests {
    private let site: FailoverLab
    private var lab: Lab { site.lab }
    private var workingCopy: WorkingCopy { site.workingCopy }

    init() throws { site = try FailoverLab { try WorkingCopy($0, ExampleOptions(linode: true)) } }

    private func declareTarget() throws {
      // Record the replica counts during the health check, because the drill cluster is deleted afterwards.
      let getReplicas = "k3s kubectl get deployments -o jsonpath='{.items[*].spec.replicas}'"
      try workingCopy.write(
        """
        #!/bin/sh
        if [ -e interrupt ]; then
          '\(helixInfra)' \(Self.clusterHistoryArguments.joined(separator: " ")) >history-at-check 2>&1
          kill -INT "$(cat interrupt)"
          rm interrupt
          exit 1
        fi
        '\(Lab.script)' exec worker-3 --dir '\(lab.folder.path)' --name '\(lab.name)' -- sh -c "\(getReplicas)" >seen || :
        """, to: "look")
      try workingCopy.write(
        """
        if [ "$HELIX_SITE" = home ]; then server=master-1; else server=worker-3; fi
        '\(Lab.script)' exec $server --dir '\(lab.folder.path)' --name '\(lab.name)' -- \\
          grep -q disable-scheduler /etc/rancher/k3s/config.yaml
        echo "$HELIX_SITE $HELIX_DRILL" >>hooks
        if [ -e fail-hook ]; then rm fail-hook; exit 1; fi
        # In a drill, the isolation must undo this.
        kubectl scale deployment mailer --replicas 2
        """, to: "hook")
      try site.declareTarget(["quiet: [default/mailer]", "checks: [sh look]", "hook: sh -e hook"])
    }

    /// Repairs the cluster record and fails back, with a hook that fails once.
    private func failBackAfterFailedHook() throws {
      try workingCopy.write("", to: "fail-hook")
      let failed = try site.start(
        helixInfra, ["failover", "back", "--auto-approve", "pilot-light", "--place", "pilot-light"]
      ).finish()
      #expect(failed.output.contains("the scheduler is disabled: sh -e hook"), "\(failed.all)")
      try #require(failed.errors.contains("hook has not succeeded"), "\(failed.all)")
      let applied = try site.start(helixInfra, ["apply", "--auto-approve"]).finish()
      #expect(applied.status == 4 && applied.errors.contains("hook has not"), "\(applied.all)")
      try site.failover("back", "--auto-approve", "pilot-light")
      let runs = try String(
        contentsOf: workingCopy.folder.appending(path: "hooks"), encoding: .utf8)
      #expect(runs == "pilot-light true\npilot-light false\nhome false\nhome false\n")
    }

    private func deploy(_ name: String) throws {
      let manifest = """
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: \(name) }
        spec:
          replicas: 2
          selector: { matchLabels: { app: \(name) } }
          template:
            metadata: { labels: { app: \(name) } }
            spec: { containers: [{ name: \(name), image: "lab/web:1" }] }
        """
      _ = try site.kubectl("master-1", "apply -f - <<'END'\n\(manifest)\nEND")
    }

    private func configMapNames(on host: String) throws -> [String] {
      try site.kubectl(host, "get configmaps -o name").split(separator: "\n")
        .map { $0.replacingOccurrences(of: "configmap/", with: "") }
        .filter { !$0.contains("kube-root") }
    }

    /// Checks that a drill scales the `quiet` workloads to zero in the drill cluster only.
    ///
    /// The primary site must remain unchanged.
    private func runDrill() throws {
      let drilled = try site.failover("drill", "--auto-approve", "pilot-light")
      #expect(
        drilled.output.contains("A failover to pilot-light would have taken this long"),
        "\(drilled.all)")
      let replicas = try String(
        contentsOf: workingCopy.folder.appending(path: "seen"), encoding: .utf8)
      #expect(replicas == "0 2", "the mailer ran during the drill")
      #expect(try site.dnsRecord.isEmpty)
      #expect(try configMapNames(on: "master-1") == ["before"])
      #expect(try site.failover("status").output.contains("drill     last passed"))
    }

    private static let recordKey = "s3://backups/helix-infra/helix/record.json"

    /// Uploads a cluster record in the format shown in docs/guides/failover.md.
    private func uploadRecord(place: String, generation: Int) throws {
      try workingCopy.write(
        """
        {
          "cluster" : "helix",
          "number" : \(generation),
          "place" : "\(place)",
          "stage" : "serving",
          "version" : 2
        }
        """, to: "record.json")
      _ = try site.aws(
        "s3", "cp", workingCopy.folder.appending(path: "record.json").path, Self.recordKey)
    }

    /// Makes a server check the cluster record, and returns the resulting state of the k3s service.
    private func k3sStateAfterRecordCheck(_ host: String) throws -> String {
      try lab.shell(host, "systemctl start helix-place; systemctl is-active k3s").output
    }

    /// Deletes the cluster record, checks that apply reports it as missing, and recreates the record.
    ///
    /// apply detects the deletion from state stored on the server.
    private func deleteAndRepairRecord() throws {
      try uploadRecord(place: "home", generation: Int(Date().timeIntervalSince1970))
      #expect(try k3sStateAfterRecordCheck("master-1") == "active\n")
      _ = try site.aws("s3", "rm", Self.recordKey)
      #expect(try k3sStateAfterRecordCheck("master-1") == "active\n")
      let applied = try site.start(helixInfra, ["apply", "--auto-approve"]).finish()
      #expect(applied.status == 4 && applied.errors.contains("is missing"), "\(applied.all)")
      try site.failover("back", "pilot-light", "--place", "home", "--auto-approve")
    }

    /// Checks that a planned failover keeps the primary site running if the instances reject the operator's SSH key.
    private func failOverWithRejectedKey() throws {
      let file = workingCopy.folder.appending(path: "inventory/aws.yaml")
      let declared = try String(contentsOf: file, encoding: .utf8)
      let other = try String(
        contentsOf: lab.folder.appending(path: "hostkeys/master-1/ssh_host_ed25519_key.pub"),
        encoding: .utf8
      ).trimmingCharacters(in: .newlines)
      try workingCopy.write(
        declared.replacing(/authorized-keys: .*/, with: "authorized-keys: [\"\(other)\"]"),
        to: "inventory/aws.yaml")
      let moved = try site.failover(
        "apply", "--planned", "--auto-approve", "pilot-light", status: 4)
      #expect(moved.errors.contains("nothing was stopped"), "\(moved.all)")
      #expect(try k3sStateAfterRecordCheck("master-1") == "active\n")
      try site.failover("back", "--auto-approve", "pilot-light")
      try workingCopy.write(declared, to: "inventory/aws.yaml")
    }

    /// Removes the token hash from the metadata of every snapshot.
    ///
    /// Old k3s versions do not store the hash, and copying a snapshot can drop it.
    private func removeTokenHashes() throws {
      _ = try site.aws(
        "s3", "cp", "--recursive", "--metadata-directive", "REPLACE", "--metadata", "copied=yes",
        "s3://backups/home/", "s3://backups/home/")
    }

    private func clearHostKeyTags() throws {
      let machines = try site.aws(
        "ec2", "describe-instances", "--filters", "Name=instance-state-name,Values=running",
        "--query", "Reservations[].Instances[].InstanceId", "--output", "text")
      for id in machines.split(whereSeparator: \.isWhitespace) {
        _ = try site.aws(
          "ec2", "create-tags", "--resources", "\(id)", "--tags", "Key=helix-host-key,Value=")
      }
      // Send extra requests, because EC2 returns the updated tag only after a few calls.
      for _ in 1...2 { _ = try site.aws("ec2", "describe-instances") }
    }

    /// Checks that `failover connect` recreates the hosts file and kubeconfig without changing the cluster record.
    private func connectAnotherMachine() throws {
      let record = try site.aws("s3", "cp", Self.recordKey, "-")
      let files = ["inventory/hosts-pilot-light.yaml", Self.kubeconfig].map {
        workingCopy.folder.appending(path: $0)
      }
      for file in files { try FileManager.default.removeItem(at: file) }
      try site.failover("connect")
      #expect(try String(contentsOf: files[0], encoding: .utf8).contains("pilot-light-server-1"))
      #expect(
        try String(contentsOf: files[1], encoding: .utf8)
          .contains("server: https://ec2-10-77-0-23.eu-central-1.compute.amazonaws.com:"))
      #expect(try site.aws("s3", "cp", Self.recordKey, "-") == record)
    }

    private static let clusterHistoryArguments = [
      "history", "--cluster", "--inventory", "inventory/hosts-pilot-light.yaml", "last",
    ]

    /// Interrupts a failover during the health check, then resumes the failover.
    ///
    /// At that point, all phases on the servers have succeeded.
    private func failOverWithInterruption() throws -> ProcessResult {
      let running = try site.start(
        helixInfra, ["failover", "apply", "--auto-approve", "pilot-light"])
      try workingCopy.write("\(running.pid)", to: "interrupt")
      let interrupted = running.finish()
      try #require(interrupted.status == 130, "\(interrupted.all)")
      let atCheck = try String(
        contentsOf: workingCopy.folder.appending(path: "history-at-check"), encoding: .utf8)
      #expect(atCheck.contains("Z  unfinished  "), "\(atCheck)")
      let shared = try site.start(helixInfra, Self.clusterHistoryArguments).finish()
      #expect(shared.output.contains("Z  interrupted  "), "\(shared.all)")
      try site.failover("apply", "--auto-approve", "pilot-light")
      return interrupted
    }

    private static let kubeconfig = ".helix-infra/kubeconfig"

    @Test("fails over to AWS after the primary site is lost, and fails back", .long)
    func failoverAndFailback() throws {
      try declareTarget()
      try workingCopy.formCluster()
      _ = try site.kubectl("master-1", "create configmap before --from-literal=a=b")
      for name in ["mailer", "shop"] { try deploy(name) }
      let saved = try workingCopy.helix("etcd", "save", "--auto-approve")
      try #require(saved.status == 0, "\(saved.all)")

      let healthy = try site.failover("apply", "--auto-approve", "pilot-light", status: 4)
      #expect(healthy.errors.contains("is still running at the primary site"), "\(healthy.all)")
      try deleteAndRepairRecord()
      try runDrill()
      try failOverWithRejectedKey()
      let status = try workingCopy.helix("status")
      #expect(status.output.contains(/the latest in S3 is|old, in S3/), "\(status.all)")

      for host in workingCopy.hosts { try lab.control("kill", host) }
      try removeTokenHashes()
      let moved = try failOverWithInterruption()
      #expect(moved.errors.contains("== verify snapshot on-demand-master-1-"), "\(moved.all)")
      // The example has a Linode pool but no API token, which causes a warning.
      #expect(
        moved.errors.contains("warning: the instances of the Linode pools were not"), "\(moved.all)"
      )
      #expect(try configMapNames(on: "worker-3") == ["before"])
      #expect(try site.dnsRecord == "10.77.0.24")
      try connectAnotherMachine()
      #expect(try site.httpsSources() == "0.0.0.0/0", "the drill's restriction remains")
      // A failover refuses machines that a drill has used.
      #expect(try lab.shell("worker-4", "mkdir /etc/helix-drill").status == 0)
      let reused = try site.failover("apply", "--auto-approve", "pilot-light", status: 4)
      #expect(reused.errors.contains("still has the instances of a drill"), "\(reused.all)")
      _ = try lab.shell("worker-4", "rmdir /etc/helix-drill")
      // Repeating the failover is safe, and recovers instances whose host key tag is empty.
      try clearHostKeyTags()
      try site.failover("apply", "--auto-approve", "pilot-light")
      _ = try site.kubectl("worker-3", "create configmap during --from-literal=a=b")

      for host in workingCopy.hosts { try lab.control("start", host) }
      // Servers at the primary site read the cluster record, and log why k3s does not start.
      let journal = try lab.shell("master-1", "systemctl start k3s; journalctl -u k3s -b -o cat")
      #expect(journal.output.contains("the cluster has moved to pilot-light"), "\(journal.all)")
      #expect(try lab.shell("master-1", "systemctl is-active k3s").output == "inactive\n")
      let applied = try site.start(helixInfra, ["apply", "--auto-approve"]).finish()
      #expect(
        applied.status == 4 && applied.errors.contains("is active at site pilot-light"),
        "\(applied.all)")
      // An outdated cluster record neither stops the target nor starts the primary site.
      try uploadRecord(place: "home", generation: 1000)
      #expect(try k3sStateAfterRecordCheck("worker-3") == "active\n")
      _ = try lab.shell("master-1", "systemctl start k3s")
      #expect(try k3sStateAfterRecordCheck("master-1") == "inactive\n")
      // Simulate a primary site that runs an older k3s version than the snapshot.
      if !Lab.isOfficialK3s {
        _ = try lab.shell(
          "master-1",
          "sed -i '/^--version/s/version v1[.][0-9]*/version v1.20/' /usr/local/bin/k3s")
      }
      try failBackAfterFailedHook()
      #expect(try configMapNames(on: "master-1") == ["before", "during"])
      #expect(try site.dnsRecord == "203.0.113.7")
      let history = try workingCopy.helix("history", "--cluster", "last")
      #expect(history.output.contains(/Z  done  .* failover/), "\(history.all)")
      let running = try site.aws(
        "autoscaling", "describe-auto-scaling-groups", "--query",
        "sum(AutoScalingGroups[].DesiredCapacity)", "--output", "text")
      #expect(Int(running) == 0)
      #expect(try site.aws("s3", "ls", "s3://backups/home/").contains("after-failback-master-1-"))
      site.expectNoDeniedRequest()
      try workingCopy.expectEmptyPlan()

      // If the cluster record names another site, the primary site stops k3s itself. This works even if the operator
      // cannot reach the primary site.
      try uploadRecord(place: "pilot-light", generation: Int(Date().timeIntervalSince1970) + 60)
      #expect(try k3sStateAfterRecordCheck("master-1") == "inactive\n")
    }
  }
}
