import Foundation
import HelixCluster
@testable import HelixK3s
import HelixK3sOps
import HelixModel
import HelixPlan
@testable import HelixRollout
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the restart script in a real shell with stubs for systemd and k3s.
@Suite("the k3s restart script")
struct K3sRestartTests {
  private static let config = "etc/rancher/k3s/config.yaml"
  private static let registries = "etc/rancher/k3s/registries.yaml"
  private static let binary = "usr/local/bin/k3s"
  private static let unverifiedChangeMarker = "var/lib/helix-infra/k3s-trial"
  private static let healthyK3sStub =
    "case \"$*\" in \(StartedKubelet.k3s) *) echo ready=True ;; esac"
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    // The service is active unless a config file contains "bad".
    try host.program(
      "systemctl",
      """
      bad=$(cat "$ROOT/\(Self.config)" "$ROOT/\(Self.registries)" 2>/dev/null | grep -c bad)
      case "$*" in
      *NRestarts*) echo NRestarts=0 ;;
      *LoadState*k3s-agent*) echo LoadState=loaded ;;
      \(StartedKubelet.systemctl)
      is-active*) [ "$bad" = 0 ] ;;
      esac
      """)
    try host.program(
      "journalctl", "echo 'kubelet exited: failed to parse kubelet flag: unknown flag: --bad'")
    try host.program("sleep", "true")
    try host.program("k3s", Self.healthyK3sStub)
    try host.write("kubeconfig", to: "var/lib/rancher/k3s/agent/kubelet.kubeconfig")
    try host.write("old\n", to: Self.config)
  }

  private func node(
    _ role: K3sNodeRole = .agent, rotation: (any KeyRotation)? = nil
  ) throws -> K3sNode {
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let operation = rotation.map(K3sOperation.rotate) ?? .apply
    return k3s.node(k3s.members(role)[0], role, at: cluster.placeholderLocation, for: operation)
  }

  private func restart(
    _ node: K3sNode? = nil, with files: [String: String], release: K3sVersion? = nil,
    canRollBack: Bool = true, watch: Int = 0
  ) throws -> Instruction {
    for (path, text) in files { try host.write(text, to: "\(path).next") }
    let node = try node ?? self.node()
    return K3sRestart(
      node: node, service: node.role.service, expectedVersion: release,
      files: files.sorted { $0.key < $1.key }.map {
        StagedFile(path: "/\($0.key)", fingerprint: $0.value)
      }, canRollBack: canRollBack, watchSeconds: watch
    ).instruction
  }

  /// Runs the instruction with `set -eu`, as on a real host.
  private func run(_ instruction: Instruction) throws -> ProcessResult {
    try host.apply([instruction])
  }

  /// Configures the host as a server with healthy etcd and the given node status.
  private func makeServer(status: String = "ready=True voter=True version=v1.30.8+k3s1") throws {
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/wal")
    try host.write("", to: "var/lib/rancher/k3s/server/tls/server-ca.crt")
    try host.program("curl", #"echo '{"health":"true"}'"#)
    try host.program("k3s", Self.healthyK3sStub.replacing("ready=True", with: status))
  }

  /// The contents of the k3s and helix-infra files on the host, by path.
  private var files: [String: String] {
    get throws {
      try host.files(below: ["etc/rancher/k3s", "usr/local/bin", "var/lib/helix-infra"])
    }
  }

  @Test("a rollback restores the mode and the owner of config.yaml", arguments: ["644", "640"])
  func restoredMode(mode: String) throws {
    let stat = Instruction.run(script: "stat -c '%a %u %g' \(K3sPaths.config)")
    // Only root can change the owner.
    _ = try run(.run(script: "chmod \(mode) \(K3sPaths.config); chown 1:2 \(K3sPaths.config)"))
    let before = try run(stat).output
    #expect(try run(restart(with: [Self.config: "bad\n"])).status == 81)
    #expect(try run(stat).output == before && before.hasPrefix(mode))
  }

  @Test("deleting /etc/rancher/k3s also removes the migration drop-in")
  func linkedDropIn() throws {
    let dropIn = "etc/systemd/system/k3s-agent.service.d/zz-helix-infra.conf"
    #expect(try run(restart(with: [dropIn: "[Service]\n"])).status == 0)
    #expect(try host.read(dropIn) == "[Service]\n")
    try host.remove("etc/rancher/k3s")
    #expect((try? host.read(dropIn)) == nil)
  }

  enum EarlierRun: CaseIterable {
    case restarted, absent, failed, precedesNewFiles, precedesRotation
  }

  @Test(
    "skips the restart if an interrupted run just completed the same restart", .long,
    arguments: EarlierRun.allCases)
  func skipsDuplicateRestart(earlier: EarlierRun) throws {
    try host.write("", to: "run/exists")
    try #require(try run(restart(with: [:])).status == 0)
    if earlier == .failed {
      try #require(try run(restart(with: [Self.config: "bad\n"], canRollBack: false)).status == 84)
      try host.write("old\n", to: Self.config)
    }
    try host.remove("calls")
    let node = try node(rotation: earlier == .precedesRotation ? RotateCertificates() : nil)
    let files = earlier == .precedesNewFiles ? [Self.config: "new\n"] : [:]
    guard case .launch(var launch) = try restart(node, with: files) else {
      throw Diagnostic("the restart is not a background script")
    }
    if earlier != .absent {
      launch.script = "helix_waited_for_earlier_launch=true\n\(launch.script)"
    }
    let result = try run(.launch(launch))
    #expect(result.status == 0, "\(result.all)")
    let restarts = try host.calls.count { $0.hasPrefix("--no-block restart") }
    #expect(restarts == (earlier == .restarted ? 0 : 1))
  }

  @Test(
    "the startup timeout is shorter if the unit is Type=notify and k3s has no new images to import",
    arguments: [
      ("notify", "", "120"), ("exec", "", "600"), ("simple", "", "600"),
      ("notify", "2001-01-01", "600"), ("notify", "2101-01-01", "120"),
    ])
  func timeLimit(_ type: String, _ startOfHostWithImages: String, _ seconds: String) throws {
    try host.program(
      "systemctl",
      """
      case "$*" in
      *Monotonic*) printf '%s\\n' ExecMainStartTimestampMonotonic=5000000 ActiveEnterTimestampMonotonic=15000000 ;;
      *Type*) echo Type=\(type) ;;
      *ExecMainStartTimestamp*) echo 'ExecMainStartTimestamp=Mon \(startOfHostWithImages) 00:00:00 UTC' ;;
      esac
      """)
    if !startOfHostWithImages.isEmpty {
      try host.write("", to: "var/lib/rancher/k3s/agent/images/app.tar")
    }
    let script = try #require(try restart(with: [:]).script)
    let result = try run(.run(script: "trap 'echo $limit' EXIT\n\(script)"))
    #expect(result.output == "\(seconds)\n", "\(result.all)")
  }

  @Test("a successful restart keeps the new files and deletes the backups")
  func commitsHealthyChange() throws {
    let result = try run(
      restart(with: [Self.config: "good\n", Self.registries: "mirrors\n"], watch: 2))
    #expect(result.status == 0, "\(result.all)")
    #expect(result.output.contains("watching canary worker-1 for 2 s"))
    #expect(try host.read(Self.config) == "good\n" && host.read(Self.registries) == "mirrors\n")
    let files = try files.keys.filter { !$0.hasSuffix("/k3s") && !$0.hasSuffix(".lock") }.sorted()
    #expect(files == [Self.config, Self.registries, "var/lib/helix-infra/k3s-binary"])
  }

  @Test(
    "preserves a symlinked k3s binary and its target for rollback",
    arguments: ["good\n", "bad\n"])
  func linkedBinary(config: String) throws {
    let (old, target) = (try host.read(Self.binary), "\(Self.binary)-v1")
    let restart = try restart(with: [Self.config: config, Self.binary: old + "# new\n"])
    _ = try run(
      .run(script: "cd /usr/local/bin; mv k3s k3s-v1; ln -s k3s-v1 k3s; chmod +x k3s.next"))
    let isGood = config == "good\n"
    #expect(try run(restart).status == (isGood ? 0 : 81))
    #expect(
      try host.read(target) == old && host.read(Self.binary) == old + (isGood ? "# new\n" : ""))
    let link = try run(.run(script: "readlink /usr/local/bin/k3s\(isGood ? ".prev" : "")"))
    #expect(link.output == "k3s-v1\n")
  }

  @Test("rolls back a failed change, records the cause and requires approval to retry it")
  func rollsBackFailedChange() throws {
    let restart = try restart(with: [Self.config: "bad\n", Self.registries: "mirrors\n"])
    let result = try run(restart)
    #expect(result.status == 81, "\(result.all)")
    #expect(result.output.contains("unknown flag: --bad"))
    #expect(try host.read(Self.config) == "old\n")
    #expect(throws: (any Error).self) { try host.read(Self.registries) }
    let state = try host.ask(K3sHostState.fact)
    #expect(!state.hasUnverifiedFiles)
    let change = try #require(state.rolledBackChange)
    let node = try node()
    let same = [(Self.config, "bad\n"), (Self.registries, "mirrors\n")].map {
      StagedFile(path: "/\($0.0)", fingerprint: $0.1)
    }
    #expect(change.confirmationReason(for: same, on: node)?.reason?.contains("kubelet") == true)
    #expect(change.confirmationReason(for: [same[1]], on: node) == nil)
  }

  @Test("a removed file is restored by a rollback", arguments: ["good\n", "bad\n"])
  func removal(config: String) throws {
    let file = String(K3sPaths.declaredEnvironment.dropFirst())
    try host.write("A=1\n", to: file)
    try host.write(config, to: "\(Self.config).next")
    let result = try run(
      K3sRestart(
        node: try node(), service: "k3s-agent", expectedVersion: nil,
        files: [StagedFile(path: K3sPaths.config, fingerprint: config), .removal("/\(file)")],
        canRollBack: true, watchSeconds: 0
      ).instruction)
    #expect(result.status == (config == "good\n" ? 0 : 81), "\(result.all)")
    #expect(
      try files.filter { $0.key.hasPrefix(file) } == (config == "good\n" ? [:] : [file: "A=1\n"]))
  }

  @Test("reports a failed rollback if the host is also unhealthy with its old files")
  func failedRollback() throws {
    try host.write("bad, too\n", to: Self.config)
    let result = try run(restart(with: [Self.registries: "mirrors\n"]))
    #expect(result.status == 82, "\(result.all)")
    #expect(throws: (any Error).self) { try host.read(Self.registries) }
    #expect(try host.ask(K3sHostState.fact).rolledBackChange == nil)
  }

  @Test("does not roll back if no file changed or rollback is disabled")
  func noRollback() throws {
    let result = try run(restart(with: [Self.config: "bad\n"], canRollBack: false))
    #expect(result.status == 84, "\(result.all)")
    #expect(try host.read(Self.config) == "bad\n")
    #expect(try run(restart(with: [:])).status == 84)
  }

  @Test(
    "restores the k3s.prev binary to roll back an upgrade that an older helix-infra left unfinished"
  )
  func restoresPreviousBinary() throws {
    let old = try host.read(Self.binary)
    try host.setModificationTime(of: Self.binary, to: "2001-01-01")
    let restart = try restart(with: [Self.binary: "new"])
    try host.program("k3s.next", Self.healthyK3sStub + " # new")
    let new = try host.read("\(Self.binary).next")
    let good = try run(restart)
    #expect(good.status == 0, "\(good.all)")
    #expect(try host.read("\(Self.binary).prev") == old && host.read(Self.binary) == new)
    // Simulate an older helix-infra that was killed after installing the binary and recording its version.
    try host.write("v1.29.15+k3s1\n", to: Self.unverifiedChangeMarker)
    #expect(try host.ask(K3sHostState.fact).hasUnverifiedFiles)
    try host.write("bad\n", to: Self.config)
    let bad = try run(self.restart(with: [:]))
    #expect(bad.status == 82, "\(bad.all)")
    #expect(try host.read(Self.binary) == old)
  }

  @Test(
    "keeps the previous binary as k3s.prev if no automatic rollback is possible",
    arguments: ["good\n", "bad\n"])
  func previousBinary(config: String) throws {
    let old = try host.read(Self.binary)
    let restart = try restart(with: [Self.binary: "new", Self.config: config], canRollBack: false)
    try host.program("k3s.next", Self.healthyK3sStub + " # new")
    // Run the step twice, as happens after a reboot.
    for _ in 1...2 { #expect(try run(restart).status == (config == "good\n" ? 0 : 84)) }
    #expect(try host.read("\(Self.binary).prev") == old && host.read(Self.binary) != old)
  }

  @Test("a rollback flushes each stage to disk before starting the next")
  func durableRollback() throws {
    try host.program(
      "sync",
      """
      grep -qsx back "$ROOT/\(Self.unverifiedChangeMarker)" || exit 0
      echo "${1##*/} $(cat "$ROOT/\(Self.config)")" >>"$ROOT/synced"
      """)
    #expect(try run(restart(with: [Self.config: "bad\n"])).status == 81)
    #expect(
      try host.read("synced").hasPrefix("k3s-trial bad\nconfig.yaml old\nk3s-taken-back.new old\n"))
  }

  @Test("diagnoses an exec format error in k3s binaries, but not in containers")
  func truncatedBinaries() {
    let line = "exec /var/lib/rancher/k3s/data/9de9bfcf/bin/k3s-server failed: exec format error"
    #expect(JoinDiagnosis.diagnosis.latestFinding(in: [line])?.knownError.isFatal == true)
    #expect(
      JoinDiagnosis.diagnosis.latestFinding(in: ["exec /app: exec format error"])?.knownError.cause
        == nil)
  }

  @Test("restores the old binary if k3s is unhealthy after an upgrade")
  func rollsBackUpgrade() throws {
    let old = try host.read(Self.binary)
    let restart = try restart(with: [Self.binary: "new"], release: K3sVersion("v1.30.8+k3s1"))
    try host.program("k3s.next", "exit 1")
    let result = try run(restart)
    #expect(result.status == 81, "\(result.all)")
    #expect(try host.read(Self.binary) == old)
  }

  @Test("completes an interrupted rollback before installing newly staged files")
  func interruptedRollback() throws {
    for (files, status, config) in [
      ([:], 81, "old\n"), ([Self.config: "good\n"], 0, "good\n"),
      ([Self.registries: "m\n"], 0, "old\n"),
    ] as [([String: String], Int32, String)] {
      try host.write("bad\n", to: Self.config)
      try host.write("old\n", to: "\(Self.config).old")
      // The script records absolute paths, which include the test's root directory.
      try host.write("old \(host.path(Self.config))\nback\n", to: Self.unverifiedChangeMarker)
      let result = try run(restart(with: files))
      #expect(result.status == status, "\(result.all)")
      #expect(try host.read(Self.config) == config)
      #expect(try !host.ask(K3sHostState.fact).hasUnverifiedFiles)
    }
  }

  @Test(
    "the restart script runs the same health checks as HealthGate",
    arguments: K3sNodeRole.allCases, [nil, "v1.30.8+k3s1"])
  func matchesHealthGateChecks(_ role: K3sNodeRole, _ version: String?) throws {
    try makeServer()
    let (node, release) = (try node(role), version.flatMap { K3sVersion($0) })
    let gate = HealthGate(node: node, release: release)
    #expect(try host.apply(gate.localChecks.map { .wait($0) }).status == 0)
    let expected = try callsWithoutLookups
    try host.remove("calls")
    #expect(try run(restart(node, with: [:], release: release)).status == 0)
    let checks = try callsWithoutLookups.drop { !$0.hasPrefix("--no-block restart") }.dropFirst()
      .prefix { !$0.hasPrefix("show -p InvocationID") }
    #expect(Set(checks).isSuperset(of: expected))
    #expect(Set(checks).subtracting(expected).allSatisfy { $0.contains("lastHeartbeatTime") })
    #expect(checks.contains { $0.contains("get lease \(node.name)") })
  }

  @Test(
    "readiness checks verify the Ready status, the version and a server's etcd vote",
    arguments: [
      ("ready=True voter=True version=v1.30.8+k3s1", true, true),
      ("ready=True voter=False version=v1.30.8+k3s1", true, false),
      ("ready=False voter=True version=v1.30.8+k3s1", false, false),
      ("ready=True voter=True version=v1.29.15+k3s1", false, false),
    ])
  func readinessWaits(status: String, isReady: Bool, isVoting: Bool) throws {
    try makeServer(status: status)
    let gate = HealthGate(node: try node(.server), release: K3sVersion("v1.30.8+k3s1"))
    #expect(try (host.run(.wait(gate.nodeReady)).status == 0) == isReady)
    #expect(try (host.run(.wait(gate.serverReady)).status == 0) == isVoting)
  }

  @Test(
    "does not roll back a server with a healthy etcd member while quorum is unknown",
    arguments: [
      "ready=False voter=True version=v1.30.8+k3s1", "ready=True voter=False version=v1.30.8+k3s1",
      "ready=True voter=True version=v1.29.15+k3s1",
    ])
  func unknownQuorum(status: String) throws {
    try makeServer(status: status)
    let restart = try restart(
      node(.server), with: [Self.config: "new\n"], release: K3sVersion("v1.30.8+k3s1"))
    let kept = try run(restart)
    #expect(kept.status == 83, "\(kept.all)")
    #expect(
      kept.output.contains(
        "waiting until master-1 is ready at version v1.30.8+k3s1 and is a voting etcd member"))
    #expect(try host.read(Self.config) == "new\n")
    try host.program("curl", "exit 7")
    #expect(try run(restart).status == 82)
    #expect(try host.read(Self.config) == "old\n")
  }

  @Test("does not require Ready from a node without a network plugin")
  func withoutNetwork() throws {
    try makeServer(status: "ready=False voter=True")
    let node = try node(.server).withCluster {
      $0.serverSettings["flannel-backend"] = .text("none")
    }
    #expect(try run(restart(node, with: [:])).status == 0)
  }

  @Test("stops k3s to rotate certificates, and starts it again even if the rotation fails")
  func certificates() throws {
    let restart = try restart(node(rotation: RotateCertificates()), with: [:])
    let changes = { try host.calls.filter { $0.contains(/^(stop|certificate|--no-block)\s/) } }
    let rotation = ["stop k3s-agent.service", "certificate rotate"]
    #expect(try run(restart).status == 0)
    #expect(try changes() == rotation + ["--no-block restart k3s-agent.service"])
    try host.remove("run/helix-infra-certificates")
    try host.remove("calls")
    try host.program("k3s", "exit 1")
    #expect(try run(restart).status == 84)
    #expect(try changes() == rotation + ["--no-block start k3s-agent.service"])
    #expect(throws: (any Error).self) { try host.read("run/helix-infra-certificates") }
  }

  @Test(
    "only servers regenerate their serving certificate during a CA rotation",
    arguments: K3sNodeRole.allCases)
  func caRotation(_ role: K3sNodeRole) throws {
    try makeServer()
    #expect(try run(restart(node(role, rotation: RotateAuthorities()), with: [:])).status == 0)
    let request = try? host.read("var/lib/rancher/k3s/server/tls/dynamic-cert-regenerate")
    #expect((request != nil) == (role == .server))
  }

  @Test("keeps an interrupted change without a restart if pod health was not recorded beforehand")
  func commitsInterruptedChange() throws {
    try host.write("older\n", to: "\(Self.config).old")
    try host.write("old \(host.path(Self.config))\n", to: Self.unverifiedChangeMarker)
    let resume = K3sRestart.resume(on: try node(), service: "k3s-agent")
    for _ in 1...2 { #expect(try run(resume).status == 0) }
    #expect(
      try files.keys.filter { !$0.hasSuffix(".lock") }.sorted() == [Self.config, Self.binary])
    #expect(try host.read(Self.config) == "old\n")
    #expect(try callsWithoutLookups == [])
  }

  /// The recorded calls, excluding data directory lookups.
  private var callsWithoutLookups: [String] {
    get throws { try host.calls.filter { !$0.hasPrefix("show -p ExecStart ") } }
  }

  @Test("the canary check fails when k3s exits")
  func canary() throws {
    let watch = ChangeVerification(node: try node(), watch: 2).osUpdateInstructions(
      service: "k3s-agent"
    )
    .after
    #expect(try run(watch).status == 0)
    try host.write("bad\n", to: Self.config)
    let result = try run(watch)
    #expect(
      result.status == 1 && result.output.hasSuffix("k3s exited on the canary\n"), "\(result.all)")
  }

  /// Simulates a power loss by killing the script after its nth file operation.
  @Test("after a power loss at any point, the next run leaves either all old or all new files")
  func powerLoss() throws {
    for isGood in [true, false] {
      var didComplete = false
      var killPoint = 0
      while !didComplete {
        killPoint += isLongRun ? 1 : 3
        try? host.remove("var/lib/helix-infra")
        try? host.remove("etc/rancher/k3s")
        try host.write("old\n", to: Self.config)
        try host.write("old mirrors\n", to: Self.registries)
        try host.write("", to: "var/lib/helix-infra/k3s-taken-back")
        let word = isGood ? "good" : "bad"
        let files = [Self.config: "\(word)\n", Self.registries: "\(word) mirrors\n"]
        let restart = try restart(with: files)
        for name in ["mv", "ln", "rm", "chmod"] {
          try host.program(
            name,
            """
            count=$(($(cat "$ROOT/count" 2>/dev/null || echo 0) + 1))
            echo "$count" >"$ROOT/count"
            [ "$count" = \(killPoint) ] || exec /bin/\(name) "$@"
            /bin/\(name) "$@"
            kill -9 "$PPID"
            """)
        }
        try host.write("0\n", to: "count")
        let firstRun = try run(restart)
        didComplete = firstRun.status != 9 && firstRun.status != 137 && firstRun.status != -9
        for name in ["mv", "ln", "rm", "chmod"] { try host.remove("bin/\(name)") }
        // The next plan stages only the files that still differ.
        let missing = try files.filter { try host.read($0.key) != $0.value }
        if !didComplete { _ = try run(self.restart(with: missing)) }
        let contents = try [host.read(Self.config), host.read(Self.registries)]
        let isOld = contents == ["old\n", "old mirrors\n"]
        let isNew = contents == ["\(word)\n", "\(word) mirrors\n"]
        #expect(isOld || (isGood && isNew), "killed at \(killPoint): \(contents)")
        let leftovers = try self.files.keys.filter { $0.hasSuffix(".old") || $0.hasSuffix(".next") }
        #expect(leftovers.isEmpty, "killed at \(killPoint): \(leftovers)")
      }
      #expect(killPoint > 8)
    }
  }
}
