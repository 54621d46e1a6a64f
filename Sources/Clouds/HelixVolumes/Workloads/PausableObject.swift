package import HelixKubernetes
package import HelixModel

/// An object that may need to be paused during a volume restore: a workload, Velero Schedule or backup location.
package struct PausableObject: Sendable {
  /// The annotation that marks an object as paused.
  ///
  /// Its value is the merge patch that resumes the object.
  package static let annotation = "helix.infra/paused"

  package enum Kind: String, CaseIterable, Sendable {
    case deployment = "Deployment"
    case statefulSet = "StatefulSet"
    case daemonSet = "DaemonSet"
    case cronJob = "CronJob"
    case job = "Job"
    case schedule = "Schedule"
    case location = "BackupStorageLocation"

    /// The resource type name to pass to kubectl.
    package var type: String {
      switch self {
      case .deployment, .statefulSet, .daemonSet: "\(rawValue.lowercased())s.apps"
      case .cronJob, .job: "\(rawValue.lowercased())s.batch"
      case .schedule, .location: "\(rawValue.lowercased())s.velero.io"
      }
    }
  }

  enum Column: String, ObjectColumn {
    static let table = "pausable"
    static let kinds = Kind.allCases.map(\.rawValue)

    case resumePatch = #".metadata.annotations.helix\.infra/paused"#
    case replicas = ".spec.replicas"
    case whenScaled = ".spec.persistentVolumeClaimRetentionPolicy.whenScaled"
    case pauseNodeSelector = #".spec.template.spec.nodeSelector.helix\.infra/paused"#
    case nodeSelector = ".spec.template.spec.nodeSelector"
    case suspend = ".spec.suspend"
    case paused = ".spec.paused"
    case accessMode = ".spec.accessMode"
    case syncPeriod = ".spec.backupSyncPeriod"
    case images = ".spec.template.spec.containers[*].image"
    case tolerations = ".spec.template.spec.tolerations"
    case nodeAffinity =
      ".spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
    case claims = ".spec.template.spec.volumes[*].persistentVolumeClaim.claimName"
    case claimTemplates = ".spec.volumeClaimTemplates[*].metadata.name"
    case conditions = #".status.conditions[?(@.status=="True")].type"#
    case chart = #".metadata.labels.helmcharts\.helm\.cattle\.io/chart"#
    case drillState = #".metadata.annotations.helix\.infra/drill"#
    case podLabels = ".spec.template.metadata.labels"
    case serviceAccount = ".spec.template.spec.serviceAccountName"
    case hostPaths = ".spec.template.spec.volumes[*].hostPath.path"
    case hostNetwork = ".spec.template.spec.hostNetwork"
    case networkVolumes = ".spec.template.spec.volumes[*]['nfs','iscsi','rbd','cephfs']"
    case inlineDrivers = ".spec.template.spec.volumes[*].csi.driver"
    case ownerVersion = ".metadata.ownerReferences[0].apiVersion"
    case ownerKind = ".metadata.ownerReferences[0].kind"
  }

  package let kind: Kind
  package let name: ObjectName
  /// The merge patch from the pause annotation, or nil if no restore has paused the object.
  package let resumePatch: String?
  /// Whether a drill has stopped the object for isolation.
  let isStoppedByDrill: Bool
  /// The labels of the pods, each as `key=value`.
  let podLabels: Set<String>
  let serviceAccount: ObjectName
  package let hostPaths: [String]
  let usesHostNetwork: Bool
  /// Whether the pods mount a network volume without a claim.
  let hasInlineNetworkVolume: Bool
  let customOwner: ClusterOperators.Owner?
  let images: [String]
  /// Whether the object is a Job that installs a HelmChart of k3s.
  let installsChart: Bool
  let isFinished: Bool
  /// The keys of the NoSchedule taints that the pods tolerate; an empty key matches all.
  package let toleratedKeys: [String]
  /// The required node affinity of the pod template.
  let nodeAffinity: YAMLNode?
  /// The node selector of the pod template, without the label that pauses a DaemonSet.
  package let nodeSelector: ManifestValue
  private let claims: [String]
  private let claimTemplates: [String]
  /// The changes to `spec` that pause and resume the object; nil if it is already paused or scaled to zero.
  private let specs: (paused: ManifestValue, resumed: ManifestValue)?

  init?(_ row: ObjectRow<Column>) {
    guard let kind = Kind(rawValue: row.kind) else { return nil }
    self.kind = kind
    name = row.name
    resumePatch = row[.resumePatch].isEmpty ? nil : row[.resumePatch]
    isStoppedByDrill = row[.drillState] == "stopped"
    podLabels = row.labelPairs(.podLabels)
    serviceAccount = ObjectName(
      namespace: row.name.namespace, name: row.words(.serviceAccount).first ?? "default")
    hostPaths = row.words(.hostPaths)
    usesHostNetwork = row[.hostNetwork] == "true"
    hasInlineNetworkVolume =
      !row[.networkVolumes].isEmpty || ["nfs", "smb"].contains { row[.inlineDrivers].contains($0) }
    customOwner = ClusterOperators.Owner(apiVersion: row[.ownerVersion], kind: row[.ownerKind])
    images = row.words(.images)
    installsChart = !row[.chart].isEmpty
    isFinished =
      kind == .job && row.words(.conditions).contains(where: ["Complete", "Failed"].contains)
    toleratedKeys = ((try? row.json(.tolerations))?.list ?? []).compactMap(\.mapping)
      .filter { $0["effect"]?.text ?? "NoSchedule" == "NoSchedule" }.map { $0["key"]?.text ?? "" }
    nodeAffinity = try? row.json(.nodeAffinity)
    let labels: [Mapping.Entry] = (try? row.json(.nodeSelector))?.mapping?.entries ?? []
    nodeSelector = .fields(
      labels.filter { $0.key != Self.annotation }.map { ($0.key, ManifestValue.node($0.value)) })
    claims = row.words(.claims)
    claimTemplates = row.words(.claimTemplates)
    specs = Self.pauseAndResumeSpecs(kind, row)
  }

  private static func pauseAndResumeSpecs(
    _ kind: Kind, _ row: ObjectRow<Column>
  ) -> (paused: ManifestValue, resumed: ManifestValue)? {
    switch kind {
    case .deployment, .statefulSet:
      guard let replicas = Int(row[.replicas]), replicas > 0 else { return nil }
      // Change `whenScaled: Delete` to Retain during the pause. Otherwise, scaling down would delete all of the
      // StatefulSet's claims, even for network volumes.
      let deletesClaims = row[.whenScaled] == "Delete"
      func spec(_ replicas: Int, _ whenScaled: String) -> ManifestValue {
        let policy: ManifestValue = deletesClaims ? ["whenScaled": .text(whenScaled)] : .absent
        return ["replicas": .number(replicas), "persistentVolumeClaimRetentionPolicy": policy]
      }
      return (spec(0, "Retain"), spec(replicas, "Delete"))
    case .daemonSet:
      // A DaemonSet has no replica count, so it gets a node selector that matches no node.
      func spec(_ value: ManifestValue) -> ManifestValue {
        ["template": ["spec": ["nodeSelector": [annotation: value]]]]
      }
      return row[.pauseNodeSelector].isEmpty ? (spec("true"), spec(.null)) : nil
    case .cronJob, .job:
      return row[.suspend] == "true" ? nil : (["suspend": true], ["suspend": false])
    case .schedule:
      // Resume with `skipImmediately`. Otherwise, an overdue backup would run before the pods start and miss their
      // volumes (vmware-tanzu/velero pkg/controller/schedule_controller.go).
      return row[.paused] == "true"
        ? nil : (["paused": true], ["paused": false, "skipImmediately": true])
    case .location:
      // Without synchronization, Velero would not list the backups that are newer than the etcd snapshot.
      let isSynchronized = VeleroObjects.Location.synchronizes(period: row[.syncPeriod])
      func spec(_ mode: String, _ period: String) -> ManifestValue {
        ["accessMode": .text(mode), "backupSyncPeriod": isSynchronized ? .absent : .text(period)]
      }
      return row[.accessMode] == "ReadOnly"
        ? nil : (spec("ReadOnly", "1m"), spec("ReadWrite", row[.syncPeriod]))
    }
  }

  /// Returns whether the object's pods mount a claim.
  package func mounts(_ claim: ObjectName) -> Bool {
    guard claim.namespace == name.namespace else { return false }
    return claims.contains(claim.name)
      || claimTemplates.contains { template in
        let prefix = "\(template)-\(name.name)-"
        return claim.name.hasPrefix(prefix) && UInt(claim.name.dropFirst(prefix.count)) != nil
      }
  }

  /// The patch that pauses the object; nil if it is already paused or scaled to zero.
  ///
  /// The patch preserves the original state that an earlier pause has recorded.
  package var pause: ObjectPatch? {
    guard let specs else { return nil }
    let resumed: ManifestValue = ["spec": specs.resumed]
    let annotations: ManifestValue = [Self.annotation: .text(resumePatch ?? resumed.json)]
    return patch(["metadata": ["annotations": annotations], "spec": specs.paused])
  }

  /// Whether the object is a Deployment, StatefulSet or DaemonSet.
  var runsContinuously: Bool { [.deployment, .statefulSet, .daemonSet].contains(kind) }

  /// Whether the object is neither paused nor scaled to zero.
  package var isActive: Bool { specs != nil }

  /// The patch that stops the object for the rest of a drill, even if a restore has paused it.
  var drillStop: ObjectPatch {
    let annotations: ManifestValue = [Self.annotation: .null, "helix.infra/drill": "stopped"]
    let spec: ManifestValue = specs?.paused ?? .absent
    return patch(["metadata": ["annotations": annotations], "spec": spec])
  }

  /// Returns the patch that resumes the object and removes the annotation; nil if no restore has paused the object.
  package func resume() throws(Diagnostic) -> ObjectPatch? {
    guard let resumePatch else { return nil }
    guard let spec = (try? JSONReader.read(resumePatch))?.mapping?["spec"] else {
      throw Diagnostic(
        "invalid annotation \(Self.annotation) on \(kind.rawValue) \(name)",
        remedy: "resume that object yourself, and remove the annotation")
    }
    let annotations: ManifestValue = [Self.annotation: .null]
    return patch(["metadata": ["annotations": annotations], "spec": .node(spec)])
  }

  private func patch(_ value: ManifestValue) -> ObjectPatch {
    ObjectPatch(type: kind.type, name: name, value)
  }
}
