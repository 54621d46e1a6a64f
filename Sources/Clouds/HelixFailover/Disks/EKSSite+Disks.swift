import HelixAWS
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The EBS volumes of an EKS target.
extension EKSSite {
  func snapshotDisks(in move: FailoverSites) async throws -> Bool {
    try await move.takeDiskSnapshots(at: target) { try await disksToDelete() }
  }

  func keepDisks(in move: FailoverSites) async throws {
    let volumes = try await volumesToDelete()
    if !volumes.isEmpty {
      // A retained volume still refers to the UID of its deleted claim, so no later claim binds to it.
      let patches = volumes.map(ObjectPatch.retaining)
      let phase = PhaseChange(
        type: "disks", title: "retain the volumes of the restored namespaces", host: .aws,
        fields: volumes.map { FieldChange("claim \($0.claim)", before: "Delete", after: "Retain") },
        reason: "they have no snapshot",
        instructions: target.api.patchInstructions(patches, titled: "retain the volumes"))
      try await move.runner.apply(phase, at: home)
    }
    try await terminateMachines(in: move)
  }

  func keptDisks(by record: ClusterRecord?) async throws -> [RetainedResource] {
    // Query EC2 first, so that the status needs the Kubernetes API only if the EBS driver has a detached volume. The
    // driver sets this tag on all of its volumes (kubernetes-sigs/aws-ebs-csi-driver#844).
    let detached = try await volumeIDs([
      "Name=status,Values=available", "Name=tag-key,Values=CSIVolumeName",
    ])
    guard !detached.isEmpty, try await state().arn != nil else { return [] }
    let volumes = try await objects().persistentVolumes
    let kept: [Disk] = volumes.filter { $0.isRetained && $0.isReleased }.compactMap(\.disk)
    return kept.filter { detached.contains($0.id) }.map {
      RetainedResource(retained: $0, region: target.target.region.value)
    }
  }

  private func disksToDelete() async throws -> [Disk] {
    let disks: [Disk] = try await volumesToDelete().compactMap(\.disk)
    guard !disks.isEmpty else { return [] }
    // After an interrupted cleanup, a PersistentVolume can refer to a deleted EBS volume.
    let existing = try await volumeIDs([
      "Name=status,Values=available,in-use",
      "Name=volume-id,Values=\(disks.map(\.id).joined(separator: ","))",
    ])
    return disks.filter { existing.contains($0.id) }
  }

  /// Returns the volumes that `terminateMachines` would delete, including those whose claim is already deleted.
  private func volumesToDelete() async throws -> [PersistentVolume] {
    guard try await state().usage != nil else { return [] }
    let objects = try await objects()
    let namespaces = objects.velero.restores.flatMap(\.namespaces)
    return objects.persistentVolumes.filter {
      !$0.isRetained && namespaces.contains($0.claim.namespace)
    }
  }

  private func volumeIDs(_ filters: [String]) async throws -> [String] {
    try await home.read(Disk.volumeIDsFact(target.template, filters: filters), of: target)
  }
}

extension PersistentVolume {
  fileprivate var isRetained: Bool { reclaimPolicy == "Retain" }
  fileprivate var disk: Disk? { ebsVolumeID.map { Disk(id: $0, owner: .claim(claim.description)) } }
}
