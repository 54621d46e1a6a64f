import Foundation
import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("k3s.files and the files that settings name")
struct K3sFilesTests {
  private static let path = "/etc/audit.yaml"
  private static let argument = "audit-policy-file=\(path)"
  private static let marker = FileMarker(
    K3sFile(path: path, roles: [], content: "", location: SourceLocation(file: "")))
  /// The server, on which the real scripts run.
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.write("old", to: Self.path)
    try host.program(
      "stat", #"case $3 in %Z) PATH=/usr/bin:/bin exec stat "$@" ;; *) echo 600 root ;; esac"#)
    try simulateRestart(id: "first", at: "2001-01-01")
  }

  private func simulateRestart(id: String, at day: String) throws {
    try host.program(
      "systemctl",
      """
      case "$*" in
      'show -p InvocationID k3s.service') echo InvocationID=\(id) ;;
      'show -p ExecMainStartTimestamp k3s.service') echo 'ExecMainStartTimestamp=Mon \(day) 00:00:00 UTC' ;;
      'show -p Id -p ActiveState'*) printf '%s\\n' Id=k3s.service ActiveState=active MainPID=0 ;;
      esac
      """)
  }

  private func server(of declared: K3sCaseCluster) throws -> K3sNode {
    let inventory = declared.inventory
    let cluster = try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
    return cluster.node(cluster.servers[0], .server, at: declared.placeholderLocation, for: .apply)
  }

  /// Returns a running server, whose API server has the given arguments, and an agent.
  private func scenario(_ lines: String = "", arguments: String = argument) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent",
      "server-config kube-apiserver-arg [\(arguments)]", lines)
    try scenario.setConfig(
      of: "master-1", adding: "node-ip: 192.0.2.11", "kube-apiserver-arg: [\(arguments)]")
    try scenario.setConfig(of: "worker-1", adding: "node-ip: '{address}'")
    let state = try host.askRaw(K3sHostState.fact).1.components(separatedBy: "\n")
      .filter { $0.hasPrefix("file-marker ") || $0.hasPrefix("newer ") }
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + state.map { "\($0)\n" }.joined()
    if let files = K3sFiles(node: try server(of: scenario.cluster)) {
      let output = try scenario.output(of: files.fact, on: host)
      scenario.answers["master-1/k3s-files"] = output.replacing(host.root.path, with: "")
    }
    return scenario
  }

  /// Records missing checksums as `apply` does.
  private func record(_ scenario: K3sScenario) throws {
    let observation = try scenario.cluster.observation { scenario.answers["\($0)/\($1.rawValue)"] }
    try host.output(
      of: try #require(ServiceFiles.pendingRecordScripts(in: observation)["master-1"]))
  }

  private func writeMarker(_ secrecy: String = "public") throws {
    try host.install("\(secrecy) \(Self.path)\n", at: Self.marker.path)
  }

  private func restartScripts(_ plan: Plan) throws -> String {
    try plan.requireStep("master-1/k3s-service#restart").instructions.compactMap(\.script).joined()
  }

  /// Installs a drop-in, and the record of service files that version 5d12ef04 wrote for it.
  private func installReleasedRecord() throws {
    let record = repository.appending(path: "Tests/Released/0.1-5d12ef04/nodes/k3s-service-files")
    try host.write("[Service]\n", to: "etc/systemd/system/k3s.service.d/own.conf")
    try host.install(
      String(contentsOf: record, encoding: .utf8), at: "/var/lib/helix-infra/k3s-service-files")
  }

  // MARK: - k3s.files

  @Test("stages a server file with its marker, and changes no agent")
  func stagesFile() throws {
    let scenario = try scenario("file \(Self.path) server new")
    let plan = try scenario.plan()
    #expect(plan.changedAddresses == ["master-1/k3s-files", "master-1/k3s-service"])
    #expect(try scenario.plannedWrite(to: Self.path, on: "master-1")?.path == "\(Self.path).next")
    let scripts = try restartScripts(plan)
    #expect(scripts.contains("\nfiles='\(Self.path) \(Self.marker.path)'\n"))
    #expect(scripts.contains("helix_record_tracked_files k3s.service \(Self.path)"))
  }

  @Test(
    "reads the current content only if it was and stays public",
    arguments: [("public", "new", true), ("public", "{key}", false), ("secret", "new", false)])
  func secrecy(marker: String, content: String, isShown: Bool) throws {
    try writeMarker(marker)
    let scenario = try scenario("file \(Self.path) server \(content)")
    #expect(scenario.answers["master-1/k3s-files"]?.contains(" old\n") == isShown)
    let diffs = try scenario.plan().changes.flatMap(\.fields).compactMap(\.diff)
    #expect(diffs.joined().contains("-old") == isShown)
  }

  @Test("adopts identical content on a node of 5d12ef04 without a restart")
  func adoptsIdenticalContent() throws {
    try installReleasedRecord()
    let entry = "file \(Self.path) server old"
    let plan = try scenario(entry).plan()
    #expect(plan.changedAddresses == ["master-1/k3s-files"])
    #expect(try host.apply(plan.requireStep("master-1/k3s-files#write").instructions).status == 0)
    #expect(try scenario(entry).plan().changedAddresses == [])
  }

  @Test("deletes the file of a removed entry with a restart, once no setting names it")
  func removesFile() throws {
    try writeMarker()
    #expect(try scenario().plan().changedAddresses == [])
    let scripts = try restartScripts(scenario(arguments: "v=1").plan())
    #expect(scripts.contains("\nremoved='\(Self.path) \(Self.marker.path)'\n"))
  }

  @Test("refuses to replace a directory")
  func refusesDirectory() throws {
    try host.write("", to: "etc/policies/a")
    let refusals = try scenario("file /etc/policies server new").plan().refusals
    #expect(refusals.contains { $0.summary.hasSuffix("is not a regular file") })
  }

  @Test("writes the files in place on a bare host, and includes them in a restore")
  func bareHost() throws {
    let scenario = try K3sScenario("server master-1 fresh", "file \(Self.path) all {key}")
    let write = try scenario.plannedWrite(to: Self.path, on: "master-1")
    #expect(write?.path == Self.path && write?.mode == "0600")
    let node = try server(of: scenario.cluster)
    #expect(node.cluster.firstServerInstallation(at: node.location).contains { $0 is K3sFiles })
  }

  @Test("stages the files during a controller upgrade only if the run includes that upgrade")
  func controllerUpgrade() throws {
    let lines = "upgrade controller\nruns v1.29.0+k3s1\nfile \(Self.path) server new"
    let scenario = try scenario(lines)
    #expect(try scenario.plan().changedAddresses.contains("master-1/k3s-files"))
    #expect(try scenario.plannedWrite(to: Self.path, on: "master-1") == nil)
    let upgrading = try self.scenario("\(lines)\ngives \(RoleSpec.systemUpgrade.name)")
    #expect(try upgrading.plannedWrite(to: Self.path, on: "master-1")?.path == "\(Self.path).next")
  }

  @Test("a rollback neither restores nor deletes the user's own backup")
  func ignoresUsersBackup() throws {
    let node = try RestartScenario()
    try node.host.write("ancient\n", to: "\(RestartScenario.config).old")
    try node.setAPIState(RestartScenario.diskPressureConditions + RestartScenario.evictedPod)
    try node.setAPIState(RestartScenario.healthyConditions, afterRestart: 2)
    #expect(try node.applyConfigChange().status == 81 && node.activeConfig == "old\n")
    #expect(try node.host.files(below: ["etc/rancher/k3s"]).values.contains("ancient\n"))
  }

  @Test("uninstalling a node deletes its managed files", .needsRootOrUserNamespace)
  func uninstall() throws {
    let host = try ShellHost.withSystemd()
    for name in ["a", "a.next", "b", "b.next"] { try host.write("x", to: "etc/own/\(name)") }
    try host.install("secret /etc/own/a\n", at: "/var/lib/helix-infra/k3s-files/a.path")
    try host.install("secret /etc/own/b\n", at: "/var/lib/helix-infra/k3s-files/b.path.next")
    let result = try host.applyIsolated(
      try #require(NodeScripts.uninstallInstruction(.agent).script))
    let left = try host.files(below: ["etc/own", "var/lib/helix-infra"])
    #expect(result.status == 0 && left == ["etc/own/b": "x"], "\(result.all)")
  }

  // MARK: - Files that something else writes

  @Test("records a newly tracked file on a node of 5d12ef04, and restarts k3s for a later edit")
  func tracksNamedFile() throws {
    try installReleasedRecord()
    let first = try scenario()
    #expect(try first.plan().changedAddresses == [])
    try record(first)
    #expect(try scenario().plan().changedAddresses == [])
    try host.write("new", to: Self.path)
    // Recording another path must not hide the pending change.
    try record(scenario("file /etc/other server x"))
    #expect(try scenario().plan().restartedHosts == ["master-1"])
  }

  @Test("warns that an edited file has no rollback, unless k3s.files declares it")
  func warnsWithoutRollback() throws {
    try record(scenario())
    try host.write("new", to: Self.path)
    let warnings = try scenario().plan().warnings
    let warning = try #require(warnings.first { $0.summary.contains(Self.path) })
    #expect(warning.reason?.contains("the cluster's API is down") == true)
    #expect(warning.remedy?.text.contains("k3s.files") == true)
    #expect(try !scenario("file \(Self.path) server newer").plan().warnings.contains(warning))
  }

  @Test("ignores an edit that precedes the start of k3s", arguments: ["2001-01-01", "2101-01-03"])
  func externalRestart(day: String) throws {
    try record(scenario())
    try host.write("new", to: Self.path)
    try simulateRestart(id: "second", at: day)
    #expect(try scenario().plan().restartedHosts.isEmpty == day.hasPrefix("2101"))
  }

  @Test("warns about a missing file instead of restarting k3s")
  func missingFile() throws {
    try record(scenario())
    try host.remove(Self.path)
    let plan = try scenario().plan()
    #expect(plan.changedAddresses == [])
    #expect(plan.warnings.contains { $0.summary.hasSuffix("on master-1: \(Self.path)") })
    let wrongRole = try scenario("file \(Self.path) agent x").plan()
    #expect(wrongRole.warnings.contains { $0.remedy?.text.contains("to server or all") == true })
  }

  @Test(
    "tracks no outputs, and no files that Kubernetes reloads or k3s writes",
    arguments: [
      ("--audit-policy-file=/a", true), ("audit-log-path=/a", false),
      ("authentication-config=/a", false), ("encryption-provider-config=/a", true),
      ("encryption-provider-config=/a,encryption-provider-config-automatic-reload=true", false),
      ("service-account-key-file=/var/lib/rancher/k3s/server/tls/service.key", false),
    ])
  func trackedArguments(arguments: String, isTracked: Bool) throws {
    let cluster = try K3sCaseCluster(
      "server master-1 server\nserver-config kube-apiserver-arg [\(arguments)]")
    #expect(NamedFiles(try server(of: cluster)).readAtStartup.isEmpty != isTracked)
  }
}
