import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan

/// The facts that only a support bundle reads.
package enum SupportFacts {
  /// The credentials stored on a node.
  ///
  /// They are read only so that they can be redacted from the logs of all nodes.
  package static let credentials = Fact<[SecretValue]>(
    "k3s-credentials",
    command: .nodeCredentialsFact, redaction: SettingsRedaction.onlyCredentials,
    parse: parseCredentials, summary: { _ in "read" })

  /// The member list in JSON, as reported by the server's local etcd; nil if the server has no etcd.
  ///
  /// The request needs no quorum, because it does not set `linearizable` (etcd api/etcdserverpb/rpc.proto).
  package static let etcdMembers = Fact<String?>(
    "etcd-member-list",
    command: """
      \(ScriptLibrary.etcdAPI)
      [ ! -d "$helix_data/server/db/etcd/member" ] || helix_etcd_api cluster/member/list '{}' 5
      """,
    parse: parseMembers, summary: { _ in "read" })

  /// The newest Kubernetes events of all namespaces, oldest first, in tab-separated columns.
  package static let events = Fact<String>(
    "k3s-events",
    command: """
      \(ScriptLibrary.kubectl)
      if helix_events=$(helix_kubectl_within 30 --request-timeout=15s get events --all-namespaces \\
        --sort-by=.metadata.creationTimestamp -o jsonpath=\(shellQuoted(eventTemplate)) 2>&1)
      then printf '%s\\n' "$helix_events" | tail -c \(maxEventBytes)
      else printf '%s\\n' "$helix_events" | tail -n 1; exit 1; fi
      """,
    parse: parseEvents, summary: { _ in "read" })

  private static let maxEventBytes = 2 << 20

  private static let eventColumns = [
    ("CREATED", "metadata.creationTimestamp"), ("LAST SEEN", "lastTimestamp"), ("COUNT", "count"),
    ("TYPE", "type"), ("REASON", "reason"), ("NAMESPACE", "metadata.namespace"),
    ("KIND", "involvedObject.kind"), ("NAME", "involvedObject.name"), ("MESSAGE", "message"),
  ]

  private static var eventTemplate: String {
    let cells = eventColumns.map { "{.\($0.1)}" }.joined(separator: #"{"\t"}"#)
    return #"{range .items[*]}\#(cells){"\n"}{end}"#
  }

  @Sendable
  private static func parseCredentials(_ answer: FactAnswer) throws(Diagnostic) -> [SecretValue] {
    if let failure = answer.failure { throw failure }
    guard answer.status == 0, answer.output.hasSuffix("\nend\n") else {
      throw Diagnostic(
        "cannot read the credentials on the host",
        reason: "a k3s config, token or environment file is unreadable")
    }
    var found = LiteralCredentials()
    let lines = FactLines(answer.output)
    for value in lines.all("secret") { found.add(SecretValue(value)) }
    for line in lines.all("text") { found.add(text: line) }
    for line in lines.all("export") {
      let parts = line.split(separator: "=", maxSplits: 1).map { String($0) }
      if parts.count == 2 { found.add(parts[1], ofVariable: parts[0]) }
    }
    for file in answer.output.split(separator: "\n").split(whereSeparator: { $0 == "yaml" }) {
      found.add(yaml: file.filter { $0.hasPrefix("| ") }.map { "\($0.dropFirst(2))\n" }.joined())
    }
    return found.values.uniqued()
  }

  @Sendable
  private static func parseMembers(_ answer: FactAnswer) throws(Diagnostic) -> String? {
    if let failure = answer.failure { throw failure }
    guard answer.status == 0 else { throw Diagnostic("etcd did not respond") }
    return answer.output.isEmpty ? nil : answer.output.trimmingWhitespace + "\n"
  }

  @Sendable
  private static func parseEvents(_ answer: FactAnswer) throws(Diagnostic) -> String {
    if let failure = answer.failure { throw failure }
    guard answer.status == 0 else {
      let error = answer.output.trimmingWhitespace
      throw Diagnostic(
        "the API did not list the events", reason: error.isEmpty ? "kubectl timed out" : error)
    }
    // If the output was truncated, drop the first line. It may start in the middle of a secret.
    let isTruncated = answer.output.utf8.count >= maxEventBytes
    let rows = isTruncated ? answer.output.drop { $0 != "\n" }.dropFirst() : answer.output[...]
    return eventColumns.map(\.0).joined(separator: "\t") + "\n" + rows
  }
}
