import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Pauses the objects that could use, recreate or back up an empty volume, and resumes them after the restore.
package struct WorkloadPause {
  /// The image name substrings that identify GitOps controllers and the Prometheus operator.
  ///
  /// These controllers would undo the pause if they kept running.
  static let controllerImages = [
    "fluxcd/", "argocd", "prometheus-operator:", "prometheus-operator@",
  ]
  /// The image name substrings that identify operators that schedule backups without CronJobs.
  ///
  /// They would save a partly restored volume as its newest backup. A restore command may depend on them.
  static let backupOperatorImages = ["volsync", "k8up"]

  package let objects: ClusterObjects
  /// The target, if the pause is to include the claims' operators that its drills stop.
  package var target: AWSSpec.Target?

  package init(objects: ClusterObjects, target: AWSSpec.Target? = nil) {
    self.objects = objects
    self.target = target
  }

  /// Returns the initial pause phase, which runs after the etcd restore while the scheduler is disabled.
  ///
  /// Only the initial pause suspends Jobs. A Job created later may belong to a restore command, and must not be resumed
  /// with the workloads.
  package func initialPausePhase(for restore: AWSSpec.Restore) -> PhaseChange {
    let jobs = objects.pausableObjects.filter {
      $0.kind == .job && !$0.isFinished && !$0.installsChart
    }
    let paused = (objectsAffected(by: restore) + jobs).filter { $0.pause != nil }
    return PhaseChange(
      type: "pause", title: "pause workloads and backups", host: objects.api.host,
      fields: paused.map { FieldChange("\($0.kind.rawValue) \($0.name)", after: "paused") },
      reason: "the volumes are not restored yet",
      instructions: objects.api.patchInstructions(
        paused.compactMap(\.pause), titled: "pause workloads and backups")
        + objects.velero.cleanupInstructionsAfterEtcdRestore(objects.api) + [
          RestoreMark.updateInstruction(.paused)
        ])
  }

  /// The instructions that pause Velero's schedules, and make its locations read-only.
  package var backupPauseInstructions: [Instruction] {
    objects.api.patchInstructions(
      objects.pausableObjects.filter { $0.kind == .schedule || $0.kind == .location }.compactMap(
        \.pause),
      titled: "pause backups")
  }

  /// Returns the patches that pause any objects missed by the initial pause.
  ///
  /// Such objects have become active or were added to aws.yaml since then.
  func remainingPatches(for restore: AWSSpec.Restore) -> [ObjectPatch] {
    objectsAffected(by: restore).compactMap(\.pause)
  }

  /// Returns the objects to pause other than Jobs, with the controllers first.
  package func objectsAffected(by restore: AWSSpec.Restore) -> [PausableObject] {
    let claims = objects.volumes(for: restore).map(\.claim)
    let images =
      Self.controllerImages + (restore.veleroSchedule == nil ? [] : Self.backupOperatorImages)
    // Otherwise, a drill would pass only because it has stopped an operator that obstructs the failover.
    let owners = claims.flatMap { objects.customOwners(of: $0) }.uniqued()
    let stopped = target.map { DrillIsolation(objects: objects, target: $0).workloads } ?? []
    let operators = stopped.filter { objects.isOperator($0, of: owners) }.map { "\($0.name)" }
    let names = restore.pausedWorkloads + operators
    var controllers: [PausableObject] = []
    var others: [PausableObject] = []
    for object in objects.pausableObjects {
      switch object.kind {
      case .deployment, .statefulSet, .daemonSet:
        guard !objects.isLocalProvisioner(object) else { continue }
        if object.usesImage(among: images) || names.contains("\(object.name)") {
          controllers.append(object)
        } else if claims.contains(where: object.mounts) {
          others.append(object)
        }
      // Pause every CronJob, because any of them could take a backup.
      case .cronJob, .schedule, .location: others.append(object)
      case .job: continue
      }
    }
    return controllers + others
  }

  /// The objects to resume.
  package enum Scope {
    case all
    /// All objects except Velero's schedules and backup locations, and those that the drill has stopped.
    case drill
  }

  /// Returns the phase that resumes paused objects and removes the failover taint; nil if there is nothing to do.
  ///
  /// If `candidates` is set, all other objects stay paused.
  package func resume(_ scope: Scope, among candidates: [PausableObject]? = nil) throws(Diagnostic)
    -> PhaseChange?
  {
    let paused = objects.pausableObjects.filter { object in
      let isIsolated = object.isStoppedByDrill || [.schedule, .location].contains(object.kind)
      let isCandidate = candidates?.contains { $0.kind == object.kind && $0.name == object.name }
      return object.resumePatch != nil && isCandidate != false && (scope == .all || !isIsolated)
    }
    let unmarked: ManifestValue = [NodeVolume.claimAnnotation: .null]
    var patches = objects.volumes.flatMap(\.volumes).filter { $0.replacedClaim != nil }
      .map { ObjectPatch($0, ["metadata": ["annotations": unmarked]]) }
    // Resume in reverse order, so that backup locations are writable before the schedules start a backup.
    for object in paused.reversed() {
      if let patch = try object.resume() { patches.append(patch) }
    }
    var instructions = objects.api.patchInstructions(patches, titled: "resume workloads")
    if !objects.taintedNodes.isEmpty {
      let taint = ClusterObjects.failoverTaint
      // Ignore errors, because kubectl fails if a server's timer has just removed the taint.
      let script = objects.api.script(["taint", "nodes"] + objects.taintedNodes + ["\(taint)-"])
      instructions.append(.run(titled: "remove the taint \(taint)", "\(script) || true"))
    }
    guard !instructions.isEmpty else { return nil }
    return PhaseChange(
      type: "pause", title: "resume workloads", host: objects.api.host,
      fields: paused.map { FieldChange("\($0.kind.rawValue) \($0.name)", before: "paused") }
        + objects.taintedNodes.map { FieldChange("Node \($0)", before: "tainted") },
      reason: "the site has the data of its workloads", instructions: instructions)
  }
}

extension PausableObject {
  /// Returns whether the name of one of the object's images contains one of the substrings.
  func usesImage(among substrings: [String]) -> Bool {
    images.contains { image in substrings.contains { image.contains($0) } }
  }
}

extension ClusterObjects {
  /// Returns whether the restore needs a backup.
  ///
  /// EKS always needs a backup to restore its namespaces, even if there are no volumes.
  package func needsBackup(for restore: AWSSpec.Restore) -> Bool {
    api.isEKS || !volumes(for: restore).isEmpty
  }

  /// Returns the volumes that a restore replaces.
  package func volumes(for restore: AWSSpec.Restore) -> [NodeVolume] {
    volumes.filter { restore.includes($0.claim) }
  }
}
