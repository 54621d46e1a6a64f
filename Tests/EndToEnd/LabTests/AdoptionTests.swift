import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite(
    "adoption of clusters installed by other tools", .long,
    .disabled(if: Lab.isOfficialK3s, "the layouts lack the lab's settings for the official k3s"))
  struct AdoptionTests {
    @Test("get.k3s.io: adopts repeated flags, drop-ins and config.yaml.d")
    func installScript() throws {
      let adoption = try Adoption(
        "install-script", servers: [.server("nuc")], agent: .agent("attic"))
      try adoption.adopt()
      try adoption.changeSetting()
      try adoption.upgrade(to: Lab.patchRelease)
    }

    @Test("k3sup: adopts a custom data-dir and keeps user files during a reset")
    func adoptsK3supCluster() throws {
      let adoption = try Adoption(
        "k3sup", servers: [.server("kube-server")], agent: .agent("kube-agent"))
      try adoption.adopt()
      try adoption.changeSetting()
      try adoption.upgrade(to: Lab.patchRelease)

      try adoption.helix.require("reset", "--auto-approve")
      for node in adoption.cluster.nodes {
        #expect(try adoption.cluster.shell(on: node, "ls -A /srv/k3s") == "notes.txt")
        try adoption.expectUninstalled(node)
      }
    }

    @Test(
      "restores a snapshot and rotates certificates on newly adopted nodes")
    func restoreBeforeMigration() throws {
      let adoption = try Adoption(
        "k3sup", servers: [.server("kube-server")], agent: .agent("kube-agent"))
      try adoption.adopt()
      try adoption.restoreSnapshot()
      try adoption.rotateCertificates()
    }

    @Test("restores a snapshot on three adopted servers whose systemd units have no join address")
    func restoreWithoutJoinAddress() throws {
      let adoption = try Adoption(
        "techno-tim", servers: (1...3).map { .server("k3s-0\($0)", number: $0) },
        agent: .agent("k3s-04", unit: "k3s-node.service"))
      try adoption.adopt()
      try adoption.restoreSnapshot()
    }

    @Test("k3s-ansible: adopts credentials in config.yaml, and upgrades to the next minor version")
    func k3sAnsible() throws {
      let adoption = try Adoption(
        "k3s-ansible", servers: [.server("server-0")], agent: .agent("agent-0"))
      try adoption.adopt()
      try adoption.changeSetting()
      try adoption.upgrade(to: Lab.nextMinorRelease)
    }

    @Test("techno-tim: adopts three servers, and removes an agent that runs in k3s-node.service")
    func adoptsTechnoTimCluster() throws {
      let adoption = try Adoption(
        "techno-tim", servers: (1...3).map { .server("k3s-0\($0)", number: $0) },
        agent: .agent("k3s-04", unit: "k3s-node.service"))
      try adoption.adopt()
      try adoption.changeSetting()
      try adoption.upgrade(to: Lab.patchRelease)

      let cluster = adoption.cluster
      try cluster.kubectl("delete pods --all")
      try adoption.helix.require("node", "remove", "--auto-approve", cluster.agent.name)
      try adoption.expectUninstalled(cluster.agent)
      #expect(try adoption.nodeVersions().keys.sorted() == cluster.servers.map(\.name))
    }

    @Test("xanmanning.k3s: rolls back the failed migration of an agent running as k3s.service")
    func adoptsXanmanningCluster() throws {
      let adoption = try Adoption(
        "xanmanning", servers: [.server("kube-0")], agent: .agent("kube-1", unit: "k3s.service"))
      try adoption.adopt()
      try adoption.failFirstRestartOfAgent()
      try adoption.changeSetting()
      try adoption.upgrade(to: Lab.patchRelease)
    }
  }

  @Suite(
    "adoption of a cluster from k3s's own install script",
    .enabled(if: Lab.isOfficialK3s, "only with scripts/test --real-k3s"))
  struct InstallScriptAdoptionTests {
    @Test("adopts the cluster without a restart, changes a setting and upgrades")
    func adoptsCluster() throws {
      let adoption = try Adoption(
        "install-script", servers: [.server("nuc")], agent: .agent("attic"))
      try adoption.adopt()
      try adoption.changeSetting()
      // `patchRelease` follows only the default version.
      guard ProcessInfo.processInfo.environment["LAB_K3S_VERSION"] == nil else { return }
      try adoption.upgrade(to: Lab.patchRelease)
    }
  }
}

/// The test steps shared by all installer layouts.
///
/// Also stores the cluster's state before adoption, for comparison.
private struct Adoption {
  let cluster: ForeignCluster
  private let workingCopy: WorkingCopy
  private let credentials: [String]
  private let podData: [String]
  private let originalNodeState: [String]

  /// Installs the layout, starts pods with data, and copies the user's repository.
  init(_ layout: String, servers: [ForeignCluster.Node], agent: ForeignCluster.Node) throws {
    let cluster = ForeignCluster(
      lab: try Lab.acquire(), layout: layout, servers: servers, agent: agent)
    // `install()` also marks the lab's cluster as not reusable by later tests.
    try cluster.install()
    try cluster.startPods()
    self.cluster = cluster
    podData = try cluster.podData()
    originalNodeState = try cluster.nodes.map(cluster.preservedState(on:))
    let token = try cluster.nodeToken()
    let password = try #require(token.split(separator: ":").last)
    credentials = [
      String(password), "canary-s3-", "canary-registry-password", "PRIVATE KEY", "client-key-data:",
    ]
    workingCopy = try WorkingCopy(
      cluster.lab, copying: cluster.directory.appending(path: "repository"))
    workingCopy.size = (servers.count, 1)
    try runInRepository(
      """
      find . -name dot-gitignore -execdir mv {} .gitignore ';'
      ln -s '\(cluster.lab.folder.path)' .lab
      git init -q
      """)
  }

  /// Runs `init`, `plan` and `apply`, which must not restart k3s or change its configuration.
  func adopt() throws {
    let invocations = try cluster.nodes.map(cluster.invocationID(of:))
    let launches = try cluster.nodes.map(cluster.launchConfiguration(of:))
    try helix.require("init")
    try addLabSettings()
    try expectNoCredentialStaged()
    try workingCopy.requireNoInterruption(
      in: helix.require("plan", "--json").output, text: helix.require("plan").all)
    try helix.require("apply", "--auto-approve")
    #expect(try cluster.nodes.map(cluster.invocationID(of:)) == invocations)
    #expect(try cluster.nodes.map(cluster.launchConfiguration(of:)) == launches)
    try expectConverged(on: Lab.release)
  }

  /// Applies a setting that crashes k3s, and checks that the rollback restores the installer's command line.
  func failFirstRestartOfAgent() throws {
    let text = try workingCopy.clusterText()
    let invocations = try cluster.nodes.map(cluster.invocationID(of:))
    let launches = try cluster.nodes.map(cluster.launchConfiguration(of:))
    let settings = try cluster.settings(of: cluster.agent)
    try workingCopy.set(
      "kube-proxy-arg: [conntrack-tcp-timeout-established=long]", of: "agent", in: text)
    let applied = try helix("apply", "--auto-approve")
    let isRolledBack = applied.all.contains(/was rolled back|rolled back on/)
    try #require(applied.status != 0 && isRolledBack, "\(applied.all)")
    try cluster.waitUntilRegistered(cluster.agent)
    let restarted = try zip(cluster.nodes, invocations).filter { node, invocation in
      try cluster.invocationID(of: node) != invocation
    }
    #expect(restarted.map(\.0.name) == [cluster.agent.name])
    #expect(try cluster.nodes.map(cluster.launchConfiguration(of:)) == launches)
    #expect(try cluster.settings(of: cluster.agent) == settings)
    try workingCopy.editClusterFile { $0 = text }
    try expectConverged(on: Lab.release)
  }

  /// Adds a setting to trigger the migration of every node, and checks that existing settings are preserved.
  func changeSetting() throws {
    let before = try cluster.nodes.map(cluster.settings(of:))
    for role in ["server", "agent"] {
      try workingCopy.set(
        "kube-proxy-arg: [conntrack-max-per-core=0]", of: role, in: workingCopy.clusterText())
    }
    try helix.require("apply", "--auto-approve")
    for (node, old) in zip(cluster.nodes, before) {
      try cluster.waitUntilRegistered(node)
      let new = try cluster.settings(of: node)
      let expected = old + ["kube-proxy-arg=conntrack-max-per-core=0"]
      #expect(new.filter { expected.contains($0) }.sorted() == expected.sorted(), "\(new)")
    }
    try expectConverged(on: Lab.release)
  }

  /// Restores a snapshot on nodes that still have the installer's command lines.
  func restoreSnapshot() throws {
    try cluster.kubectl("create configmap before")
    try helix.require("etcd", "save", "--name", "kept")
    try cluster.kubectl("create configmap after")
    let name = try #require(try helix.require("etcd", "list").output.firstMatch(of: /kept-\S+/))
    try helix.require("etcd", "restore", "--auto-approve", String(name.output))
    try helix.require("apply", "--auto-approve")
    for server in cluster.servers {
      let remaining = try cluster.shell(
        on: server, "k3s kubectl get configmap before after --ignore-not-found -o name")
      #expect(remaining == "configmap/before", "\(server.name)")
    }
    try expectConverged(on: Lab.release)
  }

  func rotateCertificates() throws {
    try helix.require("certificate", "rotate", "--auto-approve")
    for node in cluster.nodes {
      #expect(
        try cluster.launchConfiguration(of: node).contains("zz-helix-infra.conf"), "\(node.name)")
    }
    try expectConverged(on: Lab.release)
  }

  func upgrade(to version: String) throws {
    try workingCopy.setRelease(version)
    try helix.require("apply", "--auto-approve")
    try expectConverged(on: version)
  }

  func expectUninstalled(_ node: ForeignCluster.Node) throws {
    let remaining = try cluster.shell(
      on: node,
      """
      ls -d /etc/systemd/system/\(node.unit) /usr/local/bin/k3s /var/lib/rancher/k3s
      systemctl show -p LoadState -p ActiveState \(node.unit) | sort
      """)
    #expect(remaining == "ActiveState=inactive\nLoadState=not-found", "\(node.name)")
  }

  /// Returns the k3s version of each Node.
  func nodeVersions() throws -> [String: String] { try workingCopy.releases(from: "master-1") }

  /// Runs helix-infra, and expects that it prints no credentials.
  var helix: HelixCommand {
    workingCopy.helixCommand { [credentials] arguments, result in
      #expect(!credentials.contains { result.all.contains($0) }, "\(arguments): \(result.all)")
    }
  }

  /// Configures the lab's mirror and shortens the one-minute canary watch.
  ///
  /// The mirror is needed because the lab cannot reach GitHub.
  private func addLabSettings() throws {
    workingCopy.clusterPath = try runInRepository("find . -name cluster.yaml")
    try workingCopy.editClusterFile { text in
      text.replace("\nk3s:\n", with: "\nk3s:\n  artifacts: { mirror: http://10.77.0.1:8000 }\n")
      text += "rollout: { watch: 5s }\n"
    }
  }

  private func expectConverged(on version: String) throws {
    let plan = try helix.require("plan", "--detailed-exitcode")
    #expect(plan.output.contains("No changes."), "\(plan.all)")
    try workingCopy.expectAllNodesReady()
    let expected = Dictionary(uniqueKeysWithValues: cluster.nodes.map { ($0.name, version) })
    #expect(try nodeVersions() == expected)
    let now = try cluster.nodes.map(cluster.preservedState(on:))
    #expect(now == originalNodeState)
    #expect(try cluster.podData() == podData)
    for node in cluster.nodes {
      let marker = try cluster.shell(on: node, "find /var/tmp -name old-installer-ran")
      #expect(marker.isEmpty, "the installer's playbook ran on \(node.name)")
    }
    try expectNoCredentialStaged()
  }

  private func expectNoCredentialStaged() throws {
    let staged = try runInRepository("git -c core.excludesFile= add -A && git diff --cached --text")
    #expect(staged.contains("old-installer-ran"), "the repository was not staged")
    // Also check cluster.yaml directly. It is not staged if the repository ignores the inventory directory.
    let text = try staged + workingCopy.clusterText()
    #expect(credentials.filter { text.contains($0) }.isEmpty)
  }

  @discardableResult
  private func runInRepository(_ command: String) throws -> String {
    let result = try run("/bin/sh", ["-ec", command], in: workingCopy.folder)
    try #require(result.status == 0, "\(result.all)")
    return result.output.trimmingCharacters(in: .newlines)
  }
}
