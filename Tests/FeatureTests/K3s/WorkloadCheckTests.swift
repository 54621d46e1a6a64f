import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixK3s

private let healthy = WorkloadHost.healthy
private let pressure = WorkloadHost.pressure
private let web = WorkloadHost.web
private let unreadyWeb = WorkloadHost.unreadyWeb
private let evictedWeb = WorkloadHost.evictedWeb

@Suite("the health check of workloads, in a shell")
struct WorkloadCheckTests {
  private static let failures: [(String, String)] = [
    (pressure + web, "new condition on worker-1: DiskPressure"),
    (
      healthy + evictedWeb,
      "pods that the kubelet evicted: default/web\n  Evicted: Pod was rejected"
    ),
    (healthy + "pod|9417afae|default/web|Failed|False|| |OutOfpods|\n", "default/web\n  OutOfpods"),
    (
      healthy + "pod|9417afae|default/web|Failed|False|2026-12-27T11:10:20Z| |Evicted|\n",
      "pods that the kubelet evicted: default/web"
    ),
    (healthy + unreadyWeb, "pods that are no longer ready: default/web"),
    (healthy + "condition|NetworkUnavailable|True\n" + web, "worker-1: NetworkUnavailable"),
  ]

  @Test("rolls back any node whose workloads fail shortly after it is ready", arguments: failures)
  func rollsBack(state: String, evidence: String) throws {
    let host = try WorkloadHost()
    try host.report(healthy + web)
    try host.report(state, from: 20)
    try host.report(healthy + evictedWeb, afterRestart: 2)
    let ran = try host.change()
    #expect(ran.status == 81 && ran.output.contains(evidence), "\(ran.all)")
    #expect(try host.activeConfig == "old\n")
    let left = try host.shell.files(below: ["var/lib/helix-infra"]).keys
    #expect(!left.contains { $0.contains("baseline") || $0.contains("digest") }, "\(left)")
  }

  @Test("finds an evicted pod that its controller has already deleted in the kubelet's log")
  func deletedAfterEviction() throws {
    let host = try WorkloadHost()
    try host.report(healthy)
    try host.report(healthy, afterRestart: 2)
    try host.shell.write(WorkloadHost.evictionLog + "\n", to: "journal")
    let ran = try host.change()
    #expect(ran.status == 81 && ran.output.contains("evicted: default/web"), "\(ran.all)")
  }

  private static let withoutNetwork = healthy.replacing("Ready|True", with: "Ready|False")
  private static let harmless: [String: [String]] = [
    "a pod that was not ready": [healthy + unreadyWeb, healthy + unreadyWeb],
    "a crash-looping pod that was ready for a moment": [
      healthy + "pod|9417afae|default/web|Running|True||2101-12-27T11:08:17Z ||\n",
      healthy + unreadyWeb,
    ],
    "a pod that is replaced by an unready one of the same name": [
      healthy + web, healthy + unreadyWeb.replacing("9417afae", with: "2e1f6628"),
    ],
    "a terminating pod": [
      healthy + web, healthy + "pod|9417afae|default/web|Running|False|2026-12-27T11:10:20Z| ||\n",
    ],
    "a finished pod": [healthy + web, healthy + "pod|9417afae|default/web|Succeeded|False|| ||\n"],
    "a failed Job": [healthy + web, healthy + "pod|9417afae|default/web|Failed|False|| ||\n"],
    "a node shutdown": [
      healthy + web, healthy + "pod|9417afae|default/web|Failed|False|| |Terminated|\n",
    ],
    "a pod whose node has lost a label": [
      healthy + web, healthy + "pod|9417afae|default/web|Failed|False|| |NodeAffinity|\n",
    ],
    "a device plugin that has not registered yet": [
      healthy + web,
      healthy + "pod|9417afae|default/web|Failed|False|| |UnexpectedAdmissionError|"
        + "Allocate failed due to no healthy devices present\n",
    ],
    "an earlier eviction": [healthy + evictedWeb, healthy + evictedWeb],
    "earlier pressure, with its evictions": [pressure + web, pressure + evictedWeb],
    "an API that was unreachable": ["", pressure + evictedWeb],
    "a kubelet that was down": [
      healthy.replacing(/True|False/, with: "Unknown") + web, pressure + unreadyWeb,
    ],
    "no network plugin": [withoutNetwork + unreadyWeb, withoutNetwork + unreadyWeb],
  ]

  @Test("keeps the change despite what it did not cause", arguments: harmless.keys.sorted())
  func keeps(situation: String) throws {
    let states = try #require(Self.harmless[situation])
    var host = try WorkloadHost(before: states[0])
    if situation == "no network plugin" {
      host.node.cluster.serverSettings["flannel-backend"] = .text("none")
    }
    try host.report(states[1])
    let ran = try host.change(watch: 10)
    #expect(ran.status == 0, "\(ran.all)")
    #expect(try host.activeConfig == "new\n")
  }

  @Test("waits for a slow pod, a restarting network plugin and an unreachable API")
  func slowNode() throws {
    let host = try WorkloadHost()
    try host.report(healthy + "condition|NetworkUnavailable|True\n" + unreadyWeb)
    try host.report("", from: 5)
    try host.report(healthy + unreadyWeb, from: 100)
    try host.report(healthy + web, from: 300)
    let ran = try host.change(watch: 10)
    #expect(ran.status == 0, "\(ran.all)")
  }

  @Test("neither commits nor rolls back while the API stays unreachable", arguments: [0, 10])
  func unreachableAPI(watch: Int) throws {
    let host = try WorkloadHost()
    try host.report(healthy + web)
    try host.report("", from: 5)
    let ran = try host.change(watch: watch)
    #expect(ran.status == 86, "\(ran.all)")
    #expect(
      try host.activeConfig == "new\n" && host.shell.read("\(WorkloadHost.config).old") == "old\n")
  }

  @Test("rolls back the canary when a check that passed before fails", arguments: ["old", "never"])
  func checks(passingConfig: String) throws {
    var host = try WorkloadHost()
    host.node.cluster.rollout.checks = [
      HookCommand("echo connection refused; grep -q \(passingConfig) \(K3sPaths.config)")
    ]
    for restart in 1...2 { try host.report(healthy + web, afterRestart: restart) }
    let ran = try host.change(watch: 10)
    #expect(ran.status == (passingConfig == "old" ? 81 : 0), "\(ran.all)")
    #expect(
      ran.output.contains("in a row: exit status 1\n> connection refused")
        == (passingConfig == "old"), "\(ran.all)")
  }

  @Test("runs the checks only once the pods are ready again")
  func checksAwaitPods() throws {
    var host = try WorkloadHost()
    host.node.cluster.rollout.checks = [
      HookCommand(
        "\(K3sPaths.binary) kubectl --kubeconfig kubelet.kubeconfig get pods --all-namespaces"
          + " --field-selector spec.nodeName=worker-1 -o jsonpath | grep -q 'Running|True'")
    ]
    try host.report(healthy + web)
    try host.report(healthy + unreadyWeb, from: 5)
    try host.report(healthy + web, from: 90)
    let ran = try host.change(watch: 10)
    #expect(ran.status == 0 && !ran.all.contains("is ignored"), "\(ran.all)")
  }

  @Test("stops an OS update whose canary has new pressure")
  func osUpdate() throws {
    let host = try WorkloadHost()
    let canary = ChangeVerification(node: host.node, watch: 10).aroundOSUpdate(service: "k3s-agent")
    #expect(try host.run(canary.before).status == 0)
    try host.report(pressure + web, afterRestart: 0)
    let ran = try host.run(canary.after)
    #expect(ran.status == 1 && ran.output.hasSuffix("worker-1: DiskPressure\n"), "\(ran.all)")
  }
}

// MARK: - Servers

extension WorkloadCheckTests {
  private func serverUnderPressure() throws -> WorkloadHost {
    let host = try WorkloadHost(.server, before: healthy)
    try host.report(healthy)
    try host.report(pressure, from: 20)
    try host.report(healthy, afterRestart: 2)
    return host
  }

  @Test(
    "rolls back a server without pods only if quorum allows",
    arguments: [
      (1, 0, true), (2, 1, true), (2, 0, false), (3, 2, true), (3, 1, false), (4, 2, false),
      (5, 3, true), (5, 2, false),
    ])
  func quorum(voters: Int, connected: Int, isAllowed: Bool) throws {
    let host = try serverUnderPressure()
    try host.runEtcd(voters: voters, connected: connected)
    let ran = try host.change(watch: 5)
    #expect(ran.status == (isAllowed ? 81 : 83), "\(ran.all)")
    #expect(ran.output.contains("new condition on master-1: DiskPressure"), "\(ran.all)")
    #expect(ran.output.contains("etcd has \(voters) voting members") == !isAllowed, "\(ran.all)")
    #expect(try host.activeConfig == (isAllowed ? "old\n" : "new\n"))
  }

  @Test("does not restart a server if another one fails while the baseline is recorded")
  func peerFailsBeforeRestart() throws {
    let host = try WorkloadHost(.server)
    try host.report(healthy + web)
    try host.runEtcd(voters: 3, connected: 1, fromRestart: 0)
    let refused = try host.change()
    #expect(refused.status == 87 && refused.output.contains("a restart needs 2"), "\(refused.all)")
    #expect(try host.activeConfig == "old\n")
    #expect(try !host.shell.calls.contains { $0.contains("block restart") })
    try host.runEtcd(voters: 3, connected: 2)
    #expect(try host.change().status == 0)
    #expect(try host.activeConfig == "new\n")
  }

  @Test("keeps a needed voter running after a single crash, and during an election")
  func neededVoter() throws {
    let host = try serverUnderPressure()
    try host.runEtcd(voters: 3, connected: 1)
    let (systemctl, curl) = (try host.shell.read("bin/systemctl"), try host.shell.read("bin/curl"))
    try host.shell.program("systemctl", systemctl.replacing("NRestarts=0", with: "NRestarts=1"))
    let afterCrash = try host.change(watch: 5)
    #expect(afterCrash.status == 83, "\(afterCrash.all)")
    // Both loopback addresses fail once.
    try host.shell.program(
      "curl",
      curl.replacing(
        "*:2381/health)",
        with:
          #"*:2381/health) echo >>"$ROOT/probes"; [ "$(wc -l <"$ROOT/probes")" -gt 2 ] || exit 22;"#
      ))
    let inElection = try host.resume()
    #expect(inElection.status == 83, "\(inElection.all)")
  }

  @Test("does not resume the rollback of an upgrade once etcd has converted its data")
  func convertedData() throws {
    let host = try serverUnderPressure()
    try host.runEtcd(voters: 3, connected: 1)
    var upgrade = try host.restart(watch: 5)
    upgrade.etcdSnapshot = "before-v1.35.10-k3s1"
    #expect(try host.run(upgrade.instruction).status == 83)
    try host.runEtcd(voters: 3, connected: 2, version: "3.6")
    let ran = try host.resume()
    #expect(ran.status == 84 && ran.output.contains("converted its data to 3.6"), "\(ran.all)")
    #expect(try host.activeConfig == "new\n")
  }

  @Test("finishes a refused rollback once quorum allows, after transferring the leadership")
  func deferredRollback() throws {
    let host = try serverUnderPressure()
    try host.runEtcd(voters: 3, connected: 1)
    #expect(try host.change(watch: 5).status == 83)
    #expect(try host.resume().status == 83)
    try host.runEtcd(voters: 3, connected: 2, leads: true)
    let ran = try host.resume()
    #expect(ran.status == 81 && ran.output.contains("master-1: DiskPressure"), "\(ran.all)")
    #expect(try host.activeConfig == "old\n")
    let calls = try host.shell.calls.compactMap {
      $0.firstMatch(of: /transfer-leadership|block restart/).map { String($0.output) }
    }
    #expect(calls == ["block restart", "transfer-leadership", "block restart"])
  }
}

// MARK: - Interrupted and failed rollbacks

extension WorkloadCheckTests {
  @Test("judges an interrupted change by the baseline from before it")
  func resumed() throws {
    let host = try WorkloadHost()
    try host.interruptChange()
    try host.report(pressure + evictedWeb)
    try host.report(healthy + evictedWeb, afterRestart: 2)
    let ran = try host.resume()
    #expect(ran.status == 81 && ran.output.contains("DiskPressure"), "\(ran.all)")
    let digest = RolledBackChange.digest(of: try host.restart().files)
    #expect(try host.shell.read("var/lib/helix-infra/k3s-taken-back").hasPrefix(digest))
  }

  @Test("stops the rollout if the script of an interrupted run has rolled back since the plan")
  func rolledBackSincePlan() throws {
    let host = try WorkloadHost()
    try host.report(pressure + web)
    try host.report(healthy + web, afterRestart: 2)
    #expect(try host.change().status == 81)
    let ran = try host.resume()
    #expect(ran.status == 81 && ran.output.contains("worker-1: DiskPressure"), "\(ran.all)")
    let record = try host.shell.read("var/lib/helix-infra/k3s-taken-back")
    let files = try host.restart().files
    let warning = RolledBackChange(record)?.confirmationReason(for: files, on: host.node)
    #expect(warning?.reason?.contains("worker-1: DiskPressure") == true)
  }

  @Test("ignores a baseline that is older than an hour")
  func staleBaseline() throws {
    let host = try WorkloadHost()
    try host.interruptChange()
    let baseline = try host.shell.read(WorkloadHost.baseline)
    try host.shell.write(
      baseline.replacing(/saved\|\d+/, with: "saved|1000000000"), to: WorkloadHost.baseline)
    try host.report(pressure + evictedWeb)
    #expect(try host.resume().status == 0)
    #expect(try host.activeConfig == "new\n")
  }

  @Test(
    "a change after an interrupted one must remove its pressure, but is not blamed for its evictions",
    arguments: [true, false])
  func correction(removesPressure: Bool) throws {
    let host = try WorkloadHost()
    try host.interruptChange()
    try host.report(pressure + evictedWeb)
    try host.report(pressure + evictedWeb, afterRestart: 2)
    if removesPressure { try host.report(healthy + evictedWeb, afterRestart: 2, from: 10) }
    try host.report(healthy + evictedWeb, afterRestart: 3)
    let ran = try host.change(to: "corrected\n")
    #expect(ran.status == (removesPressure ? 0 : 81), "\(ran.all)")
    #expect(try host.activeConfig == (removesPressure ? "corrected\n" : "old\n"))
  }

  @Test("reports a rollback as failed if the pressure returns")
  func pressureReturns() throws {
    let host = try WorkloadHost()
    try host.report(pressure + web)
    try host.report(healthy + web, afterRestart: 2)
    try host.report(pressure + web, afterRestart: 2, from: 20)
    let ran = try host.change()
    #expect(ran.status == 82, "\(ran.all)")
    #expect(ran.output.hasSuffix("after the rollback:\nnew condition on worker-1: DiskPressure\n"))
    #expect(try host.resume().status == 82)
  }

  @Test("a failed rollback quotes both failures, claims no cause, and names the snapshot")
  func failedRollback() throws {
    let host = try WorkloadHost(.server)
    let snapshot = "before-v1.35.10-k3s1-master-1-1798369708"
    try host.shell.write("", to: "var/lib/rancher/k3s/server/db/snapshots/\(snapshot)")
    try host.shell.program(
      "systemctl",
      #"case "$*" in *LoadState*k3s.service) echo LoadState=loaded ;; is-active*) exit 3 ;; esac"#)
    try host.shell.program(
      "journalctl",
      """
      seq 40
      if grep -q new "$ROOT/\(WorkloadHost.config)"
      then echo 'kubelet exited: failed to parse kubelet flag: unknown flag: --fail-cgroupv1'
      else echo 'invalid downgrade; server version is lower than determined cluster version'; fi
      """)
    var restart = try host.restart()
    restart.etcdSnapshot = "before-v1.35.10-k3s1"
    let ran = try host.run(restart.instruction)
    let shown = ran.output.split(separator: "\n").suffix(20).joined(separator: "\n")
    let evidence =
      /(?s)with the change:.*--fail-cgroupv1.*after the rollback:.*invalid downgrade/
    #expect(ran.status == 82 && shown.contains(evidence), "\(ran.all)")
    #expect(shown.hasSuffix("helix-infra etcd restore \(snapshot)"), "\(ran.all)")
    guard case .launch(let launch) = restart.instruction else { throw Diagnostic("no launch") }
    let failure = try #require(launch.failures?[82])
    #expect(failure.reason?.contains("cause") == false)
    #expect(failure.remedy?.contains("before-v1.35.10-k3s1-") == true)
  }
}
