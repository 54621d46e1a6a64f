import HelixKubernetes
package import HelixModel
import HelixPlan
package import HelixSpec

extension ClusterObjects {
  /// Returns the phase that recreates the claims as empty claims, and retains their old volumes.
  ///
  /// Every attempt recreates the claims, so that a restore never writes over partial data from a failed attempt.
  package func claimReplacement(for restore: AWSSpec.Restore) -> PhaseChange {
    let replaced = volumes(for: restore)
    // Set the reclaim policy to Retain. Otherwise, local-path deletes the directory of a released volume
    // (rancher/local-path-provisioner provisioner.go, `Delete`).
    let retained = replaced.flatMap { volume in
      let annotations: ManifestValue = [
        NodeVolume.claimAnnotation: .text(volume.emptyClaimManifest)
      ]
      return volume.volumes.map {
        ObjectPatch(
          $0,
          [
            "metadata": ["annotations": annotations],
            "spec": ["persistentVolumeReclaimPolicy": "Retain"],
          ])
      }
    }
    // Delete unfinished Jobs that mount a replaced claim, because they may belong to an earlier restore attempt.
    let jobs = pausableObjects.filter { job in
      job.kind == .job && !job.isFinished && replaced.contains { job.mounts($0.claim) }
    }
    let lines = replaced.map { "\($0.claim.namespace) \($0.claim.name) \($0.emptyClaimManifest)\n" }
    let replace = StdinScript(
      "replace the claims",
      script: renderScript(.replaceClaims(kubectl: api.kubectl)),
      input: TemplateText(lines.joined()))
    var instructions = api.patchInstructions(retained, titled: "retain the old volumes")
    instructions += api.patchInstructions(
      WorkloadPause(objects: self).remainingPatches(for: restore), titled: "pause workloads")
    instructions += jobs.map {
      api.run(
        ["-n", $0.name.namespace, "delete", $0.kind.type, $0.name.name, "--ignore-not-found"],
        titled: "delete Job \($0.name)")
    }
    return PhaseChange(
      type: "claims", title: "replace the node-bound claims", host: api.host,
      fields: replaced.map {
        FieldChange(
          "\($0.claim)", before: $0.volumes.first?.dataLocation, after: "a new, empty volume")
      } + jobs.map { FieldChange("Job \($0.name)", before: "unfinished") },
      reason: "the backup is restored into new volumes, and the old ones are kept",
      instructions: instructions + [.feed(replace)])
  }

  /// Returns an error if an unpaused controller has started a pod that mounts a replaced claim.
  package func unexpectedMountError(with restore: AWSSpec.Restore) -> Diagnostic? {
    let claims = volumes(for: restore).map(\.claim)
    guard let mount = mounts.first(where: { claims.contains($0.claim) }) else { return nil }
    return Diagnostic(
      "a pod of \(mount.controller) has mounted \(mount.claim) during the restore",
      reason: "it may have changed the restored files",
      remedy: "list the operator that manages it under restore.pause in aws.yaml, or scale it"
        + " to 0; then run \(.resume)")
  }
}
