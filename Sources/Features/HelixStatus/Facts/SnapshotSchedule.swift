import HelixCluster
import HelixModel
import HelixPlan

/// A server's snapshot schedule and its newest snapshot.
///
/// The settings are read on the host, because cluster.yaml may have changes that are not applied yet. Times are in
/// seconds since 1970.
struct SnapshotSchedule: Sendable, Hashable {
  /// The default of `etcd-snapshot-schedule-cron` (k3s pkg/cli/cmds/server.go).
  private static let defaultExpression = "0 */12 * * *"

  /// The cron expression; nil if scheduled snapshots are disabled.
  var expression: String?
  /// The creation time of the server's etcd member; nil without etcd.
  var memberSince: Int?
  /// The time of the newest snapshot on the server's disk, whether or not it was scheduled.
  var savedAt: Int?
  /// The settings that decide whether and where k3s uploads snapshots.
  var s3Settings: [String: String] = [:]

  static let fact = Fact<SnapshotSchedule>(
    "k3s-snapshot-schedule",
    command: .snapshotSchedule,
    setup: unitCache, parse: parse, summary: { $0.savedAt.map(String.init) ?? "none" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> SnapshotSchedule {
    let lines = FactLines(answer.output)
    guard lines.has("asked") else {
      throw Diagnostic(
        "cannot list the snapshots on the server",
        reason: "the snapshot directory cannot be read, or the host's output is incomplete",
        remedy: "check the disk or mount of etcd-snapshot-dir")
    }
    return SnapshotSchedule(
      expression: lines.has("disabled") ? nil : lines["schedule"] ?? defaultExpression,
      memberSince: lines.number("member-since"), savedAt: lines.number("saved"),
      s3Settings: Dictionary(
        lines.all("s3").map { words(of: $0) }.filter { $0.count > 1 }.map { ($0[0], $0[1]) }
      ) { _, last in last })
  }
}
