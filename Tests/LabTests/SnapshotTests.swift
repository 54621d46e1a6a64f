import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("snapshots of etcd")
  struct SnapshotTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy
    private let moto: Moto

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      moto = try Moto(lab)
      try workingCopy.copySnapshotsToS3()
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "  server-config:\n",
          with: "  server-config:\n    etcd-snapshot-dir: /srv/snapshots\n")
      }
      let made = try workingCopy.reach(
        "env",
        moto.environment.map { "\($0.key)=\($0.value)" } + ["aws", "s3", "mb", "s3://backups"])
      try #require(made.status == 0, "\(made.all)")
      try workingCopy.inventory(servers: 3, agents: 1)
    }

    @Test("a restored cluster has the data of the snapshot, working DNS and new containers")
    func restored() throws {
      let applications = try Applications(formingClusterOf: workingCopy)
      try note("before")
      let name = try saveWithCopy()
      try note("after")
      let identity = try workingCopy.identity(on: "master-1")
      #expect(try listed(name) == ["master": "matches", "s3:": "matches"])

      try refuseForeign()
      let containers = try RunningContainer.all(in: workingCopy)
      let nodes = try workingCopy.nodeIdentities()
      try applications.expectToSurvive { try restore("backups/\(name)") }
      #expect(try workingCopy.nodeIdentities() == nodes)
      try expectGracefulReplacement(of: containers)
      #expect(try notes() == ["before"])
      guard isLongRun else { return }

      // The site burns down; what is left is the repository with its secrets, and S3.
      try lab.install(workingCopy.hosts)
      #expect(try listed(name) == ["s3:": "unknown"])
      try workingCopy.apply()
      try restore(name)
      try workingCopy.expectNothingToDo()
      #expect(try notes() == ["before"])
      #expect(try workingCopy.identity(on: "master-3") == identity)
    }

    @Test("the restore of a single server restarts the containers without an apply", .long)
    func singleServer() throws {
      try workingCopy.inventory(servers: 1, agents: 1)
      let applications = try Applications(formingClusterOf: workingCopy)
      let name = try saveWithCopy()
      let containers = try RunningContainer.all(in: workingCopy)
      try applications.expectToSurvive {
        let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", name)
        try #require(restored.status == 0, "\(restored.all)")
      }
      try expectGracefulReplacement(of: containers)
    }

    /// Saves a snapshot, copies it to the directory `backups`, and returns its name.
    private func saveWithCopy() throws -> String {
      let saved = try workingCopy.helix(
        "etcd", "save", "--auto-approve", "--name", "kept", "--copy", "backups")
      try #require(saved.status == 0, "\(saved.all)")
      return try #require(
        FileManager.default.contentsOfDirectory(
          atPath: workingCopy.folder.appendingPathComponent("backups").path
        ).first { $0.hasPrefix("kept-") })
    }

    /// Where a snapshot is, and whether the token opens it.
    private func listed(_ name: String) throws -> [String: String] {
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
      try workingCopy.check(
        "jsonschema.validate(load('snapshots.json'), load('snapshots.schema'))")
      let document = try JSONDecoder().decode(Document.self, from: Data(list.output.utf8))
      return Dictionary(
        document.snapshots.filter { $0.name == name }.map { snapshot in
          (snapshot.location.hasPrefix("s3:") ? "s3:" : "master", snapshot.token)
        }, uniquingKeysWith: { first, _ in first })
    }

    /// Restores, the first time killed in the middle, and lets the others join.
    private func restore(_ snapshot: String) throws {
      let killed = try workingCopy.begin("etcd", "restore", "--auto-approve", snapshot)
      _ = try waited {
        try !killed.isRunning
          || lab.inside("master-1", "systemctl is-active k3s").output.contains("inactive")
      }
      killed.signal(SIGKILL)
      _ = killed.finish()
      let restored = try workingCopy.helix("etcd", "restore", "--auto-approve", snapshot)
      try #require(restored.status == 0, "\(restored.all)")
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
    }

    /// DNS can also recover without a restart, so its answers do not prove one.
    private func expectGracefulReplacement(of before: [RunningContainer]) throws {
      let after = try RunningContainer.all(in: workingCopy)
      let survivors = Set(before.map(\.id)).intersection(after.map(\.id))
      #expect(!before.isEmpty && survivors.isEmpty, "\(survivors)")
      let sandboxes = [before, after].map { $0.map(\.podSandboxId).sorted() }
      #expect(sandboxes[0] == sandboxes[1])
      let log = try workingCopy.kubectl("-n ledger logs db-0")
      #expect(log.contains("database system was shut down at"), "\(log)")
    }

    private func refuseForeign() throws {
      _ = try lab.inside(
        "master-1",
        "echo /bootstrap/0123456789ab >/srv/snapshots/foreign-1")
      let refused = try workingCopy.helix("etcd", "restore", "--auto-approve", "foreign-1")
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.errors.contains("cannot decrypt foreign-1"), "\(refused.all)")
      #expect(try lab.inside("master-2", "systemctl is-active k3s").output == "active\n")
    }

    private func note(_ name: String) throws {
      let made = try lab.inside(
        "master-2", "k3s kubectl create configmap \(name) --from-literal=a=b")
      try #require(made.status == 0, "\(made.all)")
    }

    private func notes() throws -> [String] {
      let ran = try lab.inside(
        "master-2",
        #"k3s kubectl get configmaps -o jsonpath='{range .items[*]}{.metadata.name}{"\n"}{end}'"#)
      return ran.output.split(separator: "\n").map(String.init).filter { !$0.contains("kube-root") }
    }
  }
}
