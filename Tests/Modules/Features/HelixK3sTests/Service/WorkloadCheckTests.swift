import Foundation
@testable import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

private let healthy = RestartScenario.healthyConditions
private let pressure = RestartScenario.diskPressureConditions
private let readyPod = RestartScenario.readyPod
private let unreadyPod = RestartScenario.unreadyPod
private let evictedPod = RestartScenario.evictedPod

@Suite("workload health checks after a restart")
struct WorkloadCheckTests {
  private static let failures: [(String, String)] = [
    (pressure + readyPod, "new condition on worker-1: DiskPressure"),
    (
      healthy + evictedPod,
      "pods that the kubelet evicted: default/web\n  Evicted: Pod was rejected"
    ),
    (healthy + "pod|9417afae|default/web|Failed|False|| |OutOfpods|\n", "default/web\n  OutOfpods"),
    (
      healthy + "pod|9417afae|default/web|Failed|False|2026-12-27T11:10:20Z| |Evicted|\n",
      "pods that the kubelet evicted: default/web"
    ),
    (healthy + unreadyPod, "pods that are no longer ready: default/web"),
    (healthy + "condition|NetworkUnavailable|True\n" + readyPod, "worker-1: NetworkUnavailable"),
  ]

  @Test("rolls back if workloads fail shortly after the node becomes ready", arguments: failures)
  func rollsBack(state: String, evidence: String) throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(healthy + readyPod)
    try scenario.setAPIState(state, from: 20)
    try scenario.setAPIState(healthy + evictedPod, afterRestart: 2)
    let result = try scenario.applyConfigChange()
    #expect(result.status == 81 && result.output.contains(evidence), "\(result.all)")
    #expect(try scenario.activeConfig == "old\n")
    let leftovers = try scenario.host.files(below: ["var/lib/helix-infra"]).keys
    #expect(
      !leftovers.contains { $0.contains("baseline") || $0.contains("digest") }, "\(leftovers)")
  }

  @Test("detects an eviction in the kubelet's log after the pod was deleted")
  func deletedAfterEviction() throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(healthy)
    try scenario.setAPIState(healthy, afterRestart: 2)
    try scenario.host.write(RestartScenario.evictionLog + "\n", to: "journal")
    let result = try scenario.applyConfigChange()
    #expect(result.status == 81 && result.output.contains("evicted: default/web"), "\(result.all)")
  }

  private static let withoutNetwork = healthy.replacing("Ready|True", with: "Ready|False")
  private static let unrelatedFailures: [String: [String]] = [
    "a pod that was not ready": [healthy + unreadyPod, healthy + unreadyPod],
    "a crash-looping pod that was ready for a moment": [
      healthy + "pod|9417afae|default/web|Running|True||2101-12-27T11:08:17Z ||\n",
      healthy + unreadyPod,
    ],
    "a pod that is replaced by an unready one of the same name": [
      healthy + readyPod, healthy + unreadyPod.replacing("9417afae", with: "2e1f6628"),
    ],
    "a terminating pod": [
      healthy + readyPod,
      healthy + "pod|9417afae|default/web|Running|False|2026-12-27T11:10:20Z| ||\n",
    ],
    "a finished pod": [
      healthy + readyPod, healthy + "pod|9417afae|default/web|Succeeded|False|| ||\n",
    ],
    "a failed Job": [healthy + readyPod, healthy + "pod|9417afae|default/web|Failed|False|| ||\n"],
    "a node shutdown": [
      healthy + readyPod, healthy + "pod|9417afae|default/web|Failed|False|| |Terminated|\n",
    ],
    "a pod whose node has lost a label": [
      healthy + readyPod, healthy + "pod|9417afae|default/web|Failed|False|| |NodeAffinity|\n",
    ],
    "a device plugin that has not registered yet": [
      healthy + readyPod,
      healthy + "pod|9417afae|default/web|Failed|False|| |UnexpectedAdmissionError|"
        + "Allocate failed due to no healthy devices present\n",
    ],
    "an earlier eviction": [healthy + evictedPod, healthy + evictedPod],
    "earlier pressure, with its evictions": [pressure + readyPod, pressure + evictedPod],
    "an API that was unreachable": ["", pressure + evictedPod],
    "a kubelet that was down": [
      healthy.replacing(/True|False/, with: "Unknown") + readyPod, pressure + unreadyPod,
    ],
    "no network plugin": [withoutNetwork + unreadyPod, withoutNetwork + unreadyPod],
  ]

  @Test(
    "does not roll back a change because of unrelated workload failures", .long,
    arguments: unrelatedFailures.keys.sorted())
  func ignoresUnrelatedFailures(situation: String) throws {
    let states = try #require(Self.unrelatedFailures[situation])
    var scenario = try RestartScenario(before: states[0])
    if situation == "no network plugin" {
      scenario.cluster.serverSettings["flannel-backend"] = .text("none")
    }
    try scenario.setAPIState(states[1])
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == 0, "\(result.all)")
    #expect(try scenario.activeConfig == "new\n")
  }

  @Test("waits for a slow pod, a restarting network plugin and an unreachable API")
  func slowNode() throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(healthy + "condition|NetworkUnavailable|True\n" + unreadyPod)
    try scenario.setAPIState("", from: 5)
    try scenario.setAPIState(healthy + unreadyPod, from: 100)
    try scenario.setAPIState(healthy + readyPod, from: 300)
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("neither accepts nor rolls back a change while the API is unreachable", arguments: [0, 10])
  func unreachableAPI(watch: Int) throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(healthy + readyPod)
    try scenario.setAPIState("", from: 5)
    let result = try scenario.applyConfigChange(watch: watch)
    #expect(result.status == 86, "\(result.all)")
    #expect(
      try scenario.activeConfig == "new\n"
        && scenario.host.read("\(RestartScenario.config).old") == "old\n")
  }

  @Test("rolls back the canary when a previously passing check fails", arguments: ["old", "never"])
  func checks(passingConfig: String) throws {
    var scenario = try RestartScenario()
    scenario.cluster.rollout.checks = [
      HookCommand("echo connection refused; grep -q \(passingConfig) \(K3sPaths.config)")
    ]
    for restart in 1...2 { try scenario.setAPIState(healthy + readyPod, afterRestart: restart) }
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == (passingConfig == "old" ? 81 : 0), "\(result.all)")
    #expect(
      result.output.contains("in a row: exit status 1\n> connection refused")
        == (passingConfig == "old"), "\(result.all)")
  }

  @Test("runs rollout checks only after the pods are ready again")
  func checksAwaitPods() throws {
    var scenario = try RestartScenario()
    scenario.cluster.rollout.checks = [
      HookCommand(
        "\(K3sPaths.binary) kubectl --kubeconfig kubelet.kubeconfig get pods --all-namespaces"
          + " --field-selector spec.nodeName=worker-1 -o jsonpath | grep -q 'Running|True'")
    ]
    try scenario.setAPIState(healthy + readyPod)
    try scenario.setAPIState(healthy + unreadyPod, from: 5)
    try scenario.setAPIState(healthy + readyPod, from: 90)
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == 0 && !result.all.contains("is ignored"), "\(result.all)")
  }

  @Test("stops an OS update if the canary reports a new pressure condition")
  func osUpdate() throws {
    let scenario = try RestartScenario()
    let canary = ChangeVerification(node: scenario.node, watch: 10).osUpdateInstructions(
      service: "k3s-agent")
    #expect(try scenario.run(canary.before).status == 0)
    try scenario.setAPIState(pressure + readyPod, afterRestart: 0)
    let result = try scenario.run(canary.after)
    #expect(
      result.status == 1 && result.output.hasSuffix("worker-1: DiskPressure\n"), "\(result.all)")
  }
}

// MARK: - Servers

extension WorkloadCheckTests {
  private func serverUnderPressure() throws -> RestartScenario {
    let scenario = try RestartScenario(.server, before: healthy)
    try scenario.setAPIState(healthy)
    try scenario.setAPIState(pressure, from: 20)
    try scenario.setAPIState(healthy, afterRestart: 2)
    return scenario
  }

  @Test(
    "rolls back a server only if etcd quorum allows another restart",
    arguments: [
      (1, 0, true), (2, 1, true), (2, 0, false), (3, 2, true), (3, 1, false), (4, 2, false),
      (5, 3, true), (5, 2, false),
    ])
  func quorum(voters: Int, connected: Int, isAllowed: Bool) throws {
    let scenario = try serverUnderPressure()
    try scenario.runEtcd(voters: voters, connected: connected)
    let result = try scenario.applyConfigChange(watch: 5)
    #expect(result.status == (isAllowed ? 81 : 83), "\(result.all)")
    #expect(result.output.contains("new condition on master-1: DiskPressure"), "\(result.all)")
    #expect(
      result.output.contains("etcd has \(voters) voting members") == !isAllowed, "\(result.all)")
    #expect(try scenario.activeConfig == (isAllowed ? "old\n" : "new\n"))
  }

  @Test("does not restart a server if a peer fails just before the restart")
  func peerFailsBeforeRestart() throws {
    let scenario = try RestartScenario(.server)
    try scenario.setAPIState(healthy + readyPod)
    try scenario.runEtcd(voters: 3, connected: 1, fromRestart: 0)
    let refused = try scenario.applyConfigChange()
    #expect(refused.status == 87 && refused.output.contains("a restart needs 2"), "\(refused.all)")
    #expect(try scenario.activeConfig == "old\n")
    #expect(try !scenario.host.calls.contains { $0.contains("block restart") })
    try scenario.runEtcd(voters: 3, connected: 2)
    #expect(try scenario.applyConfigChange().status == 0)
    #expect(try scenario.activeConfig == "new\n")
  }

  @Test("a rollback checks etcd quorum even after one k3s crash or during a leader election")
  func memberNeededForQuorum() throws {
    let scenario = try serverUnderPressure()
    try scenario.runEtcd(voters: 3, connected: 1)
    let (systemctl, curl) = (
      try scenario.host.read("bin/systemctl"), try scenario.host.read("bin/curl")
    )
    try scenario.host.program("systemctl", systemctl.replacing("NRestarts=0", with: "NRestarts=1"))
    let afterCrash = try scenario.applyConfigChange(watch: 5)
    #expect(afterCrash.status == 83, "\(afterCrash.all)")
    // Simulate an election by failing the health probe once on each loopback address.
    try scenario.host.program(
      "curl",
      curl.replacing(
        "*:2381/health)",
        with:
          #"*:2381/health) echo >>"$ROOT/probes"; [ "$(wc -l <"$ROOT/probes")" -gt 2 ] || exit 22;"#
      ))
    let inElection = try scenario.resume()
    #expect(inElection.status == 83, "\(inElection.all)")
  }

  @Test("does not resume the rollback of an upgrade once etcd has converted its data")
  func convertedData() throws {
    let scenario = try serverUnderPressure()
    try scenario.runEtcd(voters: 3, connected: 1)
    var upgrade = try scenario.restart(watch: 5)
    upgrade.etcdSnapshot = "before-v1.35.10-k3s1"
    #expect(try scenario.run(upgrade.instruction).status == 83)
    try scenario.runEtcd(voters: 3, connected: 2, version: "3.6")
    let result = try scenario.resume()
    #expect(
      result.status == 84 && result.output.contains("converted its data to 3.6"), "\(result.all)")
    #expect(try scenario.activeConfig == "new\n")
  }

  @Test("transfers etcd leadership and completes a postponed rollback once quorum is safe")
  func deferredRollback() throws {
    let scenario = try serverUnderPressure()
    try scenario.runEtcd(voters: 3, connected: 1)
    #expect(try scenario.applyConfigChange(watch: 5).status == 83)
    #expect(try scenario.resume().status == 83)
    try scenario.runEtcd(voters: 3, connected: 2, leads: true)
    let result = try scenario.resume()
    #expect(
      result.status == 81 && result.output.contains("master-1: DiskPressure"), "\(result.all)")
    #expect(try scenario.activeConfig == "old\n")
    let calls = try scenario.host.calls.compactMap {
      $0.firstMatch(of: /transfer-leadership|block restart/).map { String($0.output) }
    }
    #expect(calls == ["block restart", "transfer-leadership", "block restart"])
  }
}

// MARK: - Interrupted and failed rollbacks

extension WorkloadCheckTests {
  @Test("verifies an interrupted change against the workload baseline recorded before it")
  func verifiesInterruptedChange() throws {
    let scenario = try RestartScenario()
    try scenario.interruptChange()
    try scenario.setAPIState(pressure + evictedPod)
    try scenario.setAPIState(healthy + evictedPod, afterRestart: 2)
    let result = try scenario.resume()
    #expect(result.status == 81 && result.output.contains("DiskPressure"), "\(result.all)")
    let digest = RolledBackChange.digest(of: try scenario.restart().files)
    #expect(try scenario.host.read("var/lib/helix-infra/k3s-taken-back").hasPrefix(digest))
  }

  @Test("stops the rollout if an interrupted change was rolled back after the plan was made")
  func rolledBackSincePlan() throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(pressure + readyPod)
    try scenario.setAPIState(healthy + readyPod, afterRestart: 2)
    #expect(try scenario.applyConfigChange().status == 81)
    let result = try scenario.resume()
    #expect(
      result.status == 81 && result.output.contains("worker-1: DiskPressure"), "\(result.all)")
    let record = try scenario.host.read("var/lib/helix-infra/k3s-taken-back")
    let files = try scenario.restart().files
    let warning = RolledBackChange(record)?.confirmationReason(for: files, on: scenario.node)
    #expect(warning?.reason?.contains("worker-1: DiskPressure") == true)
  }

  @Test("ignores a workload baseline that is older than an hour")
  func staleBaseline() throws {
    let scenario = try RestartScenario()
    try scenario.interruptChange()
    let baseline = try scenario.host.read(RestartScenario.baseline)
    try scenario.host.write(
      baseline.replacing(/saved\|\d+/, with: "saved|1000000000"), to: RestartScenario.baseline)
    try scenario.setAPIState(pressure + evictedPod)
    #expect(try scenario.resume().status == 0)
    #expect(try scenario.activeConfig == "new\n")
  }

  @Test(
    "if an interrupted change caused disk pressure, the next change must clear it or is rolled back",
    .long,
    arguments: [true, false])
  func followUpMustClearPressure(removesPressure: Bool) throws {
    let scenario = try RestartScenario()
    try scenario.interruptChange()
    try scenario.setAPIState(pressure + evictedPod)
    try scenario.setAPIState(pressure + evictedPod, afterRestart: 2)
    if removesPressure { try scenario.setAPIState(healthy + evictedPod, afterRestart: 2, from: 10) }
    try scenario.setAPIState(healthy + evictedPod, afterRestart: 3)
    let result = try scenario.applyConfigChange(to: "corrected\n")
    #expect(result.status == (removesPressure ? 0 : 81), "\(result.all)")
    #expect(try scenario.activeConfig == (removesPressure ? "corrected\n" : "old\n"))
  }

  @Test("reports a rollback as failed if disk pressure returns")
  func pressureReturns() throws {
    let scenario = try RestartScenario()
    try scenario.setAPIState(pressure + readyPod)
    try scenario.setAPIState(healthy + readyPod, afterRestart: 2)
    try scenario.setAPIState(pressure + readyPod, afterRestart: 2, from: 20)
    let result = try scenario.applyConfigChange()
    #expect(result.status == 82, "\(result.all)")
    #expect(
      result.output.hasSuffix("after the rollback:\nnew condition on worker-1: DiskPressure\n"))
    #expect(try scenario.resume().status == 82)
  }

  @Test("a failed rollback reports both failures and names the snapshot to restore")
  func failedRollback() throws {
    let scenario = try RestartScenario(.server)
    let snapshot = "before-v1.35.10-k3s1-master-1-1798369708"
    try scenario.host.write("", to: "var/lib/rancher/k3s/server/db/snapshots/\(snapshot)")
    try scenario.host.program(
      "systemctl",
      #"case "$*" in *LoadState*k3s.service) echo LoadState=loaded ;; is-active*) exit 3 ;; esac"#)
    try scenario.host.program(
      "journalctl",
      """
      seq 40
      if grep -q new "$ROOT/\(RestartScenario.config)"
      then echo 'kubelet exited: failed to parse kubelet flag: unknown flag: --fail-cgroupv1'
      else echo 'invalid downgrade; server version is lower than determined cluster version'; fi
      """)
    var restart = try scenario.restart()
    restart.etcdSnapshot = "before-v1.35.10-k3s1"
    let result = try scenario.run(restart.instruction)
    let shown = result.output.split(separator: "\n").suffix(20).joined(separator: "\n")
    let evidence =
      /(?s)with the change:.*--fail-cgroupv1.*after the rollback:.*invalid downgrade/
    #expect(result.status == 82 && shown.contains(evidence), "\(result.all)")
    let advice = ReportedCause.k3s.remedy(for: plainLines(shown), on: "master-1")
    #expect(advice?.commands == [.etcdRestore(snapshot)], "\(result.all)")
    guard case .launch(let launch) = restart.instruction else { throw Diagnostic("no launch") }
    let failure = try #require(launch.failures?[82])
    #expect(failure.reason?.contains("cause") == false)
    #expect(failure.remedy?.text.contains("before-v1.35.10-k3s1-") == true)
  }
}
