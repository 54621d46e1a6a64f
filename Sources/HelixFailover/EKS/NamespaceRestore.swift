import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A Velero Restore of whole namespaces into an EKS cluster.
struct NamespaceRestore: ModifierRules {
  let objects: ClusterObjects
  private let settings: AWSSpec.Restore
  private let schedule: ObjectName
  private let backup: ObjectName
  /// The workloads that a drill must not run; nil for a failover.
  private let drillActors: [PausableObject]?

  init?(
    _ objects: ClusterObjects, _ settings: AWSSpec.Restore, backup: String,
    drillActors: [PausableObject]?
  ) {
    guard let schedule = settings.veleroSchedule else { return nil }
    self.objects = objects
    self.settings = settings
    self.schedule = schedule
    self.backup = ObjectName(namespace: schedule.namespace, name: backup)
    self.drillActors = drillActors
  }

  private var existing: VeleroObjects.Restore? {
    objects.velero.restores.first {
      $0.backup == backup.name && $0.namespaces == settings.namespaces
    }
  }

  /// Whether an earlier run's Restore is still running or has succeeded.
  var canContinue: Bool {
    existing.map { !VeleroObjects.finalPhases.contains($0.phase) || failure == nil } ?? false
  }

  /// Returns the phase that creates the Restore, unless it exists, and waits for its end.
  func change(at time: Int) -> PhaseChange {
    let name =
      existing?.name
      ?? ObjectName(namespace: backup.namespace, name: "\(VeleroObjects.restorePrefix)\(time)")
    let isDrill = drillActors != nil
    let manifest: ManifestValue = [
      "apiVersion": "velero.io/v1", "kind": "Restore",
      "metadata": ["name": .text(name.name), "namespace": .text(name.namespace)],
      "spec": [
        "backupName": .text(backup.name),
        "includedNamespaces": .list(settings.namespaces.map(ManifestValue.text)),
        "excludedResources": isDrill ? ["jobs.batch", "cronjobs.batch"] : .absent,
        "resourceModifier": isDrill ? ["kind": "configmap", "name": .text(name.name)] : .absent,
      ],
    ]
    let api = objects.api
    var creations = [api.apply(manifest, titled: "create Restore \(name)")]
    if isDrill {
      creations.insert(
        api.apply(configMap(name, drillRules), titled: "create ConfigMap \(name)"), at: 0)
    }
    let waits = VeleroPhases(objects: objects, schedule: schedule, volumes: []).waits(
      for: "Restore", name.name)
    return PhaseChange(
      type: "namespaces", title: "restore Velero backup \(backup.name)", host: api.host,
      fields: settings.namespaces.map {
        FieldChange("Namespace \($0)", after: "objects and files of \(backup.name)")
      },
      reason: "aws.yaml lists these namespaces",
      instructions: (existing == nil ? creations : []) + waits)
  }

  /// The rules that stop the pods of Jobs, which Velero restores without their Job, and those of the actors.
  private var drillRules: [ManifestValue] {
    let jobs = settings.namespaces.map { rule("pods", in: $0, labelled: "job-name", skipping) }
    return jobs + (drillActors ?? []).flatMap(rules)
  }

  /// Returns the rules for a workload, and for the objects that Kubernetes has named after it.
  private func rules(stopping workload: PausableObject) -> [ManifestValue] {
    func named(_ resource: String, _ suffix: String, _ patches: [ManifestValue]) -> ManifestValue {
      rule(
        resource, in: workload.name.namespace,
        matching: "^\(literal(workload.name.name))\(suffix)$", patches)
    }
    let scaledDown = [set("/spec/replicas", 0)]
    let (hash, random) = ("-[a-z0-9]{5,10}", "-[a-z0-9]{5}")
    switch workload.kind {
    case .deployment:
      return [
        named(workload.kind.type, "", scaledDown), named("replicasets.apps", hash, scaledDown),
        named("pods", hash + random, skipping),
      ]
    case .statefulSet:
      return [named(workload.kind.type, "", scaledDown), named("pods", "-[0-9]+", skipping)]
    case .daemonSet:
      let nowhere = [set("/spec/template/spec/nodeSelector", ["helix.infra/drill": "none"])]
      return [named(workload.kind.type, "", nowhere), named("pods", random, skipping)]
    case .cronJob, .job, .schedule, .location: return []
    }
  }

  /// An error unless the Restore has completed with every namespace, and with the files of every claim.
  var failure: Diagnostic? {
    guard let reason = incompleteness else { return nil }
    return Diagnostic(
      "Velero did not restore backup \(backup.name) completely", reason: reason,
      remedy:
        "find the cause with the target's kubeconfig: velero restore describe --details --namespace"
        + " \(shellQuoted(backup.namespace)) \(existing?.name.name ?? "")")
  }

  private var incompleteness: String? {
    guard let existing, existing.phase == "Completed" else {
      return "the Restore has the phase \"\(existing?.phase ?? "")\""
    }
    if let missing = settings.namespaces.first(where: { !objects.namespaces.contains($0) }) {
      return "the backup has no namespace \(missing)"
    }
    let empty = objects.claims.filter { claim, uid in
      guard settings.includes(claim), drillActors?.contains(where: { $0.mounts(claim) }) != true
      else { return false }
      guard let saved = objects.velero.volumeBackup(of: claim, in: backup) else { return true }
      return saved.hasFiles && !existing.restoredClaims.contains(uid)
    }
    return empty.isEmpty
      ? nil
      : "these claims are empty, and not listed under restore.exclude: "
        + empty.keys.sorted().map(\.description).joined(separator: ", ")
  }
}

extension FailoverTarget {
  /// Returns the workloads in the restored namespaces that act outside the cluster.
  func actors(among objects: ClusterObjects) -> [PausableObject] {
    let images = QuietCopy.actors(keepingVelero: false)
    return objects.pausable.filter { object in
      target.restore?.namespaces.contains(object.name.namespace) == true
        && (target.quiet.contains { $0.value == "\(object.name)" }
          || object.images.contains { image in images.contains { image.contains($0) } })
    }
  }
}

extension ClusterObjects {
  /// Returns an error if a move from this site to or from an EKS target would not take all of its namespaces along.
  func obstacleToNamespaces(of target: AWSSpec.Target, in backup: String?) -> Diagnostic? {
    guard let restore = target.restore, let schedule = restore.veleroSchedule,
      !restore.namespaces.isEmpty
    else { return nil }
    let location = target.name.location
    if api.isEKS,
      let dropped = velero.restores.flatMap(\.namespaces).first(where: {
        !restore.namespaces.contains($0)
      })
    {
      return Diagnostic(
        "namespace \(dropped) was restored at \(target.name.value), but aws.yaml no longer lists it",
        reason: "the failback would delete it without restoring its volumes",
        remedy: "add it to restore.namespaces until the failback is complete", at: location)
    }
    if let missing = restore.namespaces.first(where: { !namespaces.contains($0) }), !api.isEKS {
      return Diagnostic(
        "namespace \"\(missing)\" does not exist",
        remedy: suggestion(for: missing, among: namespaces) ?? "remove it from restore.namespaces",
        at: location)
    }
    guard let backup else { return nil }
    let source = ObjectName(namespace: schedule.namespace, name: backup)
    let unsaved = claims.keys.filter {
      restore.includes($0) && velero.volumeBackup(of: $0, in: source) == nil
    }
    guard !unsaved.isEmpty else { return nil }
    return Diagnostic(
      "backup \(backup) has no files of \(unsaved.sorted().map(\.description).joined(separator: ", "))",
      reason:
        "every claim in the namespaces is restored from its files, also that of a network volume",
      remedy: "fix the cause; see docs/guides/volumes.md; or list the claims under restore.exclude",
      at: location)
  }
}
