import HelixKubernetes
import HelixModel
import HelixPlan

/// The node conditions, pods, components, UpgradePlans and backups read from a server's API.
struct ClusterAPIFacts: Sendable, Hashable {
  /// The conditions by node name; nil if the API did not respond.
  var conditions: [String: NodeSummary]?
  var plans: [UpgradePlanState]
  /// The pods that are not ready; nil if the API did not respond.
  var pods: PodsNotReady?
  var components: [ComponentState]
  /// kubectl's error if API discovery or a list request failed.
  ///
  /// If this is set, some objects may be missing.
  var listError: String?
  /// The Velero Schedules, or an empty array if Velero is not installed.
  var backupSchedules: [BackupSchedule] = []
  /// kubectl's error if Velero's objects could not be listed.
  var backupListError: String?

  /// Whether both the nodes and the pods were read.
  ///
  /// Both are needed to determine the cluster's health.
  var hasNodesAndPods: Bool { conditions != nil && pods != nil }

  /// The fact that reads this state.
  ///
  /// It must run on a server whose API is ready.
  static let fact = Fact<ClusterAPIFacts>(
    "k3s-api", command: command, parse: parse,
    summary: { $0.conditions == nil ? "no answer" : "answers" })

  private static let command: Script = .clusterMessages(
    template: template, backupTemplate: BackupSchedule.template)

  private static let template =
    NodeSummary.template + UpgradePlanState.template + ComponentState.template
    + #"{range .items[?(@.kind=="Job")]}job{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Complete")].status}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Failed")].status}{"\n"}{end}"#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> ClusterAPIFacts {
    let lines = answer.output.split(separator: "\n")
    guard lines.last == "asked" else {
      throw Diagnostic(
        "the host did not report the state of its API", reason: "incomplete response")
    }
    let words = FactLines(answer.output)
    let rows = lines.map { $0.split(separator: "\t", omittingEmptySubsequences: false) }
    let answered = words.all("answered")
    let nodes = NodeSummary.read(rows)
    func failure(_ key: String) -> String? {
      words.has(key) ? words[key] ?? "kubectl failed or timed out" : nil
    }
    return ClusterAPIFacts(
      conditions: answered.contains("objects") || !nodes.isEmpty ? nodes : nil,
      plans: UpgradePlanState.read(rows),
      pods: answered.contains("pods") ? PodsNotReady(rows, lines: words) : nil,
      components: ComponentState.read(rows, isComplete: answered.contains("objects")),
      listError: failure("unlisted"), backupSchedules: BackupSchedule.read(rows),
      backupListError: failure("backups-unlisted"))
  }
}

/// The pods that are unexpectedly not ready.
struct PodsNotReady: Sendable, Hashable {
  /// The total number of unready pods, which can exceed `pods.count`.
  var count: Int
  var pods: [StatusReport.Pod]

  init(_ rows: [[Substring]], lines: FactLines) {
    pods = rows.compactMap { row in
      guard row.first == "pod", row.count == 7 else { return nil }
      return StatusReport.Pod(
        namespace: String(row[1]), name: String(row[2]), ready: String(row[3]),
        reason: String(row[4]), node: row[6] == "<none>" ? nil : String(row[6]),
        isRecent: row[5].last == "s" && Int(row[5].dropLast()) != nil)
    }
    count = max(lines.number("pods") ?? 0, pods.count)
  }
}
