import Foundation
@testable import HelixClusterRecord
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Each test creates obstacles, applies the fixes that `failover status` prints, and expects "ready".
@Suite("obstacles to restoring volumes", .needsMoto, .needsRootOrUserNamespace, RealAPI.required)
struct VolumeObstacleTests {
  private func deployment(_ name: String, _ fields: String...) -> String {
    """
    { apiVersion: apps/v1, kind: Deployment, metadata: { name: \(name) },
      spec: { selector: { matchLabels: { app: \(name) } }, template: { metadata: { labels: { app: \(name) } },
        spec: { containers: [{ name: main, image: app }], \(fields.joined(separator: ", ")) } } } }
    """
  }

  private let mount = "volumes: [{ name: data, persistentVolumeClaim: { claimName: data } }]"

  private func affinity(_ terms: String...) -> String {
    let list = terms.map { "{ matchExpressions: [{ \($0) }] }" }.joined(separator: ", ")
    return
      "affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [\(list)] } } }"
  }

  private func command(in fix: String) throws -> String {
    // The test's kubeconfig has another name for the cluster's context.
    let start = try #require(fix.range(of: "kubectl --context home "), "\(fix)").upperBound
    return "kubectl \(fix[start...])"
  }

  @Test("reports data that does not move or fit, and a backup location at the primary site", .long)
  func data() throws {
    let site = try StatusProject()
    try site.addBackedUpClaim("data", gibibytes: 300)
    let resize = try site.expectObstacle("do not fit on the disks of pilot", .error)
    for result in [
      try site.helix("failover", "drill", "pilot"),
      try site.helix("failover", "apply", "pilot", "--planned"),
    ] {
      #expect(result.status == 4 && result.errors.contains(resize), "\(result.all)")
    }
    let size = try #require(resize.components(separatedBy: "\"").dropFirst().first)
    try site.setTarget(StatusProject.veleroRestore, size)
    try site.updateStack()

    func setLocation(_ url: String) throws {
      try site.shell(
        #"kubectl -n velero patch backupstoragelocations default --type merge -p '{"spec":{"config":{"s3Url":"\#(url)"}}}'"#
      )
    }
    try site.apply(
      deployment("minio", mount),
      "{ apiVersion: v1, kind: Service, metadata: { name: s3 }, spec: { selector: { app: minio }, ports: [{ port: 9000 }] } }"
    )
    try setLocation("http://s3.default.svc:9000")
    #expect(
      try site.expectObstacle("velero/default is at the primary site", .error).contains("s3Url"))
    try setLocation("http://nas.lan:9000")
    try site.expectObstacle("velero/default appears to be at the primary site", .warning)
    try setLocation("https://s3.example.org")
    try expectInManual(site.helix("failover", "status").output, as: "volume-coverage")

    try site.apply(
      VolumeCluster.volume("photos", .network).replacing(
        "ebs.csi.aws.com", with: "driver.longhorn.io"),
      deployment("wiki", "volumes: [{ name: pages, hostPath: { path: /srv/wiki } }]"),
      deployment("clock", "volumes: [{ name: zone, hostPath: { path: /etc/localtime } }]"))
    #expect(
      try site.expectObstacle("default/photos does not move", .warning).contains("restore.exclude"))
    try site.expectObstacle("hostPath data of Deployment default/wiki", .warning)
    try site.setTarget("restore: { velero: { schedule: daily }, exclude: [default/photos] }", size)
    try site.apply(deployment("wiki", mount))
    try site.shell(
      "kubectl annotate --overwrite pv default-data pv.kubernetes.io/provisioned-by=rancher.io/local-path"
    )
    try site.expectReady(without: "not fit", "Velero location", "does not move")
    #expect(try site.helix("failover", "status").output.contains("renames its directory"))
  }

  @Test("does not refuse to resume a failover that has begun to stop the primary site", .long)
  func resumedMove() throws {
    let site = try StatusProject()
    try site.addBackedUpClaim("data", gibibytes: 300)
    let name = try site.project.uploadSnapshot("home", hoursAgo: 0)
    try site.project.write {
      $0.stage = .moving
      $0.destination = "pilot"
      $0.target = "pilot"
      $0.snapshot = ClusterRecord.Snapshot(name: name, folder: "home", saved: 1, from: "home")
      $0.restore = ClusterRecord.Restore(backup: "daily-1", source: "home")
    }
    let result = try site.helix("failover", "apply", "pilot", "--planned")
    #expect(result.errors.contains("use --auto-approve"), "\(result.all)")
  }

  @Test(
    "reports workloads that require a host, an architecture or a label of the primary site", .long)
  func placement() throws {
    let site = try StatusProject()
    let host = "key: kubernetes.io/hostname, operator: In, values: [master-1]"
    try site.addBackedUpClaim("data")
    try site.apply(
      deployment(
        "db", mount, "nodeSelector: { kubernetes.io/hostname: master-1, kubernetes.io/os: linux }"),
      deployment("web", affinity(host), "nodeName: master-1"),
      deployment("fast", mount, "nodeSelector: { disk: ssd }"),
      deployment(
        "portable", mount,
        affinity(host, "key: node-role.kubernetes.io/control-plane, operator: Exists")))
    try site.shell(command(in: site.expectObstacle("default/db matches no node", .error)))
    try site.shell(command(in: site.expectObstacle("default/web matches no node", .warning)))
    #expect(
      try site.expectObstacle("default/fast matches no node", .warning).hasPrefix(
        "add disk=ssd to node-label"))
    let drill = try site.helix("failover", "drill", "pilot")
    #expect(drill.errors.contains("warning: Deployment default/fast"), "\(drill.all)")
    #expect(drill.errors.contains("use --auto-approve"), "\(drill.all)")

    try site.apply(
      """
      { apiVersion: v1, kind: Pod, metadata: { name: pg-1 }, spec: { containers: [{ name: main, image: app }],
        \(mount), \(affinity("key: kubernetes.io/arch, operator: NotIn, values: [amd64]")) } }
      """)
    #expect(
      try site.expectObstacle("Pod default/pg-1 matches no node", .error).contains("t4g.large"))
    try site.setTarget(
      StatusProject.veleroRestore, "instance-type: t4g.large",
      "k3s: { config: { node-label: [disk=ssd] } }")
    try site.updateStack()
    try site.expectReady(without: "matches no node")
    let limit = "the live cluster, not those in the snapshot or backup"
    #expect(try site.helix("failover", "status").output.contains(limit))

    try site.edit(
      "inventory/hosts.yaml", "localhost: { ansible_connection: local",
      "master-1: { ansible_host: 127.0.0.1, ansible_port: 1")
    let unread = try site.helix("failover", "status")
    #expect(!unread.output.contains(limit), "\(unread.all)")
    for text in ["pilot: ready, but the cluster was not checked", "- the backups of the volumes"] {
      #expect(unread.status == 0 && unread.output.contains(text), "\(unread.all)")
    }
  }
}
