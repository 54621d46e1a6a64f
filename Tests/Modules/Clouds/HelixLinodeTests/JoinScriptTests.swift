import HelixCluster
@testable import HelixK3s
@testable import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the user data of pool machines")
struct JoinScriptTests {
  private let host: ShellHost

  init() throws { host = try ShellHost(directories: [], environment: ["PATH": "/usr/bin:/bin"]) }

  private func makeJoinScript(_ setting: String = "", installs: [ArtifactInstall] = []) throws
    -> JoinScript
  {
    let declared = try K3sCaseCluster("server master-1 server\npool burst 1 1\n\(setting)")
    return JoinScript(
      cluster: try K3sCluster(
        try #require(declared.inventory.cluster), inventory: declared.inventory, managed: []),
      pool: declared.pools[0], mirror: "https://mirror.example", installs: installs, token: "t0ken")
  }

  /// Returns an artifact installation; the default `sha256` matches the file that the curl stub serves.
  private func makeInstall(
    _ file: String,
    sha256: String = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
  ) -> ArtifactInstall {
    ArtifactInstall(
      artifact: ArtifactReference(release: "v1", file: file, checksums: "sums"), sha256: sha256,
      path: "/usr/local/bin/\(file)", mode: "0755")
  }

  /// Runs the join script in a temporary root directory, with stubs for the system commands.
  private func boot(_ join: JoinScript, stubs others: [String: String] = [:]) throws
    -> ProcessResult
  {
    let stubs = [
      "cloud-init": #"case $2 in *label) echo burst-1 ;; *) echo 7 ;; esac"#,
      "curl": #"[ "$4" != -o ] || printf abc >"$5""#, "getent": "echo 192.0.2.11 STREAM",
      "ip": """
      case $* in
      *'get ') exit 1 ;;
      *default | *203.0.113.11) echo default via 203.0.113.1 dev eth0 proto static ;;
      *) echo 192.0.2.11 dev wg0 src 100.64.0.7 uid 0 ;;
      esac
      """,
      "hostname": "", "chown": "",
      "systemctl": "echo \"$*\" >>\(host.path("systemctl.log"))",
    ]
    for (name, body) in stubs.merging(others, uniquingKeysWith: { $1 }) {
      try host.stub(name, body)
    }
    return try host.run(script: join.script.displayText)
  }

  @Test(
    "writes the node's files, installs k3s and starts the agent",
    arguments: [("", "node-ip: 100.64.0.7\n"), ("config flannel-iface eth1", "")])
  func installsAndStartsAgent(setting: String, nodeIP: String) throws {
    let booted = try boot(
      makeJoinScript(setting, installs: [makeInstall("k3s"), makeInstall("images")]))
    try #require(booted.status == 0, "\(booted.all)")
    #expect(booted.output.hasPrefix("helix-infra: burst-1 is joining "))
    #expect(host.root.text(of: "etc/rancher/k3s/token") == "t0ken\n")
    #expect(
      host.root.text(of: "etc/rancher/k3s/config.yaml.d/machine.yaml")
        == "node-name: burst-1\n\(nodeIP)kubelet-arg+:\n  - provider-id=linode://7\n")
    #expect(host.root.text(of: "usr/local/bin/images") == "abc")
    #expect(try host.root.mode(of: "usr/local/bin/k3s") == 0o755)
    #expect(host.root.text(of: "etc/systemd/system/k3s-agent.service").contains("ExecStart="))
    #expect(host.root.text(of: "systemctl.log").hasSuffix("--no-block start k3s-agent.service\n"))
  }

  @Test(
    "omits node-ip if the cluster's name does not resolve or has no route",
    arguments: ["getent", "ip"])
  func noRoute(failing program: String) throws {
    let booted = try boot(makeJoinScript(), stubs: [program: "exit 2"])
    #expect(booted.status == 0, "\(booted.all)")
    #expect(
      host.root.text(of: "etc/rancher/k3s/config.yaml.d/machine.yaml")
        == "node-name: burst-1\nkubelet-arg+:\n  - provider-id=linode://7\n")
  }

  @Test("neither waits nor sets node-ip if k3s starts the VPN")
  func ownVPN() throws {
    let booted = try boot(
      makeJoinScript("agent-config vpn-auth-file /etc/vpn"),
      stubs: ["curl": "exit 7", "sleep": "exit 1"])
    #expect(booted.status == 0 && !booted.output.contains("does not answer"), "\(booted.all)")
    #expect(!host.root.text(of: "etc/rancher/k3s/config.yaml.d/machine.yaml").contains("node-ip"))
  }

  @Test("counts the time of unanswered requests towards its ten minutes")
  func deadline() throws {
    let clock = host.path("clock")
    let booted = try boot(
      makeJoinScript(),
      stubs: [
        "date": "cat \(clock) 2>/dev/null | wc -c", "curl": "printf %0300d 0 >>\(clock); exit 28",
        "sleep": "",
      ])
    #expect(booted.status == 0 && booted.output.ranges(of: "does not answer").count == 2)
  }

  @Test("writes the agents' files exactly, and omits server files and secret files")
  func declaredFiles() throws {
    let join = try makeJoinScript(
      "file /etc/own/a all it's$HOME\nfile /etc/own/b server x\nfile /etc/own/c agent {key}")
    let booted = try boot(join)
    #expect(try host.files(below: ["etc/own"]) == ["etc/own/a": "it's$HOME"], "\(booted.all)")
    #expect(join.script.secrets == [])
    let group = JoinScript.Group(
      join.group.name, labels: [:], taints: [], identity: ScriptLibrary(Script("")),
      receivesSecretFiles: true)
    let stored = JoinScript(
      cluster: join.cluster, group: group, mirror: "", installs: [], token: "")
    #expect(stored.script.secrets == [SecretName("key")])
  }

  @Test(
    "replaces a machine only for a file in its user data, and warns about a secret file",
    arguments: ["server x", "agent {key}", "agent x"])
  func fileChangesDigest(entry: String) throws {
    let plan = try K3sScenario(
      "server master-1 server", "endpoint 192.0.2.10", "pool burst 1 2", "machine 101 burst-1 600",
      "node burst-1 ready pool=burst provider=linode://101", "file /etc/a \(entry)"
    ).plan()
    let pool = try #require(plan.changes.first { $0.address.kind == LinodePool.kind })
    #expect((pool.action != .none) == (entry == "agent x"))
    let warns = plan.warnings.contains { $0.summary.hasSuffix("secret files: /etc/a") }
    #expect(warns == (entry == "agent {key}"))
  }

  @Test(
    "sets flannel-iface only if a VPN leads to the servers",
    arguments: [("192.0.2.11", "flannel-iface: wg0\n"), ("203.0.113.11", "")])
  func flannelInterface(peer: String, setting: String) throws {
    var script = try makeJoinScript()
    script.flannelPeer = peer
    let booted = try boot(script)
    let config = host.root.text(of: "etc/rancher/k3s/config.yaml.d/machine.yaml")
    #expect(
      booted.status == 0 && config.hasSuffix("linode://7\n\(setting)"), "\(booted.all)\(config)")
  }

  @Test("warns instead of refusing user data that fits only without the choice of flannel-iface")
  func nearlyFullUserData() throws {
    var scenario = try K3sScenario(
      "server master-1 server", "endpoint 192.0.2.10", "pool burst 1 2")
    func plan(padding: Int) throws -> (size: Int, warns: Bool) {
      let text = TemplateText("#!/bin/sh\n" + String(repeating: "#", count: padding))
      scenario.cluster.pools[0].userData = Located(text, at: SourceLocation(file: "linode.yaml"))
      let plan = try scenario.plan()
      let sizes = plan.graph.steps.flatMap(\.instructions).compactMap { instruction -> Int? in
        guard case .provider(let change) = instruction,
          case .create(let creation)? = change.base as? LinodeChange
        else { return nil }
        return creation.userData.displayText.utf8.count
      }
      return (
        try #require(sizes.first), plan.warnings.contains { $0.summary.contains("has no room") }
      )
    }
    let small = try plan(padding: 0)
    let large = try plan(padding: 16_384 - small.size + 1)
    #expect(!small.warns && large.warns && large.size < 16_384)
  }

  @Test("does not install a download with the wrong checksum")
  func rejectsWrongChecksum() throws {
    let booted = try boot(
      makeJoinScript(installs: [makeInstall("k3s", sha256: String(repeating: "0", count: 64))]))
    #expect(booted.status == 1 && booted.output.contains("/v1/k3s has another checksum"))
    #expect(host.root.files(below: "usr/local/bin").allSatisfy { $0.hasSuffix("k3s.new") })
  }

  @Test(
    "keeps the minified user data scripts valid and within their size limit")
  func scriptsFitSizeLimit() throws {
    let scripts =
      [NodeScripts.kill, MetadataRules.text].map(JoinScript.minified) + [
        try makeJoinScript().program
      ]
    #expect(try syntaxErrors(scripts) == "")
    // If these scripts grow, the user data of existing pools could exceed the size limit.
    #expect(scripts.joined().utf8.count <= 4695)
  }
}
