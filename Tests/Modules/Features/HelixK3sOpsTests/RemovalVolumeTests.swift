import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("volumes and mounts in a removal")
struct RemovalVolumeTests {
  private static let volumes = ListedVolume.answer([
    ListedVolume("shop/db", backupAge: 18_000),
    ListedVolume("shop/cache", [.localPath: "/var/openebs/local/cache"]),
    ListedVolume("shop/logs", on: "master-2"),
    ListedVolume("shop/files", on: nil, [.driver: "driver.longhorn.io"]),
    ListedVolume("shop/media", on: nil, [.nfsServer: "nas.example.org"]),
    ListedVolume("shop/other", on: nil, [.driver: "example.org"]),
  ])

  private func plan(
    _ lines: String..., master2: String = "server", volumes: String = volumes, mounts: String = ""
  ) throws -> Plan {
    let hosts = [
      "server master-1 server", "server master-2 \(master2)", "server master-3 server",
      "agent worker-1 agent",
    ]
    let cluster = try K3sCaseCluster((hosts + lines).joined(separator: "\n"))
    let observation = try cluster.observation { host, fact in
      switch fact {
      case "k3s-volumes": volumes
      case "k3s-blocking-mounts" where host == "worker-1": "\(mounts)\nwhole"
      default: nil
      }
    }
    return try planCluster(cluster, observation)
  }

  private func removal(of host: String, in plan: Plan) throws -> Change {
    try #require(plan.pendingChanges.first { "\($0.address)" == "\(host)/k3s-removal" })
  }

  private func volumeNotes(of host: String, in plan: Plan) throws -> [String] {
    try removal(of: host, in: plan).fields.compactMap { field in
      field.note.map { "\(field.name): \($0)" }
    }
  }

  @Test("node remove lists each volume claim that can lose data, with its newest backup")
  func removedNode() throws {
    let plan = try plan("remove worker-1")
    #expect(
      try volumeNotes(of: "worker-1", in: plan) == [
        "claim shop/cache: its data is stranded in worker-1:/var/openebs/local/cache; no known backup",
        "claim shop/db: its data on worker-1 is deleted; newest backup 5 h ago",
        "claim shop/files: any Longhorn replica on worker-1 is lost, and may be the only one; no known backup",
        "claim shop/other: its data may be on worker-1 (driver example.org); no known backup",
      ])
    #expect(
      try removal(of: "worker-1", in: plan).disruption?.contains(
        "deletes the data of claim shop/db,") == true)
    #expect(plan.warnings.count { $0.summary.contains("loses its volume") } == 2)
  }

  @Test("the progress of node remove shows a title instead of the script that stops k3s")
  func stopTitle() throws {
    let stop = try plan("remove worker-1").requireStep("worker-1/k3s-removal#stop")
    guard case .run(let script)? = stop.instructions.last else { throw Diagnostic("no script") }
    #expect(script.hasPrefix("# stop k3s and its containers\n"))
  }

  @Test("apply lists the volume claims of a reinstalled host, or reports them as unknown")
  func reinstalledHost() throws {
    func change(_ volumes: String) throws -> Change {
      let plan = try self.plan(
        "version v1.29.1+k3s2", "endpoint 192.0.2.10",
        "config kubelet-arg [image-gc-high-threshold=55]",
        "server-config disable [traefik,servicelb]", "server-config secrets-encryption true",
        "agent worker-2 fresh", "node worker-2 machine=0123456789abcdef0123456789abcdef",
        volumes: volumes)
      return try #require(
        plan.pendingChanges.first { "\($0.address)" == "worker-2/k3s-member" }, "\(plan.refusals)")
    }
    let listed = try change(
      ListedVolume.answer([
        ListedVolume("shop/db", on: "worker-2", backupAge: 18_000), ListedVolume("shop/other"),
      ]))
    #expect(listed.disruption == "may lose the data of claim shop/db")
    #expect(
      listed.fields.compactMap(\.note) == [
        "its data in worker-2:/var/lib/rancher/k3s/storage/db is lost if the disk was wiped; newest backup 5 h ago"
      ])
    #expect(try change("").disruption == "may affect volumes that could not be listed")
  }

  @Test(
    "apply does not list the volumes for a member or a new host", arguments: ["agent", "fresh"])
  func noVolumeQuery(profile: String) throws {
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 \(profile)")
    let observation = try cluster.observation { _, _ in nil }
    #expect(observation.answer("k3s-volumes", on: "master-1") == nil)
  }

  @Test("--lost lists the volume claims whose data is on the lost machine")
  func lostNode() throws {
    let plan = try plan("lost master-2", "node master-2 voter", master2: "silent")
    #expect(
      try volumeNotes(of: "master-2", in: plan).first
        == "claim shop/logs: its data is stranded in master-2:/var/lib/rancher/k3s/storage/logs; no known backup"
    )
  }

  @Test("the advice to replace pool machines after a CA rotation names the loss of their volumes")
  func poolReplacement() throws {
    let fixture = try #require(K3sCase.all.first { $0.name == "rotate-ca-after-a-restore" })
    let warnings = try planCluster(fixture.cluster, fixture.observation()).warnings
    #expect(warnings.contains { $0.remedy?.text.hasSuffix("deletes those volumes") == true })
  }

  @Test("the reset plan lists every volume claim exactly once")
  func reset() throws {
    let plan = try plan("reset backups")
    let claims = try ["master-1", "master-2", "master-3", "worker-1"].map { host in
      try removal(of: host, in: plan).fields.map(\.name).filter { $0.hasPrefix("claim ") }
    }
    #expect(
      claims == [
        ["claim shop/files", "claim shop/media", "claim shop/other"], ["claim shop/logs"], [],
        ["claim shop/cache", "claim shop/db"],
      ])
  }

  @Test(
    "a removal continues if volumes cannot be listed, and reports them as unknown",
    arguments: ["remove worker-1", "reset backups"])
  func unknownVolumes(operation: String) throws {
    #expect(
      try volumeNotes(of: "worker-1", in: plan(operation, volumes: "")) == [
        "volumes: unknown, because the Kubernetes API did not list them"
      ])
  }

  @Test(
    "a mount that blocks the uninstall is refused in the plan",
    arguments: ["remove worker-1", "reset backups"])
  func blockingMount(operation: String) throws {
    let plan = try plan(operation, mounts: "mount /var/lib/rancher/k3s/storage/my share")
    #expect(
      plan.refusals.map(\.summary) == [
        "cannot uninstall k3s on worker-1: /var/lib/rancher/k3s/storage/my share is a mount point"
      ])
    #expect(!plan.graph.steps.contains { $0.id.address.host == "worker-1" })
  }

  @Test("with two servers, a mounted database directory makes node remove skip the uninstall")
  func mountOfOneOfTwoServers() throws {
    let cluster = try K3sCaseCluster(
      "server master-1 server\nserver master-2 server\nremove master-2")
    func plan(mount: String) throws -> Plan {
      let answer = "mount /var/lib/rancher/k3s/\(mount)\nwhole"
      return try planCluster(
        cluster, cluster.observation { $1 == "k3s-blocking-mounts" ? answer : nil })
    }
    let removed = try plan(mount: "server/db")
    #expect(removed.graph.steps.map(\.id.name) == ["drain", "save", "end", "delete", "stop"])
    #expect(removed.warnings.contains { $0.summary.hasSuffix("server/db is a mount point") })
    #expect(try plan(mount: "storage/share").refusals.count == 1)
  }
}
