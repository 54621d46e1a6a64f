import HelixKubernetes
import HelixModel

/// A Velero Restore that writes files into existing, empty claims without starting the applications.
///
/// Velero can restore files only by recreating the backed-up pod, and cannot select pods by name. Resource modifiers
/// therefore strip each required pod down to Velero's container, and disable all other pods. Source paths refer to
/// vmware-tanzu/velero v1.18.1. See docs/design/failover.md#restoring-volumes.
struct VeleroRestore: ModifierRules {
  /// The label of the temporary pods and ConfigMap, which are deleted after the restore.
  static let label = "helix.infra/restore"

  /// The security context for Velero's container, with a numeric user ID.
  ///
  /// Velero's image sets its user by name, which the kubelet rejects under `runAsNonRoot` (velero-io/velero#9985).
  private static let securityContext: ManifestValue = [
    "runAsUser": 1000, "runAsNonRoot": true, "allowPrivilegeEscalation": false,
    "capabilities": ["drop": ["ALL"]], "seccompProfile": ["type": "RuntimeDefault"],
  ]

  let name: String
  let backup: ObjectName
  let volumes: [NodeVolume]
  let velero: VeleroObjects
  let workloads: [PausableObject]

  private var namespaces: [String] { volumes.map(\.claim.namespace).uniqued() }

  /// The manifest of the Restore.
  ///
  /// Velero creates PodVolumeRestores only if pods, claims and volumes are all included (pkg/restore/restore.go).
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

  /// The ConfigMap with the resource modifiers.
  ///
  /// Velero evaluates each rule's conditions against the unmodified object (internal/resourcemodifiers).
  var modifiers: ManifestValue {
    let wanted = volumes.compactMap { velero.volumeBackup(of: $0.claim, in: backup) }
      .filter(\.hasFiles)
    let pods = Dictionary(grouping: wanted, by: \.pod).sorted { $0.key < $1.key }
    let placements: [ManifestValue] = pods.flatMap { placementRules(for: $0.key, $0.value) }
    let rules =
      namespaces.flatMap(rulesToSkipClaimsAndPods) + pods.map { restorePodRule(for: $0, $1) }
    return configMap(ObjectName(namespace: backup.namespace, name: name), rules + placements)
  }

  /// Returns the rules that give a pod the node requirements of its workload's current template.
  ///
  /// The pod in the backup may still be pinned to a node of the former site, as every DaemonSet pod is.
  private func placementRules(
    for pod: ObjectName, _ wanted: [VeleroObjects.VolumeBackup]
  ) -> [ManifestValue] {
    let claims = wanted.compactMap(\.claim)
    let users = workloads.filter { claims.contains(where: $0.mounts) }
    // Several workloads can share a claim. A pod's name starts with that of its own workload.
    let named = users.filter { pod.name.hasPrefix($0.name.name) }
    guard let owner = named.max(by: { $0.name < $1.name }) ?? users.first else { return [] }
    let pattern = "^\(regexEscaped(pod.name))$"
    return [
      rule(
        "pods", in: pod.namespace, matching: pattern,
        [set("/spec/nodeSelector", owner.nodeSelector)]),
      nodeAffinityRule(in: pod.namespace, matching: pattern, affinity: owner.nodeAffinity),
    ]
  }

  /// Returns the rules that keep Velero from creating claims and from running pods in a namespace.
  private func rulesToSkipClaimsAndPods(in namespace: String) -> [ManifestValue] {
    guard let volume = volumes.first(where: { $0.claim.namespace == namespace }) else { return [] }
    // Set a claim as the pod's controller in `ownerReferences`, so that a paused workload cannot adopt and delete the
    // pod. The pod must keep its labels for pod anti-affinity.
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
      // Use a merge patch, because a JSON patch cannot add a label to a pod without labels.
      [
        "conditions": ["groupResource": "pods", "namespaces": [.text(namespace)]],
        "mergePatches": [["patchData": .text(merged.json)]],
      ],
      rule("pods", in: namespace, skipPodPatches + [set("/metadata/ownerReferences", [owner])]),
    ]
  }

  /// Returns the rule that strips a pod down to Velero's init container and the claims being restored.
  ///
  /// Velero's init container is first in the pod, and mounts each volume under /restores
  /// (pkg/restore/actions/pod_volume_restore_action.go).
  private func restorePodRule(
    for pod: ObjectName, _ wanted: [VeleroObjects.VolumeBackup]
  ) -> ManifestValue {
    let claims = wanted.map { backup -> ManifestValue in
      [
        "name": .text(backup.volume),
        "persistentVolumeClaim": ["claimName": .text(backup.claim?.name ?? "")],
      ]
    }
    // Turn the pod's other backed-up volumes into downwardAPI volumes, which Velero skips (pkg/podvolume/util.go).
    let others = velero.volumeBackups.filter { $0.backup == backup && $0.pod == pod }.map(\.volume)
      .filter { name in !wanted.contains { $0.volume == name } }.uniqued()
      .map { name -> ManifestValue in ["name": .text(name), "downwardAPI": [:]] }
    let mounts = wanted.map { backup -> ManifestValue in
      ["name": .text(backup.volume), "mountPath": "/restores/\(backup.volume)"]
    }
    return rule(
      "pods", in: pod.namespace, matching: "^\(regexEscaped(pod.name))$",
      [
        set("/metadata/name", .text(pod.name)), set("/spec/schedulingGates", []),
        set("/metadata/labels/\(Self.label.replacing("/", with: "~1"))", "restoring"),
        // Copy the application's resource requests, so that the volume is provisioned on a node with room for the
        // application.
        copy("/spec/containers/0/resources", to: "/spec/initContainers/0/resources"),
        set("/spec/initContainers/0/securityContext", Self.securityContext),
        // Copy Velero's init container, because a pod needs a regular container. The copy mounts no volumes, so it
        // waits indefinitely.
        set("/spec/containers", []), copy("/spec/initContainers/0", to: "/spec/containers/0"),
        set("/spec/initContainers", []), copy("/spec/containers/0", to: "/spec/initContainers/0"),
        set("/spec/containers/0/name", "idle"), set("/spec/containers/0/volumeMounts", []),
        set("/spec/initContainers/0/volumeMounts", .list(mounts)),
        set("/spec/volumes", .list(claims + others)),
      ])
  }
}
