import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the workloads that a drill stops on a real Kubernetes API server", RealAPI.required)
struct DrillIsolationTests {
  private let cluster: VolumeCluster
  private let restore = AWSSpec.Restore(.commands(restore: "restore", backup: "backup"))

  init() throws { cluster = try VolumeCluster() }

  private func target(quiet name: String) -> AWSSpec.Target {
    var target = VolumeCluster.target(restore)
    target.deploymentsStoppedInDrills = [
      Located("\(cluster.namespace)/\(name)", at: target.name.location)
    ]
    return target
  }

  @Test("stops workloads with side effects, their operators and CronJobs, and never resumes them")
  func isolation() throws {
    try cluster.create(
      VolumeCluster.volume("data"), PauseManifests.workload("web"),
      PauseManifests.workload("flux", images: ["ghcr.io/fluxcd/source"]),
      PauseManifests.workload("tunnel", kind: "DaemonSet", images: ["busybox", "cloudflared"]),
      PauseManifests.workload("mail", volume: PauseManifests.mount("data"), ownerKind: "Mailer"),
      PauseManifests.controller("operator", of: "mailers/status"),
      PauseManifests.controller("viewer", of: "mailers", verb: "list"))
    try cluster.api.kubectl("create cronjob backup --image restic --schedule '0 0 29 2 *'")
    let isolation = DrillIsolation(objects: try cluster.objects(), target: target(quiet: "mail"))
    try cluster.api.perform(isolation.phase.instructions[0])

    try cluster.api.kubectl("scale deployment mail --replicas 1")
    let restarted = try cluster.objects()
    let repetition = DrillIsolation(objects: restarted, target: isolation.target).repetition
    #expect(repetition?.warning.summary.contains("started \(cluster.namespace)/mail in") == true)
    try cluster.run(WorkloadPause(objects: restarted).initialPausePhase(for: restore))
    let objects = try cluster.objects()
    #expect(try WorkloadPause(objects: objects).resume(.drill) == nil)
    #expect(objects.pausableObjects.filter(\.isActive).map(\.name.name) == ["viewer", "web"])
  }

  @Test("stops what would bypass the firewall, except the network plugin and node agents")
  func unfilteredWorkloads() throws {
    func onHost(_ name: String, kind: String = "Deployment", image: String = "app") -> String {
      PauseManifests.workload(name, kind: kind, images: [image])
        .replacing("serviceAccountName", with: "hostNetwork: true, serviceAccountName")
    }
    try cluster.create(
      VolumeCluster.volume("data"), VolumeCluster.volume("share", .network),
      PauseManifests.workload("web", volume: PauseManifests.mount("data")),
      PauseManifests.workload("photos", volume: PauseManifests.mount("share"), ownerKind: "Album"),
      PauseManifests.controller("operator", of: "albums"),
      PauseManifests.workload("logs", kind: "DaemonSet", volume: "nfs: { server: nas, path: /a }"),
      PauseManifests.workload("scans", volume: "csi: { driver: smb.csi.k8s.io }"),
      onHost("home"), onHost("metrics", kind: "DaemonSet"),
      onHost("network", image: "quay.io/cilium/operator-generic"))
    func names(_ workloads: [PausableObject]) -> Set<String> { Set(workloads.map(\.name.name)) }
    var pilot = VolumeCluster.target(restore)
    let isolation = DrillIsolation(objects: try cluster.objects(), target: pilot)
    #expect(names(isolation.workloads) == ["home", "logs", "operator", "photos", "scans"])
    #expect(names(isolation.openWorkloads) == ["metrics", "network"])
    pilot.acceptsUnisolatedDrills = true
    let accepted = DrillIsolation(objects: isolation.objects, target: pilot)
    #expect(accepted.workloads.isEmpty && accepted.openWorkloads.count == 6)
  }

  @Test(
    "a failover pauses the claims' operators that a drill stops, and neither stops local provisioners"
  )
  func sameControllers() throws {
    let sidecar = "registry.k8s.io/sig-storage/csi-provisioner"
    try cluster.create(
      VolumeCluster.volume("data"), PauseManifests.controller("operator", of: "databases"),
      PauseManifests.workload("db", volume: PauseManifests.mount("data"), ownerKind: "Database"),
      PauseManifests.workload("prometheus", images: ["prometheus-operator/prometheus-operator:v1"]),
      PauseManifests.workload("cloud", images: [sidecar, "cloud-driver"]),
      PauseManifests.workload("lvm", images: [sidecar, "openebs/lvm-driver"]),
      PauseManifests.workload("disks", images: [sidecar, "x-driver"]),
      PauseManifests.workload(
        "plugin", kind: "DaemonSet", images: ["x-driver"],
        volume: "hostPath: { path: /var/lib/kubelet/plugins/x }"))
    var settings = restore
    settings.pausedWorkloads = ["\(cluster.namespace)/lvm"]
    let (objects, pilot) = (try cluster.objects(), target(quiet: "operator"))
    let stopped = DrillIsolation(objects: objects, target: pilot).workloads
    #expect(stopped.map(\.name.name) == ["cloud", "operator", "prometheus"])
    let paused = WorkloadPause(objects: objects, target: pilot).objectsAffected(by: settings)
    #expect(paused.map(\.name.name) == ["operator", "prometheus", "db"])
  }
}
