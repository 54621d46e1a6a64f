import HelixApp
import HelixFailover
import HelixModel
import HelixVolumes

/// The lists of volumes, and the age of their data.
extension FailoverText {
  /// Returns a summary, followed by one line per claim.
  func volumeLines(_ coverage: VolumeCoverage?) -> [String] {
    guard let coverage else { return ["unknown, because the cluster is not responding"] }
    let backup = coverage.backup.map { name, started in
      "; backup \(name)" + (started.map { ", \(duration(since: $0)) old" } ?? "")
    }
    let rows = coverage.entries.map {
      [
        $0.claim, $0.location,
        describe($0.status) + detail(of: $0),
      ]
    }
    return [counted(rows.count, "bound claim") + (backup ?? "")] + tableLines(rows)
  }

  func volumes(_ coverage: VolumeCoverage?) -> String {
    labelled(section("volumes", volumeLines(coverage)))
  }

  /// Lists the claims of a target whose changes are discarded.
  func discardedVolumes(_ coverage: VolumeCoverage?) -> String {
    guard let coverage else { return volumes(nil) }
    let rows = coverage.entries.filter { $0.status != .external }.map {
      [$0.claim, $0.location, "its changes are discarded" + newestBackup(of: $0)]
    }
    return labelled(section("volumes", tableLines(rows)))
  }

  func dataLossLine(_ point: RecoveryPoint) -> String {
    let omitted =
      point.omitsVolumes ? ["volumes whose data does not move are not restored at all"] : []
    return labelled(section("data loss", ["the restored data is \(age(of: point))"] + omitted))
  }

  func age(of point: RecoveryPoint) -> String {
    guard let time = point.time else { return "as old as the backup, whose age is unknown" }
    return point.isBackupAgeUnknown
      ? "at least \(duration(since: time)) old; the age of the volumes' backup is unknown"
      : "\(duration(since: time)) old"
  }

  private func duration(since time: Int) -> String {
    DurationText(seconds: max(0, now - time)).oneUnit()
  }

  private func detail(of entry: VolumeCoverage.Entry) -> String {
    if entry.status.isLeftBehind { return newestBackup(of: entry) }
    return entry.hasReusedPath ? "; a restore on this node renames its directory first" : ""
  }

  private func newestBackup(of entry: VolumeCoverage.Entry) -> String {
    entry.newestBackup.map { "; newest backup \(duration(since: $0)) ago" } ?? "; no known backup"
  }

  private func describe(_ status: VolumeCoverage.Status) -> String {
    switch status {
    case .covered: "in the backup"
    case .handledByCommand: "left to the restore command; its backup is not checked"
    case .excluded: "excluded; its data will not move"
    case .unconfigured: "no restore is configured; its data will not move"
    case .uncovered(let reason): "not in the backup: \(reason)"
    case .notRestored: "not restored; its data will not move"
    case .external: "outside the cluster; the destination must be able to reach it"
    }
  }

  func keptVolumes(_ volumes: [(claim: String, place: String)]) -> String {
    "The old volumes are kept until you delete them or their machines:\n"
      + plainTable(volumes.map { ["  \($0.claim)", printable($0.place)] })
  }
}
