import Foundation
@testable import HelixKubernetes
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the list of volumes")
struct ClusterVolumesTests {
  private func parseVolumes(_ volumes: ListedVolume...) throws -> ClusterVolumes {
    try ClusterVolumes(ListedVolume.answer(volumes))
  }

  @Test("classifies a volume's storage as node-local, replicated, external or unknown")
  func storage() throws {
    let cases: [([PersistentVolume.Column: String], VolumeStorage)] = [
      ([.localPath: "/mnt/disk"], .nodeLocal(nil)),
      ([.driver: "driver.longhorn.io"], .replicated("Longhorn")),
      ([.driver: "rook-ceph.rbd.csi.ceph.com"], .replicated("Ceph")),
      ([.driver: "io.openebs.csi-mayastor"], .replicated("Mayastor")),
      ([.driver: "ebs.csi.aws.com"], .external),
      ([.nfsServer: "nas.example.org"], .external),
      ([.driver: "nfs.csi.k8s.io", .driverServer: "192.0.2.200"], .external),
      ([.nfsServer: "nfs.storage.svc"], .unknown("NFS server nfs.storage.svc in the cluster")),
      (
        [.driver: "linstor.csi.linbit.com", .driverServer: "a"],
        .unknown("driver linstor.csi.linbit.com")
      ),
      ([.hostPath: "/data"], .unknown("hostPath without node affinity")),
      ([:], .unknown("unknown volume type")),
    ]
    for (fields, storage) in cases {
      #expect(
        try parseVolumes(ListedVolume("a/b", on: nil, fields)).entries.map(\.storage) == [storage])
    }
    let pinned = ListedVolume("a/b", [.driver: "driver.longhorn.io", .localPath: ""])
    #expect(try parseVolumes(pinned).entries.map(\.storage) == [.nodeLocal("worker-1")])
  }

  @Test("recognizes a node that a volume refers to by ID or domain name")
  func nodeAliases() throws {
    func pinned(to id: String) -> ListedVolume {
      let selector =
        #"[{"matchExpressions":[{"key":"openebs.io/nodeid","operator":"In","values":["\#(id)"]}]}]"#
      return ListedVolume("a/\(id)", [.nodeSelectors: selector])
    }
    let volumes = [
      pinned(to: "id-1"), pinned(to: "id-2"),
      ListedVolume("a/nfs", on: nil, [.nfsServer: "worker-1.lan"]),
    ]
    let node = "endpoint:Node\t\tworker-1\t192.0.2.21\t\t\tid-1\n"
    #expect(
      try ClusterVolumes(node + ListedVolume.answer(volumes)).entries.map(\.storage) == [
        .nodeLocal("worker-1"), .nodeLocal(nil), .unknown("NFS server worker-1.lan in the cluster"),
      ])
  }

  @Test("lists retained volumes, but not ephemeral, unclaimed or reclaimed ones")
  func lastingData() throws {
    let volumes = try parseVolumes(
      ListedVolume("a/kept", [.phase: "Released", .reclaimPolicy: "Retain"]),
      ListedVolume("a/reclaimed", [.phase: "Released"]),
      ListedVolume("a/free", [.phase: "Available", .claimName: "", .claimNamespace: ""]),
      ListedVolume("a/scratch", owners: [.versions: "v1", .ownerKinds: "Pod", .names: "web"]))
    #expect(volumes.entries.map(\.title) == ["volume pv-kept of deleted claim a/kept"])
  }

  @Test("lists a retained local volume whose claim reference was removed")
  func removedClaimReference() throws {
    let fields: [PersistentVolume.Column: String] = [
      .phase: "Available", .claimName: "", .claimNamespace: "", .reclaimPolicy: "Retain",
    ]
    let volumes = try parseVolumes(
      ListedVolume("a/local", fields), ListedVolume("a/remote", on: nil, fields))
    #expect(volumes.entries.map(\.title) == ["unclaimed volume pv-local"])
    #expect(volumes.nodesWithData == ["worker-1"])
  }

  @Test("a newer backup does not make a saved plan stale, but a new claim does")
  func summary() throws {
    let summary = ClusterVolumes.fact.summary
    let planned = summary(try parseVolumes(ListedVolume("a/b", backupAge: 9000)))
    #expect(summary(try parseVolumes(ListedVolume("a/b", backupAge: 60))) == planned)
    #expect(summary(try parseVolumes(ListedVolume("a/b"), ListedVolume("a/c"))) != planned)
  }

  @Test(
    "the volumes are unknown if k3s is stopped or the API fails", arguments: ["sh", "busybox sh"])
  func unknown(shell: String) throws {
    let kubectl = try FakeKubectl()
    #expect(try kubectl.ask(ClusterVolumes.fact, in: shell)?.entries == [])
    #expect(try kubectl.ask(ClusterVolumes.fact, in: shell, served: false) == nil)
    try kubectl.answer("get", "", failing: "Unable to connect to the server")
    #expect(try kubectl.ask(ClusterVolumes.fact, in: shell) == nil)
  }
}
