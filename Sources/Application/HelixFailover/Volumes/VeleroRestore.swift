import HelixKubernetes
import HelixModel

/// A Velero Restore that writes files into existing, empty claims, and starts no application.
///
/// Velero restores files only through the pod that it has backed up, and cannot select pods by name. Resource modifiers
/// therefore reduce each needed pod to Velero's own container, and disable all others. Source paths are those of
/// vmware-tanzu/velero v1.18.1; see docs/decisions/0022.
struct VeleroRestore: ModifierRules {
  /// The label of the pods and the ConfigMap that the restore leaves behind.
  static let label = "helix.infra/restore"

  /// Velero's image has a named user, which the kubelet rejects under a pod's `runAsNonRoot` (velero-io/velero#9985).
  private static let securityContext: ManifestValue = [
    "runAsUser": 1000, "runAsNonRoot": true, "allowPrivilegeEscalation": false,
    "capabilities": ["drop": ["ALL"]], "seccompProfile": ["type": "RuntimeDefault"],
  ]

  let name: String
  let backup: ObjectName
  let volumes: [NodeVolume]
  let velero: VeleroObjects

  private var namespaces: [String] { volumes.map(\.claim.namespace).uniqued() }

  /// The Restore, which creates no PodVolumeRestore unless it includes all three resources (pkg/restore/restore.go).
  var manifest: ManifestValue {
    [
      "apiVersion": "velero.io/v1", "kind": "Restore",
      "metadata": ["name": .text(name), "namespace": .text(backup.namespace)],
      "spec": [
        "backupName": .text(backup.name),
        "includedNamespaces": .list(namespaces.map(ManifestValue.text)),
        "includedResources": ["pods", "persistentvolumeclaims", "persistentvolumes"],
        "includeClusterResources": false, "restorePVs": false,
        "resourceModifier": ["kind": "configmap", "name": .text(name)],
      ],
    ]
  }

  /// The ConfigMap with the modifiers, whose conditions match the unmodified object (internal/resourcemodifiers).
  var modifiers: ManifestValue {
    let wanted = volumes.compactMap { velero.volumeBackup(of: $0.claim, in: backup) }
      .filter(\.hasFiles)
    let pods = Dictionary(grouping: wanted, by: \.pod).sorted { $0.key < $1.key }
    let rules = namespaces.flatMap(skippingRules) + pods.map { restoringRule(for: $0, $1) }
    return configMap(ObjectName(namespace: backup.namespace, name: name), rules)
  }

  /// Returns the rules that keep Velero from creating claims and from running pods in a namespace.
  private func skippingRules(in namespace: String) -> [ManifestValue] {
    guard let volume = volumes.first(where: { $0.claim.namespace == namespace }) else { return [] }
    // A paused workload would adopt and delete a pod without a controller. The labels stay, for pod anti-affinity.
    let owner: ManifestValue = [
      "apiVersion": "v1", "kind": "PersistentVolumeClaim", "name": .text(volume.claim.name),
      "uid": .text(volume.uid ?? ""), "controller": true,
    ]
    // Pod affinity is removed, because the pods that it refers to are paused.
    let merged: ManifestValue = [
      "metadata": ["labels": [Self.label: "skipped"]], "spec": ["affinity": ["podAffinity": .null]],
    ]
    return [
      rule(
        "persistentvolumeclaims", in: namespace,
        [set("/metadata/name", .text(volume.claim.name))]),
      // A JSON patch cannot add a label to a pod that has none.
      [
        "conditions": ["groupResource": "pods", "namespaces": [.text(namespace)]],
        "mergePatches": [["patchData": .text(merged.json)]],
      ],
      rule("pods", in: namespace, skipping + [set("/metadata/ownerReferences", [owner])]),
    ]
  }

  /// Returns the rule that leaves a pod with only its wanted claims and Velero's init container.
  ///
  /// That container is the first, and mounts each volume under /restores (pkg/restore/actions/pod_volume_restore_action.go).
  private func restoringRule(
    for pod: ObjectName, _ wanted: [VeleroObjects.VolumeBackup]
  ) -> ManifestValue {
    let claims = wanted.map { backup -> ManifestValue in
      [
        "name": .text(backup.volume),
        "persistentVolumeClaim": ["claimName": .text(backup.claim?.name ?? "")],
      ]
    }
    // Velero restores every volume that it has saved, unless it has this type (pkg/podvolume/util.go).
    let others = velero.volumeBackups.filter { $0.backup == backup && $0.pod == pod }.map(\.volume)
      .filter { name in !wanted.contains { $0.volume == name } }.uniqued()
      .map { name -> ManifestValue in ["name": .text(name), "downwardAPI": [:]] }
    let mounts = wanted.map { backup -> ManifestValue in
      ["name": .text(backup.volume), "mountPath": "/restores/\(backup.volume)"]
    }
    return rule(
      "pods", in: pod.namespace, matching: "^\(literal(pod.name))$",
      [
        set("/metadata/name", .text(pod.name)), set("/spec/schedulingGates", []),
        set("/metadata/labels/\(Self.label.replacing("/", with: "~1"))", "restoring"),
        // The volume is provisioned on this pod's node, which must have room for the application.
        copy("/spec/containers/0/resources", to: "/spec/initContainers/0/resources"),
        set("/spec/initContainers/0/securityContext", Self.securityContext),
        // A pod needs a container, so Velero's init container is copied. Without volumes, the copy waits indefinitely.
        set("/spec/containers", []), copy("/spec/initContainers/0", to: "/spec/containers/0"),
        set("/spec/initContainers", []), copy("/spec/containers/0", to: "/spec/initContainers/0"),
        set("/spec/containers/0/name", "idle"), set("/spec/containers/0/volumeMounts", []),
        set("/spec/initContainers/0/volumeMounts", .list(mounts)),
        set("/spec/volumes", .list(claims + others)),
      ])
  }
}
