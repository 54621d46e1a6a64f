import HelixModel
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Simulates Velero's server by creating the same objects as vmware-tanzu/velero v1.18.1 pkg/podvolume.
@Suite("Velero backups and restores on a real Kubernetes API server", RealAPI.required)
struct VeleroRestoreTests {
  private let cluster: VolumeCluster
  private let restore: AWSSpec.Restore

  init() throws {
    cluster = try VolumeCluster()
    restore = AWSSpec.Restore(.velero(schedule: "daily", namespace: cluster.namespace))
    try cluster.create(
      Self.manifest(
        "Schedule", "name: daily",
        "spec: { schedule: '0 2 * * *', template: { defaultVolumesToFsBackup: true } }"),
      Self.manifest(
        "BackupStorageLocation", "name: s3",
        """
        spec: { provider: aws, objectStorage: { bucket: b }, default: true },
          status: { lastSyncedTime: '2026-01-01T00:00:00Z' }
        """), VolumeCluster.volume("uploads"), VolumeCluster.volume("empty"))
  }

  private static func manifest(_ kind: String, _ metadata: String, _ fields: String) -> String {
    "{ apiVersion: velero.io/v1, kind: \(kind), metadata: { \(metadata) }, \(fields) }"
  }

  /// Creates a backup; each volume is `NAME CLAIM PHASE SNAPSHOT`, with `-` for an absent value.
  private func createBackup(
    _ name: String, day: Int, phase: String = "Completed", _ volumes: [String]
  ) throws {
    try cluster.create(
      Self.manifest(
        "Backup", "name: \(name), labels: { velero.io/schedule-name: daily }",
        "spec: {}, status: { phase: \(phase), startTimestamp: '2026-01-0\(day)T02:00:00Z', expiration: '2026-01-10T02:00:00Z' }"
      ))
    let owner = try ownerReferences("Backup", name)
    let objects = volumes.map { volume in
      let words = volume.split(separator: " ")
      let claim = words[1] == "-" ? "" : "velero.io/pvc-name: \(words[1])"
      return Self.manifest(
        "PodVolumeBackup", "generateName: \(name)-, annotations: { \(claim) }, \(owner)",
        """
        spec: { pod: { namespace: NS, name: shop.1 }, volume: \(words[0]), node: worker-1,
          backupStorageLocation: s3, repoIdentifier: '' },
          status: { phase: \(words[2])\(words[3] == "-" ? "" : ", snapshotID: \(words[3])") }
        """)
    }
    try cluster.create(objects.joined(separator: "\n---\n"))
  }

  private func ownerReferences(_ kind: String, _ name: String) throws -> String {
    let uid = try cluster.get("\(kind.lowercased())s.velero.io \(name)", "{.metadata.uid}")
    return
      "ownerReferences: [{ apiVersion: velero.io/v1, kind: \(kind), name: \(name), uid: \(uid) }]"
  }

  private static let completedVolumeBackups = [
    "files uploads Completed a1", "spool empty Completed -", "media shared Completed b2",
    "tmp - Completed c3",
  ]

  private func veleroPhases() throws -> VeleroPhases {
    let objects = try cluster.objects()
    return VeleroPhases(
      objects: objects, schedule: try #require(restore.veleroSchedule),
      volumes: objects.volumes(for: restore))
  }

  @Test("requires a completed PodVolumeBackup for each claim that is not excluded", .long)
  func coverage() throws {
    func coverage(_ restore: AWSSpec.Restore?, _ backup: String? = nil) throws -> VolumeCoverage {
      VolumeCoverage(try cluster.objects(), VolumeCluster.target(restore), backup: backup)
    }
    #expect(
      try coverage(restore).restoreProblem?.summary.hasSuffix("has no completed backup") == true)
    try createBackup("monday", day: 1, Self.completedVolumeBackups)
    try createBackup("tuesday", day: 2, ["files uploads Failed -", "spool empty Completed -"])
    try createBackup("wednesday", day: 3, phase: "Failed", Self.completedVolumeBackups)

    let newest = try coverage(restore)
    #expect(newest.backup?.name == "tuesday" && newest.entries[0].status == .covered)
    #expect(
      newest.restoreProblem?.reason?.contains("/uploads (no completed PodVolumeBackup") == true)
    #expect(newest.restoreProblem?.remedy?.text.contains("--backup monday") == true)
    #expect(try coverage(restore, "monday").restoreProblem == nil)
    #expect(
      try coverage(restore, "wednesday").restoreProblem?.summary.contains("\"Failed\"") == true
    )

    try cluster.create(
      VolumeCluster.volume("logs", .hostPath), VolumeCluster.volume("manual", isManual: true))
    let reason = try coverage(restore, "monday").restoreProblem?.reason ?? ""
    #expect(reason.contains("hostPath") && reason.contains("created manually"))
    var excluding = restore
    excluding.excludedClaims = ["logs", "manual"].map { "\(cluster.namespace)/\($0)" }
    excluding.pausedWorkloads = ["a/typo"]
    let excluded = try coverage(excluding, "monday")
    #expect(excluded.entries.map(\.status) == [.covered, .excluded, .excluded, .covered])
    #expect(excluded.restoreProblem == nil && excluded.warnings.count == 1)
    #expect(try coverage(nil).entries.allSatisfy { $0.status == .unconfigured })

    try cluster.api.kubectl("create deployment velero --image velero/velero:v1.15.2")
    let objects = try cluster.objects()
    #expect(objects.veleroProblem(in: cluster.namespace, for: .restore) == nil)
    #expect(
      objects.veleroProblem(in: cluster.namespace, for: .drill)?.summary
        == "Velero 1.15 is too old for a drill")
  }

  @Test("refuses namespaces whose claims would not work on EBS", .long)
  func claimsAtEKS() throws {
    var restore = restore
    restore.namespaces = [cluster.namespace]
    var target = VolumeCluster.target(restore)
    func restoreProblemSummary(_ objects: ClusterObjects) -> String? {
      objects.namespaceRestoreProblem(of: target, in: "monday")?.summary
    }
    try createBackup("monday", day: 1, Array(Self.completedVolumeBackups.prefix(2)))
    #expect(try restoreProblemSummary(cluster.objects()) == nil)
    let saved = try cluster.get(
      "podvolumebackups.velero.io", #"{.items[?(@.spec.volume=="files")].metadata.name}"#)
    try cluster.api.kubectl(
      #"patch podvolumebackups.velero.io \#(saved) --type merge -p '{"status":{"progress":{"totalBytes":1073741825}}}'"#
    )
    let objects = try cluster.objects()
    #expect(
      restoreProblemSummary(objects)?.hasSuffix("/uploads do not fit into the claim's size") == true
    )
    target.storageClasses = ["fast"]
    #expect(
      restoreProblemSummary(objects)?.contains(#"has the storage class "local-path""#) == true)
  }

  @Test("warns if Velero's node agent would not run on autoscaled nodes", .long)
  func nodeAgent() throws {
    var target = VolumeCluster.target(restore)
    target.autoscale = 0...1
    for (toleration, warnings) in [("effect: NoExecute", 1), ("key: helix.infra/elastic", 0)] {
      try cluster.api.kubectl(
        "apply -f -",
        input: """
          apiVersion: apps/v1
          kind: DaemonSet
          metadata: { name: node-agent }
          spec:
            selector: { matchLabels: { a: b } }
            template:
              metadata: { labels: { a: b } }
              spec: { containers: [{ name: a, image: b }], tolerations: [{ \(toleration), operator: Exists }] }
          """)
      #expect(try VolumeCoverage(cluster.objects(), target, backup: nil).warnings.count == warnings)
    }
  }

  @Test(
    "creates the final backup from the Velero Schedule's template, and waits for it to finish",
    .long)
  func finalBackup() throws {
    let change = try veleroPhases().backup(named: "final")
    #expect(try cluster.run(change).count == 2)
    #expect(
      try cluster.get("backups.velero.io final", "{.spec}{.metadata.labels}")
        == #"{"defaultVolumesToFsBackup":true}{"velero.io/schedule-name":"daily"}"#)
    try setPhase("InProgress", of: "backups.velero.io final")
    #expect(try cluster.run(change) == ["Velero has finished Backup final"])
    try setPhase("Failed", of: "backups.velero.io final")
    #expect(try cluster.run(change) == [])
  }

  @Test(
    "retains the volumes of the former site, and postpones the expiry of the restored backup", .long
  )
  func dataLeftBehind() throws {
    try createBackup("monday", day: 1, Self.completedVolumeBackups)
    func phase() throws -> PhaseChange? {
      let objects = try cluster.objects()
      return objects.protectionPhase(
        extending: objects.backupsToRetain(for: VolumeCluster.target(nil), restored: "monday"))
    }
    try cluster.run(phase())
    #expect(
      try cluster.get("pv \(cluster.namespace)-uploads", "{.spec.persistentVolumeReclaimPolicy}")
        == "Retain")
    #expect(
      try cluster.get("backups.velero.io monday", "{.status.expiration}") == "2026-04-01T02:00:00Z")
    #expect(try phase() == nil)
    #expect(
      try cluster.run(veleroPhases().runningPodsPhase) == ["a running pod mounts every claim"])
  }

  @Test(
    "a restored DaemonSet pod gets its node affinity from the DaemonSet's pod template", .long,
    arguments: ["", "ssd"])
  func daemonSetPod(label: String) throws {
    try cluster.create(
      "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }",
      """
      { apiVersion: apps/v1, kind: DaemonSet, metadata: { name: shop }, spec: { selector: { matchLabels: { a: b } },
        template: { metadata: { labels: { a: b } }, spec: {
          \(label.isEmpty ? "" : affinity("matchExpressions: [{ key: \(label), operator: Exists }]"))
          containers: [{ name: a, image: b }], volumes: [{ name: a, persistentVolumeClaim: { claimName: uploads } }] } } } }
      """)
    try createBackup("monday", day: 1, Self.completedVolumeBackups)
    try cluster.run(veleroPhases().restore("monday"))
    try restorePod(
      "shop.1", with: cluster.get("restores.velero.io", "{.items[*].metadata.name}"),
      spec: affinity("matchFields: [{ key: metadata.name, operator: In, values: [lost] }]"))
    #expect(try cluster.get("pod shop.1", "{.spec.affinity..key}") == label)
  }

  @Test(
    "a restored pod loses the pin that its workload no longer has", .long,
    arguments: ["Deployment", "DaemonSet"])
  func removedPin(kind: String) throws {
    func workload(_ name: String, _ selector: String) -> String {
      """
      { apiVersion: apps/v1, kind: \(kind), metadata: { name: \(name) }, spec: { selector: { matchLabels: { a: \(name) } },
        template: { metadata: { labels: { a: \(name) } }, spec: { nodeSelector: { \(selector) },
          containers: [{ name: a, image: b }], volumes: [{ name: a, persistentVolumeClaim: { claimName: uploads } }] } } } }
      """
    }
    try cluster.create(
      "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }",
      workload("browser", "disk: hdd"), workload("shop", "disk: ssd, helix.infra/paused: 'true'"))
    try createBackup("monday", day: 1, Self.completedVolumeBackups)
    try cluster.run(veleroPhases().restore("monday"))
    try restorePod(
      "shop.1", with: cluster.get("restores.velero.io", "{.items[*].metadata.name}"),
      spec: "nodeSelector: { kubernetes.io/hostname: lost }, "
        + affinity("matchExpressions: [{ key: rack, operator: Exists }]"))
    #expect(
      try cluster.get("pod shop.1", "{.spec.nodeSelector}{.spec.affinity..key}")
        == #"{"disk":"ssd"}"#)
  }

  @Test("at EKS, a DaemonSet pod gets the node affinity of the template in the backup", .long)
  func daemonSetPodAtEKS() throws {
    var settings = restore
    settings.namespaces = [cluster.namespace]
    func current() throws -> NamespaceRestore {
      let objects = try cluster.objects()
      return try #require(
        NamespaceRestore(objects, settings, backup: "monday", excludedWorkloads: nil))
    }
    try cluster.run(current().daemonSetsPhase(at: 1))
    #expect(
      try cluster.get("restores.velero.io", "{.items[*].spec.includedResources[*]}")
        == "daemonsets.apps")
    #expect(try !current().canContinue)
    try cluster.create(
      "{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }",
      """
      { apiVersion: apps/v1, kind: DaemonSet,
        metadata: { name: shop, labels: { velero.io/restore-name: helix-daemonsets-1 } },
        spec: { selector: { matchLabels: { a: b } }, template: { metadata: { labels: { a: b } }, spec: {
          \(affinity("matchExpressions: [{ key: ssd, operator: Exists }]")) containers: [{ name: a, image: b }] } } } }
      """)
    try cluster.run(current().change(at: 2))
    #expect(try cluster.get("daemonsets", "{.items[*].metadata.name}") == "")
    #expect(try current().daemonSetsPhase(at: 3) == nil)
    for (pod, key) in [("shop-b2c4d", "ssd"), ("shop-logs-b2c4d", "")] {
      try restorePod(
        pod, with: "helix-2",
        spec: affinity("matchFields: [{ key: metadata.name, operator: In, values: [lost] }]"))
      #expect(try cluster.get("pod \(pod)", "{.spec.affinity..key}") == key)
    }
  }

  private func affinity(_ term: String) -> String {
    "affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ \(term) }] } } },"
  }

  private func setPhase(_ phase: String, of object: String) throws {
    try cluster.api.kubectl(#"patch \#(object) --type merge -p '{"status":{"phase":"\#(phase)"}}'"#)
  }

  @Test("pauses Velero backups during a restore, and keeps them paused in a drill")
  func pausedBackups() throws {
    func state() throws -> String {
      try cluster.get(
        "schedules.velero.io,backupstoragelocations.velero.io",
        "{range .items[*]}{.spec.paused}{.spec.accessMode} {.spec.skipImmediately};{end}")
    }
    // The location's earlier synchronization must not satisfy the wait.
    let listed = "Velero has listed the backups in location s3"
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    #expect(try state() == "true ;ReadOnly ;")
    #expect(try cluster.run(veleroPhases().readinessPhase(for: nil)).contains(listed))
    #expect(try WorkloadPause(objects: cluster.objects()).resume(.drill) == nil)
    try cluster.run(WorkloadPause(objects: cluster.objects()).resume(.all))
    #expect(try state() == "false true;ReadWrite ;")
  }

  @Test("leaves Velero no backup of the former site to fail or to finalize", .long)
  func unfinishedBackups() throws {
    let phases = ["Finalizing", "New", "Queued", "ReadyToStart", "WaitingForPluginOperations"]
    let backups = phases.map {
      Self.manifest("Backup", "name: \($0.lowercased())", "spec: {}, status: { phase: \($0) }")
    }
    try cluster.create(
      backups.joined(separator: "\n---\n"), Self.manifest("Backup", "name: created", "spec: {}"))
    try createBackup("running", day: 2, phase: "InProgress", ["files uploads InProgress -"])
    let volume = try cluster.get("podvolumebackups.velero.io", "{.items[*].metadata.name}")
    try cluster.api.kubectl(
      #"patch podvolumebackups.velero.io \#(volume) --type merge -p '{"metadata":{"finalizers":["velero.io/a"]}}'"#
    )
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    #expect(
      try cluster.get(
        "backups.velero.io,podvolumebackups.velero.io",
        "{range .items[*]}{.metadata.name} {.status.phase};{end}")
        == "finalizing Completed;waitingforpluginoperations PartiallyFailed;")
  }

  @Test(
    "lists the newer backups of a location that is neither synchronized nor marked as the default",
    .long)
  func unsynchronizedLocation() throws {
    let location = "backupstoragelocations.velero.io s3"
    try cluster.api.kubectl(
      #"patch \#(location) --type merge -p '{"spec":{"default":null,"backupSyncPeriod":"0s"}}'"#)
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    let phases = try veleroPhases()
    #expect(
      try cluster.run(phases.readinessPhase(for: nil)).contains(
        "Velero has listed the backups in location s3"))
    try cluster.run(WorkloadPause(objects: phases.objects).resume(.all))
    #expect(try cluster.get(location, "{.spec.backupSyncPeriod}") == "0s")
  }

  @Test("restores and verifies each claim without starting the application", .long)
  func restoreFiles() throws {
    try createBackup("monday", day: 1, Self.completedVolumeBackups)
    try cluster.run(cluster.objects().claimReplacement(for: restore))
    #expect(try !veleroPhases().canContinue(restoring: "monday"))
    try cluster.run(veleroPhases().restore("monday"))
    let name = try cluster.get("restores.velero.io", "{.items[*].metadata.name}")
    #expect(
      try veleroPhases().canContinue(restoring: "monday")
        && !veleroPhases().canContinue(restoring: "x"))

    try cluster.create("{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }")
    for pod in ["shop.1", "shopx1"] { try restorePod(pod, with: name) }
    let fields = [
      ".metadata.name", ".metadata.labels.app", ".metadata.ownerReferences[*].kind",
      ".spec.schedulingGates[*].name", ".spec.initContainers[*].image", ".spec.containers[*].image",
      ".spec.initContainers[0].resources.requests.memory",
      ".spec.initContainers[0].volumeMounts[*].mountPath",
      ".spec.volumes[*].persistentVolumeClaim.claimName", ".spec.volumes[?(@.downwardAPI)].name",
    ]
    let pods = try cluster.get(
      "pods", "{range .items[*]}\(fields.map { "{\($0)}" }.joined(separator: "|"));{end}"
    ).split(separator: ";")
    #expect(
      pods[0].hasPrefix("helix-restore-skipped|shop|PersistentVolumeClaim|helix.infra/restore|"))
    #expect(
      pods[1].hasPrefix(
        "shop.1|shop|PersistentVolumeClaim||velero|velero|2Gi|/restores/files|uploads|"))
    #expect(
      Set(pods[1].split(separator: "|").last?.split(separator: " ") ?? []) == [
        "media", "spool", "tmp",
      ])

    // A Restore also completes if Velero skips the pod.
    try setPhase("Completed", of: "restores.velero.io \(name)")
    #expect(
      try veleroPhases().failure(restoring: "monday")?.summary
        == "Velero did not restore \(cluster.namespace)/uploads")
    #expect(try !veleroPhases().canContinue(restoring: "monday"))
    let uid = try cluster.get("pvc uploads", "{.metadata.uid}")
    try cluster.create(
      Self.manifest(
        "PodVolumeRestore",
        "name: a, labels: { velero.io/pvc-uid: \(uid) }, \(try ownerReferences("Restore", name))",
        """
        spec: { pod: { namespace: NS, name: shop.1 }, volume: files, snapshotID: a1, sourceNamespace: NS,
          backupStorageLocation: s3, repoIdentifier: '' }, status: { phase: Completed }
        """))
    #expect(try veleroPhases().failure(restoring: "monday") == nil)
    try cluster.run(veleroPhases().cleanupPhase)
    #expect(try cluster.get("pods,configmaps", "{.items[*].metadata.name}") == "")

    // Simulate the next failover, whose etcd snapshot contains this Restore and an in-progress backup.
    #expect(try veleroPhases().canContinue(restoring: "monday"))
    try createBackup("running", day: 2, phase: "InProgress", Self.completedVolumeBackups)
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))
    #expect(try !veleroPhases().canContinue(restoring: "monday"))
    #expect(try cluster.get("backups.velero.io", "{.items[*].metadata.name}") == "monday")
  }

  /// Simulates how Velero restores a pod.
  ///
  /// The pod gets Velero's init container, and the resource modifiers are applied (internal/resourcemodifiers).
  private func restorePod(_ name: String, with restore: String, spec: String = "") throws {
    var pod = """
      # YAML
      { apiVersion: v1, kind: Pod,
        metadata: { name: \(name), labels: { app: shop }, finalizers: [batch.kubernetes.io/job-tracking] },
        spec: { serviceAccountName: app, automountServiceAccountToken: false, \(spec)
          initContainers: [
            { name: restore-wait, image: velero, resources: {},
              volumeMounts: [{ name: files, mountPath: /restores/files }, { name: media, mountPath: /restores/media }] },
            { name: migrate, image: shop }],
          containers: [{ name: shop, image: shop, resources: { requests: { memory: 2Gi } },
            volumeMounts: [{ name: settings, mountPath: /etc/shop }] }],
          volumes: [{ name: files, persistentVolumeClaim: { claimName: uploads } },
            { name: media, persistentVolumeClaim: { claimName: shared } },
            { name: settings, configMap: { name: pruned } }] } }
      """
    let document = try cluster.get("configmap \(restore)", "{.data.*}")
    for rule in try JSONReader.read(document).mapping?["resourceModifierRules"]?.list ?? [] {
      let conditions = rule.mapping?["conditions"]?.mapping
      guard conditions?["groupResource"]?.text == "pods",
        name.contains(try Regex(conditions?["resourceNameRegex"]?.text ?? "."))
      else { continue }
      let operations = (rule.mapping?["patches"]?.list ?? []).compactMap(\.mapping).map {
        """
        {"op": "\($0["operation"]?.text ?? "")", "from": "\($0["from"]?.text ?? "")",
         "path": "\($0["path"]?.text ?? "")", "value": \($0["value"]?.text ?? "\"\"")}
        """
      }
      let merge = rule.mapping?["mergePatches"]?.list?.first?.mapping?["patchData"]?.text
      let patch = merge ?? "[\(operations.joined(separator: ","))]"
      pod = try cluster.api.kubectl(
        "patch --local -f - -o json --type \(merge == nil ? "json" : "merge") -p \(shellQuoted(patch))",
        input: pod)
    }
    try cluster.api.kubectl("create -f -", input: pod)
  }
}
