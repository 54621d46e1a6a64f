import HelixKubernetes
package import HelixModel
package import HelixSpec

/// Validation of the namespaces that move to or from an EKS target.
extension ClusterObjects {
  /// Returns an error if a namespace configured for the EKS target could not be restored from this site's data.
  package func namespaceRestoreProblem(of target: AWSSpec.Target, in backup: String?) -> Diagnostic?
  {
    guard let restore = target.restore, let schedule = restore.veleroSchedule,
      !restore.namespaces.isEmpty
    else { return nil }
    let source = backup.map { ObjectName(namespace: schedule.namespace, name: $0) }
    let unsaved = source.flatMap { claimsWithoutBackupError(target, restore, $0) }
    if api.isEKS { return unlistedNamespaceError(target, restore) ?? unsaved }
    return missingNamespaceError(target, restore) ?? missingStorageClassError(target, restore)
      ?? unsaved
      ?? source.flatMap { oversizedClaimsError(target, restore, $0) }
  }

  private func unlistedNamespaceError(_ target: AWSSpec.Target, _ restore: AWSSpec.Restore)
    -> Diagnostic?
  {
    let restored = velero.restores.flatMap(\.namespaces)
    guard let dropped = restored.first(where: { !restore.namespaces.contains($0) }) else {
      return nil
    }
    return Diagnostic(
      "namespace \(dropped) was restored at \(target.name.value), but aws.yaml no longer lists it",
      reason: "the failback would delete it without restoring its volumes",
      remedy: "add it to restore.namespaces until the failback is complete",
      at: target.name.location)
  }

  private func missingNamespaceError(_ target: AWSSpec.Target, _ restore: AWSSpec.Restore)
    -> Diagnostic?
  {
    guard let missing = restore.namespaces.first(where: { !namespaces.contains($0) }) else {
      return nil
    }
    return Diagnostic(
      "namespace \"\(missing)\" does not exist",
      remedy: suggestion(for: missing, among: namespaces) ?? "remove it from restore.namespaces",
      at: target.name.location)
  }

  private func claimsWithoutBackupError(
    _ target: AWSSpec.Target, _ restore: AWSSpec.Restore, _ backup: ObjectName
  ) -> Diagnostic? {
    let unsaved = claims.keys.filter {
      restore.includes($0) && velero.volumeBackup(of: $0, in: backup) == nil
    }
    guard !unsaved.isEmpty else { return nil }
    return Diagnostic(
      "backup \(backup.name) has no files of \(unsaved.sorted().map(\.description).joined(separator: ", "))",
      reason:
        "every claim in the namespaces is restored from its files, also that of a network volume",
      remedy:
        "fix the cause; see docs/guides/failover-data.md; or list the claims under restore.exclude",
      at: target.name.location)
  }

  private func missingStorageClassError(_ target: AWSSpec.Target, _ restore: AWSSpec.Restore)
    -> Diagnostic?
  {
    let unmapped = claims.filter {
      restore.namespaces.contains($0.key.namespace)
        && !target.storageClasses.contains($0.value.storageClass)
    }
    guard let (name, claim) = unmapped.min(by: { $0.key < $1.key }) else { return nil }
    return Diagnostic(
      "claim \(name) has the storage class \"\(claim.storageClass)\", which \(target.name.value) does not have",
      reason: "the claim would get no volume at EKS, and the restore would wait for it",
      remedy: "add the class to storage-classes", at: target.name.location)
  }

  /// Returns an error if the files of a claim would not fit into its EBS volume.
  ///
  /// The local-path provisioner does not enforce a claim's size. The EBS driver rounds the size up to a whole GiB.
  private func oversizedClaimsError(
    _ target: AWSSpec.Target, _ restore: AWSSpec.Restore, _ backup: ObjectName
  ) -> Diagnostic? {
    let gibibyte = Double(1 << 30)
    let oversized = claims.filter { name, claim in
      guard restore.includes(name), let size = claim.bytes,
        let saved = velero.volumeBackup(of: name, in: backup)
      else { return false }
      return Double(saved.bytes) > (size / gibibyte).rounded(.up) * gibibyte
    }
    guard !oversized.isEmpty else { return nil }
    return Diagnostic(
      "the files of \(oversized.keys.sorted().map(\.description).joined(separator: ", ")) do not fit into the claim's size",
      reason: "an EBS volume has only the size that its claim requests",
      remedy: "copy the files to a larger claim", at: target.name.location)
  }
}

extension ClusterObjects {
  /// Returns an error if Velero's node agent would not run on the elastic nodes of a target.
  package func nodeAgentProblem(for target: AWSSpec.Target) -> Diagnostic? {
    guard target.autoscale != nil, let schedule = target.restore?.veleroSchedule else { return nil }
    let name = ObjectName(namespace: schedule.namespace, name: "node-agent")
    guard let agent = pausableObjects.first(where: { $0.kind == .daemonSet && $0.name == name }),
      !agent.toleratedKeys.contains(where: ["", AgentPools.elasticLabel].contains)
    else { return nil }
    // For the backup failure, see `BackupPodVolumes` in vmware-tanzu/velero pkg/podvolume/backupper.go.
    return Diagnostic(
      "DaemonSet \(name) does not tolerate the taint \(AgentPools.elasticLabel)",
      reason:
        "a pod with an emptyDir on an elastic node would fail every backup, also the final one of a failback",
      remedy:
        "give the node agent the toleration { key: \(AgentPools.elasticLabel), operator: Exists }",
      at: target.name.location)
  }
}
