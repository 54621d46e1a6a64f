import HelixCluster
import HelixModel
import HelixPlan

/// Deletes the oldest snapshots from a server's disk.
///
/// Copies of another server's snapshots are counted separately, so they never displace the server's own.
///
/// k3s cleans up the corresponding snapshot records. Copies in S3 are kept.
struct SnapshotPrune: Resource {
  let cluster: K3sCluster
  let host: HostName
  let name: String
  let retentionCount: Int

  private var snapshotListFact: Fact<SnapshotList> { SnapshotList.fact(of: cluster, on: host) }
  var address: ResourceAddress { ResourceAddress(host: host, kind: "snapshots", name: name) }
  var requiredFacts: [FactQuery] { [FactQuery(snapshotListFact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let local = try facts.read(snapshotListFact, on: host).snapshots.filter { !$0.isRemote }
      .sorted { ($0.savedAt, $0.name) > ($1.savedAt, $1.name) }
    let byOrigin = cluster.servers.map { server in
      local.filter { matchesSnapshotName($0.name, savedOn: server.host) }
    }
    let all = byOrigin.flatMap(\.self)
    let old = byOrigin.flatMap { $0.dropFirst(retentionCount) }
    guard !old.isEmpty else {
      return .unchanged(
        reason:
          "\(all.count) snapshot\(all.count == 1 ? "" : "s"), within the retention limit of \(retentionCount)"
      )
    }
    let files = old.map { shellQuoted($0.location) }.joined(separator: " ")
    return .change(
      ResourceChange(
        .delete, fields: old.map { FieldChange($0.name, before: "\($0.size >> 10) KiB") },
        reason: "retention limit is \(retentionCount)",
        steps: [
          step(
            "delete", "delete \(old.count) old snapshot\(old.count == 1 ? "" : "s") on \(host)",
            on: host,
            run: "rm -f -- \(files)")
        ]))
  }

  /// Returns whether a file name has the k3s snapshot format `NAME-NODE-TIME` for this exact name and node.
  ///
  /// With an S3 config Secret, `NODE-TIME` appears twice; see save-snapshot.sh.
  private func matchesSnapshotName(_ file: String, savedOn origin: HostName) -> Bool {
    let node = "-\(cluster.nodeName(of: origin))-"
    guard file.hasPrefix(name + node) else { return false }
    let times = String(file.dropFirst(name.count + node.count)).replacing(node, with: "")
      .prefix { $0 != "." }
    return !times.isEmpty && times.allSatisfy(\.isNumber)
  }
}
