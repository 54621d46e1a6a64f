import HelixModel
import HelixPlan
import HelixSpec

/// What a server's API says of the cluster beyond the list of its nodes.
struct ClusterMessages: Sendable, Hashable {
  /// By the node's name; nil when the API did not say.
  var conditions: [String: NodeSummary]?
  var plans: [UpgradePlanState]
  /// Nil when the API did not say.
  var pods: PodsNotReady?
  var components: [ComponentState]
  /// kubectl's error if discovery or the list of a resource type failed, so that objects may be missing.
  var listError: String?

  /// Whether the nodes and the pods were read, on which the cluster's health depends.
  var hasNodesAndPods: Bool { conditions != nil && pods != nil }

  /// For a server whose API is ready.
  static let fact = Fact<ClusterMessages>(
    "k3s-api", command: command, parse: parse,
    summary: { $0.conditions == nil ? "no answer" : "answers" })

  // One `kubectl get` lists all resource types. It prints nothing if one of them is unknown, so they are
  // taken from discovery. If the request for one type fails, kubectl prints the others and exits with 1.
  // Discovery also exits with 1 if an aggregated API such as metrics-server is down, which does not matter here.
  private static let command = #"""
    helix_api() { timeout 30 \#(K3sPaths.binary) kubectl --request-timeout=12s "$@"; }
    helix_unlisted() {
      printf 'unlisted %.300s\n' "$(printf '%s\n' "$1" | grep -iE '^(error|unable|the connection)' | head -n 1)"
    }
    helix_resources=$(helix_api api-resources -o name 2>&1) ||
      printf '%s\n' "$helix_resources" | awk '
        $0 == "nodes" { listed = 1 }
        /(fluxcd|cattle)[.a-z]*\// { failed = 1 }
        END { exit !listed || failed }' || helix_unlisted "$helix_resources"
    helix_types=$(printf '%s\n' "$helix_resources" |
      grep -xE '\#(ComponentState.types)|\#(UpgradePlanState.type)' | tr '\n' ,)
    if helix_objects=$(helix_api get "nodes,${helix_types}jobs.batch" -A -o jsonpath='\#(template)' 2>&1)
    then echo answered objects
    else helix_unlisted "$helix_objects"; fi
    \#(NodeSummary.script)
    \#(UpgradePlanState.script)
    \#(PodsNotReady.script)
    \#(ComponentState.script)
    echo asked
    """#

  private static let template =
    NodeSummary.template + UpgradePlanState.template + ComponentState.template
    + #"{range .items[?(@.kind=="Job")]}job{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Complete")].status}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Failed")].status}{"\n"}{end}"#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> ClusterMessages {
    let lines = answer.output.split(separator: "\n")
    guard lines.last == "asked" else {
      throw Diagnostic("the host did not report the state of its API", reason: "incomplete answer")
    }
    let words = FactLines(answer.output)
    let rows = lines.map { $0.split(separator: "\t", omittingEmptySubsequences: false) }
    let answered = words.all("answered")
    let nodes = NodeSummary.read(rows)
    return ClusterMessages(
      conditions: answered.contains("objects") || !nodes.isEmpty ? nodes : nil,
      plans: UpgradePlanState.read(rows),
      pods: answered.contains("pods") ? PodsNotReady(rows, lines: words) : nil,
      components: ComponentState.read(rows, isComplete: answered.contains("objects")),
      listError: words.has("unlisted") ? words["unlisted"] ?? "kubectl failed or timed out" : nil)
  }
}

/// The pods that should be ready and are not.
struct PodsNotReady: Sendable, Hashable {
  /// All of them; only the first are told one by one.
  var count: Int
  var pods: [StatusReport.Pod]

  // The table that the API itself makes is short, and has the reason in the word that people know;
  // whole pods of a large cluster would be hundreds of megabytes. Pods that ended are left out: those
  // that are done, those that their node has put out, and the failed ones of a Job that has come to its
  // end after all, according to `$helix_objects`. The phase is not in the table, whose
  // word for an evicted pod may be Error or ContainerStatusUnknown; a pod that is always restarted fails
  // only by being put out, and its controller has replaced it.
  // The rows `restarts` are for `ComponentState`.
  static let script = """
    helix_pods=$({
          for helix_phase in status.phase!=Succeeded,status.phase!=Failed \\
            status.phase=Failed,spec.restartPolicy!=Always; do
            helix_api get pods -A -o wide -L job-name --field-selector="$helix_phase" --no-headers ||
              exit 1
          done && echo helix-answered; } | awk '
          $0 == "helix-answered" { print "answered"; next }
          # Restarts may be three words: 31 (2m ago).
          { age = $6 ~ /^[(]/ ? 8 : 6 }
          $(age + 5) ~ /^helm-install-/ { print "restarts\\t" $1 "\\t" $(age + 5) "\\t" $5 }
          split($3, ready, "/") != 2 || ready[1] == ready[2] { next }
          $4 ~ /^(Completed|Succeeded|Evicted|NodeShutdown|Terminated|Preempting)$/ { next }
          { print "pod\\t" $1 "\\t" $2 "\\t" $3 "\\t" $4 "\\t" $age "\\t" $(age + 2) "\\t" $(age + 5) }')
        printf '%s\\n' "$helix_objects" "$helix_pods" | awk -F '\\t' '
          $1 == "job" { if ($4 == "True") done[$2 "/" $3] = 1; next }
          $1 == "restarts" { print; next }
          $1 == "answered" { print "answered pods"; print "pods", n + 0; next }
          $1 != "pod" || ($2 "/" $8) in done { next }
          # Those of kube-system are judged, so each of them is told.
          { ++n }
          n <= 200 || $2 == "kube-system" { print "pod\\t" $2 "\\t" $3 "\\t" $4 "\\t" $5 "\\t" $6 "\\t" $7 }'
    """

  init(_ rows: [[Substring]], lines: FactLines) {
    pods = rows.compactMap { row in
      guard row.first == "pod", row.count == 7 else { return nil }
      return StatusReport.Pod(
        namespace: String(row[1]), name: String(row[2]), ready: String(row[3]),
        reason: String(row[4]), node: row[6] == "<none>" ? nil : String(row[6]),
        isYoung: row[5].last == "s" && Int(row[5].dropLast()) != nil)
    }
    count = max(lines.number("pods") ?? 0, pods.count)
  }
}
