import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Runs the manual's tasks on the cluster that its examples describe, and compares the output that it shows.
  @Suite(
    "the cluster of the manual", .long, .needsKubectl,
    .disabled(if: Lab.isOfficialK3s, "needs the lab's images and snapshotter"))
  struct ManualClusterTests {
    private static let release = "v1.32.3+k3s1"
    private static let nextRelease = "v1.33.4+k3s1"
    private static let servers = ["master-1", "master-2", "master-3"]
    private static let manualValues: KeyValuePairs = [
      "10.77.0.9": "10.0.0.10", "10.77.0.": "10.0.0.", "ops@": "deploy@", "lab/web:1": "nginx:1.27",
    ]

    private let project: NewProject

    init() throws {
      project = try NewProject()
      for release in [Self.release, Self.nextRelease] { try project.lab.addToMirror(release) }
      try project.lab.install(Self.servers + ["worker-1", "worker-2", "worker-3"])
      try helix(
        "init home --server 10.77.0.11 10.77.0.12 10.77.0.13 --vip 10.77.0.9"
          + " --agent 10.77.0.21 10.77.0.22 --user ops")
      try project.useMirror(release: Self.release)
      try project.writeSSHVariables()
      try project.runChecked(["cp", "\(project.lab.folder.path)/known_hosts", "../known_hosts"])
    }

    @Test("creates the cluster, changes settings and nodes, and inspects it")
    func dailyTasks() throws {
      try expectInManual(approve("apply"), as: "create-plan")
      try expectInManual(transcribe(["kubectl", "get", "nodes"]), as: "nodes")
      try changeSettings()
      try changeNodes()
      try expectInManual(approve("certificate rotate"), as: "certificate-rotate")

      _ = try project.lab.shell("worker-1", "echo 'debug: true' >>/etc/rancher/k3s/config.yaml")
      try expectInManual(helix("drift", status: 2), as: "drift")
    }

    private func changeSettings() throws {
      try addServerSetting("etcd-snapshot-retention: 10")
      try expectInManual(helix("plan"), as: "changed-setting")
      try approve("apply")
      try expectInManual(helix("plan"), as: "empty-plan")

      try withServerSetting("tls-san: [api.example.org]") {
        try expectInManual(helix("plan"), as: "tls-san")
      }
      try withServerSetting("kube-apiserver-arg: [audit-log-maxage=month]") {
        try expectInManual(approve("apply", status: 3), as: "rolled-back-setting")
      }
      try approve("apply")
    }

    private func changeNodes() throws {
      let hosts = "inventory/hosts.yaml"
      let last = "          ansible_host: 10.77.0.22\n"
      let added = "        agent-3:\n          ansible_host: 10.77.0.23\n"
      try project.replace(last, with: last + added, in: hosts)
      try expectInManual(approve("apply"), as: "node-add")
      try expectInManual(approve("node remove agent-3"), as: "node-remove")
      try project.replace(added, with: "", in: hosts)
      try expectInManual(approve("node restart agent-1"), as: "node-restart")
    }

    @Test("deploys an application, upgrades, rolls back, and restores onto new hosts")
    func lifecycle() throws {
      try approve("apply")
      try deployApplication()
      let snapshot = try saveSnapshot()
      try upgradeAndRollBack()
      try expectInManual(approve("etcd restore \(snapshot)"), as: "etcd-restore")
      try expectApplication()

      for server in Self.servers.dropFirst() { try project.lab.control("kill", server) }
      try expectInManual(helix("status", status: 1), as: "status-quorum-lost")
      try expectInManual(helix("exec server-2 -- true", status: 255), as: "unreachable-host")
      for server in Self.servers { try #require(project.lab.control("wipe", server).status == 0) }
      try expectInManual(approve("etcd restore backups/\(snapshot)"), as: "restore-new-hosts")
      try approve("apply")
      try expectApplication()
    }

    private func deployApplication() throws {
      try follow("manifests.md", "Deploy an application")
      try project.replace("nginx:1.27", with: "lab/web:1", in: "manifests/web.yaml")
      try expectInManual(helix("plan"), as: "manifests-plan")
      try approve("apply")
      try follow("manifests.md", "Secrets")
      try expectInManual(helix("plan"), as: "manifests-secret")
      try approve("apply")
      try follow("manifests.md", "Phases")
      try approve("apply")
      try follow("platform.md", "Install the age key for Flux")
      try expectInManual(helix("plan"), as: "sops-age")
      try approve("apply")
      try expectApplication()
    }

    /// Returns the name of the snapshot, which also has a copy in backups/.
    private func saveSnapshot() throws -> String {
      try approve("etcd save --copy backups")
      try expectInManual(helix("etcd list"), as: "etcd-list")
      try expectInManual(helix("etcd verify"), as: "etcd-verify")
      try expectInManual(helix("status"), as: "status")
      return try project.runChecked(["ls", "backups"]).trimmingCharacters(in: .newlines)
    }

    private func upgradeAndRollBack() throws {
      try project.replace(Self.release, with: Self.nextRelease)
      try expectInManual(helix("plan"), as: "upgrade-plan")
      try approve("apply")
      try expectInManual(helix("upgrade status"), as: "upgrade-status")
      try project.replace(Self.nextRelease, with: Self.release)
      let rollback = try approve("upgrade rollback")
      try expectInManual(rollback, as: "upgrade-rollback")
      try expectInManual(rollback, as: "upgrade-rolled-back")
      try expectApplication()
    }

    private func expectApplication() throws {
      let kubectl = ["kubectl", "--namespace", "web"]
      try project.runChecked(kubectl + ["rollout", "status", "deployment/web", "--timeout=10m"])
      try project.runChecked(kubectl + ["get", "secret", "db"])
      try helix("plan --detailed-exitcode")
    }

    private func follow(_ guide: String, _ heading: String) throws {
      try project.runChecked([followGuide, helixInfra, guide, heading])
    }

    private func addServerSetting(_ setting: String) throws {
      try project.replace("  server-config:\n", with: "  server-config:\n    \(setting)\n")
    }

    private func withServerSetting(_ setting: String, _ body: () throws -> Void) throws {
      try addServerSetting(setting)
      try body()
      try project.replace("    \(setting)\n", with: "")
    }

    @discardableResult
    private func approve(_ command: String, status: Int32 = 0) throws -> String {
      try helix("\(command) --auto-approve", status: status)
    }

    @discardableResult
    private func helix(_ command: String, status: Int32 = 0) throws -> String {
      try transcribe([helixInfra] + command.components(separatedBy: " "), status: status)
    }

    /// Runs a command, and returns its output with the manual's values in place of the lab's.
    ///
    /// The output is also printed, so that the test's log has the text for new excerpts.
    private func transcribe(_ command: [String], status: Int32 = 0) throws -> String {
      let result = try project.execute(command)
      try #require(result.status == status, "\(result.all)")
      let output = Self.manualValues.reduce(result.all) { $0.replacing($1.key, with: $1.value) }
      print("$", command.dropFirst().joined(separator: " "), output)
      return output
    }
  }
}
