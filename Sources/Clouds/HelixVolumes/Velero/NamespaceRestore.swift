package import HelixKubernetes
package import HelixModel
import HelixPlan
package import HelixSpec

/// A Velero Restore of whole namespaces into an EKS cluster.
package struct NamespaceRestore: ModifierRules {
  package let objects: ClusterObjects
  package let settings: AWSSpec.Restore
  private let schedule: ObjectName
  package let backup: ObjectName
  /// The workloads that a drill must not run; nil for a failover.
  private let excludedWorkloads: [PausableObject]?

  package init?(
    _ objects: ClusterObjects, _ settings: AWSSpec.Restore, backup: String,
    excludedWorkloads: [PausableObject]?
  ) {
    guard let schedule = settings.veleroSchedule else { return nil }
    self.objects = objects
    self.settings = settings
    self.schedule = schedule
    self.backup = ObjectName(namespace: schedule.namespace, name: backup)
    self.excludedWorkloads = excludedWorkloads
  }

  var existingRestore: VeleroObjects.Restore? {
    objects.velero.restores.first {
      $0.backup == backup.name && $0.namespaces == settings.namespaces
        && !$0.name.name.hasPrefix(Self.daemonSetRestorePrefix)
    }
  }

  /// Whether an earlier run's Restore is still running or has succeeded.
  package var canContinue: Bool {
    existingRestore.map { !VeleroObjects.finalPhases.contains($0.phase) || failure == nil } ?? false
  }

  /// Returns the phase that creates the Restore, unless it exists, and waits for it to finish.
  package func change(at time: Int) -> PhaseChange {
    let name =
      existingRestore?.name
      ?? ObjectName(namespace: backup.namespace, name: "\(VeleroObjects.restorePrefix)\(time)")
    let isDrill = excludedWorkloads != nil
    let rules = [internalLoadBalancerRule] + daemonPodRules + (isDrill ? drillRules : [])
    let start = existingRestore == nil ? daemonSetDeletions + creations(of: name, rules) : []
    return PhaseChange(
      type: "namespaces", title: "restore Velero backup \(backup.name)", host: objects.api.host,
      fields: settings.namespaces.map {
        FieldChange("Namespace \($0)", after: "objects and files of \(backup.name)")
      },
      reason: "aws.yaml lists these namespaces",
      instructions: start + waits(for: name))
  }

  /// Returns the instructions that create a Restore and its resource modifiers.
  func creations(
    of name: ObjectName, _ rules: [ManifestValue], including resources: ManifestValue = .absent
  ) -> [Instruction] {
    let isDrill = excludedWorkloads != nil
    let manifest: ManifestValue = [
      "apiVersion": "velero.io/v1", "kind": "Restore",
      "metadata": ["name": .text(name.name), "namespace": .text(name.namespace)],
      "spec": [
        "backupName": .text(backup.name),
        "includedNamespaces": .list(settings.namespaces.map(ManifestValue.text)),
        "includedResources": resources,
        "excludedResources": isDrill ? ["jobs.batch", "cronjobs.batch"] : .absent,
        "resourceModifier": ["kind": "configmap", "name": .text(name.name)],
      ],
    ]
    return [
      objects.api.apply(configMap(name, rules), titled: "create ConfigMap \(name)"),
      objects.api.apply(manifest, titled: "create Restore \(name)"),
    ]
  }

  func waits(for restore: ObjectName) -> [Instruction] {
    VeleroPhases(objects: objects, schedule: schedule, volumes: [])
      .waitInstructions(for: "Restore", restore.name)
  }

  /// Returns the script that deletes the pods that hang in Velero's init container after a verified restore.
  package static func waitingPodDeletionScript(in namespaces: [String], _ api: KubernetesAPI)
    -> String
  {
    renderScript(.deleteWaitingPods(arguments: namespaces, kubectl: api.kubectl))
  }

  /// The rule that keeps Services off the internet.
  ///
  /// Velero restores LoadBalancer Services with their type unchanged (pkg/restore/actions/service_action.go). EKS would
  /// give them public load balancers by default, even if they were private at the primary site.
  private var internalLoadBalancerRule: ManifestValue {
    let patch: ManifestValue = [
      "metadata": ["annotations": ["service.beta.kubernetes.io/aws-load-balancer-internal": "true"]]
    ]
    return [
      "conditions": ["groupResource": "services"],
      "mergePatches": [["patchData": .text(patch.json)]],
    ]
  }

  /// The rules that keep excluded workloads and Job pods from running in a drill.
  ///
  /// Velero restores a Job's pods even if the Job itself is excluded.
  private var drillRules: [ManifestValue] {
    let jobs = settings.namespaces.map {
      rule("pods", in: $0, labelled: "job-name", skipPodPatches)
    }
    return jobs + (excludedWorkloads ?? []).flatMap(modifierRules)
  }

  /// Returns the rules that stop a workload, including its ReplicaSets and pods.
  ///
  /// ReplicaSets and pods are matched by their generated names.
  private func modifierRules(stopping workload: PausableObject) -> [ManifestValue] {
    func named(_ resource: String, _ suffix: String, _ patches: [ManifestValue]) -> ManifestValue {
      rule(
        resource, in: workload.name.namespace,
        matching: "^\(regexEscaped(workload.name.name))\(suffix)$", patches)
    }
    let scaledDown = [set("/spec/replicas", 0)]
    let (hash, random) = ("-[a-z0-9]{5,10}", "-[a-z0-9]{5}")
    switch workload.kind {
    case .deployment:
      return [
        named(workload.kind.type, "", scaledDown), named("replicasets.apps", hash, scaledDown),
        named("pods", hash + random, skipPodPatches),
      ]
    case .statefulSet:
      return [named(workload.kind.type, "", scaledDown), named("pods", "-[0-9]+", skipPodPatches)]
    case .daemonSet:
      let nowhere = [set("/spec/template/spec/nodeSelector", ["helix.infra/drill": "none"])]
      return [named(workload.kind.type, "", nowhere), named("pods", random, skipPodPatches)]
    case .cronJob, .job, .schedule, .location: return []
    }
  }

  /// The error for an incomplete Restore, or nil if all namespaces and the files of all claims were restored.
  package var failure: Diagnostic? {
    guard let reason = failureReason else { return nil }
    let describe: String =
      "velero restore describe --details --namespace \(shellQuoted(backup.namespace))"
      + " \(existingRestore?.name.name ?? "")"
    return Diagnostic(
      "Velero did not restore backup \(backup.name) completely", reason: reason,
      remedy:
        "find the cause with the target's kubeconfig: \(.shell(describe))"
    )
  }

  private var failureReason: String? {
    guard let existingRestore, existingRestore.phase == "Completed" else {
      return "the Restore has the phase \"\(existingRestore?.phase ?? "")\""
    }
    if let missing = settings.namespaces.first(where: { !objects.namespaces.contains($0) }) {
      return "the backup has no namespace \(missing)"
    }
    let empty = objects.claims.filter { claim, details in
      guard settings.includes(claim),
        excludedWorkloads?.contains(where: { $0.mounts(claim) }) != true
      else { return false }
      guard let saved = objects.velero.volumeBackup(of: claim, in: backup) else { return true }
      return saved.hasFiles && !existingRestore.restoredClaims.contains(details.uid)
    }
    return empty.isEmpty
      ? nil
      : "these claims are empty, and not listed under restore.exclude: "
        + empty.keys.sorted().map(\.description).joined(separator: ", ")
  }
}
