@testable import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs node removal and restore steps in a real shell with stubs for systemd and k3s.
@Suite("node removal and restore scripts")
struct RemovalAndRestoreTests {
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("systemctl", "true")
  }

  private func step(_ name: String, of fixture: String) throws -> Step {
    let fixture = try #require(K3sCase.all.first { $0.name == fixture })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    return try #require(steps.first { $0.id.name == name }, "\(steps.map(\.id))")
  }

  @Test("removing a node disables its k3s service")
  func disablesService() throws {
    for instruction in try step("stop", of: "remove-a-worker").instructions {
      #expect(try host.run(instruction).status == 0)
    }
    #expect(try host.calls.contains("disable --quiet --now k3s-agent.service"))
  }

  @Test(
    "deletes a lost node only if it is known not to be Ready, whatever kubectl prints on stderr",
    arguments: [
      ("printf 'a Ready=False'", true), ("printf 'a Ready=Unknown'", true), ("true", true),
      ("printf 'a Ready=True'", false), ("printf 'a Ready='", false), ("exit 1", false),
    ])
  func deletesOnlyUnreachableNode(answer: String, isDeleted: Bool) throws {
    let first = try #require(try step("delete", of: "lost-server").instructions.first)
    try host.program("k3s", "\(launcherLog)\necho 'Warning: Unknown' >&2\n\(answer)")
    #expect(try host.run(first).status == (isDeleted ? 0 : 1))
  }

  @Test(
    "a restore moves aside the etcd data of the other servers"
  )
  func movesOldDataAside() throws {
    let data = "var/lib/rancher/k3s/server/db"
    try host.write("old", to: "\(data)/etcd/member/db")
    for instruction in try step("move-master-1", of: "restore-a-snapshot").instructions {
      #expect(try host.run(instruction).status == 0)
    }
    let files = try host.files(below: [data])
    #expect(files.count == 1 && files.keys.allSatisfy { $0.contains("/etcd-before-restore-") })
  }

  @Test(
    "a restore disables the k3s service only on peer servers that have no join address",
    arguments: [("server: https://192.0.2.12:6443\n", false), ("cluster-init: true\n", true)])
  func disablesServerWithoutJoinAddress(config: String, isDisabled: Bool) throws {
    try host.write(config, to: "etc/rancher/k3s/config.yaml")
    #expect(
      try host.apply(step("move-master-1", of: "restore-a-snapshot").instructions).status == 0)
    #expect(try host.calls.contains("disable --quiet k3s.service") == isDisabled)
  }

  @Test("k3s is not uninstalled while a volume is mounted", arguments: [true, false])
  func mountedVolume(isMounted: Bool) throws {
    try host.program("awk", isMounted ? "echo /var/lib/kubelet/pods/one/volumes/data" : "true")
    // The stub kills the shell that called it.
    try host.program("k3s-agent-uninstall.sh", "echo uninstalled; kill $PPID")
    let result = try host.run(NodeScripts.uninstallInstruction(.agent))
    #expect(result.output.contains("uninstalled") == !isMounted, "\(result.all)")
  }

  @Test("a failed restore recovers the previous data")
  func failedRestore() throws {
    let reset = try #require(try step("reset", of: "restore-a-snapshot").instructions.last)
    let data = "var/lib/rancher/k3s/server/db"
    try host.write("old", to: "\(data)/etcd/member/db")
    try host.program(
      "k3s", "[ \"$1\" = server ] && cd \(host.path(data)) && mv etcd etcd-old-1 && mkdir etcd")
    #expect(try host.run(reset).status == 70)
    #expect(try host.read("\(data)/etcd/member/db") == "old")
    #expect(try host.read("var/lib/helix-infra/k3s-restore") == "0\n")
  }

  @Test(
    "a server reports a restore in progress during the etcd reset, but not after a failed reset"
  )
  func runningReset() throws {
    let reset = try #require(try step("reset", of: "restore-a-snapshot").instructions.last)
    try host.program(
      "k3s", "[ \"$1\" != server ] || cp -R \(host.path("run")) \(host.path("run-during-reset"))")
    #expect(try host.run(reset).status == 70)
    #expect(try host.ask(K3sHostState.fact).restoredSnapshot == nil)
    try host.write(host.read("run-during-reset/helix-restoring"), to: "run/helix-restoring")
    #expect(try host.ask(K3sHostState.fact).restoredSnapshot != nil)
  }

  @Test("a server still reports a restore in progress after a power loss during the etcd reset")
  func powerLossDuringReset() throws {
    let reset = try #require(try step("reset", of: "restore-a-snapshot").instructions.last)
    let data = "var/lib/rancher/k3s/server/db"
    try host.write("old", to: "\(data)/etcd/member/db")
    try host.program("k3s", "[ \"$1\" != server ] || cp -R \(host.path(data)) \(host.path("disk"))")
    #expect(try host.run(reset).status == 70)
    #expect(try host.ask(K3sHostState.fact).restoredSnapshot == nil)
    try host.output(of: "cp -R disk/. \(data)")
    #expect(try host.ask(K3sHostState.fact).restoredSnapshot != nil)
  }

  @Test(
    "a rejoining server moves its credential files aside after a restore",
    arguments: ["encryption-config.json", "passwd"])
  func newerCredentials(file: String) throws {
    let server = "var/lib/rancher/k3s/server"
    try host.write("-----BEGIN CERTIFICATE-----", to: "\(server)/tls/server-ca.crt")
    try host.write("key", to: "\(server)/cred/\(file)")
    let hash = "sha256sum <\(K3sDataDirectory.standard.serverCA) | cut -c1-64"
    for case .feed(let feed) in try step("detach-master-1", of: "restore-a-snapshot").instructions {
      #expect(try host.run(.run(script: "\(hash) | {\n\(feed.script)\n}")).status == 0)
    }
    let files = try host.files(below: ["\(server)/cred"])
    #expect(files.count == 1 && files.keys.allSatisfy { $0.contains("-before-restore-") })
  }

  @Test("a server with another CA keeps its managed and tracked files, but no certificates")
  func keepsServerFiles() throws {
    let server = "var/lib/rancher/k3s/server"
    try host.write("-----BEGIN CERTIFICATE-----", to: "\(server)/tls/server-ca.crt")
    for name in ["a/audit.yaml", "psa.yaml", "token"] {
      try host.write("x", to: "\(server)/\(name)")
    }
    for (index, name) in ["a/audit.yaml", "tls/server-ca.crt"].enumerated() {
      try host.install(
        "public /\(server)/\(name)\n", at: "/var/lib/helix-infra/k3s-files/\(index).path")
    }
    try host.install("/\(server)/psa.yaml id sum\n", at: "/var/lib/helix-infra/k3s-tracked-files")
    for case .feed(let feed) in try step("detach-master-1", of: "restore-a-snapshot").instructions {
      try host.root.folder("var/lib/rancher/k3s/agent")
      try host.output(of: "echo another | {\n\(feed.script)\n}")
    }
    let files = try host.files(below: [server])
    #expect(files.keys.sorted() == ["\(server)/a/audit.yaml", "\(server)/psa.yaml"])
  }

  @Test(
    "a restore restarts the cluster's own agents and stops agents that joined another cluster",
    arguments: [true, false])
  func agentRejoins(isSameCluster: Bool) throws {
    let agent = "var/lib/rancher/k3s/agent"
    try host.write("-----BEGIN CERTIFICATE-----", to: "\(agent)/server-ca.crt")
    let hash =
      isSameCluster
      ? "sha256sum <\(K3sDataDirectory.standard.agentCA) | cut -c1-64" : "echo another"
    for case .feed(let feed) in try step("detach-worker-1", of: "restore-a-snapshot").instructions {
      #expect(try host.apply([.run(script: "\(hash) | {\n\(feed.script)\n}")]).status == 0)
    }
    let call = isSameCluster ? "--no-block restart" : "stop"
    #expect(try host.calls.filter { !$0.hasPrefix("show ") } == ["\(call) k3s-agent.service"])
    let files = try host.files(below: [agent])
    #expect(files.keys.map { $0.contains("/before-restore-") } == [!isSameCluster])
  }

  @Test("the etcd reset gives k3s.environment precedence over the user's environment file")
  func resetEnvironment() throws {
    let reset = try #require(try step("reset", of: "restore-a-snapshot").instructions.last)
    try host.write("HTTPS_PROXY=old\nno_proxy=own\n", to: "etc/systemd/system/k3s.service.env")
    try host.program(
      "systemctl",
      #"echo "EnvironmentFiles=$ROOT/etc/systemd/system/k3s.service.env (ignore_errors=yes)""#)
    try host.write("HTTPS_PROXY='a b'\n", to: "etc/rancher/k3s/helix-infra.env")
    try host.program("k3s", #"echo "<$HTTPS_PROXY><$no_proxy>""#)
    #expect(try host.run(reset).output.contains("<a b><own>"))
  }

  @Test("a resumed restore does not restore the data twice")
  func doesNotRestoreTwice() throws {
    let reset = try #require(try step("reset", of: "restore-a-snapshot").instructions.last)
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/db")
    try host.program("k3s", "echo 'restart without --cluster-reset flag now'")
    let count = { try host.calls.count { $0.hasPrefix("server ") } }
    #expect(try host.run(reset).status == 0)
    #expect(try count() == 1)
    // Simulate an earlier version of helix-infra, which did not write the restore record.
    try host.remove("var/lib/helix-infra/k3s-restore")
    #expect(try host.run(reset).output.contains("an earlier run already restored the data"))
    #expect(try host.read("var/lib/helix-infra/k3s-restore").count > 10)
    #expect(try count() == 1)
  }
}
