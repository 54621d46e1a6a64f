import Foundation
import TestSupport
import Testing

/// The path of helix-infra 0.1 at commit 5d12ef04.
private let releasedBinary = ProcessInfo.processInfo.environment["HELIX_RELEASED_BINARY"]
/// The path of helix-infra 0.2 at commit ab208e9d.
private let version2Binary = ProcessInfo.processInfo.environment["HELIX_RELEASED_0_2_BINARY"]

/// The path of helix-infra 0.3 at commit a90082fd.
let version3Binary = ProcessInfo.processInfo.environment["HELIX_RELEASED_0_3_BINARY"]

extension EndToEndTests {
  @Suite(
    "a cluster that version 0.3 built", .long,
    .enabled(if: version3Binary != nil, "needs HELIX_RELEASED_0_3_BINARY, which scripts/test sets"))
  struct Version3ClusterTests {
    @Test("plans no restart, then changes a setting, upgrades, and restores a snapshot of 0.3")
    func lifecycle() throws {
      let project = try newProject()
      try ReleasedCluster(version: "0.3.0", binary: project.binary, project: project)
        .expectLifecycle()
    }

    @Test("resumes an interrupted restart of 0.3, and rolls back one that fails")
    func interruptedRestart() throws {
      let project = try newProject()
      try project.writeInventory(servers: 1, agents: 1)
      try project.lab.install(project.hosts)
      try project.apply()
      let cluster = try project.clusterText()

      try interruptRestart(of: project, cluster: cluster, maxPods: "123")
      try project.apply()
      try project.kubectl(
        "wait node/worker-1 --timeout=5m --for=jsonpath='{.status.capacity.pods}'=123")
      try project.expectEmptyPlan()

      try interruptRestart(of: project, cluster: cluster, maxPods: "many")
      let failed = try project.helix("apply", "--auto-approve")
      #expect(failed.status == 1 && failed.all.contains("rolled back"), "\(failed.all)")
      #expect(try agentOutput("cat /etc/rancher/k3s/config.yaml", project).contains("max-pods=123"))
      try project.expectAllNodesReady()
    }

    /// Kills both an apply of 0.3 and its script on the agent, after that script has replaced config.yaml.
    private func interruptRestart(of project: WorkingCopy, cluster: String, maxPods: String) throws
    {
      project.binary = try #require(version3Binary)
      defer { project.binary = helixInfra }
      try project.set("kubelet-arg: [max-pods=\(maxPods)]", of: "agent", in: cluster)
      try project.apply(killedAt: "worker-1/k3s-service#restart") {
        try agentOutput("cat /etc/rancher/k3s/config.yaml", project).contains("max-pods=\(maxPods)")
      }
      let trial = try agentOutput(
        "systemctl kill -s KILL 'helix-step-*'; cat /var/lib/helix-infra/k3s-trial", project)
      try #require(trial.contains("config.yaml"), "the restart had finished: \(trial)")
    }

    private func agentOutput(_ command: String, _ project: WorkingCopy) throws -> String {
      try project.lab.shell("worker-1", command).output
    }

    private func newProject() throws -> WorkingCopy {
      let project = try WorkingCopy(Lab.acquire(), ExampleOptions(agentToken: false))
      project.binary = try #require(version3Binary)
      // Version 0.3 installs the cluster's key only if a file is encrypted for it.
      try project.write(
        "apiVersion: v1\nkind: Secret\nmetadata: { name: db, namespace: apps }\nstringData: { a: b }\n",
        to: "manifests/db.yaml")
      try project.helix.require("secrets", "encrypt", "-i", "manifests/db.yaml")
      return project
    }
  }

  @Suite(
    "a cluster that version 0.2 built", .long,
    .enabled(if: version2Binary != nil, "needs HELIX_RELEASED_0_2_BINARY, which scripts/test sets"))
  struct Version2ClusterTests {
    @Test("plans no restart, also with a virtual IP and a secret argument")
    func noRestart() throws {
      let workingCopy = try WorkingCopy(
        releasedIn: Lab.acquire(), endpoint: .virtualIP(ExampleOptions.virtualIP))
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.writeSecret("pod-limit", "max-pods=123")
      try workingCopy.editClusterFile {
        $0.replace("    kubelet-arg:\n", with: "    kubelet-arg:\n      - { secret: pod-limit }\n")
      }
      workingCopy.binary = try #require(version2Binary)
      try #require(try workingCopy.helix("--version").output.hasPrefix("0.2.0"))
      try workingCopy.lab.install(workingCopy.hosts)
      try workingCopy.apply()
      try workingCopy.waitForActiveServers()

      workingCopy.binary = helixInfra
      try expectInManual(workingCopy.helix.require("plan").output, as: "first-plan")
      try workingCopy.applyWithoutRestart()
    }

    @Test("plans no restart, then changes a setting, upgrades, and restores a snapshot of 0.2")
    func lifecycle() throws {
      try ReleasedCluster(version: "0.2.0", binary: #require(version2Binary)).expectLifecycle()
    }
  }

  @Suite(
    "a cluster that version 0.1 built", .long,
    .enabled(if: releasedBinary != nil, "needs HELIX_RELEASED_BINARY, which scripts/test sets"))
  struct ReleasedClusterTests {
    @Test("plans no restart, then changes a setting, upgrades, and restores a snapshot of 0.1")
    func lifecycle() throws {
      try ReleasedCluster(version: "0.1.0", binary: #require(releasedBinary)).expectLifecycle()
    }
  }
}

/// A cluster that a released version builds, and that this version then manages.
private struct ReleasedCluster {
  private let workingCopy: WorkingCopy

  init(version: String, binary: String, project: WorkingCopy? = nil) throws {
    workingCopy = try project ?? WorkingCopy(releasedIn: Lab.acquire())
    try workingCopy.writeInventory(servers: 3, agents: 1)
    try workingCopy.setUpgradeSection("  strategy: ssh")
    workingCopy.binary = binary
    try #require(try workingCopy.helix.require("--version").output == "\(version)\n")
  }

  func expectLifecycle() throws {
    let applications = try Applications(formingClusterOf: workingCopy)
    try workingCopy.kubectl("create secret generic before --from-literal=a=b")
    try workingCopy.helix.require("etcd", "save", "--auto-approve", "--name", "released")
    try workingCopy.kubectl("create secret generic after --from-literal=a=c")
    try workingCopy.waitForActiveServers()

    workingCopy.binary = helixInfra
    try applications.expectWorkloadsSurvive {
      try workingCopy.applyWithoutRestart()
      try changeSetting()
      try upgrade()
    }
    try applications.expectWorkloadsSurvive(restoreSnapshot)
    // The restored Nodes have the old version until their kubelets report again.
    try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
  }

  private func changeSetting() throws {
    try workingCopy.editClusterFile {
      $0.replace("    kubelet-arg:\n", with: "    kubelet-arg:\n      - max-pods=123\n")
    }
    try workingCopy.apply()
    try workingCopy.kubectl(
      "wait nodes --all --timeout=5m --for=jsonpath='{.status.capacity.pods}'=123")
    try workingCopy.expectEmptyPlan()
  }

  private func upgrade() throws {
    try workingCopy.setRelease(Lab.nextMinorRelease)
    try workingCopy.apply()
    try workingCopy.expectAllNodesRun(Lab.nextMinorRelease)
  }

  private func restoreSnapshot() throws {
    let list = try workingCopy.helix.require("etcd", "list").output
    let name = try #require(list.firstMatch(of: /released-\S+/), "\(list)")
    try workingCopy.helix.require("etcd", "restore", "--auto-approve", String(name.output))
    try workingCopy.apply()
    try workingCopy.expectAllNodesReady()
    #expect(try workingCopy.kubectl("get secrets -o jsonpath='{.items[*].data.a}'") == "Yg==")
  }
}

extension WorkingCopy {
  fileprivate func applyWithoutRestart() throws {
    let before = try invocationIDs()
    let json = try helix("plan", "--json")
    try #require(json.status == 0, "\(json.all)")
    try requireNoInterruption(in: json.output, text: helix("plan").all)
    try apply()
    #expect(try invocationIDs() == before)
    try expectEmptyPlan()
  }

  /// Returns systemd's ID of the current start of k3s on each host.
  private func invocationIDs() throws -> [String: String] {
    let ids = try runOnAllHosts("systemctl show -P InvocationID k3s k3s-agent | grep .")
    try #require(!ids.values.contains(""), "\(ids)")
    return ids
  }
}
