import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("plans of etcd restore")
struct RestorePlanTests {
  private static let restoreFromFile = "restore backups/on-demand-master-1-1 0123"
  private static let s3 = "server-config etcd-s3 true\nserver-config etcd-s3-bucket backups"
  private static let keys = """
    server-config etcd-s3-access-key {access}
    server-config etcd-s3-secret-key {secret}
    """
  private static let installation = ["artifact", "token", "config", "unit"].map {
    "master-1/k3s-\($0)"
  }

  private func servers(_ profiles: String...) -> String {
    profiles.enumerated().map { "server master-\($0 + 1) \($1)" }.joined(separator: "\n")
  }

  private func stepNames(_ plan: Plan) -> [String] {
    plan.graph.steps.filter { $0.id.address.kind == "restore" }.map(\.id.name)
  }

  // MARK: - Snapshots in S3

  @Test(
    "refuses a restore from S3 if a running server cannot list the bucket",
    arguments: [keys, ""])
  func unlistedBucket(keys: String) throws {
    let plan = try K3sScenario(servers("server"), Self.s3, keys, "restore a-1").plan()
    #expect(plan.refusals.map(\.summary).first?.hasSuffix("list the snapshots in S3") == true)
    #expect(plan.graph.steps.isEmpty)
  }

  @Test(
    "without etcd quorum, a restore needs S3 keys to download the snapshot directly",
    arguments: [keys, ""])
  func withoutQuorum(keys: String) throws {
    var scenario = try K3sScenario(servers("stopped-server"), Self.s3, keys, "restore a-1")
    scenario.answers["master-1/k3s-state"] = try K3sScenario.profile("stopped-server", "k3s-state")
      .replacing("k3s inactive", with: "k3s active")
    let plan = try scenario.plan()
    #expect(stepNames(plan).first == (keys.isEmpty ? nil : "check"))
    #expect(
      plan.refusals.contains { $0.remedy?.text.hasSuffix("stop k3s") == true } == keys.isEmpty)
  }

  @Test(
    "moves the other servers' etcd data aside only after a snapshot from S3 is restored",
    arguments: [keys, ""])
  func movesDataLast(keys: String) throws {
    let plan = try K3sScenario(
      servers("stopped-server", "stopped-server"), Self.s3, keys, "restore a-1"
    ).plan()
    let moves = plan.graph.steps.filter { step in
      step.instructions.contains { $0.script?.hasPrefix("# move the etcd data aside") == true }
    }
    #expect(moves.map(\.id.name) == ["move-master-2"])
    #expect(try plan.runs("cluster/restore#move-master-2", after: "cluster/restore#reset"))
    #expect(try plan.runs("cluster/restore#start", after: "cluster/restore#move-master-2"))
    #expect(try plan.runs("cluster/restore#stop-master-2", after: "cluster/restore#check-local"))
    guard !keys.isEmpty else { return }
    #expect(try plan.runs("cluster/restore#stop-master-2", after: "cluster/restore#check"))
  }

  @Test("downloads a snapshot from the S3 directory that k3s reports for it")
  func subdirectory() throws {
    var scenario = try K3sScenario(servers("server"), Self.s3, Self.keys, "restore a-1")
    scenario.answers["master-1/k3s-snapshots"] =
      "snapshot matches 7 1 s3://backups/old/a-1\ns3\nasked\n"
    let scripts = try scenario.plan().graph.steps.flatMap(\.instructions).compactMap(\.script)
    #expect(scripts.contains { $0.contains("s3://backups/old/a-1") })
    #expect(scripts.contains { $0.contains("--etcd-s3-folder=old") })
  }

  /// Returns two servers after the stop step of `etcd restore a-1`, with a restore marker on the first.
  private func interruptedRestore(marker: String?, _ command: String = "") throws -> K3sScenario {
    let lines = [servers("stopped-server", "stopped-server"), Self.s3].joined(separator: "\n")
    let stop = try K3sScenario(lines, "restore a-1").plan()
      .requireStep("cluster/restore#stop-master-2")
    let etcd = "var/lib/rancher/k3s/server/db/etcd"
    var scenario = try K3sScenario(lines, command)
    for server in ["master-1", "master-2"] { try scenario.setConfig(of: server) }
    if let marker {
      try scenario.setHostFiles(of: "master-1", ["\(etcd)/helix-restored": "\(marker) \n"])
    }
    scenario.answers["master-2/k3s-state"] = try K3sScenario.profile("stopped-server", "k3s-state")
      .replacing("inactive enabled", with: "inactive disabled")
    try scenario.setHostFiles(of: "master-2", ["\(etcd)/member/db": "old"]) { host in
      try #require(try host.apply(stop.instructions).status == 0)
      #expect(try host.calls.contains("disable --quiet k3s.service"))
    }
    return scenario
  }

  @Test(
    "if a restore is interrupted after the etcd reset, apply is refused and `etcd restore` resumes it"
  )
  func interruptedAfterReset() throws {
    let apply = try interruptedRestore(marker: "a-1").plan()
    #expect(apply.refusals.first?.remedy?.text.hasSuffix("helix-infra etcd restore a-1") == true)
    #expect(apply.graph.steps.isEmpty)
    let rerun = try interruptedRestore(marker: "a-1", "restore a-1").plan()
    #expect(rerun.refusals.isEmpty && stepNames(rerun).contains("move-master-2"))
    let stop = try rerun.requireStep("cluster/restore#stop-master-1").instructions
    #expect(stop.allSatisfy { $0.script?.contains("helix-restored") == false })
  }

  @Test(
    "after a failed etcd reset, apply re-enables k3s, even if an earlier restore left a marker file",
    arguments: [nil, "earlier-1"])
  func failedReset(marker: String?) throws {
    let plan = try interruptedRestore(marker: marker).plan()
    #expect(plan.refusals.isEmpty)
    let scripts = plan.graph.steps.filter { $0.host == "master-2" }.flatMap(\.instructions)
    #expect(scripts.contains { $0.script?.contains("systemctl enable") == true })
  }

  @Test(
    "a restore of a snapshot from before the last restore reports all writes since that snapshot")
  func secondRestore() throws {
    var scenario = try K3sScenario(servers("server"), Self.restoreFromFile)
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + "restored 1766200000\n"
    let plan = try scenario.plan()
    let losses = plan.pendingChanges.flatMap { $0.losses ?? [] }
    #expect(losses == [DataLoss(of: "every write since the snapshot", .deleted)])
    #expect(plan.warnings.contains { $0.summary.contains("was already restored at") })
  }

  // MARK: - Volumes

  private func volumeNotes(_ scenario: K3sScenario) throws -> [String] {
    try scenario.plan().pendingChanges.flatMap(\.fields).compactMap { field in
      field.note.map { "\(field.name): \($0)" }
    }
  }

  @Test("lists the PVCs that are on a lost node or may be newer than the snapshot")
  func strandedClaims() throws {
    var scenario = try K3sScenario(
      servers("server", "silent", "server"), "lost master-2", "node master-2 voter",
      "restore backups/a-1766200000 0123")
    scenario.answers["master-1/k3s-volumes"] = ListedVolume.answer([
      ListedVolume("shop/lost", on: "master-2", [.created: "2025-01-01T00:00:00Z"]),
      ListedVolume("shop/old", on: "master-1", [.created: "2025-01-01T00:00:00Z"]),
      ListedVolume(
        "shop/new", on: "master-1", [.created: "2026-01-01T00:00:00Z"], backupAge: 18_000),
      ListedVolume("shop/undated", on: nil),
    ])
    let storage = "/var/lib/rancher/k3s/storage"
    let expected: [String] = [
      "claim shop/lost: its data is stranded in master-2:\(storage)/lost; no known backup",
      "claim shop/undated: its data may be on master-2 (unknown volume type); no known backup",
      "claim shop/new: it is newer than the snapshot, so its data is stranded in master-1:\(storage)/new; newest backup 5 h ago",
      "claim shop/undated: if it is newer than the snapshot, its data is stranded in pv-undated; no known backup",
    ]
    #expect(try volumeNotes(scenario) == expected)
  }

  @Test("reports the volumes of a stopped cluster as unknown")
  func unknownVolumes() throws {
    let scenario = try K3sScenario(servers("stopped-server"), Self.restoreFromFile)
    let notes = try volumeNotes(scenario)
    #expect(notes == ["volumes: unknown, because the Kubernetes API did not list them"])
    let disruptions = try scenario.plan().pendingChanges.compactMap(\.disruption)
    #expect(disruptions.contains { $0.hasSuffix("; may affect volumes that could not be listed") })
  }

  // MARK: - Hosts without k3s

  @Test(
    "a restore onto new hosts installs k3s on the first server and fetches the kubeconfig"
  )
  func bareHosts() throws {
    let scenario = try K3sScenario(
      servers("fresh", "fresh", "fresh"), "server-config secrets-encryption true",
      "kubeconfig ~/.kube/helix.yaml", Self.restoreFromFile)
    let plan = try scenario.plan()
    #expect(plan.changedAddresses == Self.installation + ["cluster/restore", "cluster/kubeconfig"])
    #expect(stepNames(plan) == ["check", "reset", "start", "forget"])
    for step in plan.graph.steps where step.id.address.host != nil {
      #expect(try plan.runs("cluster/restore#check", after: "\(step.id)"))
    }
    #expect(try plan.runs("cluster/kubeconfig#fetch", after: "cluster/restore#start"))
    let config = try #require(try scenario.writtenConfig(on: "master-1"))
    #expect(config["secrets-encryption"]?.texts == ["true"] && config["cluster-init"] != nil)
    #expect(!plan.warnings.contains { $0.summary.contains("old CAs") })
    #expect(plan.notes.goals.first?.nextAction?.text.hasPrefix("To join the other nodes") == true)
  }

  @Test(
    "a SQLite restore onto a new host writes config.yaml without cluster-init or node-ip"
  )
  func bareHostWithSQLite() throws {
    let scenario = try K3sScenario(
      servers("fresh"), "server-config disable [traefik]", "restore backups/a-1.sqlite.tar 0123")
    let plan = try scenario.plan()
    #expect(plan.changedAddresses == Self.installation + ["cluster/restore"])
    #expect(try plan.runs("cluster/restore#start", after: "master-1/k3s-config#write"))
    let config = try #require(try scenario.writtenConfig(on: "master-1"))
    #expect(config.values.keys.sorted() == ["disable", "node-name", "tls-san", "token-file"])
  }

  @Test("updates config.yaml when retrying a failed restore onto a new host")
  func afterFailedRestore() throws {
    var scenario = try K3sScenario(
      servers("stopped-server"), "config debug true", Self.restoreFromFile)
    scenario.answers["master-1/k3s-state"] = "unit k3s inactive disabled\nserver-ca {ca}\n"
    scenario.answers["master-1/k3s-snapshots"] = "keys 1766200000\nasked\n"
    #expect(try scenario.writtenConfig(on: "master-1")?["debug"] != nil)
    #expect(try !scenario.plan().warnings.contains { $0.summary.contains("old CAs") })
  }

  @Test("installs nothing while another cluster serves the endpoint")
  func endpointInUse() throws {
    var scenario = try K3sScenario("endpoint 192.0.2.10", servers("fresh"), Self.restoreFromFile)
    scenario.answers["master-1/k3s-served"] = try K3sScenario.profile("fresh", "k3s-served")
      .replacing("{served}", with: "192.0.2.10:6443 {ca}")
    let plan = try scenario.plan()
    #expect(plan.refusals.count == 1 && plan.graph.steps.isEmpty)
    #expect(plan.refusals.first?.summary.contains("already serves a cluster") == true)
  }

  @Test("a restore uses the second server if the first server has no k3s installed")
  func bareFirstServer() throws {
    let plan = try K3sScenario(servers("fresh", "stopped-server"), Self.restoreFromFile).plan()
    #expect(plan.changedAddresses == ["cluster/restore"])
    #expect(plan.graph.steps.allSatisfy { $0.host == "master-2" })
  }

  // MARK: - Installed hosts

  @Test("keeps the binary and the settings of a server that has run k3s", arguments: [true, false])
  func installedServer(hasData: Bool) throws {
    var scenario = try K3sScenario(
      servers("stopped-server"), "runs v1.28.5+k3s1", "config debug true", Self.restoreFromFile)
    if !hasData {
      scenario.answers["master-1/k3s-state"] = "unit k3s inactive enabled\nserver-ca {ca}\n"
    }
    #expect(try scenario.plan().changedAddresses == ["cluster/restore"])
  }

  @Test(
    "a restore from a file warns if the server's settings differ from cluster.yaml"
  )
  func missingSettings() throws {
    var scenario = try K3sScenario(
      servers("server"), "server-config secrets-encryption true",
      "server-config disable [traefik]", Self.restoreFromFile)
    try scenario.setConfig(of: "master-1")
    #expect(try scenario.plan().refusals.isEmpty)
    #expect(
      try scenario.plan().warnings.map(\.summary)
        .contains("k3s on master-1 differs from cluster.yaml in disable, secrets-encryption"))
    try scenario.setConfig(of: "master-1", adding: "secrets-encryption: true")
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty && plan.warnings.contains { $0.summary.hasSuffix("in disable") })
  }

  @Test(
    "the kubeconfig has the restored server's address if the endpoint does not lead there yet",
    arguments: [
      ("fresh", "192.0.2.10", true, "192.0.2.11"), ("server", "192.0.2.10", true, "192.0.2.10"),
      ("fresh", "192.0.2.10", false, "192.0.2.10"), ("server", "192.0.2.12", false, "192.0.2.11"),
    ])
  func kubeconfigAddress(profile: String, endpoint: String, isVirtual: Bool, used: String) throws {
    var scenario = try K3sScenario(
      "endpoint \(endpoint)", servers(profile, profile), "kubeconfig ~/.kube/helix.yaml",
      Self.restoreFromFile)
    scenario.cluster.usesVirtualIP = isVirtual
    let fetch = try scenario.plan().requireStep("cluster/kubeconfig#fetch").instructions.first
    #expect(fetch?.script?.contains("https://\(used):6443") == true)
  }

  @Test(
    "replaces a lost address in config.yaml before the reset, and refuses one that is set elsewhere",
    arguments: [K3sPaths.config, "k3s.service"])
  func lostAddress(origin: String) throws {
    var scenario = try K3sScenario(servers("stopped-server"), Self.restoreFromFile)
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("stopped-server", "k3s-state")
      + "setting k3s\tnode-ip\t\(origin)\t192.0.2.7\n"
    let plan = try scenario.plan()
    guard origin == K3sPaths.config else {
      #expect(plan.refusals.map(\.summary) == ["node-ip 192.0.2.7 is not an address of master-1"])
      return
    }
    let host = try ShellHost()
    let config = { (address: String) in
      "node-ip: \(address)\nbind-address: '\(address)'\ntls-san: [192.0.2.77, \(address)]\n"
    }
    try host.write(config("192.0.2.7"), to: "etc/rancher/k3s/config.yaml")
    let reset = try plan.requireStep("cluster/restore#reset")
    #expect(try host.apply([reset.instructions[0]]).status == 0)
    #expect(try host.read("etc/rancher/k3s/config.yaml") == config("192.0.2.11"))
  }

  @Test(
    "updates the kubeconfig, or warns instead if the file contains other clusters",
    arguments: [1, 2])
  func kubeconfig(clusters: Int) throws {
    var scenario = try K3sScenario(
      "endpoint 192.0.2.10", servers("server"), "kubeconfig ~/.kube/helix.yaml",
      Self.restoreFromFile)
    scenario.answers["\(HostName.controller)/kubeconfig"] = try K3sScenario.profile(
      "controller", "kubeconfig"
    ).replacing("clusters 1", with: "clusters \(clusters)")
    let plan = try scenario.plan()
    #expect(plan.refusals.isEmpty && plan.notes.goals.first?.nextAction == nil)
    #expect(plan.notes.goals.map(\.successor) == [.apply])
    #expect(plan.changedAddresses.contains("cluster/kubeconfig") == (clusters == 1))
    #expect(plan.warnings.contains { $0.summary.hasSuffix("other clusters") } == (clusters == 2))
  }
}
