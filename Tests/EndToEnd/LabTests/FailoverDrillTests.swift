import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests the drill firewall with a pod that writes to the production database through two node ports.
  @Suite("the isolation of a drill", .long)
  struct FailoverDrillTests {
    /// A Deployment that writes rows such as `2311`: the last octets of its node's address and of the destination.
    ///
    /// Production nodes end in .11 and .21, and drill nodes in .23 and .24. The pod always tries .21 before .11.
    private static let writerManifest = """
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: writer }
      spec:
        selector: { matchLabels: { app: writer } }
        template:
          metadata: { labels: { app: writer } }
          spec:
            terminationGracePeriodSeconds: 1
            containers:
              - name: writer
                image: busybox:1
                env: [{ name: NODE, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }]
                command: [sh, -c]
                args:
                  - |
                    while :; do
                      for to in 21 11; do
                        timeout 15 wget -qO- "http://10.77.0.$to:30081/cgi-bin/ledger/add?${NODE##*.}$to"
                      done
                      sleep 10
                    done
      """

    /// Waits for the two writes that must succeed: from production to .21, and from the drill to the allowed .11.
    private static let checkScript = """
      curl -fsS -m 20 -o answer http://10.77.0.11:30081/cgi-bin/ledger/rows
      grep -x '[12]121' answer
      grep -x '2[34]11' answer
      aws ec2 describe-security-groups --region eu-central-1 --output text \
      --query '\(FailoverLab.httpsSourcesQuery)' >sources
      """

    /// The same writer on the host network, whose rows start with 9.
    private static let hostWriterManifest = writerManifest.replacing("writer", with: "host-writer")
      .replacing("terminationGrace", with: "hostNetwork: true\n      terminationGrace")
      .replacing("add?", with: "add?9")

    @Test(
      "a failover drill blocks an unrecognized workload from writing to the production database")
    func blocksWrites() throws {
      let site = try FailoverLab()
      let workingCopy = site.workingCopy
      try workingCopy.write(Self.checkScript, to: "check")
      // Without `restore`, the copy has no database, which the web app needs to become ready.
      try site.declareTarget([
        "drill-egress: [10.77.0.11/32]", "quiet: [ledger/app]", "checks: [sh -e check]",
      ])
      _ = try Applications(formingClusterOf: workingCopy)
      try site.apply([Self.writerManifest, Self.hostWriterManifest], on: "master-1")
      let saved = try workingCopy.helix("etcd", "save", "--auto-approve")
      try #require(saved.status == 0, "\(saved.all)")

      let drill = try site.failover("drill", "--auto-approve", "pilot-light")
      try expectInManual(drill.output, as: "drill")
      #expect(drill.output.contains("not isolated: CoreDNS"), "\(drill.all)")
      #expect(drill.errors.contains("StatefulSet ledger/db: 0 of 1 pods ready"), "\(drill.all)")
      let reports = try FileManager.default.contentsOfDirectory(
        at: workingCopy.folder.appending(path: ".helix-infra/drills"),
        includingPropertiesForKeys: nil)
      let report = try String(contentsOf: try #require(reports.first), encoding: .utf8)
      #expect(report.contains("FailedScheduling"), "\(report)")
      let rows: [String] = try site.consumeHealthCheckOutput().components(separatedBy: "\n")
      #expect(rows.contains("2311") || rows.contains("2411"), "\(rows)")
      #expect(!rows.contains("2321") && !rows.contains("2421"), "\(rows)")
      #expect(rows.contains { $0.hasPrefix("9") }, "\(rows)")
      #expect(!rows.contains { $0.hasPrefix("923") || $0.hasPrefix("924") }, "\(rows)")
      #expect(try site.runSchedules(afterMinutes: 600) == "")
      let sources = try String(
        contentsOf: workingCopy.folder.appending(path: "sources"), encoding: .utf8)
      #expect(sources == "10.77.0.0/24\n")
      let status = try site.start(helixInfra, ["failover", "status"]).finish()
      #expect(status.output.contains("drill     last passed"), "\(status.all)")
      #expect(!status.all.contains("does not match aws.yaml"), "\(status.all)")
      try expectReportOfFailedDrill(at: site)
      site.expectNoDeniedRequest()
    }

    @Test("the deadline of a killed drill does not stop the failover that follows it")
    func failoverAfterKilledDrill() throws {
      let site = try FailoverLab()
      try site.declareTarget([])
      try site.workingCopy.formCluster()
      try site.workingCopy.helix.require("etcd", "save", "--auto-approve")
      let drill = try site.start(
        helixInfra, ["failover", "drill", "--auto-approve", "pilot-light"])
      let size = "sum(AutoScalingGroups[].DesiredCapacity)"
      while try drill.isRunning
        && site.aws("autoscaling", "describe-auto-scaling-groups", "--query", size) != "2"
      {
        Thread.sleep(forTimeInterval: 1)
      }
      drill.signal(SIGKILL)
      let killed = drill.finish()
      let schedules = try site.aws("scheduler", "list-schedules", "--query", "length(Schedules)")
      try #require(schedules == "2", "\(killed.all)")

      try site.failover("apply", "--planned", "--auto-approve", "pilot-light")
      #expect(try site.runSchedules(afterMinutes: 600) == "")
      #expect(try site.kubectl("worker-3", "get nodes").contains(" Ready "))
      #expect(try site.dnsRecord == "10.77.0.24")
      site.expectNoDeniedRequest()
    }

    /// Fails a drill with a hook, because a check would be retried for ten minutes.
    private func expectReportOfFailedDrill(at site: FailoverLab) throws {
      let folder = site.workingCopy.folder
      let file = "inventory/aws.yaml"
      let settings = try String(contentsOf: folder.appending(path: file), encoding: .utf8)
      try site.workingCopy.write(settings + "\n    hook: exit 7\n", to: file)
      let drill = try site.failover("drill", "--auto-approve", "pilot-light", status: 1)
      #expect(drill.output.contains("None of its instances are left"), "\(drill.all)")
      let match = drill.errors.firstMatch(of: #/restore errors: (cat .+)/#)
      let command = String(try #require(match?.output.1, "\(drill.all)"))
      let report = try site.start("sh", ["-c", command]).finish()
      #expect(report.output.contains("deployment.apps/webhook"), "\(report.all)")
    }
  }
}
