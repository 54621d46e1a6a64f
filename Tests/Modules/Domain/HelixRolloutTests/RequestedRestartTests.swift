@testable import HelixCluster
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("node restart")
struct RequestedRestartTests {
  private static let modes = ["restart", "reboot"]
  private static let singleServer = """
    endpoint 192.0.2.10
    config kubelet-arg [image-gc-high-threshold=55]
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    server master-1 server
    """
  private static let otherNodes =
    "server master-2 server\nserver master-3 server\nagent worker-1 agent"
  private static let nodes = ["master-1", "master-2", "master-3", "worker-1"]

  /// Plans the cluster with extra cluster.txt lines; `answers` is keyed by `HOST/FACT`.
  private func plan(
    _ lines: String..., others: String = Self.otherNodes, answers: [String: String] = [:]
  ) throws -> Plan {
    let cluster = try K3sCaseCluster(([Self.singleServer, others] + lines).joined(separator: "\n"))
    return try planCluster(cluster, cluster.observation { answers["\($0)/\($1.rawValue)"] })
  }

  private func stepID(_ mode: String, _ host: String) -> String {
    "\(host)/\(mode == "restart" ? "k3s-service" : "reboot")#\(mode)"
  }

  private func hosts(_ stepName: String, in plan: Plan) -> [String] {
    plan.graph.steps.filter { $0.id.name == stepName }.map(\.id.address.scope.name).sorted()
  }

  @Test("restarts servers one at a time and then agents, with a canary and hooks", arguments: modes)
  func order(mode: String) throws {
    let planned = try plan("\(mode) *", "turns before-all: a | before: b | after: c | after-all: d")
    try #require(planned.refusals.isEmpty && planned.deferred.isEmpty, "\(planned.changes)")
    for (server, next) in zip(Self.nodes, Self.nodes.dropFirst()) {
      #expect(try planned.runs(stepID(mode, next), after: stepID(mode, server)))
      #expect(try planned.requireStep(stepID(mode, server)).quorumCost == .voter(HostName(server)))
    }
    #expect(try planned.requireStep(stepID(mode, "master-1")).watch == 60)
    #expect(planned.graph.steps.count { HookStep($0.id) != nil } == 10)
    #expect(hosts("drain", in: planned) == (mode == "reboot" ? Self.nodes : []))
    #expect(
      try planned.runs("cluster/restart-progress#clear-master-2", after: stepID(mode, "worker-1")))
  }

  @Test("changes only the selected nodes, and only a restart applies settings", arguments: modes)
  func pendingSettings(mode: String) throws {
    let planned = try plan("\(mode) worker-1", "config debug true")
    #expect(hosts(mode, in: planned) == ["worker-1"])
    let configs = planned.changedAddresses.filter { $0.hasSuffix("/k3s-config") }
    #expect(configs == (mode == "restart" ? ["worker-1/k3s-config"] : []))
  }

  @Test("never installs or upgrades k3s", arguments: modes)
  func refusals(mode: String) throws {
    let joining = try plan("\(mode) worker-2", "agent worker-2 fresh")
    #expect(joining.refusals.map(\.summary) == ["worker-2 has not joined cluster helix"])
    let upgrading = try plan("\(mode) *", "runs v1.29.1+k3s2", "version v1.29.15+k3s1")
    let expected: [String] = mode == "restart" ? ["master-1 has a pending k3s upgrade"] : []
    #expect(upgrading.refusals.map(\.summary) == expected)
  }

  @Test("does not suggest --limit before the cluster exists")
  func newCluster() throws {
    let cluster = try K3sCaseCluster(
      "server master-1 fresh\nagent worker-1 fresh\nrestart worker-1")
    let planned = try planCluster(cluster, cluster.observation { _, _ in nil })
    #expect(planned.refusals.map(\.summary) == ["worker-1 has not joined cluster helix"])
    #expect(!planned.deferred.contains { "\($0.status)".contains("without --limit") })
  }

  @Test("does not start a binary that another tool has replaced or damaged", arguments: modes)
  func externalUpgrades(mode: String) throws {
    let lines = "\(mode) worker-1\nupgrade external\nruns v1.29.1+k3s2\nversion v1.29.15+k3s1"
    #expect(hosts(mode, in: try plan(lines)) == ["worker-1"])
    for binary in ["sha256 new\nversion v1.30.3+k3s1\n", "sha256 partial\n"] {
      let refusals = try plan(lines, answers: ["worker-1/k3s-binary": binary]).refusals
      #expect(refusals.contains { $0.summary.hasPrefix("the k3s binary on worker-1 is not") })
    }
  }

  @Test("applies pending k3s.files with a restart, but not with a reboot", arguments: modes)
  func pendingFiles(mode: String) throws {
    let planned = try plan("\(mode) worker-1", "file /etc/a all new")
    #expect(hosts(mode, in: planned) == ["worker-1"])
    let files = planned.changedAddresses.filter { $0.hasSuffix("/k3s-files") }
    #expect(files == (mode == "restart" ? ["worker-1/k3s-files"] : []))
  }

  @Test("defers a reboot for an edited or deleted file, and warns about a missing unmanaged one")
  func trackedFilesBeforeReboot() throws {
    let lines = "reboot master-1\nserver-config kube-apiserver-arg [audit-policy-file=/a]"
    let state = try K3sScenario.profile("server", "k3s-state") + "file-marker public /a\n"
    let edited = try plan(lines, answers: ["master-1/k3s-files": "newer /a\nend\n"])
    let deleted = try plan(lines, "file /a server x", answers: ["master-1/k3s-state": state])
    for planned in [edited, deleted] {
      #expect(planned.graph.steps.isEmpty)
      #expect(
        planned.deferredScopes.first?.reason == "k3s on master-1 may not start after a reboot")
    }
    let missing = try plan(lines, answers: ["master-1/k3s-files": "missing /a\nend\n"])
    #expect(hosts("reboot", in: missing) == ["master-1"])
    #expect(missing.warnings.contains { $0.summary.hasSuffix("on master-1: /a") })
  }

  @Test("is refused on a site that has failed over", arguments: modes)
  func inactiveSite(mode: String) throws {
    let state = try K3sScenario.profile("stopped-server", "k3s-state") + "moved pilot-light\n"
    let planned = try plan("\(mode) master-1", answers: ["master-1/k3s-state": state])
    #expect(
      planned.refusals.contains { $0.summary.contains("has failed over to site pilot-light") })
    #expect(!planned.refusals.contains { $0.summary.contains("has not joined") })
  }

  @Test("reports the API outage of a single server with SQLite", arguments: modes)
  func sqlite(mode: String) throws {
    let state = try K3sScenario.profile("server", "k3s-state")
      .replacing("datastore etcd", with: "datastore sqlite")
      .replacing("etcd healthy", with: "etcd absent")
    let planned = try plan(
      "\(mode) *", others: "node master-1 ready",
      answers: [
        "master-1/k3s-state": state, "master-1/etcd-metrics": "asked\n",
        "master-1/k3s-config": try K3sScenario.profile("server", "k3s-config")
          .replacing("|server: https://{server}:6443\n", with: ""),
      ])
    #expect(hosts(mode, in: planned) == ["master-1"], "\(planned.refusals)")
    #expect(planned.changes.contains { $0.disruption?.contains("the API is unavailable") == true })
  }

  @Test("resumes only the same request, for a day and until it completes", arguments: modes)
  func resume(mode: String) throws {
    let host = try ShellHost()
    let first = try plan("\(mode) *")
    let record = try #require(try first.requireStep(stepID(mode, "master-1")).instructions.last)
    try #require(record.summary.contains("record the \(mode)"))
    #expect(try host.apply([record]).status == 0)
    let answers = ["master-1/k3s-restart-record": try host.askRaw(RestartRequest.recordFact).1]
    let resumed = try plan("\(mode) *", answers: answers)
    #expect(hosts(mode, in: resumed) == Array(Self.nodes.dropFirst()))
    #expect(resumed.warnings.contains { $0.summary.hasSuffix("skipping master-1") })
    #expect(hosts(mode, in: try plan("\(mode) master-1", answers: answers)) == ["master-1"])
    if mode == "reboot" {
      let cordoned = try plan("reboot *", "node master-1 ready voter for=reboot", answers: answers)
      #expect(try cordoned.runs("master-2/reboot#drain", after: "master-1/reboot#uncordon"))
    }

    try host.setModificationTime(of: "var/lib/helix-infra/node-restarted", to: "25 hours ago")
    #expect(try host.ask(RestartRequest.recordFact) == nil)
    let cleanup = try resumed.requireStep("cluster/restart-progress#clear-master-1").instructions
    #expect(try host.apply([record] + cleanup).status == 0)
    #expect(try host.ask(RestartRequest.recordFact) == nil)
  }

  @Test("does not reboot the machine on which helix-infra runs")
  func ownMachine() throws {
    let machine = try K3sScenario.profile("agent", "k3s-machine")
      .replacing(
        /boot-id .*/,
        with: "boot-id " + (try K3sScenario.profile("every", "local-boot-id").trimmingWhitespace))
    let planned = try plan("reboot worker-1", answers: ["worker-1/k3s-machine": machine])
    #expect(planned.graph.steps.isEmpty)
    #expect(
      planned.deferredScopes.first?.reason
        == "cannot reboot worker-1, on which helix-infra is running")
  }

  @Test("does not reboot a node on which k3s may not start")
  func unsafeReboot() throws {
    let state = try K3sScenario.profile("agent", "k3s-state")
    for answer in [state + "on-trial\n", state.replacing("enabled", with: "disabled")] {
      let planned = try plan("reboot worker-1", answers: ["worker-1/k3s-state": answer])
      #expect(planned.graph.steps.isEmpty)
      #expect(
        planned.deferredScopes.first?.reason == "k3s on worker-1 may not start after a reboot")
    }
  }

  @Test(
    "with a custom CNI, a node that was Ready must report Ready after its reboot",
    arguments: ["reboot worker-1", "os-update"], ["ready", "waiting for=reboot", "waiting"])
  func readinessAfterReboot(command: String, before: String) throws {
    let planned = try plan(
      command, "server-config flannel-backend none", "node worker-1 \(before)",
      answers: ["worker-1/os-packages": "age 1\nupdate linux-image-amd64 2 1\nend\n"])
    let reboot = try #require(planned.graph.steps.first { $0.id.name == "reboot" })
    let waits = reboot.instructions.filter { if case .wait = $0 { true } else { false } }
    let host = try ShellHost()
    try host.stub("systemctl", "case \"$*\" in \(StartedKubelet.systemctl) esac")
    func passes(ready: String, boot: String = "$(cat /proc/sys/kernel/random/boot_id)") throws
      -> Bool
    {
      try host.stub(
        "k3s",
        """
        case "$*" in
        \(StartedKubelet.k3s)
        *bootID*) echo \(boot) ;;
        *) echo ready=\(ready) voter= ;;
        esac
        """)
      return try host.apply(waits).status == 0
    }
    #expect(try passes(ready: "True"))
    #expect(try !passes(ready: "True", boot: "earlier"))
    #expect(try passes(ready: "False") == (before == "waiting"))
  }
}
