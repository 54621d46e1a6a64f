import HelixAWS
import HelixCluster
import HelixKubernetes
import HelixModel
import HelixSpec
import HelixVolumes

/// Checks that the target can read the Velero backup, and has room for its files.
extension ClusterChecks {
  private var selectedBackup: VeleroObjects.Backup? {
    let namespace = target.target.restore?.veleroSchedule?.namespace
    return objects.velero.backups.first { $0.name.namespace == namespace && $0.name.name == backup }
  }

  /// The PodVolumeBackups that Velero would restore.
  var restoredFiles: [VeleroObjects.VolumeBackup] {
    guard let restore = target.target.restore, let source = selectedBackup?.name else { return [] }
    let claims: [ObjectName] =
      target.target.platform == .eks ? objects.claims.keys.sorted() : objects.volumes.map(\.claim)
    return claims.filter(restore.includes)
      .compactMap { objects.velero.volumeBackup(of: $0, in: source) }.filter(\.hasFiles)
  }

  /// A finding if the backups are stored in the cluster, or appear to be stored at the primary site.
  var backupLocationFindings: [Diagnostic] {
    guard let schedule = target.target.restore?.veleroSchedule,
      let location = backupLocation(of: schedule)
    else { return [] }
    let host = urlAuthority(of: location.url).host
    let servers = workloads(serving: host, from: schedule.namespace)
    let evidence: String? =
      servers.isEmpty
      ? OnSiteServices(inventory).evidence(for: location.url)
      : "\(host) is a Service of the cluster"
    guard let evidence else { return [] }
    // A server with a node-bound volume cannot start before the restore. Any other may be a gateway to another store.
    let local = Set(objects.volumes.map(\.claim))
    let isCertain =
      target.target.platform == .ec2 && !restoredFiles.isEmpty && !servers.isEmpty
      && servers.allSatisfy { !local.isDisjoint(with: $0.claims) }
    return [
      Diagnostic(
        "Velero location \(location.name) \(isCertain ? "is" : "appears to be") at the primary site",
        reason: "\(evidence); without the backups, \(target.name) cannot restore the volumes",
        remedy:
          "set the location's s3Url, bucket and credentials to an object store outside the"
          + " primary site, then take a backup: "
          + .shell(
            "velero backup create --namespace \(shellQuoted(schedule.namespace))"
              + " --from-schedule \(shellQuoted(schedule.name))"),
        at: target.target.name.location, severity: isCertain ? .error : .warning)
    ]
  }

  private func backupLocation(of schedule: ObjectName) -> VeleroObjects.Location? {
    let template = objects.velero.schedules.first { $0.name == schedule }?.template
    let name: String = selectedBackup?.location ?? template?.mapping?["storageLocation"]?.text ?? ""
    return objects.velero.locations.first {
      $0.name.namespace == schedule.namespace
        && (name.isEmpty ? $0.isDefault : $0.name.name == name)
    }
  }

  /// Returns the workloads behind `SERVICE[.NAMESPACE[.svc[.DOMAIN]]]`, as a pod in `namespace` resolves that name.
  private func workloads(serving host: String, from namespace: String) -> [WorkloadPlacement] {
    let parts = host.split(separator: ".").map(String.init)
    guard !parts.isEmpty, parts.count < 3 || parts[2] == "svc" else { return [] }
    let service = ObjectName(namespace: parts.count > 1 ? parts[1] : namespace, name: parts[0])
    return objects.placements.filter { $0.services.contains(service) }
  }

  /// A finding if the files would fill more than 80% of one disk of an EC2 target.
  ///
  /// The scheduler ignores the free space for local-path volumes, so it can put all of them on one node.
  var diskSizeFindings: [Diagnostic] {
    let spec = target.target
    let sizes: [Double] = restoredFiles.map { Double($0.bytes) / 0x1p30 }
    let total: Double = sizes.reduce(0, +)
    let disk = Double(spec.diskSize)
    guard spec.platform == .ec2, total > disk * 0.8 else { return [] }
    let machines = spec.servers + spec.agents
    let exceedsDisks = total > disk * Double(machines) || sizes.contains { $0 > disk }
    // A preparation playbook may mount other storage.
    let isCertain = exceedsDisks && spec.preparationPlaybook == nil
    let gibibytes = Int(total.rounded(.up))
    return [
      Diagnostic(
        "the volumes \(isCertain ? "do" : "may") not fit on the disks of \(target.name)",
        reason:
          "the backup has \(gibibytes) GiB of files, and one instance has \(spec.diskSize) GiB for"
          + " its system, images and volumes",
        remedy:
          "set \"disk-size: \(gibibytes * 5 / 4 + 10)\" for the target, and apply a playbook with the"
          + " role \(AWSFailoverRole.role.name); or, to fail over without their data, list claims under restore.exclude",
        at: spec.name.location, severity: isCertain ? .error : .warning)
    ]
  }
}
