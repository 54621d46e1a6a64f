import Foundation
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite(
  "operators and webhooks in failover status", .needsMoto, .needsRootOrUserNamespace,
  RealAPI.required)
struct PauseStatusTests {
  @Test("names each obstacle until the printed fix is applied", .long)
  func obstacles() throws {
    let site = try StatusProject()
    func setRestore(_ pause: String) throws {
      try site.setTarget(
        "restore: { velero: { schedule: daily }, exclude: [default/cache], \(pause) }")
    }
    // The user's current context belongs to another cluster.
    func paste(_ fix: String) throws {
      try site.shell(
        """
        sed 's/^current-context:.*/current-context: other/; /^contexts:/s/name: test/name: home/' "$KUBECONFIG" >user-config
        export KUBECONFIG="$PWD/user-config"
        \(fix.components(separatedBy: "run: ").last ?? "")
        """)
    }
    try site.addBackedUpClaim("data")
    try site.apply(
      VolumeCluster.volume("cache"), PauseManifests.controller("operator", of: "databases"),
      PauseManifests.workload("db", volume: PauseManifests.mount("data"), ownerKind: "Database"),
      PauseManifests.workload("disks", images: ["rancher/local-path-provisioner"]),
      PauseManifests.workload("vault", volume: PauseManifests.mount("cache")),
      PauseManifests.webhook("vault"),
      PauseManifests.webhook("lan", on: "podtemplates", url: "https://policy.lan"))

    try setRestore("pause: [default/disks]")
    try site.expectObstacle("local provisioner default/disks", .warning)
    try setRestore("pause: []")
    let fix = try site.expectObstacle("the operator of Database", .warning)
    try setRestore(fix.components(separatedBy: ", set ").last ?? "")
    try site.shell(
      #"""
      kubectl patch validatingwebhookconfiguration default-vault -p '{"webhooks":[{"name":"vault.example.org","failurePolicy":"Ignore"}]}'
      kubectl annotate validatingwebhookconfiguration default-vault 'helix.infra/paused={"webhooks":[{"name":"vault.example.org","failurePolicy":"Fail"}]}'
      """#)
    let resumption = try site.expectObstacle("default-vault are paused", .warning)
    try paste(resumption)
    for name in ["vault", "lan"] {
      let remedy = try site.expectObstacle("admission webhook \(name).example.org", .warning)
      try paste(remedy)
    }
    try site.expectReady(without: "local provisioner", "the operator of", "admission webhook")
  }
}
