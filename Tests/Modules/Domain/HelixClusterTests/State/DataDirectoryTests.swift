@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("a custom data-dir")
struct DataDirectoryTests {
  private static let config = "etc/rancher/k3s/config.yaml"

  /// Returns a scenario with one server and data-dir /srv/k3s; `state` is appended to its state fact.
  private func scenario(
    _ profile: String, state: String = "", directory: String = "", _ extraLines: String = ""
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 \(profile)", "config data-dir /srv/k3s", extraLines)
    scenario.answers["master-1/k3s-state"] = try K3sScenario.profile(profile, "k3s-state") + state
    scenario.answers["master-1/k3s-data-dir"] = "\(directory)end\n"
    return scenario
  }

  @Test(
    "rejects a data-dir that is unsafe to use in scripts",
    arguments: ["", "/", "//", "k3s", "~/k3s", "/srv/..", "/my disk", "/a*", "/a'b", "/a\n", "/é"])
  func invalidPath(path: String) {
    #expect(K3sDataDirectory(path).problem != nil)
  }

  @Test("ignores repeated and trailing slashes in data-dir")
  func normalizesSlashes() {
    #expect(K3sDataDirectory("/var/lib//rancher/k3s/") == .standard)
    #expect(K3sDataDirectory("/mnt/ssd-1/k3s_1.0/").problem == nil)
  }

  @Test(
    "reads the host state from the configured data directory",
    arguments: [
      (config, "data-dir: @/\n", ""), ("\(config).d/disk.yaml", "data-dir: @\n", ""),
      (config, "", "Environment=K3S_DATA_DIR=@"),
      (
        config, "data-dir: /overridden\n",
        "ExecStart={ argv[]=/usr/local/bin/k3s server -d @ ; ignore_errors=no }"
      ),
    ])
  func readsConfiguredDirectory(file: String, text: String, properties: String) throws {
    let host = try ShellHost()
    try host.write(text.replacing("@", with: host.path("disk")), to: file)
    try host.write(properties.replacing("@", with: host.path("disk")), to: "properties")
    try host.program("systemctl", #"case "$*" in *ExecStart*) cat "$ROOT/properties" ;; esac"#)
    try host.write("", to: "disk/server/db/state.db")
    let state = try host.ask(K3sHostState.fact)
    #expect(state.dataDirectory.path == "/disk" && state.datastore == .sqlite)
  }

  @Test("inspects the declared data-dir before the host is configured to use it")
  func declaredDirectory() throws {
    let host = try ShellHost()
    let fact = try #require(DeclaredDirectory.fact(K3sDataDirectory(host.path("disk/k3s"))))
    let empty = try host.ask(fact)
    #expect(!empty.hasData && empty.space.free != nil)
    try host.write("", to: "disk/k3s/server/db/state.db")
    #expect(try host.ask(fact).hasData)
  }

  @Test("a new host gets data-dir in its config and in its kill and uninstall scripts")
  func newHost() throws {
    let scenario = try scenario("fresh")
    #expect(try scenario.plan().refusals == [])
    #expect(try scenario.writtenConfig(on: "master-1")?["data-dir"]?.texts == ["/srv/k3s"])
    for script in [K3sPaths.killScript, K3sPaths.uninstallScript(.server)] {
      #expect(try scenario.writtenContent(script, on: "master-1")?.contains("/srv/k3s") == true)
    }
  }

  @Test("a new host needs free space in the declared data-dir")
  func freeSpace() throws {
    let plan = try scenario("fresh", directory: "free-data 1000\n").plan()
    #expect(plan.refusals.first?.summary.hasSuffix("disk space in /srv/k3s") == true)
  }

  @Test("accepts a host that uses the declared data-dir")
  func acceptsDeclaredDirectory() throws {
    var scenario = try scenario(
      "server", state: "data-dir /srv/k3s\n", directory: "has-data\n", "node master-1 ready voter")
    try scenario.setConfig(of: "master-1", adding: "data-dir: /srv/k3s")
    let plan = try scenario.plan()
    let refusals = plan.refusals.map(\.summary)
    #expect(refusals == [] && plan.restartedHosts.isEmpty)
  }

  @Test(
    "refuses to restart or reset a node whose data-dir differs from the inventory",
    arguments: [("", "/var/lib/rancher/k3s"), ("data-dir /mnt/k3s\n", "/mnt/k3s")], ["", "reset"])
  func changedDirectory(host: (state: String, path: String), command: String) throws {
    let plan = try scenario("server", state: host.state, command).plan()
    #expect(
      plan.refusals.contains { $0.remedy?.text.hasPrefix("set data-dir: \(host.path) ") == true })
    #expect(!plan.graph.steps.contains { ["restart", "uninstall"].contains($0.id.name) })
  }

  @Test("refuses to create a cluster if a server has leftover k3s data in the declared data-dir")
  func refusesUnusedData() throws {
    var scenario = try scenario("fresh", "server master-2 fresh\nlimit master-1")
    scenario.answers["master-2/k3s-data-dir"] = "has-data\nend\n"
    let plan = try scenario.plan()
    #expect(plan.refusals.first?.summary.contains("master-2 contains k3s data") == true)
    #expect(plan.graph.steps.isEmpty)
  }

  @Test("passes --data-dir to k3s subcommands only for a custom directory")
  func subcommands() throws {
    let host = try ShellHost()
    try host.program("systemctl", "true")
    try host.program("k3s", "true")
    let list = Instruction.run(
      script: renderScript("\(ScriptLibrary.etcdSnapshot)\nhelix_etcd_snapshot 9 ls"))
    _ = try host.apply([list])
    #expect(try host.calls.last == "etcd-snapshot ls")
    try host.write("data-dir: /srv/k3s\n", to: Self.config)
    _ = try host.apply([list])
    #expect(try host.calls.last == "etcd-snapshot ls --data-dir=/srv/k3s")
  }
}
