import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("changes to the environment files and drop-ins of k3s")
struct ServiceFilesTests {
  private static let file = "/etc/systemd/system/k3s.service.env"
  private static let directory = "/etc/systemd/system/k3s.service.d"
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.write("K3S_TOKEN=canary\n", to: Self.file)
    try simulateRestart(id: "first", at: "2001-01-01")
  }

  /// Stubs systemctl with the output of systemd 257 for a process that started on `day`.
  private func simulateRestart(id: String, at day: String) throws {
    try host.program(
      "systemctl",
      """
      case "$*" in
      'show -p EnvironmentFiles k3s.service')
        echo "EnvironmentFiles=$ROOT\(Self.file) (ignore_errors=yes)"
        echo "EnvironmentFiles=$ROOT/etc/default/k3s (ignore_errors=yes)" ;;
      'show -p InvocationID k3s.service') echo InvocationID=\(id) ;;
      'show -p ExecMainStartTimestamp k3s.service') echo 'ExecMainStartTimestamp=Mon \(day) 00:00:00 UTC' ;;
      'show -p Id -p ActiveState'*) printf '%s\\n' Id=k3s.service ActiveState=active MainPID=0 ;;
      esac
      """)
  }

  /// Records missing checksums as `apply` does, and returns whether any were missing.
  @discardableResult
  private func recordFiles() throws -> Bool {
    let answer = FactAnswer(status: 0, output: try host.askRaw(K3sHostState.fact).1)
    let scripts = ServiceFiles.pendingRecordScripts(
      in: Observation(hosts: ["master-1": .answered([K3sHostState.fact.request.id: answer])]))
    let result = try host.apply(scripts.values.map { .run(script: $0) })
    #expect(result.status == 0, "\(result.all)")
    return !scripts.isEmpty
  }

  private func changedFiles() throws -> [String] {
    let (state, output) = try host.askRaw(K3sHostState.fact)
    #expect(!output.contains("canary") && !output.contains(/[0-9a-f]{64}/))
    return state.filesChangedSinceStart
  }

  @Test("detects service file changes only after apply has recorded their checksums")
  func requiresBaseline() throws {
    #expect(try changedFiles() == [] && host.files(below: ["var/lib/helix-infra"]) == [:])
    #expect(try recordFiles() && !recordFiles() && changedFiles() == [])
    try host.write("K3S_TOKEN=canary\nA=1\n", to: Self.file)
    #expect(try !recordFiles() && changedFiles() == [Self.file])
  }

  @Test("ignores unchanged content, empty files, staged files and helix-place.conf")
  func sameContent() throws {
    try recordFiles()
    try host.write("K3S_TOKEN=canary\n", to: Self.file)
    try host.write("", to: "etc/default/k3s")
    for name in ["helix-place.conf", "a.conf.next"] {
      try host.write("[Service]\n", to: "\(Self.directory)/\(name)")
    }
    #expect(try changedFiles() == [])
  }

  @Test("detects added and removed service files")
  func detectsAddedAndRemovedFiles() throws {
    try recordFiles()
    try host.write("[Service]\n", to: "\(Self.directory)/a.conf")
    try host.remove(Self.file)
    #expect(try changedFiles() == ["\(Self.directory)/a.conf", Self.file])
  }

  @Test(
    "ignores a service file change if k3s was restarted afterwards",
    arguments: ["2001-01-01", "2101-01-03"])
  func externalRestart(day: String) throws {
    try recordFiles()
    try host.write("A=1\n", to: Self.file)
    try simulateRestart(id: "second", at: day)
    let isApplied = day.hasPrefix("2101")
    #expect(try changedFiles() == (isApplied ? [] : [Self.file]) && recordFiles() == isApplied)
  }

  @Test(
    "restarts k3s in the same run if an earlier task changes a service file",
    arguments: [
      (file, "content", true), ("\(directory)/a.conf", "content", true), (file, "mode", false),
      ("/etc/motd", "content", false), (directory, "content", true),
    ])
  func earlierTask(path: String, field: String, restarts: Bool) throws {
    var scenario = try K3sScenario("server master-1 server")
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state")
      + "watches \(Self.file)\nwatches \(Self.directory)/*.conf\n"
    let plan = try plan(scenario, after: Copy(path: path, field: field))
    #expect(plan.restartedHosts == (restarts ? ["master-1"] : []))
    #expect(
      plan.warnings.contains { $0.remedy?.text.contains("k3s.environment") == true } == restarts)
  }

  @Test("restarts k3s if a task writes a file that a setting names")
  func taskWritesNamedFile() throws {
    let lines = "server master-1 server\nconfig flannel-conf /etc/a"
    var scenario = try K3sScenario(lines)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11", "flannel-conf: /etc/a")
    #expect(try scenario.plan().restartedHosts == [])
    scenario.answers["master-1/k3s-files"] = "missing /etc/a\nend\n"
    let copy = Copy(path: "/etc/a", field: "content")
    let tracked = try plan(scenario, after: copy)
    #expect(tracked.restartedHosts == ["master-1"])
    let warnings = tracked.warnings.map(\.summary).filter { $0.contains("/etc/a") }
    #expect(warnings == ["the change to /etc/a cannot be rolled back"])
  }

  @Test(
    "a registries.yaml with our header is kept if a task declares it",
    arguments: [("/etc/rancher/k3s/registries.yaml", false), ("/etc/a", true)])
  func registriesOfTask(path: String, isDeleted: Bool) throws {
    var scenario = try K3sScenario("server master-1 server")
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + "own-registries\n"
    let changes = try plan(scenario, after: Copy(path: path, field: "mode")).pendingChanges
    #expect(changes.contains { $0.action == .delete } == isDeleted)
  }

  private func plan(_ scenario: K3sScenario, after task: Copy) throws -> Plan {
    let cluster = scenario.cluster
    let observation = try cluster.observation { scenario.answers["\($0)/\($1.rawValue)"] }
    let copy = Stage(title: "copy", items: [Stage.Item(resources: [task])])
    let desired = DesiredState(stages: try [copy] + cluster.desired(hosts: ["master-1"]).stages)
    var complete = observation
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      complete.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    return try Planner.plan(desired, observation: complete, fingerprints: PlainFingerprints())
  }

  /// A resource that imitates a `copy` task with one changed field.
  private struct Copy: Resource {
    let path: String
    let field: String
    var address: ResourceAddress { ResourceAddress(host: "master-1", kind: "file", name: path) }
    var requiredFacts: [FactQuery] { [] }

    func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
      let file = FileWrite(path: path.hasSuffix(".d") ? "\(path)/a.conf" : path, content: "A=1\n")
      let write: Instruction = field == "mode" ? .run(script: "chmod 600 \(path)") : .write(file)
      return .change(
        ResourceChange(
          .update, fields: [FieldChange(field, after: "new")], reason: "file differs",
          steps: [step("write", "write \(path)", on: "master-1", [write])]))
    }
  }
}
