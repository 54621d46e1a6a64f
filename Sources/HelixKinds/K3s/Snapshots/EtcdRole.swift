package import HelixModel
package import HelixPlan

/// Saves, prunes and restores snapshots of etcd, and defragments it; what `helix-infra etcd` applies.
package enum EtcdRole: RoleKind {
  package static let role = RoleSpec(name: "helix.infra.etcd", command: "etcd")

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    var cluster = try K3sCluster(
      call.clusterSpec(in: inventory, for: role), inventory: inventory, managed: [])
    switch call.request {
    case .saveSnapshot(let name, let folder):
      return [SnapshotSave(cluster: cluster, name: name, folder: folder, requiresUpload: true)]
    case .pruneSnapshots(let name, let keep):
      return cluster.servers.map {
        SnapshotPrune(cluster: cluster, host: $0.host, name: name, keep: keep)
      }
    case .restoreSnapshot(let name, let sha256, let anyRelease):
      return [
        SnapshotRestore(
          cluster: cluster, name: name, sha256: sha256, anyRelease: anyRelease,
          location: call.location)
      ]
    case .prepareRestore:
      cluster.startsFromSnapshot = true
      return installation(of: cluster, at: call.location)
    case .checkSnapshot(let name, let folder):
      cluster.startsFromSnapshot = true
      return installation(of: cluster, at: call.location)
        + [SnapshotCheck(cluster: cluster, name: name, folder: folder, location: call.location)]
    case .restoreCluster(let name, let folder):
      cluster.startsFromSnapshot = true
      return installation(of: cluster, at: call.location)
        + [
          SnapshotRestore(
            cluster: cluster, name: name, part: .data(folder: folder), location: call.location)
        ]
    case .startRestored:
      return [
        SnapshotRestore(cluster: cluster, name: "", part: .start, location: call.location)
      ]
    case .defragment: return [EtcdDefragmentation(cluster: cluster, location: call.location)]
    default: return []
    }
  }

  /// k3s and its files on the server that restores a snapshot from another site.
  private static func installation(
    of cluster: K3sCluster, at location: SourceLocation
  ) -> [any Resource] {
    let first = cluster.servers.prefix(1).map { cluster.node($0, .server, at: location) }
    return first.flatMap { [K3sPreflight(node: $0)] + K3sService(node: $0).parts }
  }
}

/// A snapshot that somebody asks for, and a copy of it on this machine.
struct SnapshotSave: Resource {
  let cluster: K3sCluster
  let name: String
  var folder: String?
  /// Whether k3s is uninstalled after it: where nothing is left, nothing has to be saved.
  var isLast = false
  /// Whether a failed upload to S3 is an error.
  ///
  /// A snapshot that only guards another operation is restored from the server's disk, so S3 must not block it.
  var requiresUpload = false

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "snapshot", name: name) }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let server = clusterState.runningServers.first {
      clusterState.states[$0.host]?.datastore == .etcd
    }
    if isLast, clusterState.serversWithData.isEmpty {
      return .unchanged(reason: "no server has data of the cluster")
    }
    guard let host = server?.host else {
      return .refused(
        Diagnostic(
          "no etcd of \(cluster.name) answers, so none can be saved",
          remedy: isLast
            ? "start the servers, or go on without a last snapshot: --no-snapshot"
            : "start the servers; earlier snapshots are shown by: helix-infra etcd list"))
    }
    var steps = [SnapshotList.save(StepID(address, "save"), as: name, of: cluster, on: host)]
    if let folder {
      let newest = SnapshotList.newest(name, of: cluster, on: host)
      steps.append(
        step(
          "copy", "copy it to \(folder)", on: host, after: steps.map(\.id),
          [.download(FileDownload(script: newest, folder: folder))], timeout: 3600))
    }
    if requiresUpload, cluster.copiesSnapshotsToS3(on: host) {
      let script = S3Snapshots.verifyUpload(of: SnapshotList.newest(name, of: cluster, on: host))
      steps.append(
        step(
          "upload", "verify that k3s uploaded it to S3", on: host, after: steps.map(\.id),
          [.run(script: script)]))
    }
    return .change(
      ResourceChange(
        .create, fields: [FieldChange("snapshot", after: "\(name)-… on \(host)")],
        reason: "as asked", steps: steps))
  }
}

/// Deletes the oldest snapshots on a server's disk; k3s forgets them by itself, and copies in S3 stay.
struct SnapshotPrune: Resource {
  let cluster: K3sCluster
  let host: HostName
  let name: String
  let keep: Int

  private var list: Fact<SnapshotList> { SnapshotList.fact(of: cluster, on: host) }
  var address: ResourceAddress { ResourceAddress(host: host, kind: "snapshots", name: name) }
  var requiredFacts: [FactQuery] { [FactQuery(list, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let all = try facts.read(list, on: host).snapshots.filter {
      !$0.isRemote && isMeant($0.name)
    }
    let old = all.sorted { ($0.saved, $0.name) > ($1.saved, $1.name) }.dropFirst(keep)
    guard !old.isEmpty else {
      return .unchanged(reason: "\(all.count) snapshots, \(keep) may stay")
    }
    let files = old.map { shellQuoted($0.location) }.joined(separator: " ")
    return .change(
      ResourceChange(
        .delete, fields: old.map { FieldChange($0.name, before: "\($0.size >> 10) KiB") },
        reason: "\(keep) are kept",
        steps: [
          step(
            "delete", "delete \(old.count) old snapshots on \(host)", on: host,
            run: "rm -f -- \(files)")
        ]))
  }

  /// k3s adds the node's name and the time; other words that begin alike are other snapshots.
  private func isMeant(_ file: String) -> Bool {
    let prefix = "\(name)-\(host.rawValue.lowercased())-"
    let time = file.dropFirst(prefix.count).prefix { $0 != "." }
    return file.hasPrefix(prefix) && !time.isEmpty && time.allSatisfy(\.isNumber)
  }
}
