import HelixKubernetes
import HelixModel
import HelixPlan

/// A PersistentVolume of an EKS target, with its EBS volume.
struct EKSVolume: Sendable {
  let name: String
  let claim: ObjectName
  /// The EBS volume; nil for any other type of storage.
  let disk: Disk?
  let isRetained: Bool
  /// Whether the claim has been deleted.
  let isReleased: Bool

  private enum Column: String, ObjectColumn {
    static let table = "disk"
    static let kinds = ["PersistentVolume"]

    case claimNamespace = ".spec.claimRef.namespace"
    case claimName = ".spec.claimRef.name"
    case phase = ".status.phase"
    case reclaimPolicy = ".spec.persistentVolumeReclaimPolicy"
    case driver = ".spec.csi.driver"
    case handle = ".spec.csi.volumeHandle"
    /// `vol-ID` or `aws://ZONE/vol-ID`, from a class with the in-tree provisioner, such as EKS's `gp2`.
    case inTreeID = ".spec.awsElasticBlockStore.volumeID"
  }

  private init(_ row: ObjectRow<Column>) {
    let claim = ObjectName(namespace: row[.claimNamespace], name: row[.claimName])
    let source: String = row[.driver] == "ebs.csi.aws.com" ? row[.handle] : row[.inTreeID]
    name = row.name.name
    self.claim = claim
    disk = source.split(separator: "/").last.map {
      Disk(id: String($0), owner: .claim(claim.description))
    }
    isRetained = row[.reclaimPolicy] == "Retain"
    isReleased = row[.phase] == "Released"
  }

  static func fact(through api: KubernetesAPI) -> Fact<[EKSVolume]> {
    Fact<[EKSVolume]>(
      "eks-volumes",
      command: """
        \(api.kubectl)
        helix_kubectl get persistentvolumes -o jsonpath=\(shellQuoted(ObjectRow<Column>.template)) 2>&1
        """,
      parse: { (answer) throws(Diagnostic) in
        guard answer.status == 0 else {
          throw Diagnostic(
            "cannot list the PersistentVolumes of the EKS cluster",
            reason: answer.output.split(separator: "\n").last.map { String($0) },
            remedy: "check that your IAM identity has access to the EKS cluster")
        }
        return try ObjectRow<Column>.all(in: answer.output).map { EKSVolume($0) }
      }, summary: { "\($0.count) volumes" })
  }

  /// Returns the phase that keeps the volumes from being deleted with their claims.
  ///
  /// A retained volume still refers to the UID of its deleted claim, so no later claim binds to it.
  static func retentionPhase(of volumes: [EKSVolume], through api: KubernetesAPI) -> PhaseChange {
    let patch: ManifestValue = ["spec": ["persistentVolumeReclaimPolicy": "Retain"]]
    let patches: [ObjectPatch] = volumes.map {
      ObjectPatch(
        type: "persistentvolumes", name: ObjectName(namespace: "default", name: $0.name), patch)
    }
    return PhaseChange(
      type: "disks", title: "retain the volumes of the restored namespaces", host: api.host,
      fields: volumes.map { FieldChange("claim \($0.claim)", before: "Delete", after: "Retain") },
      reason: "they have no snapshot",
      instructions: api.patchInstructions(patches, titled: "retain the volumes"))
  }
}
