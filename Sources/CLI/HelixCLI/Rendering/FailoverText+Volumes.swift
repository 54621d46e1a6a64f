import HelixApp
import HelixFailover
import HelixModel

/// The lists of node-bound volumes.
extension FailoverText {
  /// Returns a summary, followed by one line per volume.
  func volumeLines(_ coverage: VolumeCoverage?) -> [String] {
    guard let coverage else { return ["cannot be listed, because the cluster is not responding"] }
    guard !coverage.entries.isEmpty else { return ["none is bound to a node"] }
    let backup = coverage.backup.map { name, started in
      "; backup \(name)"
        + (started.map { ", \(DurationText(seconds: max(0, now - $0)).oneUnit()) old" } ?? "")
    }
    let rows = coverage.entries.map { [$0.claim, $0.node ?? "-", describe($0.status)] }
    return ["\(coverage.entries.count) bound to nodes\(backup ?? "")"] + tableLines(rows)
  }

  func volumes(_ coverage: VolumeCoverage?) -> String {
    labelled(section("volumes", volumeLines(coverage)))
  }

  private func describe(_ status: VolumeCoverage.Status) -> String {
    switch status {
    case .covered: "in the backup"
    case .handledByCommand: "left to the restore command; its backup is not checked"
    case .excluded: "excluded; its data will not move"
    case .unconfigured: "no restore is configured; its data will not move"
    case .uncovered(let reason): "not in the backup: \(reason)"
    }
  }

  func keptVolumes(_ volumes: [(claim: String, place: String)]) -> String {
    "The old volumes are kept until you delete them or their machines:\n"
      + plainTable(volumes.map { ["  \($0.claim)", printable($0.place)] })
  }
}
