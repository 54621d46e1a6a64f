import HelixK3s
import HelixModel
import HelixPlan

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
