import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite(
  "pausing workloads and replacing PersistentVolumeClaims on a real Kubernetes API server",
  RealAPI.required)
struct ClaimReplacementTests {
  private let cluster: VolumeCluster
  private var restore = AWSSpec.Restore(.commands(restore: "restore", backup: "backup"))

  init() throws {
    cluster = try VolumeCluster()
    restore.excludedClaims = ["\(cluster.namespace)/cache"]
    restore.pausedWorkloads = ["\(cluster.namespace)/operator"]
  }

  private static func podTemplate(
    _ claim: String?, image: String = "app", policy: String = "Always"
  )
    -> String
  {
    let volumes = claim.map { "{ name: data, persistentVolumeClaim: { claimName: \($0) } }" } ?? ""
    return
      "{ restartPolicy: \(policy), containers: [{ name: app, image: \(image) }], volumes: [\(volumes)] }"
  }

  private static func workloadManifest(
    _ kind: String, _ name: String, _ pod: String, _ fields: String = "replicas: 2"
  ) -> String {
    """
    { apiVersion: apps/v1, kind: \(kind), metadata: { name: \(name) },
      spec: { selector: { matchLabels: { app: \(name) } }, \(fields),
        template: { metadata: { labels: { app: \(name) } }, spec: \(pod) } } }
    """
  }

  private static func jobManifest(_ name: String, _ claim: String?) -> String {
    "{ apiVersion: batch/v1, kind: Job, metadata: { name: \(name) }, spec: { template: { spec: \(podTemplate(claim, policy: "Never")) } } }"
  }

  private func workloads() throws -> [String] {
    let fields = [
      ".spec.replicas", ".spec.persistentVolumeClaimRetentionPolicy.whenScaled", ".spec.suspend",
      ".spec.template.spec.nodeSelector.*",
    ]
    return try cluster.get(
      "deployments,statefulsets,daemonsets,cronjobs,jobs",
      "{range .items[*]}{.metadata.name}=\(fields.map { "{\($0)}" }.joined()) {end}"
    ).split(separator: " ").map(String.init)
  }

  @Test(
    "pauses and resumes workloads that could use or back up an empty volume", .long
  )
  func pause() throws {
    try cluster.create(
      VolumeCluster.volume("uploads"), VolumeCluster.volume("data-db-0"),
      VolumeCluster.volume("cache"), VolumeCluster.volume("shared", .network),
      Self.workloadManifest("Deployment", "shop", Self.podTemplate("uploads")),
      Self.workloadManifest("Deployment", "stopped", Self.podTemplate("uploads"), "replicas: 0"),
      Self.workloadManifest("Deployment", "cache", Self.podTemplate("cache")),
      Self.workloadManifest("Deployment", "media", Self.podTemplate("shared")),
      Self.workloadManifest("Deployment", "operator", Self.podTemplate(nil)),
      Self.workloadManifest(
        "Deployment", "flux", Self.podTemplate(nil, image: "ghcr.io/fluxcd/helm-controller")),
      Self.workloadManifest(
        "DaemonSet", "indexer", Self.podTemplate("uploads"), "minReadySeconds: 0"),
      Self.workloadManifest(
        "StatefulSet", "db", Self.podTemplate(nil),
        """
        replicas: 1, serviceName: db, persistentVolumeClaimRetentionPolicy: { whenScaled: Delete },
          volumeClaimTemplates: [{ metadata: { name: data },
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }]
        """), Self.jobManifest("dump", nil))
    try cluster.api.kubectl("create cronjob backup --image restic --schedule '0 0 29 2 *'")
    let before = try workloads()

    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    #expect(
      try workloads() == [
        "cache=2", "flux=0", "media=2", "operator=0", "shop=0", "stopped=0", "db=0Retain",
        "indexer=true", "backup=true", "dump=true",
      ])
    // A second pause preserves the original replica count.
    try cluster.api.kubectl("scale deployment shop --replicas 5")
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    #expect(try workloads().contains("shop=0"))

    try cluster.run(WorkloadPause(objects: cluster.objects()).resume(.all))
    #expect(try workloads() == before)
    #expect(try WorkloadPause(objects: cluster.objects()).resume(.all) == nil)
  }

  @Test(
    "VolSync and K8up are paused for a Velero restore, and stopped after a custom restore in a drill",
    .long)
  func backupOperators() throws {
    try cluster.create(
      Self.workloadManifest(
        "Deployment", "k8up", Self.podTemplate(nil, image: "ghcr.io/k8up-io/k8up")),
      Self.workloadManifest(
        "Deployment", "volsync", Self.podTemplate(nil, image: "quay.io/backube/volsync")))
    let objects = try cluster.objects()
    let pause = WorkloadPause(objects: objects)
    let velero = AWSSpec.Restore(.velero(schedule: "daily", namespace: "velero"))
    #expect(pause.remainingPatches(for: velero).count == 2)
    #expect(pause.remainingPatches(for: restore).isEmpty)

    let exemption = RestoreJobExemption(api: objects.api)
    try cluster.run(exemption.grantPhase)
    try cluster.run(exemption.revocationPhase(stoppingOperatorsAmong: objects.pausableObjects))
    #expect(try workloads() == ["k8up=0", "volsync=0"])
    #expect(try WorkloadPause(objects: cluster.objects()).resume(.drill) == nil)
  }

  @Test(
    "replaces only node-bound claims and retains their volumes, even after an interruption", .long)
  func replacement() throws {
    try cluster.create(
      VolumeCluster.volume("uploads"), VolumeCluster.volume("logs", .hostPath),
      VolumeCluster.volume("cache"), VolumeCluster.volume("shared", .network),
      Self.jobManifest("restore", "uploads"), Self.jobManifest("report", "shared"),
      "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }",
      """
      { apiVersion: v1, kind: Pod, metadata: { name: user }, spec: { nodeName: gone, serviceAccountName: app,
        containers: [{ name: app, image: app }], volumes: [{ name: a, persistentVolumeClaim: { claimName: logs } }] } }
      """)
    let names = ["cache", "logs", "shared", "uploads"]
    let volumes = "pv " + names.map { "\(cluster.namespace)-\($0)" }.joined(separator: " ")
    let first = try cluster.objects().claimReplacement(for: restore)
    #expect(
      first.fields.compactMap(\.before).prefix(2) == [
        "worker-1:/storage/logs", "worker-1:/storage/uploads",
      ])

    // Simulate a run that is killed after deleting a claim.
    try cluster.api.perform(first.instructions[0])
    try cluster.api.kubectl("delete pvc uploads --timeout=600s")
    for _ in 1...2 { try cluster.run(cluster.objects().claimReplacement(for: restore)) }

    #expect(
      try cluster.get(volumes, "{.items[*].spec.persistentVolumeReclaimPolicy}")
        == "Delete Retain Delete Retain")
    #expect(
      try cluster.get("pvc", "{range .items[*]}{.metadata.name}={.spec.volumeName} {end}")
        .replacing("\(cluster.namespace)-", with: "") == "cache=cache logs= shared=shared uploads= "
    )
    #expect(
      try cluster.get(
        "pvc uploads", "{.metadata.labels}{.metadata.annotations}{.spec.storageClassName}")
        == #"{"app":"shop"}{"note":"it's \"a\"\tb\n$(c)"}local-path"#)
    #expect(try cluster.get("jobs", "{.items[*].metadata.name}") == "report")
    #expect(try cluster.api.kubectl("get pod user --ignore-not-found") == "")
    let replaced = try cluster.objects().volumes(for: restore)
    #expect(
      replaced.map(\.claim.name) == ["logs", "uploads"] && !replaced.contains(where: \.isBound))

    #expect(try cluster.objects().unexpectedMountError(with: restore) == nil)
    let owner = try cluster.get("serviceaccount app", "{.metadata.uid}")
    try cluster.create(
      """
      { apiVersion: v1, kind: Pod,
        metadata: { name: db, ownerReferences: [{ apiVersion: v1, kind: ServiceAccount, name: app, uid: \(owner) }] },
        spec: { serviceAccountName: app, containers: [{ name: app, image: app }],
          volumes: [{ name: a, persistentVolumeClaim: { claimName: logs } }] } }
      """)
    let interference = try cluster.objects().unexpectedMountError(with: restore)
    #expect(interference?.summary.hasPrefix("a pod of ServiceAccount app has mounted") == true)

    try cluster.run(WorkloadPause(objects: cluster.objects()).resume(.all))
    #expect(try cluster.objects().volumes.map(\.claim.name) == ["cache"])
  }
}
