@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// The systemd messages match the wording and order recorded from systemd 257.
@Suite("crash loops")
struct CrashLoopTests {
  private static let admissionError =
    #"level=error msg="Shutdown request received: \"apiserver exited: enable-admission-plugins plugin is unknown\"""#
  private static let twoExits = "0 start, 1 fail, 6 restart, 7 fail, 12 restart"
  private static let twoActiveRuns =
    "0 start, 10 ready, 20 exit, 25 restart, 35 ready, 45 exit, 50 restart, 60 ready"

  private let host: ShellHost

  init() throws { host = try ShellHost() }

  /// Stubs systemd and the journal for a k3s unit.
  ///
  /// `history` lists `SECOND EVENT` pairs. The unit logs `output` before each exit.
  private func setUp(
    _ history: String, state: String, now: Int, restarts: Int = 2,
    output: String = CrashLoopTests.admissionError
  ) throws {
    let starting = "Starting k3s.service - Lightweight Kubernetes..."
    let scheduled = "k3s.service: Scheduled restart job, restart counter is at 1."
    let failed = "k3s.service: Failed with result 'exit-code'."
    let deactivated = "k3s.service: Deactivated successfully."
    let messages = [
      "start": [starting], "restart": [scheduled, starting], "exit": [deactivated],
      "ready": ["Started k3s.service - Lightweight Kubernetes."],
      "fail": ["k3s.service: Main process exited, code=exited, status=1/FAILURE", failed],
      "limit": [scheduled, "k3s.service: Start request repeated too quickly.", failed],
      "stop": [
        "Stopping k3s.service - Lightweight Kubernetes...", deactivated,
        "Stopped k3s.service - Lightweight Kubernetes.",
      ],
    ]
    var (manager, journal) = ("", "")
    for event in history.split(separator: ", ").map({ $0.split(separator: " ") }) {
      let time = 1_798_368_000 + (try #require(Int(event[0])))
      if event[1] == "exit" || event[1] == "fail" { journal += output + "\n" }
      for message in try #require(messages[String(event[1])]) {
        manager += "\(time).100000 master-1 systemd[1]: \(message)\n"
        journal += message + "\n"
      }
    }
    try host.write(manager, to: "manager.log")
    try host.write(journal, to: "journal.log")
    let activity =
      ["running": "active", "failed": "failed", "dead": "inactive"][state] ?? "activating"
    try host.program("date", "echo \(1_798_368_000 + now)")
    try host.program(
      "systemctl",
      """
      case "$*" in
      *'-p MainPID'*) printf '%s\\n' NRestarts=\(restarts) Id=k3s.service ActiveState=\(activity) ;;
      *NRestarts*k3s.service) echo NRestarts=\(restarts) ;;
      *SubState*k3s.service) echo SubState=\(state) ;;
      is-active*) [ \(activity) = active ] ;;
      esac
      """)
    try host.program(
      "journalctl",
      #"case "$*" in *_PID=1*) cat "$ROOT/manager.log" ;; *) cat "$ROOT/journal.log" ;; esac"#)
  }

  private func redacted(_ output: String) -> String { K3sHostState.fact.request.redacting(output) }

  private var fatalLine: String? {
    get throws { try host.ask(K3sHostState.fact).unit(.server).crashLoop?.fatalLine }
  }

  @Test(
    "reports a crash loop after two consecutive exits, until k3s recovers",
    arguments: [
      ("0 start, 1 fail, 6 restart, 7 fail", "auto-restart", 8, true),
      (twoExits, "start", 13, true), (twoActiveRuns, "running", 65, true),
      ("0 start, 1 fail, 2 restart, 3 fail, 4 limit", "failed", 90_000, true),
      // A single exit is not a loop, even if the restart counter includes earlier exits.
      ("0 start, 1 fail", "auto-restart", 2, false),
      ("0 start, 1 fail, 6 restart", "auto-restart", 6, false),
      (twoExits + ", 20 ready, 200 fail, 205 restart", "start", 206, false),
      // Not a loop: k3s has become ready or has run for longer than before.
      (twoExits, "start", 40, false), (twoExits + ", 14 ready", "running", 15, false),
      (twoActiveRuns, "running", 95, false),
      // Not a loop: a user stopped or restarted k3s.
      (twoExits + ", 13 stop", "dead", 14, false), (twoExits + ", 13 stop", "failed", 14, false),
      (twoExits + ", 13 stop, 13 start", "start", 14, false),
    ])
  func detectsCrashLoop(history: String, state: String, now: Int, isLoop: Bool) throws {
    try setUp(history, state: state, now: now)
    #expect(try fatalLine == (isLoop ? Self.admissionError : nil))
  }

  @Test("skips the journal query if k3s has never exited")
  func skipsJournalWhenHealthy() throws {
    try setUp("0 start, 5 ready", state: "running", now: 9, restarts: 0)
    #expect(try fatalLine == nil)
    #expect(try !host.calls.contains { $0.contains("_PID=1") || $0.contains("SubState") })
  }

  @Test(
    "selects the log line that shows the root cause of a k3s exit",
    arguments: [
      ([admissionError, "F1222 00:28:30.1 1 controllermanager.go:234] leaderelection lost"], 0),
      ([#"level=info msg="Shutdown request received""#, #"level=fatal msg="Error: no cpu""#], 1),
      (["panic: runtime error", "goroutine 1 [running]:"], 0),
      (["invalid flag", #"time="0" level=debug msg="Stopped health checking""#], 0),
    ])
  func selectsRootCause(lines: [String], index: Int) throws {
    try setUp(Self.twoExits, state: "start", now: 13, output: lines.joined(separator: "\n"))
    #expect(try fatalLine == lines[index])
  }

  @Test("the evidence from the journal omits the debug log, which has the arguments of k3s")
  func omitsDebugLog() throws {
    try host.program("systemctl", "echo LoadState=loaded")
    try host.program("journalctl", "{ \(launcherLog)\n} 2>&1; echo failed")
    let output: String = try host.run(.run(script: JoinDiagnosis.diagnosis.script)).output
    #expect(output.contains("failed\n") && !output.contains("level=debug"), "\(output)")
  }

  @Test("redacts secrets in the fatal log line")
  func redaction() throws {
    try host.write("K10abc::server:token-canary\n", to: "etc/rancher/k3s/token")
    try host.write("etcd-s3-secret-key: \"key/canary\"\n", to: "etc/rancher/k3s/config.yaml")
    try setUp(
      Self.twoExits, state: "start", now: 13,
      output: "level=fatal token-canary key/canary mysql://k3s:sql-canary@tcp(db)/k3s")
    #expect(try fatalLine == "level=fatal <redacted> <redacted> mysql://<redacted>@tcp(db)/k3s")
  }

  @Test(
    "redacts a registry's password in the fatal log line, in every YAML style",
    arguments: [
      "password: pw/canary # prod", "password: 'pw/canary' # prod", "password:\n    pw/canary",
      "password: |\n    pw/canary", "auth: { username: a, password: pw/canary }",
      "endpoint:\n    - https://ops:pw/canary@host",
    ])
  func redactsRegistryPassword(entry: String) throws {
    try host.write("a:\n  ca_file: /ca.pem\n  \(entry)\n", to: "etc/rancher/k3s/registries.yaml")
    try setUp(Self.twoExits, state: "start", now: 13, output: "level=fatal pw/canary /ca.pem")
    #expect(try fatalLine == "level=fatal <redacted> /ca.pem")
  }

  @Test("redacts the datastore's password if the fatal log line has it without the URL")
  func redactsDatastorePassword() throws {
    try host.write(
      "datastore-endpoint: mysql://k3s:sql-canary@tcp(db)/k3s\n", to: "etc/rancher/k3s/config.yaml")
    try setUp(Self.twoExits, state: "start", now: 13, output: "level=fatal sql-canary is wrong")
    #expect(try fatalLine == "level=fatal <redacted> is wrong")
  }

  @Test("a saved plan stays valid while a crash loop continues")
  func savedPlanStaysValid() throws {
    try setUp(Self.twoActiveRuns, state: "running", now: 65)
    let first = K3sHostState.fact.summary(try host.ask(K3sHostState.fact))
    try setUp(Self.twoExits, state: "start", now: 13, restarts: 9, output: "level=fatal other")
    #expect(K3sHostState.fact.summary(try host.ask(K3sHostState.fact)) == first)
    #expect(first.contains("k3s in a crash loop"))
  }

  // MARK: - Apply

  @Test(
    "a waiting step reports a crash loop immediately, but fails early only for a permanent cause",
    arguments: [
      (admissionError, "kube-apiserver-arg", true),
      ("level=fatal cloud-controller-manager exited: x", "kube-cloud-controller-manager-arg", true),
      ("level=fatal controller-manager exited: x", "check kube-controller-manager-arg", true),
      ("level=fatal scheduler exited: unknown flag: --x", "kube-scheduler-arg", true),
      ("level=fatal flannel exited: failed to get default interface", "default route", true),
      ("level=fatal apiserver exited: context deadline exceeded", "servers are running", false),
      ("F1222 00:28:30.1 1 server.go:1] leaderelection lost", "servers are running", false),
      ("level=fatal something new", "helix-infra logs master-1", false),
    ])
  func crashLoopDuringWait(line: String, remedy: String, isFatal: Bool) throws {
    try setUp(Self.twoActiveRuns, state: "running", now: 65, output: line)
    let output = redacted(try host.run(.run(script: JoinDiagnosis.diagnosis.script)).output)
    var policy = WaitPolicy(interval: .seconds(1), backsOff: false)
    policy.recordDiagnosis(output, by: JoinDiagnosis.diagnosis)
    let finding = policy.takeUrgentFinding()
    #expect(finding?.line == "k3s is in a crash loop: \(line)")
    #expect(finding?.knownError.remedy(on: "master-1").text.contains(remedy) == true)
    policy.recordDiagnosis(output, by: JoinDiagnosis.diagnosis)
    let repeated = policy.takeUrgentFinding()
    #expect(policy.hasPermanentError == isFatal && repeated == nil)
  }

  @Test(
    "a restart reports a crash loop only once and keeps waiting if the cause is transient", .long,
    arguments: [
      (admissionError, 2, 12), (admissionError, 3, 0),
      ("level=fatal something new", 3, 12), ("level=fatal something new", 4, 0),
      ("level=fatal scheduler exited: unknown flag: --x", 2, 1),
      ("level=fatal etcdserver: no leader", 9, 12),
      ("level=fatal ETCD join failed: etcdserver: too many learner members in cluster", 9, 12),
      ("F1222 00:28:30.1 1 controllermanager.go:234] leaderelection lost", 9, 12),
    ])
  func crashLoopDuringRestart(line: String, restarts: Int, checks: Int) throws {
    try setUp(Self.twoExits, state: "start", now: 13, restarts: restarts, output: line)
    let known = JoinDiagnosis.afterRestart.knownErrors
    let patterns = [known, known.filter(\.isFatal)].map {
      shellQuoted($0.map(\.pattern).joined(separator: "\n"))
    }
    let script = renderScript(
      """
      \(ScriptLibrary.hostSettings)
      \(ScriptLibrary.k3sJournal)
      helix_reset_diagnosis
      n=0
      while [ $n -lt 12 ] && helix_keep_waiting \(patterns.joined(separator: " ")) 0; do n=$((n + 1)); done
      echo $n
      """)
    #expect(
      redacted(try host.apply([.run(script: script)]).output)
        == "\(Command.notePrefix)log: k3s is in a crash loop: \(line)\n\(checks)\n")
  }

  @Test(
    "does not treat k3s as recovered while it is briefly active between crashes",
    arguments: [(65, false), (95, true)])
  func recovery(now: Int, hasRecovered: Bool) throws {
    // The step has already reset systemd's restart counter.
    try setUp(Self.twoActiveRuns, state: "running", now: now, restarts: 0)
    let result = try host.run(.wait(CrashLoop.recovery(of: "k3s", on: "master-1")))
    #expect((result.status == 0) == hasRecovered)
  }

  // MARK: - Plan

  /// The cluster declaration that matches the host profiles.
  private static let clusterDeclaration = """
    endpoint 192.0.2.10
    config kubelet-arg [image-gc-high-threshold=55]
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    server master-1 server
    server master-2 server
    server master-3 server
    """

  private func planWithLoopingAgent(config: String = "", error: String = "oops") throws -> Plan {
    let cluster = try K3sCaseCluster("\(Self.clusterDeclaration)\nagent worker-1 agent\n\(config)")
    let state =
      try K3sScenario.profile("agent", "k3s-state")
      + "\ncrash-loop-of-k3s-agent kubelet exited: \(error)\n"
    return try planCluster(
      cluster,
      cluster.observation { $0 == "worker-1" && $1.rawValue == "k3s-state" ? state : nil })
  }

  @Test("the plan reports a crash loop on a node that is still ready, and waits for recovery")
  func planReportsCrashLoop() throws {
    let result = try planWithLoopingAgent()
    let warning = result.warnings.first { $0.summary == "k3s is in a crash loop on worker-1" }
    #expect(warning?.reason == "kubelet failed to start; last exit: kubelet exited: oops")
    #expect(warning?.remedy?.text.hasSuffix(": helix-infra logs worker-1") == true)
    #expect(result.changes.contains { $0.reason == "k3s-agent is in a crash loop" })
    #expect(
      diagnosedWaits(of: result).last == "k3s-agent on worker-1 has recovered from its crash loop")
  }

  @Test("a plan and a failed step hide a rejected argument, which may be a former secret")
  func rejectedArgument() throws {
    let error = #"invalid argument "canary" for "--max-pods" flag: parsing "canary": no number"#
    let hidden = error.replacing("canary", with: "‹redacted›")
    let warnings = try planWithLoopingAgent(error: error).warnings
    #expect(warnings.contains { $0.reason?.hasSuffix(hidden) == true }, "\(warnings)")
    #expect(Redactor(values: []).redacted(lines: [error]).lastLines == [hidden])
  }

  @Test("reports a crash loop on a server that has no data yet")
  func crashLoopWithoutData() throws {
    let cluster = try K3sCaseCluster("server master-1 fresh\nserver master-2 fresh")
    let state = """
      unit k3s activating enabled
      crash-loop-of-k3s level=fatal failed to find memory cgroup
      unit k3s-agent inactive
      """
    let result = try planCluster(
      cluster,
      cluster.observation { $0 == "master-2" && $1.rawValue == "k3s-state" ? state : nil })
    let reasons = result.changes.compactMap { change -> String? in
      guard case .refused(let diagnostic) = change.status else { return nil }
      return "\(diagnostic.summary): \(diagnostic.reason ?? "")"
    }
    #expect(
      reasons.contains { $0.contains("crash loop on master-2") && $0.contains("memory cgroup") },
      "\(reasons)")
  }

  @Test("omits the fatal log line if it may contain a secret that cannot be redacted")
  func secretSetting() throws {
    let warnings = try planWithLoopingAgent(config: "config kube-proxy-arg {argument}").warnings
    let reason = try #require(warnings.first { $0.summary.contains("crash loop") }?.reason)
    #expect(!reason.contains("oops") && reason.hasSuffix("a secret in kube-proxy-arg"))
  }

  @Test("checks a new agent's journal for join errors while waiting for it to become ready")
  func newAgent() throws {
    let cluster = try K3sCaseCluster(
      "\(Self.clusterDeclaration)\nagent worker-1 fresh\nnode worker-1 gone")
    let result = try planCluster(cluster, cluster.observation { _, _ in nil })
    #expect(diagnosedWaits(of: result).last == "worker-1 is ready, according to its own kubelet")
  }

  private func diagnosedWaits(of plan: Plan) -> [String] {
    plan.graph.steps.filter { $0.host == "worker-1" }.flatMap(\.instructions).compactMap {
      guard case .wait(let wait) = $0, wait.diagnosis == JoinDiagnosis.name else { return nil }
      return wait.condition
    }
  }
}
