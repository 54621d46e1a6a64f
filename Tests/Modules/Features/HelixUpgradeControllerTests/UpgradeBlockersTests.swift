import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the diagnosis of stuck upgrade Jobs in a real shell, with a k3s stub that lists many failed pods.
@Suite("diagnosis of stuck upgrade Jobs")
struct UpgradeBlockersTests {
  private static let podCount = 70
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("systemctl", "exit 0")
  }

  private static func isoDate(_ number: Int) -> String {
    "2026-03-01T10:\(10 + number / 60):\(10 + number % 50)Z"
  }

  /// Returns the pod rows.
  ///
  /// Pod 41 is the newest, so that name order differs from creation order.
  private static func podRows(_ row: (String, String) -> String) -> String {
    (0..<podCount).map { row("apply-m1-\($0)", $0 == 41 ? "2026-03-01T11:00:00Z" : isoDate($0)) }
      .joined(separator: "\n")
  }

  /// Stubs the output of `kubectl get pods` and `kubectl logs`.
  private func stubKubectl(pods: String, log: String) throws {
    try host.write("\(pods)\n", to: "etc/rancher/k3s/pods")
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get pods '*) cat "$(dirname "$0")/../../../etc/rancher/k3s/pods" ;;
      *' logs '*) printf '%s\\n' '\(log)' ;;
      esac
      """)
  }

  @Test(
    "diagnoses only the newest pod of each Job, however many have failed",
    arguments: [true, false])
  func diagnosis(_ hasMessage: Bool) throws {
    let why = "the build is more recent than the new one"
    let rows = Self.podRows { name, created in
      "pod\t\(name)\tapply-m1\tFailed\t\(created)\nupgrade: Error \(hasMessage ? why : "")"
    }
    try stubKubectl(pods: rows, log: hasMessage ? "" : why)
    let result = try host.run(.run(script: UpgradeDiagnosis.diagnosis.script))
    let knownErrors = result.output.split(separator: "\n").compactMap { line in
      UpgradeDiagnosis.knownError(in: String(line))
    }
    #expect(
      knownErrors.filter(\.isFatal).map(\.pattern) == ["is more recent than"],
      "\(result.output)\(result.errors)")
    #expect(knownErrors.last?.isFatal == true)
    let calls = try host.calls
    #expect(calls.count <= 8, "\(calls)")
    #expect(calls.filter { $0.contains(" logs ") }.count == 1)
    #expect(calls.contains { $0.contains(" logs apply-m1-41 ") }, "\(calls)")
  }

  @Test("ignores a failed pod after a later pod has succeeded")
  func diagnosisAfterSuccess() throws {
    try stubKubectl(
      pods: """
        pod\tapply-m1-a\tapply-m1\tFailed\t2026-03-01T10:00:00Z
        upgrade: Error No K3s pids found
        pod\tapply-m1-b\tapply-m1\tSucceeded\t2026-03-01T10:01:00Z
        """, log: "No K3s pids found")
    let result = try host.run(.run(script: UpgradeDiagnosis.diagnosis.script))
    #expect(!result.output.contains("pids"), "\(result.output)")
  }

  /// Stubs a kubectl that lists several failed Jobs, pods and UpgradePlans, and honors label selectors.
  private func stubFailedJobs() throws {
    let jobs = [
      ("server-plan", "master-1", ""), ("server-plan", "master-3", "DeadlineExceeded"),
      ("agent-plan", "worker-2", "BackoffLimitExceeded"), ("os", "master-1", "DeadlineExceeded"),
    ]
    try host.write(
      jobs.map { "plan=\($0.0),node=\($0.1), apply-\($0.0)-\($0.1) \($0.2)\n" }.joined(),
      to: "etc/rancher/k3s/jobs")
    try host.write(
      jobs.map { job in
        "plan=\(job.0),node=\(job.1), pod\tpod-\(job.0)-\(job.1)\tapply-\(job.0)-\(job.1)\tFailed\t\(Self.isoDate(1))\n"
      }.joined(), to: "etc/rancher/k3s/pods")
    try host.program(
      "k3s",
      #"""
      files=$(dirname "$0")/../../../etc/rancher/k3s
      for word in "$@"; do case $word in upgrade.cattle.io/plan*) selector=$word ;; esac; done
      chosen() {
        case $selector in
        *,*) grep -F "$(printf %s, "$selector" | sed 's|upgrade.cattle.io/||g')" "$1" ;;
        *=*) grep -F "${selector#*/}," "$1" ;;
        *) cat "$1" ;;
        esac | sed 's/^[^ ]* //'
      }
      case "$*" in
      *' get plans.'*) printf '%s\n' "$(printf 'plan\tagent-plan')" 'Waiting: current time is not within configured window' \
        "$(printf 'plan\tos')" 'JobFailed: Job a failed on Node master-1: DeadlineExceeded: x' \
        "$(printf 'plan\tserver-plan')" 'PlanIsValid: ' \
        'JobFailed: Job b failed on Node master-3: DeadlineExceeded: x' ;;
      *' get pods '*) chosen "$files/pods" ;;
      *' get jobs '*) chosen "$files/jobs" ;;
      *' logs '*) echo "said by $*" ;;
      esac
      """#)
  }

  @Test(
    "while waiting for a node's upgrade, ignores failed Jobs of other nodes and UpgradePlans",
    arguments: [
      (["server-plan", "master-1"], []),
      (["server-plan", "master-3"], ["failed: DeadlineExceeded", "failed: DeadlineExceeded"]),
      (["server-plan"], ["failed: DeadlineExceeded", "failed: DeadlineExceeded"]),
      (["agent-plan"], ["not within configured window", "failed: BackoffLimitExceeded"]),
      (["agent-plan", "worker-1"], ["not within configured window"]),
    ])
  func filtersJobsByPlanAndNode(_ subject: [String], _ expected: [String]) throws {
    try stubFailedJobs()
    let result = try host.run(.run(script: UpgradeDiagnosis.diagnosis.script(of: subject)))
    let knownErrors = result.output.split(separator: "\n").compactMap { line in
      UpgradeDiagnosis.knownError(in: String(line))?.pattern
    }
    #expect(
      knownErrors.filter { $0 != "controller available: none" } == expected,
      "\(result.output)\(result.errors)")
    let isNamed = result.output.contains("said by") && !result.output.contains("pod-os-")
    #expect(isNamed == (subject != ["agent-plan", "worker-1"]), "\(result.output)")
  }

  @Test("does not mistake a container runtime timeout for an exceeded Job deadline")
  func slowRuntime() throws {
    try host.program(
      "k3s",
      #"""
      slow='rpc error: code = DeadlineExceeded desc = context deadline exceeded'
      case "$*" in
      *' get pods '*) printf 'pod\tapply-a\tapply\tPending\t2026-03-01T10:00:00Z\nupgrade: ErrImagePull %s\n' "$slow" ;;
      *' get events '*) printf 'apply-a\tFailedCreatePodSandBox: Failed to create pod sandbox: %s\n' "$slow" ;;
      *' logs '*) echo "$slow" ;;
      esac
      """#)
    let result = try host.run(.run(script: UpgradeDiagnosis.diagnosis.script(of: ["server-plan"])))
    let knownErrors = result.output.split(separator: "\n").compactMap { line in
      UpgradeDiagnosis.knownError(in: String(line))
    }
    #expect(result.output.contains("FailedCreatePodSandBox"), "\(result.all)")
    #expect(knownErrors.filter(\.isFatal).isEmpty, "\(result.all)")
    #expect(knownErrors.contains { $0.pattern == "ErrImagePull" }, "\(result.all)")
  }

  @Test("the diagnosis script receives the names of the current UpgradePlan and node")
  func passesPlanAndNodeToDiagnosis() throws {
    let location = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)
    let scripts = UpgradeScripts(
      plan: UpgradePlanObject(
        role: .server, target: .channel("https://example.org/v1.30"),
        spec: .init(location: location),
        registry: nil, release: nil, taints: []))
    #expect(scripts.untilPlanIsProcessed.subject == ["server-plan"])
    #expect(scripts.untilUpgraded("master-1", within: 9).subject == ["server-plan", "master-1"])
    #expect(scripts.untilDone("master-1").subject == ["server-plan", "master-1"])
    #expect(scripts.untilAgentIsDone("worker-1", within: 9).subject == ["server-plan", "worker-1"])
  }

  @Test("upgrade status reads the last log lines of the newest failed pod")
  func newestFailedPodLog() throws {
    let state = #"{"terminated":{"exitCode":1,"reason":"Error"}}"#
    let rows = Self.podRows { name, created in
      "pod \(name)\tapply-m1\tmaster-1\tFailed\t\(created)\tupgrade\timage\t\(state)\t"
    }
    try stubKubectl(pods: rows, log: "out of space\n+ exit 1")
    let pods = try host.ask(UpgradeBlockers.fact).pods
    #expect(pods.count == Self.podCount)
    #expect(pods.last?.name == "apply-m1-41")
    #expect(pods.last?.failure == "upgrade exited with status 1: out of space")
    #expect(pods.first?.failure == "upgrade exited with status 1")
    #expect(try host.calls.count <= 5)
  }
}
