import HelixAWS
package import HelixKubernetes
import HelixModel
package import HelixPlan
package import HelixSpec

/// The Kubernetes objects needed for a volume restore, read from one API server.
package struct ClusterObjects: Sendable {
  /// The taint that a server sets when it detects a failover; see site-check.sh.
  static let failoverTaint = "helix.infra/moved"

  /// The API through which the objects are listed and changed.
  package let api: KubernetesAPI
  /// Cilium's settings; nil if it is not installed.
  package let cilium: CiliumSettings?
  /// The claims whose data exists only at this site.
  ///
  /// On k3s, these are the node-bound claims. On EKS, all claims are included.
  package let volumes: [NodeVolume]
  /// All volumes, including those whose claim has been deleted.
  package let persistentVolumes: [PersistentVolume]
  /// The type of storage of every bound claim.
  let storage: ClusterVolumes
  /// All claims, except claims for ephemeral volumes.
  package let claims: [ObjectName: Claim]
  package let namespaces: [String]
  package let nodes: Set<String>
  /// The nodes that are excluded from scale-down, which is how users protect data that no volume identifies.
  private let protectedNodes: [String]
  package let pausableObjects: [PausableObject]
  package let webhooks: AdmissionWebhooks
  let operators: ClusterOperators
  /// The nodes that have `failoverTaint`.
  let taintedNodes: [String]
  package let velero: VeleroObjects
  package let placements: [WorkloadPlacement]
  /// The mounted claims, each paired with the controller of the mounting pod.
  ///
  /// Job pods and restore pods are ignored.
  package let mounts: [(claim: ObjectName, controller: String)]

  package struct Claim: Sendable {
    let uid: String
    let storageClass: String
    /// The requested size in bytes, or nil if the quantity cannot be parsed.
    ///
    /// The supported suffixes are k to T and Ki to Ti.
    package let bytes: Double?

    fileprivate init(_ row: ObjectRow<NodeVolume.ClaimColumn>) {
      uid = row[.uid]
      storageClass = row[.storageClass]
      let units: [Substring: Double] = [
        "": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "Ki": 0x1p10, "Mi": 0x1p20, "Gi": 0x1p30,
        "Ti": 0x1p40,
      ]
      let digits = row[.size].prefix { $0.isNumber }
      bytes = Double(digits).flatMap { count in
        units[row[.size].dropFirst(digits.count)].map { $0 * count }
      }
    }
  }

  private enum ClusterScopedObjectColumn: String, ObjectColumn {
    static let table = "cluster"
    static let kinds = ["Node", "Namespace"]

    case taints = ".spec.taints[*].key"
    case protection =
      #".metadata.annotations.cluster-autoscaler\.kubernetes\.io/scale-down-disabled"#
  }

  private enum PodColumn: String, ObjectColumn {
    static let table = "pod"
    static let kinds = ["Pod"]

    case ownerKinds = ".metadata.ownerReferences[*].kind"
    case ownerNames = ".metadata.ownerReferences[*].name"
    case claims = ".spec.volumes[*].persistentVolumeClaim.claimName"
    case deleted = ".metadata.deletionTimestamp"
  }

  /// Whether a server's API is ready.
  package static let apiReadyFact = Fact<Bool>(
    "failover-api-ready", command: "\(ScriptLibrary.kubectl)\nhelix_kubectl get --raw /readyz",
    parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" })

  package static func fact(through api: KubernetesAPI) -> Fact<ClusterObjects> {
    let template =
      ClusterVolumes.template + ObjectRow<NodeVolume.ClaimColumn>.template
      + ObjectRow<PausableObject.Column>.template + ObjectRow<ClusterScopedObjectColumn>.template
      + ObjectRow<PodColumn>.template + VeleroObjects.template
      + AdmissionWebhooks.template + ClusterOperators.template + WorkloadPlacement.template
    return Fact<ClusterObjects>(
      "failover-objects",
      command: .volumeObjectsFact(
        template: template, kubectl: api.kubectl, ciliumSettings: CiliumSettings.library),
      parse: { (answer) throws(Diagnostic) in try ClusterObjects(answer, from: api) },
      summary: { "\($0.volumes.count) node-bound volumes" })
  }

  private init(_ answer: FactAnswer, from api: KubernetesAPI) throws(Diagnostic) {
    let output = answer.output
    guard answer.status == 0 else {
      throw Diagnostic(
        "cannot list the volumes and workloads of the cluster",
        reason: FactLines(output)["failed"],
        remedy: api.isEKS
          ? EKSAPIAccess.unreachableRemedy
          : "check the cluster: \(.status)", at: .host(api.host, address: nil))
    }
    self.api = api
    cilium = CiliumSettings(output)
    storage = try ClusterVolumes(output)
    persistentVolumes = try ObjectRow<PersistentVolume.Column>.all(in: output).map(
      PersistentVolume.init)
    volumes = try NodeVolume.all(
      persistentVolumes.filter { $0.isNodeBound || api.isEKS }, in: output)
    claims = try ObjectRow<NodeVolume.ClaimColumn>.all(in: output).filter {
      $0[.ownerKinds] != "Pod"
    }.reduce(into: [:]) {
      $0[$1.name] = Claim($1)
    }
    pausableObjects = try ObjectRow<PausableObject.Column>.all(in: output).compactMap(
      PausableObject.init)
    webhooks = try AdmissionWebhooks(output)
    operators = try ClusterOperators(output)
    let rows = try ObjectRow<ClusterScopedObjectColumn>.all(in: output)
    namespaces = rows.filter { $0.kind == "Namespace" }.map(\.name.name)
    nodes = Set(rows.filter { $0.kind == "Node" }.map(\.name.name))
    protectedNodes = rows.filter { $0[.protection] == "true" }.map(\.name.name)
    taintedNodes = rows.filter { $0.words(.taints).contains(Self.failoverTaint) }.map(\.name.name)
    velero = try VeleroObjects(output)
    placements = try WorkloadPlacement.all(
      in: output, pausableObjects, claims: claims.keys.sorted())
    mounts = try ObjectRow<PodColumn>.all(in: output).filter { pod in
      pod[.deleted].isEmpty && !["", "Job", "PersistentVolumeClaim"].contains(pod[.ownerKinds])
    }.flatMap { pod in
      pod.words(.claims).map {
        (
          ObjectName(namespace: pod.name.namespace, name: $0),
          "\(pod[.ownerKinds]) \(pod[.ownerNames])"
        )
      }
    }
  }
}

extension ClusterObjects {
  /// The bound claims that are not in `volumes`.
  var otherVolumes: [ClusterVolumes.Entry] {
    let listed = Set(volumes.map(\.claim))
    return storage.entries.filter { !$0.volume.isReleased && !listed.contains($0.volume.claim) }
  }

  /// The nodes that are certain to have no volume's data on their disks.
  package var nodesWithoutData: Set<String> {
    // Replicated and unknown storage may use the disk of any node.
    guard storage.entries.allSatisfy({ $0.storage == .external || $0.node != nil }) else {
      return []
    }
    return nodes.subtracting(storage.nodesWithData).subtracting(protectedNodes)
  }

  /// Returns the claims on replicated or unknown storage, which a move backs up if possible, but never replaces.
  package func optionalClaims(for restore: AWSSpec.Restore) -> [ObjectName] {
    otherVolumes.filter { $0.storage != .external }.map(\.volume.claim).filter(restore.includes)
  }
}
