@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("plans for nodes that another tool installed")
struct AdoptionPlanTests {
  private static let config = K3sInstallation.config
  private static let server = K3sInstallation(
    command: "server --cluster-init --token k3s-token --disable servicelb --disable traefik",
    files: [config: "kubelet-arg: max-pods=200\n"])
  private static let agent = K3sInstallation(
    service: "k3s-node", command: "agent --server https://192.0.2.11:6443 --token k3s-token")

  private func scenario(
    _ extraLines: String = "", server: K3sInstallation = server, agent: K3sInstallation = agent
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "agent worker-1 agent", "server-config disable [traefik,servicelb]",
      extraLines.contains("kubelet-arg") ? "" : "server-config kubelet-arg [max-pods=200]",
      extraLines)
    try scenario.adopt("master-1", server)
    try scenario.adopt("worker-1", agent)
    return scenario
  }

  private func dropIn(_ service: String) -> String {
    "/etc/systemd/system/\(service).service.d/zz-helix-infra.conf"
  }

  @Test("the first plan for an adopted cluster has no changes")
  func firstPlan() throws {
    let plan = try scenario().plan()
    #expect(plan.changedAddresses == [] && plan.warnings == [])
  }

  @Test(
    "a setting that `helix-infra init` does not import causes no restart",
    arguments: [
      "with-node-id: true", "datastore-cafile: /a", "etcd-s3-retention: 3", "kine-tls: true",
    ])
  func omittedSetting(line: String) throws {
    var server = Self.server
    server.files[Self.config]? += line
    #expect(try scenario(server: server).plan().changedAddresses == [])
  }

  @Test("etcd-snapshot-restrictions causes no restart if an earlier `init` omitted it")
  func omittedRestrictions() throws {
    var server = Self.server
    server.files[Self.config]? += "etcd-snapshot-restrictions: all"
    #expect(try scenario("version v1.36.6+k3s1", server: server).plan().changedAddresses == [])
  }

  @Test(
    "a null setting causes no restart, even if an earlier helix-infra version imported it",
    arguments: ["", "server-config pause-image ~", "server-config etcd-s3-secret-key {null}"])
  func nullValues(declared: String) throws {
    var server = Self.server
    server.files[Self.config]? += "pause-image: ~\netcd-s3-secret-key: null\n"
    #expect(try scenario(declared, server: server).plan().changedAddresses == [])
  }

  @Test(
    "warns about an incorrectly imported value without restarting k3s",
    arguments: [
      ("debug: y", "debug true", "debug false"), ("debug: ' true'", "debug true", "debug false"),
      ("etcd-s3-folder: 1.10", "etcd-s3-folder 1.1", "etcd-s3-folder 1.10"),
      ("secrets-encryption: y", "secrets-encryption true", "secrets-encryption false"),
      ("debug: y", "debug true", "selinux false"),
      ("pause-image: NULL", "debug false", "pause-image NULL"),
    ], cases([config], long: [config + ".d/10.yaml"]))
  func warnsAboutMisimportedValue(value: (line: String, right: String, wrong: String), path: String)
    throws
  {
    var server = Self.server
    server.files[path, default: ""] += value.line + "\n"
    let right = try scenario("server-config \(value.right)", server: server).plan()
    #expect(right.changedAddresses == [] && right.warnings == [])
    let wrong = try scenario("server-config \(value.wrong)", server: server).plan()
    #expect(wrong.changedAddresses == [])
    #expect(wrong.warnings.contains { $0.summary.hasPrefix("k3s on master-1 uses another value") })
  }

  @Test("a config change migrates only the affected node to managed files, and can be rolled back")
  func migration() throws {
    let scenario = try scenario("agent-config debug true")
    let plan = try scenario.plan()
    #expect(plan.restartedHosts == ["worker-1"])
    #expect(
      try scenario.writtenContent(dropIn("k3s-node"), on: "worker-1")?
        .hasSuffix("ExecStart=\nExecStart=/usr/local/bin/k3s agent\n") == true)
    #expect(try scenario.writtenContent(K3sPaths.unit(.agent), on: "worker-1") == nil)
    let restart = try #require(
      plan.graph.steps.first { $0.id.name == "restart" }?.instructions.first?.script)
    let files = [K3sPaths.token, K3sPaths.config, dropIn("k3s-node")].joined(separator: " ")
    for line in ["service=k3s-node", "files='\(files)'", "can_roll_back=true"] {
      #expect(restart.contains("\n\(line)\n"), "\(line)")
    }
  }

  @Test("replaces a legacy drop-in with a symbolic link without restarting k3s")
  func linksLegacyDropIn() throws {
    let path = String(dropIn("k3s-node").dropFirst())
    let text = "[Service]\nExecStart=\nExecStart=/usr/local/bin/k3s agent\n"
    let agent = K3sInstallation(service: "k3s-node", command: "agent", files: [path: text])
    var scenario = try scenario(agent: agent)
    try scenario.setConfig(of: "worker-1")
    scenario.answers["worker-1/k3s-token"] = nil
    let host = try agent.makeHost()
    func plan() throws -> Plan {
      let lines = try host.askRaw(MachineFacts.fact).1.split(separator: "\n")
      scenario.answers["worker-1/k3s-machine"] =
        try K3sScenario.profile("agent", "k3s-machine")
        + lines.filter { $0.contains("drop-in") }.joined(separator: "\n")
      return try scenario.plan()
    }
    let sums = Instruction.run(
      script:
        renderScript(
          "\(ScriptLibrary.serviceFiles)\nhelix_service_sums /\(path); echo $helix_sums; stat -L -c %y /\(path)"
        )
    )
    let (first, before) = (try plan(), try host.run(sums).output)
    #expect(first.changedAddresses == ["worker-1/k3s-unit"])
    #expect(try host.apply(first.graph.steps.flatMap(\.instructions)).status == 0)
    #expect(try host.run(sums).output == before && host.read(path) == text)
    #expect(try !plan().changes.flatMap(\.fields).contains { $0.name == "/\(path)" })
    try host.remove("etc/rancher/k3s")
    #expect((try? host.read(path)) == nil)
  }

  @Test("an upgrade migrates every node and preserves the settings from its flags")
  func upgrade() throws {
    let scenario = try scenario("runs v1.28.5+k3s1")
    #expect(try scenario.plan().restartedHosts == ["master-1", "worker-1"])
    #expect(
      try scenario.writtenConfig(on: "master-1")?["disable"]?.texts == ["traefik", "servicelb"])
    #expect(try scenario.writtenContent(dropIn("k3s"), on: "master-1") != nil)
  }

  @Test("warns if a node's unit points to a server that is being removed")
  func removedJoinAddress() throws {
    let summary = "worker-1 keeps the join address of master-1, which is being removed"
    for (removed, warns) in [("master-1", true), ("master-2", false)] {
      var scenario = try K3sScenario(
        "server master-1 server", "server master-2 server", "server master-3 server",
        "agent worker-1 agent", "remove \(removed)")
      try scenario.adopt("worker-1", Self.agent)
      #expect(try scenario.plan().warnings.map(\.summary).contains(summary) == warns)
    }
  }

  @Test("starts a stopped adopted node without rewriting its files")
  func stoppedNode() throws {
    var scenario = try scenario()
    scenario.answers["worker-1/k3s-state"]?.replace("k3s-agent active", with: "k3s-agent inactive")
    let plan = try scenario.plan()
    #expect(plan.changedAddresses == ["worker-1/k3s-service"])
    #expect(
      plan.graph.steps.first?.instructions.first?.script?.contains("start k3s-node.service") == true
    )
  }

  @Test("keeps a private copy of the original config.yaml when it migrates a stopped node")
  func stoppedNodeKeepsOriginal() throws {
    let (original, copy) = ("# tuned by hand\ndebug: false\n", "\(Self.config).before-helix")
    var agent = Self.agent
    agent.files[Self.config] = original
    var scenario = try scenario("agent-config debug true", agent: agent)
    scenario.answers["worker-1/k3s-state"]?.replace("k3s-agent active", with: "k3s-agent inactive")
    let step = try scenario.plan().requireStep("worker-1/k3s-config#write")
    let host = try ShellHost()
    try host.write(original, to: Self.config)
    for _ in 1...2 { #expect(try host.apply(step.instructions).status == 0) }
    #expect(try host.read(copy) == original && host.read(Self.config) != original)
    #expect(try host.output(of: "stat -c %a \(copy)") == "600\n")
  }

  @Test(
    "after an installer rewrites the unit, k3s restarts only if its arguments have changed")
  func rewrittenUnit() throws {
    for (running, restarted) in [("", [String]()), (#","--debug""#, ["worker-1"])] {
      var scenario = try scenario(
        #"node worker-1 ready args=["agent","--server","https://192.0.2.11:6443"\#(running)]"#)
      scenario.answers["worker-1/k3s-state"]? += "newer /etc/systemd/system/k3s-node.service\n"
      #expect(try scenario.plan().restartedHosts == restarted)
    }
  }

  @Test("accepts a matching value in config.yaml.d and refuses a conflicting change")
  func overriddenByDropIn() throws {
    var server = Self.server
    server.files = ["\(Self.config).d/pods.yaml": "kubelet-arg: [max-pods=200]\n"]
    #expect(try scenario(server: server).plan().changedAddresses == [])
    let refusals = try scenario("server-config kubelet-arg [max-pods=250]", server: server).plan()
      .refusals
    #expect(refusals.map(\.summary) == ["cannot change kubelet-arg on master-1"])
    #expect(refusals.first?.reason?.contains("config.yaml.d/pods.yaml") == true)
  }

  @Test("tls-san in config.yaml.d does not block an upgrade")
  func tlsSANDropInAllowsUpgrade() throws {
    var server = Self.server
    server.command += " --node-ip 192.0.2.111"
    server.files["\(Self.config).d/names.yaml"] = "tls-san: [k3s.example.org]\n"
    var scenario = try scenario(
      "runs v1.28.5+k3s1\nserver-config tls-san [k3s.example.org]\nserver-config node-ip 192.0.2.111",
      server: server)
    scenario.cluster.hosts[0].otherAddresses = ["192.0.2.111"]
    let plan = try scenario.plan()
    #expect(plan.refusals == [] && plan.restartedHosts == ["master-1", "worker-1"])
  }

  @Test("compares a credential in a URL with the declared secret without showing it")
  func credentialInURL() throws {
    let url = "http://user:canary@proxy"
    var server = Self.server
    server.command += " --etcd-s3-proxy \(url)"
    var declared = try scenario("server-config etcd-s3-proxy {proxy}", server: server)
    declared.secrets["proxy"] = url
    #expect(try declared.plan().changedAddresses == [])
    declared.secrets["proxy"] = "http://proxy"
    #expect(try declared.plan().restartedHosts == ["master-1"])
    let unit = InstalledUnit.fact(.server)
    let shown =
      try "\(declared.plan()) \(scenario(server: server).plan())"
      + unit.summary(server.makeHost().ask(unit))
    // Test fingerprints contain the plain value, so remove them before checking for leaks.
    #expect(
      !shown.replacing("\(CredentialPatterns.fingerprintPrefix)fp-\(url)", with: "").contains(
        ":canary@"))
  }

  @Test(
    "preserves flags that a user's drop-in adds to the helix-infra unit",
    arguments: ["", "runs v1.28.5+k3s1"])
  func userDropIn(extraLines: String) throws {
    var scenario = try K3sScenario("server master-1 server", extraLines)
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    let words = ["/usr/local/bin/k3s", "server", "--node-ip", "fd00::11", "--debug"]
    scenario.answers["master-1/k3s-unit"] =
      words.map { "argument \($0)\n" }.joined() + (try K3sScenario.profile("server", "k3s-unit"))
    let plan = try scenario.plan()
    #expect(plan.refusals == [] && plan.restartedHosts == (extraLines.isEmpty ? [] : ["master-1"]))
    #expect(try scenario.writtenContent(dropIn("k3s"), on: "master-1") == nil)
  }

  @Test("a saved plan becomes stale if k3s flags in the unit's environment change")
  func savedPlanDetectsFlags() throws {
    let fact = InstalledUnit.fact(.server)
    let summaries = try ["--debug", "--selinux"].map { flag in
      fact.summary(
        try K3sInstallation(command: "server $FLAGS", environment: "FLAGS=\(flag)").makeHost().ask(
          fact))
    }
    #expect(summaries[0] != summaries[1])
  }

  @Test("an etcd restore uses the flags and node name from the original installer's unit")
  func restore() throws {
    let host = try K3sInstallation(
      command: "--debug server --etcd-snapshot-schedule-cron 0 */6 * * * $FLAGS -t canary",
      environment: #""FLAGS=--node-ip 192.0.2.11""#,
      files: [
        "etc/rancher/k3s/token": "token\n",
        "etc/k3s.env": "K3S_NODE_NAME='attic'\n",
        "var/lib/rancher/k3s/server/db/etcd/name": "",
      ]
    ).makeHost()
    try host.program(
      "k3s", #"printf '<%s>' "$K3S_NODE_NAME" "$@"; echo restart without --cluster-reset"#)
    let fixture = try #require(K3sCase.all.first { $0.name == "restore-a-snapshot" })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    let reset = try #require(steps.first { $0.id.name == "reset" }?.instructions.last)
    let result = try host.apply([reset])
    let flags =
      "<--etcd-snapshot-schedule-cron><0 */6 * * *><--node-ip><192.0.2.11><--cluster-reset>"
    #expect(
      result.output.hasPrefix("<attic><server>") && result.output.contains(flags), "\(result.all)")
  }

  @Test("a snapshot uses the S3 settings from the installer's unit and keeps the keys out of argv")
  func snapshot() throws {
    let host = try K3sInstallation(
      command: "server --etcd-s3 --etcd-s3-bucket b --disable x --etcd-s3-secret-key=flag",
      environment: "AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=overridden"
    ).makeHost()
    try host.program("k3s", #"echo "$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY $*""#)
    let result = try host.apply([
      .run(script: renderScript("\(ScriptLibrary.etcdSnapshot)\nhelix_etcd_snapshot 60 save"))
    ])
    #expect(
      result.output == "id flag etcd-snapshot save --etcd-s3 --etcd-s3-bucket=b\n", "\(result.all)")
  }

  struct RefusedMigrationCase: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var flags = ""
    var files: [String: String] = [:]
    var extraLines = ""
  }

  @Test(
    "refuses a migration that would lose a setting, and names the cause",
    arguments: [
      RefusedMigrationCase(testDescription: "snapshotter: native", flags: " --snapshotter native"),
      RefusedMigrationCase(testDescription: "belongs to no flag", flags: " --debug true"),
      RefusedMigrationCase(
        testDescription: "zzz.conf sets ExecStart", files: ["etc/drop-ins/zzz.conf": "ExecStart=\n"]
      ),
      RefusedMigrationCase(
        testDescription: "a.yaml would override", flags: " --log /flag",
        files: ["\(config).d/a.yaml": "log: /file\n"], extraLines: "agent-config log /flag"),
      RefusedMigrationCase(
        testDescription: "files have for selinux",
        extraLines: #"node worker-1 ready args=["agent","--selinux"]"#),
    ])
  func refusesLossyMigration(obstacle: RefusedMigrationCase) throws {
    var agent = Self.agent
    agent.command += obstacle.flags
    agent.files = obstacle.files
    var scenario = try scenario(
      "agent-config debug true\nagent-config v 2\n\(obstacle.extraLines)", agent: agent)
    scenario.answers["worker-1/k3s-state"]? += "started 1766200000\n"
    let texts = try scenario.plan().refusals.map { "\($0.summary) \($0.reason ?? "")" }
    #expect(texts.count == 1 && texts[0].contains(obstacle.testDescription), "\(texts)")
  }

  @Test("a second k3s service is refused")
  func secondService() throws {
    var agent = Self.agent
    agent.otherUnits =
      "Id=k3s-old.service\nUnitFileState=enabled\nExecStart={ argv[]=/usr/local/bin/k3s agent ; }\n"
    let refusals = try scenario(agent: agent).plan().refusals
    #expect(refusals.map(\.summary) == ["worker-1 has more than one k3s service"])
  }

  @Test("refuses to rotate the token until all adopted nodes are migrated")
  func rotation() throws {
    var scenario = try scenario("rotate token")
    scenario.secrets["k3s-token"] = "new"
    #expect(
      try scenario.plan().refusals.contains {
        $0.remedy?.text.hasSuffix("node restart all") == true
      })
  }
}
