import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("etcd snapshots")
  struct SnapshotTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy
    private let moto: Moto

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, .wholeOnlyInLongRun)
      moto = try Moto(lab)
      try workingCopy.copySnapshotsToS3()
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "  server-config:\n",
          with: "  server-config:\n    etcd-snapshot-dir: /srv/snapshots\n")
      }
      let created = try workingCopy.runInLab(
        "env",
        moto.environment.map { "\($0.key)=\($0.value)" } + ["aws", "s3", "mb", "s3://backups"])
      try #require(created.status == 0, "\(created.all)")
      try workingCopy.writeInventory(servers: 3, agents: 1)
    }

    @Test("a restored cluster has the data of the snapshot, working DNS and new containers")
    func restoresCluster() throws {
      let applications = try Applications(formingClusterOf: workingCopy)
      try createConfigMap("before")
      let name = try saveAndCopySnapshot()
      try createConfigMap("after")
      #expect(try tokenStatusByLocation(name) == ["master": "matches", "s3:": "matches"])

      try expectForeignSnapshotRefused()
      let containers = try RunningContainer.all(in: workingCopy)
      let nodes = try workingCopy.nodeIdentities()
      try applications.expectWorkloadsSurvive { try restore("backups/\(name)") }
      #expect(try workingCopy.nodeIdentities() == nodes)
      try expectGracefulReplacement(of: containers)
      #expect(try configMapNames() == ["before"])
    }

    @Test("after all servers are wiped, one restore and one apply bring the cluster back", .long)
    func wipedServers() throws {
      let applications = try Applications(formingClusterOf: workingCopy)
      try workingCopy.kubectl("create secret generic kept --from-literal=a=b")
      let name = try saveAndCopySnapshot()
      let verified = try workingCopy.helix.require("etcd", "verify", name).output
      for copy in ["on master-1", "in S3"] {
        #expect(
          verified.contains("\(name) \(copy): intact, the token matches, k3s v1."), "\(verified)")
      }
      let identity = try workingCopy.caChecksum(on: "master-1")
      let kubeconfig = workingCopy.folder.appending(path: ".helix-infra/kubeconfig")
      try FileManager.default.removeItem(at: kubeconfig)

      // Wipe all servers, so that only the agent, the repository, its secrets and S3 remain.
      try applications.expectWorkloadsSurvive {
        let servers = workingCopy.hosts.filter { $0.hasPrefix("master") }
        for server in servers { try #require(try lab.control("wipe", server).status == 0) }
        #expect(try tokenStatusByLocation(name) == ["s3:": "unknown"])
        for snapshot in [name, "backups/\(name)"] {
          try workingCopy.helix.require("etcd", "verify", snapshot)
        }
        let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", name)
        try #require(restored.status == 0, "\(restored.all)")
        #expect(!restored.all.contains("cannot download"), "\(restored.all)")
        #expect(!restored.all.contains("old CAs"), "\(restored.all)")
        let secret = try lab.shell(
          "master-1",
          "echo \(try Data(contentsOf: kubeconfig).base64EncodedString()) | base64 -d >/run/local.yaml;"
            + " k3s kubectl --kubeconfig /run/local.yaml get secret kept -o jsonpath={.data.a}")
        #expect(secret.output == "Yg==", "\(secret.all)")
        try workingCopy.apply()
      }
      try workingCopy.expectAllNodesReady()
      #expect(try workingCopy.caChecksum(on: "master-3") == identity)
      let secret = try lab.shell("master-3", "k3s kubectl get secret kept -o jsonpath={.data.a}")
      #expect(secret.output == "Yg==", "\(secret.all)")
    }

    @Test("restoring a single server restarts the containers without a separate apply", .long)
    func singleServer() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      let applications = try Applications(formingClusterOf: workingCopy)
      let name = try saveAndCopySnapshot()
      let containers = try RunningContainer.all(in: workingCopy)
      try applications.expectWorkloadsSurvive {
        let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", name)
        try #require(restored.status == 0, "\(restored.all)")
      }
      try expectGracefulReplacement(of: containers)
    }

    @Test("the manual's commands roll back a restore", .long)
    func rollsBackRestore() throws {
      let applications = try Applications(formingClusterOf: workingCopy)
      let name = try saveAndCopySnapshot()
      try createConfigMap("after")
      try workingCopy.helix.require("etcd", "restore", "--auto-approve", name)
      try workingCopy.apply()
      #expect(try configMapNames() == [])

      let guide = try String(
        contentsOf: repository.appending(path: "docs/guides/backup-and-restore.md"), encoding: .utf8
      )
      let section = try #require(guide.components(separatedBy: "## Roll back a restore").last)
      // Each server has only one directory from a restore, whatever its time.
      let blocks = section.matches(of: /(?s)```sh\n(.*?)```/).map {
        $0.1.replacing("TIME", with: "*")
      }
      let servers = ["master-1", "master-2", "master-3"]
      let commands =
        servers.map { ($0, "systemctl stop k3s") }
        + servers.map { ($0, String(blocks[$0 == "master-1" ? 0 : 1])) }
        + servers.map { ($0, String(blocks[2])) }
      for (server, command) in commands {
        let result = try lab.shell(server, "set -e\n\(command)")
        try #require(result.status == 0, "\(server): \(result.all)")
      }
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      #expect(try configMapNames() == ["after"])
      try applications.expectWorking()
    }

    /// Saves a snapshot, copies it to the directory `backups`, and returns its name.
    private func saveAndCopySnapshot() throws -> String {
      let saved = try workingCopy.helix(
        "etcd", "save", "--auto-approve", "--name", "kept", "--copy", "backups")
      try #require(saved.status == 0, "\(saved.all)")
      return try #require(
        FileManager.default.contentsOfDirectory(
          atPath: workingCopy.folder.appendingPathComponent("backups").path
        ).first { $0.hasPrefix("kept-") })
    }

    /// Returns the locations of a snapshot, each with the token status that `etcd list` reports.
    private func tokenStatusByLocation(_ name: String) throws -> [String: String] {
      struct Document: Decodable {
        struct Snapshot: Decodable {
          let name: String
          let location: String
          let token: String
        }
        let snapshots: [Snapshot]
      }
      let list = try workingCopy.helix("etcd", "list", "--json")
      try #require(list.status == 0, "\(list.all)")
      try workingCopy.write(list.output, to: "snapshots.json")
      try workingCopy.writeSchema("snapshots")
      try workingCopy.assertInPython(
        "jsonschema.validate(load('snapshots.json'), load('snapshots.schema'))")
      let document = try JSONDecoder().decode(Document.self, from: Data(list.output.utf8))
      return Dictionary(
        document.snapshots.filter { $0.name == name }.map { snapshot in
          (snapshot.location.hasPrefix("s3:") ? "s3:" : "master", snapshot.token)
        }, uniquingKeysWith: { first, _ in first })
    }

    /// Kills a restore midway, and runs it again.
    private func restore(_ snapshot: String) throws {
      let killed = try workingCopy.helix.start("etcd", "restore", "--auto-approve", snapshot)
      _ = try pollBlocking {
        try !killed.isRunning
          || lab.shell("master-1", "systemctl is-active k3s").output.contains("inactive")
      }
      killed.signal(SIGKILL)
      _ = killed.finish()
      let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", snapshot)
      try #require(restored.status == 0, "\(restored.all)")
      try workingCopy.expectAllNodesReady()
    }

    /// Expects that all containers were restarted gracefully in their existing sandboxes.
    ///
    /// The containers are checked directly, because DNS can recover even if they were not restarted.
    private func expectGracefulReplacement(of before: [RunningContainer]) throws {
      let after = try RunningContainer.all(in: workingCopy)
      let survivors = Set(before.map(\.id)).intersection(after.map(\.id))
      #expect(!before.isEmpty && survivors.isEmpty, "\(survivors)")
      let sandboxes = [before, after].map { $0.map(\.podSandboxId).sorted() }
      #expect(sandboxes[0] == sandboxes[1])
      let log = try workingCopy.kubectl("-n ledger logs db-0")
      #expect(log.contains("database system was shut down at"), "\(log)")
    }

    private func expectForeignSnapshotRefused() throws {
      _ = try lab.shell(
        "master-1",
        "echo /bootstrap/0123456789ab >/srv/snapshots/foreign-1")
      let refused = try workingCopy.helix("etcd", "restore", "--auto-approve", "foreign-1")
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.errors.contains("cannot decrypt foreign-1"), "\(refused.all)")
      #expect(try lab.shell("master-2", "systemctl is-active k3s").output == "active\n")
    }

    private func createConfigMap(_ name: String) throws {
      let created = try lab.shell(
        "master-2", "k3s kubectl create configmap \(name) --from-literal=a=b")
      try #require(created.status == 0, "\(created.all)")
    }

    private func configMapNames() throws -> [String] {
      let result = try lab.shell(
        "master-2",
        #"k3s kubectl get configmaps -o jsonpath='{range .items[*]}{.metadata.name}{"\n"}{end}'"#)
      return result.output.split(separator: "\n").map(String.init).filter {
        !$0.contains("kube-root")
      }
    }
  }
}
