import Foundation
@testable import HelixCluster
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixRollout
@testable import HelixRun
import HelixSpec
@testable import HelixStatus
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// An excerpt of real program output with its expected interpretation.
///
/// Each recording file names its source and the program version. Every k3s, etcd or kubectl message that helix-infra
/// matches should have a recording. Never take these messages from the test lab.
struct Recording: Sendable, CustomTestStringConvertible {
  let name: String
  /// The name of the parser, which selects a case in `RecordingTests.interpretsRecording`.
  let parserName: String
  let expectedInterpretation: String
  let text: String

  static let all: [Recording] = {
    let folder = fixtureDirectory(of: "HelixAppTests").appending(path: "recordings")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []
    return names.sorted().compactMap { try? Recording(folder.appending(path: $0)) }
  }()

  private init(_ file: URL) throws {
    let parts = try String(contentsOf: file, encoding: .utf8).split(
      separator: "\n\n", maxSplits: 1)
    let head = FactLines(String(parts[0]))
    name = file.deletingPathExtension().lastPathComponent
    parserName = try #require(head["reader:"])
    expectedInterpretation = try #require(head["means:"])
    text = String(try #require(parts.last))
  }

  var testDescription: String { name }

  /// The recorded object's fields, keyed by the JSONPaths that helix-infra queries.
  ///
  /// The fields are parsed from `kubectl describe` or YAML output.
  var object: [String: String] {
    var object = [".metadata.name": "server-1"]
    var labels: [String] = []
    var yaml: [Substring: String] = [:]
    let paths = [
      "Name:": ".metadata.name", "Kubelet Version:": ".status.nodeInfo.kubeletVersion",
      "Unschedulable:": ".spec.unschedulable",
    ]
    func condition(_ type: String, _ status: String, _ reason: String) {
      object[#".status.conditions[?(@.type=="\#(type)")].status"#] = status
      object[#".status.conditions[?(@.type=="\#(type)")].reason"#] = reason
    }
    for line in text.split(separator: "\n") {
      let cells = line.split(separator: "  ").map { $0.trimmingCharacters(in: .whitespaces) }
      let label = (cells.last ?? "").split(separator: "=")
      let field = (cells.last ?? "").split(separator: ": ")
      if let path = paths[cells[0]] {
        object[path] = cells[1]
      } else if cells.count == 6 {
        condition(cells[0], cells[1], cells[4])
      } else if cells[0] == "Warning" {
        // Derive the Job's Failed condition from its event, because both have the same reason.
        condition("Failed", "True", cells[1])
      } else if label.count == 2 {
        labels.append(#""\#(label[0])":"\#(label[1])""#)
      } else if field.count == 2 {
        yaml[field[0]] = field[1].filter { $0 != "\"" }
      }
    }
    if let type = yaml["type"] { condition(type, yaml["status"] ?? "", yaml["reason"] ?? "") }
    object[".metadata.labels"] = "{\(labels.joined(separator: ","))}"
    object["member"] = yaml["etcd.k3s.cattle.io/node-name"]
    return object
  }
}

@Suite("recorded output of k3s, etcd and kubectl")
struct RecordingTests {
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("systemctl", "exit 0")
  }

  @Test(
    "parses each recorded k3s, etcd or kubectl output into the expected result",
    arguments: Recording.all)
  func interpretsRecording(_ recording: Recording) throws {
    let printRecording = "cat <<'END'\n\(recording.text)END"
    let meaning: String
    switch recording.parserName {
    case "journal":
      try host.program("systemctl", "case \"$*\" in *LoadState*k3s.service) echo =loaded ;; esac")
      try host.program("journalctl", printRecording)
      meaning = diagnosedCause(
        try host.run(.run(script: JoinDiagnosis.diagnosis.script)).output, JoinDiagnosis.diagnosis)
    case "upgrade": meaning = diagnosedCause(recording.text, UpgradeDiagnosis.diagnosis)
    case "etcd": meaning = try interpretEtcdMetrics(recording)
    case "version":
      try host.program("k3s", printRecording)
      meaning = try #require(try host.ask(InstalledBinary.fact)?.version).description
    case "pods": meaning = try interpretPods(recording)
    case "node": meaning = try interpretNode(recording.object)
    case "member": meaning = try interpretEtcdMember(recording.object)
    case "job":
      try stubKubectl("jobs", recording.object)
      let job = try #require(try host.ask(UpgradeObjects.fact)?.jobs.first)
      meaning = "a job of \(job.plan) that brings \(job.node) to \(job.version)"
    case "events":
      try stubKubectl("jobs", recording.object)
      meaning = diagnosedCause(
        try host.run(.run(script: UpgradeDiagnosis.diagnosis.script)).output,
        UpgradeDiagnosis.diagnosis)
    case "pod-events": meaning = try interpretPodEvents(recording)
    case "conflicts": meaning = try interpretConflicts(recording)
    default: meaning = "no such reader"
    }
    #expect(meaning == recording.expectedInterpretation)
  }

  /// Returns the cause that `WaitPolicy` detects in the output of a diagnosis script.
  private func diagnosedCause(_ output: String, _ diagnosis: TimeoutDiagnosis) -> String {
    var policy = WaitPolicy(interval: .seconds(1), backsOff: false)
    policy.recordDiagnosis(output, by: diagnosis)
    guard let knownError = policy.finding?.knownError else { return "no fault" }
    return knownError.cause + (knownError.isFatal ? "; waiting is in vain" : "")
  }

  private func interpretEtcdMetrics(_ recording: Recording) throws -> String {
    let metrics = try #require(
      try EtcdMetrics.fact.parse(FactAnswer(status: 0, output: recording.text + "asked")))
    return "a \(metrics.isLeader ? "leader" : "follower") that"
      + " \(metrics.isLearner ? "learns" : "votes"); \(metrics.leaderChanges ?? 0) changes of the leader"
  }

  /// Returns the diagnosis of a pod event in `kubectl describe` format: type, reason, age, source and message.
  private func interpretPodEvents(_ recording: Recording) throws -> String {
    let words = recording.text.split(separator: " ")
    let event = "\(words[1]): \(words.dropFirst(4).joined(separator: " "))"
    try host.program(
      "k3s",
      """
      case "$*" in *' get events '*) printf '%s\\t%s\\t%s\\n' \(["web-1", String(words[0]), event]
        .map(shellQuoted).joined(separator: " ")) other-1 Warning 'FailedMount: x' ;; esac
      """)
    let result = try host.run(.run(script: PodDiagnosis.diagnosis.script(of: ["shop", "web"])))
    return diagnosedCause(result.output, PodDiagnosis.diagnosis)
  }

  /// Summarizes the unhealthy pods in a recording.
  ///
  /// The kubectl stub emulates field selectors, and treats every pod that is not running as failed.
  private func interpretPods(_ recording: Recording) throws -> String {
    let rows = recording.text.split(separator: "\n").map { "default \($0)" }
    let running = rows.filter { $0.contains("Running") }
    // Emulate the `restartPolicy!=Always` selector, which matches all Job pods, by finding upgrade Job pods by name.
    let jobPods = rows.filter { $0.hasPrefix("default apply-") }
    let printed = { (rows: [String]) in
      rows.isEmpty ? ":" : "printf '%s\\n' \(rows.map(shellQuoted).joined(separator: " "))"
    }
    try host.program(
      "k3s",
      """
      case "$*" in
      *readyz*) printf ok ;;
      *status.phase=Failed,spec.restartPolicy!=Always*) \(printed(jobPods)) ;;
      *status.phase!=Failed*) \(printed(running)) ;;
      *' pods '*) \(printed(rows)) ;;
      esac
      """)
    let pods = try #require(try host.ask(ClusterAPIFacts.fact).pods)
    return pods.count == 0 ? "none is in trouble" : "\(pods.count) are in trouble"
  }

  /// Stubs kubectl to answer JSONPath queries for one object; fields that were not recorded are empty.
  private func stubKubectl(_ kind: String, _ object: [String: String]) throws {
    let values = object.map { path, value in
      "s|{\(path.replacingOccurrences(of: "[", with: #"\["#))}|\(value)|g"
    }
    // If a template covers several kinds, keep only the part for Nodes.
    let edits =
      ["s|^jsonpath=||", #"/kind=="Node"/s|{end}.*||"#] + values + [
        #"s|{"\\t"}|\t|g"#, #"s|{"\\n"}|\n|g"#, "s|{[.re][^}]*}||g",
      ]
    try host.program(
      "k3s",
      """
      for query; do :; done
      case "$*" in
      *readyz*) printf ok ;;
      *' get \(kind)'[\\ ,]*)
        printf %s "$query" | sed \(edits.map { "-e \(shellQuoted($0))" }.joined(separator: " ")) ;;
      esac
      """)
  }

  private func interpretNode(_ object: [String: String]) throws -> String {
    try stubKubectl("nodes", object)
    let live = try #require(try host.ask(NodeList.fact)?.nodes.values.first)
    let condition = try #require(try host.ask(ClusterAPIFacts.fact).conditions?.values.first)
    let membership = live.isVoter.map { $0 ? "a voter" : "a learner" } ?? "no member of etcd"
    let health = live.isReady ? "ready" : live.isReporting ? "heard and not ready" : "not heard"
    return [
      condition.isServer ? "a server" : nil, membership,
      condition.reason.isEmpty ? nil : "\(health): \(condition.reason)", live.version?.description,
    ].compactMap(\.self).joined(separator: ", ")
  }

  /// Describes the node's etcd membership as seen by another server.
  ///
  /// The other server's member list contains the recorded member name. If the recording has no member name, the list
  /// contains only that server, as it would after a cluster reset.
  private func interpretEtcdMember(_ object: [String: String]) throws -> String {
    try stubKubectl("nodes", object)
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/snap/db")
    try host.program(
      "curl",
      """
      case "$*" in
      */health) echo '{"health":"true"}' ;;
      */member/list) echo '{"members":[{"ID":"1","name":"\(object["member"] ?? "server-9-0a1b2c3d")"}]}' ;;
      esac
      """)
    let status = EtcdStatus(try host.run(.run(script: K3sQuorum.script)).output)
    var tracker = QuorumTracker(servers: [QuorumCheck.Server(host: "server-9", node: "server-9")])
    tracker.record(["server-9": try #require(status)], at: .zero)
    return tracker.votes.voters.contains("server-1") ? "a voter" : "no member of etcd"
  }

  private func interpretConflicts(_ recording: Recording) throws -> String {
    let cluster = try K3sCaseCluster("server server-1 server")
    let api = ClusterAPI(
      cluster: try K3sCluster(
        try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: []),
      operation: .apply)
    let object = ClusterObject(
      api: api,
      manifest: ManifestObject(
        apiVersion: "apps/v1", kind: "Deployment", namespace: "default", name: "podinfo",
        body: Mapping(), location: cluster.placeholderLocation))
    return ApplyFailure(object: object, live: nil, message: recording.text, server: "master-1")
      .conflicts.map {
        "\($0.manager) manages \($0.fields.joined(separator: ", "))"
      }.joined(separator: "; ")
  }

  @Test("ignores client errors and already resolved errors in a server's journal")
  func ignoresIrrelevantErrors() throws {
    try host.program("systemctl", "case \"$*\" in *LoadState*k3s.service) echo =loaded ;; esac")
    try host.program(
      "journalctl",
      """
      cat <<'END'
      level=info msg="Failed to test data store connection: this server is a not a member of the etcd cluster. Found []"
      level=info msg="k3s is up and running"
      level=error msg="Sending HTTP/1.1 401 response to 10.0.0.21:40112: not authorized"
      END
      """)
    let diagnosis = JoinDiagnosis.diagnosis
    #expect(
      diagnosedCause(try host.run(.run(script: diagnosis.script)).output, diagnosis) == "no fault")
  }

  @Test("queries etcd on [::1] in an IPv6-only cluster")
  func loopback() throws {
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/snap/db")
    try host.program(
      "curl", #"case "$*" in *'//[::1]:2381/health') echo '{"health":"true"}' ;; *) exit 7 ;; esac"#
    )
    #expect(try host.ask(K3sHostState.fact).etcdIsHealthy == true)
    let cluster = try K3sCaseCluster("server master-1 server")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let server = K3sNode(
      cluster: k3s, member: k3s.servers[0], role: .server, location: cluster.placeholderLocation,
      operation: .apply)
    #expect(try host.run(.wait(HealthGate(node: server).etcdIsHealthy)).status == 0)
  }

  @Test("never suggests uninstalling k3s as a fix")
  func fixesNeverUninstall() {
    #expect(Recording.all.count >= 47)
    for knownError in JoinDiagnosis.afterRestart.knownErrors
      + UpgradeDiagnosis.diagnosis.knownErrors
    {
      #expect(!knownError.remedy.text.contains("uninstall.sh"), "\(knownError.pattern)")
    }
  }

  @Test(
    "a suggested fix names the relevant setting or command",
    arguments: [
      ("CA cert validation failed", "tls-san"), ("not authorized", "agent-token"),
      ("etcdserver: no leader", "--lost"), ("sent MsgPreVote request to", "2380/tcp"),
      ("dial unix /run/k3s/containerd/containerd.sock: connect: connection refused", "socket"),
      ("dial tcp 192.0.2.11:6443: connect: connection refused", "6443/tcp"),
    ])
  func remedies(_ line: String, _ keyword: String) throws {
    let remedy = try #require(JoinDiagnosis.diagnosis.latestFinding(in: [line])).knownError.remedy
      .text
    #expect(remedy.contains(keyword) && !remedy.contains("reset"))
  }
}
