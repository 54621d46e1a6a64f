package import HelixKubernetes
package import HelixModel

/// A PersistentVolumeClaim whose data is on one node's disk, so an etcd snapshot does not transfer the data.
package struct NodeVolume: Sendable {
  /// The annotation that stores a replaced claim's manifest on the old PersistentVolume during a restore.
  ///
  /// This annotation is the only link from the old volume to its claim, because the replacement claim is unbound and
  /// may be missing after an interruption.
  static let claimAnnotation = "helix.infra/claim"

  package let claim: ObjectName
  /// The UID of the claim; nil if an interrupted run has deleted it.
  let uid: String?
  package let isBound: Bool
  /// The manifest of an unbound claim with the same settings, as JSON.
  let emptyClaimManifest: String
  /// The claim's bound volume, if any, followed by the volumes replaced in earlier runs.
  package let volumes: [PersistentVolume]

  /// Returns the claims of these volumes, sorted by name.
  package static func all(_ volumes: [PersistentVolume], in output: String) throws(Diagnostic)
    -> [NodeVolume]
  {
    let claims = Dictionary(try ObjectRow<ClaimColumn>.all(in: output).map { ($0.name, $0) }) {
      first, _ in first
    }
    var found: [NodeVolume] = []
    for (name, volumes) in Dictionary(grouping: volumes, by: \.claim) {
      let claim = claims[name]
      let bound = volumes.filter { $0.name == claim?[.volume] }
      let replaced = volumes.filter { $0.replacedClaim != nil && $0.name != claim?[.volume] }
      // Skip the claims of generic ephemeral volumes, which are deleted with their pods.
      guard let first = (bound + replaced).first, claim?.words(.ownerKinds) != ["Pod"] else {
        continue
      }
      let manifest =
        if let claim { try unboundClaimManifest(claim) } else { first.replacedClaim ?? "" }
      found.append(
        NodeVolume(
          claim: name, uid: claim?[.uid], isBound: claim?[.volume].isEmpty == false,
          emptyClaimManifest: manifest, volumes: bound + replaced))
    }
    return found.sorted { $0.claim < $1.claim }
  }

  enum ClaimColumn: String, ObjectColumn {
    static let table = "claim"
    static let kinds = ["PersistentVolumeClaim"]

    case uid = ".metadata.uid"
    case labels = ".metadata.labels"
    case annotations = ".metadata.annotations"
    case owners = ".metadata.ownerReferences"
    case ownerKinds = ".metadata.ownerReferences[*].kind"
    case spec = ".spec"
    case volume = ".spec.volumeName"
    case storageClass = ".spec.storageClassName"
    case size = ".spec.resources.requests.storage"
  }

  /// The annotations that Kubernetes sets to bind a claim (k8s.io/component-helpers storage/volume/pv_helpers.go).
  private static let bindingAnnotations = [
    "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
    "volume.kubernetes.io/selected-node", "volume.kubernetes.io/storage-provisioner",
    "volume.beta.kubernetes.io/storage-provisioner",
  ]

  private static func unboundClaimManifest(_ claim: ObjectRow<ClaimColumn>) throws(Diagnostic)
    -> String
  {
    func field(_ column: ClaimColumn, without keys: [String] = []) throws(Diagnostic)
      -> ManifestValue
    {
      guard var node = try claim.json(column) else { return .absent }
      if let mapping = node.mapping {
        node.value = .mapping(Mapping(mapping.entries.filter { !keys.contains($0.key) }))
      }
      return .node(node)
    }
    let metadata: ManifestValue = [
      "name": .text(claim.name.name), "namespace": .text(claim.name.namespace),
      "labels": try field(.labels), "ownerReferences": try field(.owners),
      "annotations": try field(.annotations, without: bindingAnnotations),
    ]
    let manifest: ManifestValue = [
      "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata,
      "spec": try field(.spec, without: ["volumeName", "dataSource", "dataSourceRef"]),
    ]
    return manifest.json
  }
}
