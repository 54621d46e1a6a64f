@testable import HelixCluster
@testable import HelixFailover
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("a binary that is older than its Node reports")
struct OlderBinaryTests {
  private static let strategies: [String] = ["ssh", "controller", "external"]
  private static let nodes: [String] = ["master-2", "worker-1"]
  private let old = "v1.28.5+k3s1"
  private let reported = "v1.29.4+k3s1"
  private let new = "v1.29.15+k3s1"

  /// Returns a cluster of three servers and an agent, in which `host` has the old binary.
  private func scenario(
    replacedOn host: String, _ lines: String..., servers profile: String = "server"
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "version \(reported)", "runs \(reported)", "endpoint 192.0.2.10",
      "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]", "server-config secrets-encryption true",
      "server master-1 \(profile)", "server master-2 \(profile)", "server master-3 \(profile)",
      "agent worker-1 agent", lines.joined(separator: "\n"))
    scenario.answers["\(host)/k3s-binary"] = "sha256 other\nversion \(old)\n"
    return scenario
  }

  private func state(of host: String) throws -> String {
    try K3sScenario.profile(host.hasPrefix("master") ? "server" : "agent", "k3s-state")
  }

  private func mismatch(on host: String) -> String {
    "\(host) has installed \(old), but its Node reports \(reported)"
  }

  /// Returns the release and the file name of each binary that a plan installs on a host, in order.
  private func installs(_ plan: Plan, on host: String) -> [String] {
    #expect(plan.refusals.isEmpty, "\(plan.refusals)")
    var found: [String] = []
    for step in plan.graph.steps where step.host == HostName(host) {
      for case .install(let file) in step.instructions {
        #expect(file.keepingPreviousAt == nil)
        found.append("\(file.artifact.release) \(file.path.split(separator: "/").last ?? "")")
      }
    }
    return found
  }

  /// Expects the reported version to replace the file itself before a step, so that no rollback can restore the file.
  private func expectReinstallation(_ plan: Plan, on host: String, before step: String) throws {
    #expect(installs(plan, on: host) == ["\(reported) k3s"])
    #expect(try plan.runs("\(host)/k3s-service#\(step)", after: "\(host)/k3s-artifact#install"))
  }

  @Test("is reinstalled before a restart", arguments: strategies, nodes)
  func restart(strategy: String, host: String) throws {
    let plan = try scenario(replacedOn: host, "upgrade \(strategy)").plan()
    try expectReinstallation(plan, on: host, before: "restart")
    #expect(
      plan.changedAddresses.allSatisfy { $0.hasPrefix("\(host)/") }, "\(plan.changedAddresses)")
    let reason = "\(host) has installed \(old), but its Node reports \(reported)"
    #expect(plan.changes.contains { $0.reason == reason })
    #expect(!plan.warnings.contains { $0.summary.contains("also changes") })
  }

  @Test("is reinstalled before a stopped unit starts", arguments: strategies, nodes)
  func start(strategy: String, host: String) throws {
    var scenario = try scenario(replacedOn: host, "upgrade \(strategy)")
    scenario.answers["\(host)/k3s-state"] = try state(of: host)
      .replacing(" active enabled", with: " inactive enabled")
    try expectReinstallation(scenario.plan(), on: host, before: "start")
  }

  @Test(
    "is reinstalled by an operation that restarts k3s", arguments: strategies,
    ["restart master-2", "rotate certificates"])
  func operation(strategy: String, operation: String) throws {
    let plan = try scenario(replacedOn: "master-2", "upgrade \(strategy)", operation).plan()
    try expectReinstallation(plan, on: "master-2", before: "restart")
  }

  @Test("is not replaced by k3s.version if another tool upgrades the node")
  func otherDeclaredVersion() throws {
    for lines in [
      "upgrade external\nversion \(old)", "upgrade external\nversion \(new)",
      "upgrade controller\nversion \(new)\ngives helix.infra.system_upgrade",
    ] {
      let plan = try scenario(replacedOn: "worker-1", lines).plan()
      try expectReinstallation(plan, on: "worker-1", before: "restart")
    }
  }

  @Test(
    "is reinstalled before an upgrade over SSH, whose rollback would start it", arguments: nodes)
  func upgradeOverSSH(host: String) throws {
    let plan = try scenario(replacedOn: host, "upgrade ssh", "version \(new)").plan()
    #expect(installs(plan, on: host) == ["\(reported) k3s", "\(new) k3s.next"])
  }

  @Test("is refused if k3s.version asks for that downgrade")
  func declaredDowngrade() throws {
    var scenario = try scenario(replacedOn: "worker-1", "version \(old)", "runs \(old)")
    scenario.cluster.nodes.append(("worker-1", ["ready", "runs=\(reported)"]))
    #expect(try scenario.plan().refusals.contains { $0.summary.hasPrefix("cannot downgrade") })
  }

  @Test("is refused if the reported version is unavailable", arguments: ["ssh", "external"])
  func unavailableRelease(strategy: String) throws {
    var scenario = try scenario(replacedOn: "worker-1", "upgrade \(strategy)", "version \(new)")
    scenario.missingReleases = [reported]
    let refusals = try scenario.plan().refusals
    let refusal = refusals.first { $0.summary == "cannot reinstall k3s \(reported) on worker-1" }
    #expect(refusal?.reason?.hasSuffix("HTTP 404") == true, "\(refusals)")
  }

  @Test("blocks a reboot", arguments: ["reboot *", "os-update"], nodes)
  func reboot(command: String, host: String) throws {
    var scenario = try scenario(replacedOn: host, command)
    scenario.answers["\(host)/os-packages"] = "age 1\nreboot-required\nend\n"
    #expect(
      try scenario.plan().refusals.map(\.summary) == [
        "\(host) has installed \(old), but its Node reports \(reported)"
      ])
  }

  @Test("blocks the recovery of quorum", arguments: ["master-1", "worker-1"])
  func quorumRecovery(host: String) throws {
    var scenario = try K3sScenario(
      "version \(reported)", "server master-1 stopped-server", "server master-2 silent",
      "server master-3 silent", "agent worker-1 agent", "lost master-2 master-3")
    scenario.answers["\(host)/k3s-last-version"] = "version \(reported)\n"
    #expect(try scenario.plan().refusals.isEmpty)
    scenario.answers["\(host)/k3s-binary"] = "sha256 other\nversion \(old)\n"
    let plan = try scenario.plan()
    #expect(
      plan.refusals.map(\.remedy) == [
        "copy the binary of \(reported) to /usr/local/bin/k3s on \(host), then run the same command again"
      ])
    #expect(!plan.graph.steps.contains { $0.id.address.kind == "restore" })
  }

  @Test(
    "blocks the SQLite snapshot of a disabled component", arguments: ["", "turns before: true"])
  func disabledComponent(hooks: String) throws {
    var scenario = try K3sScenario(
      "version \(reported)", "server master-1 server", "node master-1 ready",
      "server-config disable [shop]", "server-config secrets-encryption true", hooks)
    scenario.answers["master-1/k3s-binary"] = "sha256 other\nversion \(old)\n"
    scenario.answers["master-1/k3s-component"] = "manifest\nobject Namespace shop\ncomplete\n"
    scenario.answers["master-1/k3s-state"] = try state(of: "master-1")
      .replacing("datastore etcd", with: "datastore sqlite")
      .replacing("etcd healthy", with: "etcd absent")
    let plan = try scenario.plan()
    #expect(plan.refusals.map(\.summary) == [mismatch(on: "master-1")])
    #expect(plan.restartedHosts.isEmpty)
  }

  @Test("blocks the repair of a server's Secrets encryption key")
  func secretsKeyRepair() throws {
    var scenario = try scenario(
      replacedOn: "master-1", "rotate secrets-key", "version v1.33.4+k3s1", "runs v1.33.4+k3s1",
      "node master-1 voter keys=prepare-2", "node master-2 ready voter keys=start-1",
      "node master-3 ready voter keys=start-1")
    scenario.answers["master-1/k3s-secrets-key"] = "changed 100\nstuck\nend\n"
    let refusals = try scenario.plan().refusals.map(\.summary)
    #expect(refusals.contains { $0.hasPrefix("master-1 has installed \(old)") }, "\(refusals)")
  }

  @Test("is reinstalled before an agent restarts its containers")
  func containerRestart() throws {
    var scenario = try scenario(replacedOn: "worker-1")
    scenario.answers["worker-1/k3s-state"] = try state(of: "worker-1") + "containers-since 100\n"
    scenario.answers["master-1/k3s-state"] = try state(of: "master-1") + "restored 200\n"
    let restart = "worker-1/k3s-containers#restart-containers"
    #expect(try scenario.plan().runs(restart, after: "worker-1/k3s-artifact#install"))
  }

  @Test("does not block an OS update without a reboot")
  func updateWithoutReboot() throws {
    var scenario = try scenario(replacedOn: "worker-1", "os-update")
    scenario.answers["worker-1/os-packages"] = "age 1\nupdate jq 2 1\nend\n"
    #expect(try scenario.plan().refusals.isEmpty)
  }

  @Test(
    "a server that is ahead of the others gets its own version back",
    arguments: ["", "rejoin master-2"], ["absent\n", "sha256 other\nversion v1.29.1+k3s2\n"])
  func aheadOfOtherServers(command: String, binary: String) throws {
    var scenario = try scenario(
      replacedOn: "master-2", "upgrade controller", "version \(new)",
      "node master-2 ready voter runs=\(new)", command)
    scenario.answers["master-2/k3s-binary"] = binary
    let members: String = (1...3).map { "member master-\($0)-11111111 voter\n" }.joined()
    for host in ["master-1", "master-2", "master-3"] {
      scenario.answers["\(host)/k3s-state"] =
        try state(of: host) + "self \(host)-11111111\n\(members)"
    }
    #expect(try installs(scenario.plan(), on: "master-2") == ["\(new) k3s"])
  }

  @Test("is reinstalled in a stopped cluster, according to the journal", arguments: strategies)
  func stoppedCluster(strategy: String) throws {
    var scenario = try scenario(
      replacedOn: "master-2", "upgrade \(strategy)", servers: "stopped-server")
    #expect(try installs(scenario.plan(), on: "master-2") == [])
    scenario.answers["master-2/k3s-last-version"] = "version \(reported)\n"
    try expectReinstallation(scenario.plan(), on: "master-2", before: "start")
  }

  @Test(
    "the journal counts only a version that has completed its start", arguments: ["", "agent "])
  func journal(role: String) throws {
    let host = try ShellHost()
    let newestFirst: [String] = [
      "Starting k3s \(role)\(new) (35e47b57)", "k3s \(role)is up and running",
      "Starting k3s.cattle.io/v1, Kind=Addon controller",
      "Starting k3s \(role)\(reported) (57482a1c)",
      "k3s \(role)is up and running", "Starting k3s \(role)\(old) (5b2d1271)",
    ]
    let lines = newestFirst.map { "time=\"2026-03-01T10:00:00Z\" level=info msg=\"\($0)\"\n" }
    try host.write(lines.joined(), to: "journal")
    try host.program("journalctl", #"case " $* " in *' -r '*) cat "$ROOT/journal" ;; esac"#)
    let unit = K3sHostState.Unit(name: "k3s", activeState: "inactive", isEnabled: true)
    #expect(try host.ask(NodeBinary.lastVersionFact(unit)) == K3sVersion(reported))
  }

  // MARK: - Rollbacks and restores

  @Test("is kept while the rollback of an upgrade is unfinished")
  func unfinishedRollback() throws {
    var scenario = try scenario(replacedOn: "worker-1", "node worker-1 waiting runs=\(new)")
    scenario.answers["worker-1/k3s-binary"] =
      "sha256 sha256-of-\(reported)\nversion \(reported)\nrolled-back\n"
    scenario.answers["worker-1/k3s-state"] = try state(of: "worker-1") + "on-trial\n"
    let plan = try scenario.plan()
    #expect(installs(plan, on: "worker-1") == [])
    #expect(plan.restartedHosts == ["worker-1"])
  }

  @Test(
    "only a rollback of the binary marks it as rolled back",
    arguments: [
      ("", "old BINARY\nback\n", "now", true), ("", "old BINARY\n", "now", false),
      ("", "old /etc/rancher/k3s/config.yaml\nback\n", "now", false),
      (".outcome", "82\nreport\n", "1 minute", true),
      (".outcome", "81\nreport\n", "1 minute", false),
      (".outcome", "82\nreport\n", "1 hour ago", false),
    ])
  func rollbackEvidence(suffix: String, text: String, time: String, isRolledBack: Bool) throws {
    let host = try ShellHost()
    try host.stub("k3s", "echo 'k3s version \(old) (0)'")
    let path = "var/lib/helix-infra/k3s-trial\(suffix)"
    try host.write(text.replacing("BINARY", with: host.path("usr/local/bin/k3s")), to: path)
    try host.setModificationTime(of: path, to: time)
    #expect(try host.ask(InstalledBinary.fact)?.isRolledBack == isRolledBack)
  }

  @Test(
    "is not started on an agent by a restore", arguments: ["server", "stopped-server", "fresh"])
  func restoreSkipsAgent(servers: String) throws {
    var scenario = try scenario(
      replacedOn: "worker-1", "restore backups/etcd-snapshot-1 cafe", servers: servers)
    scenario.answers["worker-1/k3s-last-version"] = "version \(reported)\n"
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty, "\(plan.refusals)")
    #expect(plan.graph.steps.contains { $0.id.name == "reset" })
    #expect(plan.warnings.contains { $0.summary.hasPrefix("worker-1 has installed \(old)") })
    #expect(try agentCommands(of: plan, hasRestoredCA: true) == [])
    #expect(try agentCommands(of: plan, hasRestoredCA: false) == ["stop k3s-agent.service"])
  }

  @Test("is not started on an agent by a failback")
  func failbackSkipsAgent() throws {
    var scenario = try scenario(replacedOn: "worker-1", servers: "stopped-server")
    scenario.cluster.operation = StartRestoredServer()
    for server in ["master-1", "master-2", "master-3"] {
      scenario.answers["\(server)/k3s-restored"] = server == "master-1" ? "yes\n" : ""
    }
    scenario.answers["worker-1/k3s-last-version"] = "version \(reported)\n"
    #expect(try agentCommands(of: scenario.plan(), hasRestoredCA: true) == [])
    scenario.answers["worker-1/k3s-binary"] = nil
    let commands: [String] = try agentCommands(of: scenario.plan(), hasRestoredCA: true)
    #expect(commands == ["--no-block restart k3s-agent.service"])
  }

  /// Runs the steps of a restore on the agent, and returns the calls of systemctl that change something.
  private func agentCommands(of plan: Plan, hasRestoredCA: Bool) throws -> [String] {
    let host = try ShellHost()
    let ca = "var/lib/rancher/k3s/agent/server-ca.crt"
    try host.write("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", to: ca)
    try host.stub("k3s", "echo 'k3s version \(old) (0)'")
    try host.program("systemctl", "")
    let hash: String = try host.output(of: "sha256sum \(ca) | cut -d ' ' -f 1")
    try host.write(hasRestoredCA ? hash : "other\n", to: "input")
    let steps: [Step] = plan.graph.steps.filter { $0.host == "worker-1" }
    try #require(steps.map(\.id.name) == ["detach-worker-1"])
    for case .feed(let feed) in steps[0].instructions {
      try host.output(of: "exec <input\n\(feed.script)")
    }
    return try host.calls.filter { !$0.hasPrefix("show ") }
  }

  @Test("does not restart the containers of an agent in the restore of a single server")
  func restoreSkipsContainers() throws {
    var scenario = try K3sScenario(
      "version \(reported)", "server master-1 server", "agent worker-1 agent",
      "agent worker-2 agent", "restore backups/etcd-snapshot-1 cafe")
    scenario.answers["worker-1/k3s-binary"] = "sha256 other\nversion \(old)\n"
    let names: [String] = try scenario.plan().graph.steps.map(\.id.name)
    #expect(
      names.filter { $0.hasPrefix("containers-") }.sorted() == [
        "containers-master-1", "containers-worker-2",
      ])
  }

  @Test("is started on an agent by a restore that returns the servers to that version")
  func restoreRollsBackAgent() throws {
    var scenario = try scenario(replacedOn: "worker-1", "restore backups/etcd-snapshot-1 cafe")
    for server in ["master-1", "master-2", "master-3"] {
      scenario.answers["\(server)/k3s-binary"] = scenario.answers["worker-1/k3s-binary"]
    }
    let commands: [String] = try agentCommands(of: scenario.plan(), hasRestoredCA: true)
    #expect(commands == ["--no-block restart k3s-agent.service"])
  }

  @Test("is not started by a restore if it is also older than the restored servers")
  func restoreToOlderVersion() throws {
    var scenario = try scenario(
      replacedOn: "worker-1", "restore backups/etcd-snapshot-1 cafe", servers: "stopped-server")
    scenario.answers["worker-1/k3s-last-version"] = "version \(new)\n"
    let plan = try scenario.plan()
    #expect(try agentCommands(of: plan, hasRestoredCA: true) == [])
    #expect(
      plan.warnings.map(\.summary).contains(
        "worker-1 has installed \(old), but k3s last ran as \(new), and the restored cluster runs \(reported)"
      ))
  }

  @Test(
    "is replaced by the servers' version after a restore", arguments: strategies,
    [
      // The Node is newer than the servers, is that of an old snapshot, or is missing after a boot.
      ("ready runs=v1.29.15+k3s1", 100), ("waiting runs=v1.28.5+k3s1", 100), ("gone", 300),
    ])
  func olderThanRestoredServers(strategy: String, agent: (node: String, since: Int)) throws {
    var scenario = try scenario(
      replacedOn: "worker-1", "upgrade \(strategy)", "node worker-1 \(agent.node)")
    scenario.answers["worker-1/k3s-last-version"] = "version \(new)\n"
    scenario.answers["worker-1/k3s-state"] =
      try state(of: "worker-1") + "containers-since \(agent.since)\n"
    scenario.answers["master-1/k3s-state"] = try state(of: "master-1") + "restored 200\n"
    #expect(try installs(scenario.plan(), on: "worker-1") == ["\(reported) k3s"])
  }

  @Test(
    "a stopped server that is ahead of the others is not downgraded because of an earlier restore")
  func aheadAfterRestore() throws {
    var scenario = try scenario(
      replacedOn: "master-2", "upgrade controller", "version \(new)",
      "node master-2 voter runs=\(new)")
    scenario.answers["master-1/k3s-state"] = try state(of: "master-1") + "restored 200\n"
    scenario.answers["master-2/k3s-state"] = try K3sScenario.profile("stopped-server", "k3s-state")
    #expect(try installs(scenario.plan(), on: "master-2") == ["\(new) k3s"])
  }

  @Test("is reinstalled on an agent that the restored snapshot lacks", arguments: strategies)
  func missingNode(strategy: String) throws {
    var scenario = try scenario(replacedOn: "worker-1", "upgrade \(strategy)", "node worker-1 gone")
    scenario.answers["worker-1/k3s-last-version"] = "version \(reported)\n"
    #expect(try installs(scenario.plan(), on: "worker-1") == ["\(reported) k3s"])
  }

  @Test("is kept if a restore has returned the servers to an older version")
  func afterRestore() throws {
    var scenario = try scenario(
      replacedOn: "worker-1", "upgrade controller", "version \(old)", "runs \(old)",
      "node worker-1 ready runs=\(reported)")
    scenario.answers["worker-1/k3s-binary"] = nil
    scenario.answers["worker-1/k3s-state"] = try state(of: "worker-1") + "containers-since 100\n"
    #expect(try installs(scenario.plan(), on: "worker-1") == ["\(reported) k3s"])
    scenario.answers["master-1/k3s-state"] = try state(of: "master-1") + "restored 200\n"
    #expect(try installs(scenario.plan(), on: "worker-1") == [])
  }
}
