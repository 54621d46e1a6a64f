package import HelixModel
package import HelixPlan

/// A node as the Kubernetes API reports it.
package struct LiveNode: Sendable, Hashable {
  package var machineID: String
  package var version: K3sVersion?
  package var isReady: Bool
  /// Whether the kubelet is reporting its status, even if the node is still waiting for a network plugin.
  package var isReporting: Bool
  /// The etcd membership; nil if the node is not a member.
  package var etcd: EtcdMember?
  package var isVoter: Bool? { etcd?.isVoter }
  package var isCordoned = false
  /// The reason helix-infra cordoned the node; nil if it is not cordoned, or something else cordoned it.
  package var cordonReason: String?
  package var isCordonedExternally: Bool { isCordoned && cordonReason == nil }
  /// The pool that the machine belongs to; nil for an inventory host.
  package var pool: String?
  /// The cloud provider's ID of the machine, such as `linode://123`.
  package var providerID: String?
  /// The type of change whose `after` hooks are still pending, or nil if no hooks are pending.
  package var pendingHooks: String?
  /// Whether the after-all hooks of an earlier run are still pending.
  package var hasPendingAfterAll = false
  /// A server's Secrets encryption key rotation stage and key hash, such as `rotate-2c26b4…`.
  package var encryptionConfigHash: String?
  /// The node's InternalIP addresses.
  package var addresses: [String] = []
  /// The arguments that k3s last started with, including those from its config files, as a JSON list.
  package var arguments: String?
}

/// The cluster's nodes as a server's API lists them; the fact is nil if the API does not respond.
package struct NodeList: Sendable, Hashable {
  /// The nodes by name.
  package var nodes: [String: LiveNode]

  package static let fact = Fact<NodeList?>(
    "k3s-nodes", command: Script(template), batchScript: NodeQuery.program,
    redaction: SettingsRedaction.standard, parse: parse,
    summary: { $0.map(\.summary) ?? "no response" })

  /// A variant of the request that returns unredacted node arguments.
  ///
  /// The `init` command compares the arguments with the imported settings.
  package static let requestWithSecrets = FactRequest(
    id: fact.request.id, command: Script(template), batchScript: NodeQuery.program,
    redaction: SettingsRedaction.disabled)

  /// A variant of the request that omits the node arguments, which are most of its output.
  package static let requestWithoutArguments = FactRequest(
    id: fact.request.id, command: Script(publicColumns + #"{"\n"}{end}"#),
    batchScript: NodeQuery.program)

  private static let template =
    publicColumns + #"{.metadata.annotations.k3s\.io/node-args}{"\n"}{end}"#

  // Selects only the needed fields, because the full Node objects of a large cluster are hundreds of megabytes.
  private static let publicColumns: String =
    #"{range .items[*]}node{"\t"}{.metadata.name}{"\t"}{.status.nodeInfo.machineID}{"\t"}"#
    + #"{.status.nodeInfo.kubeletVersion}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Ready")].status}{"\t"}"#
    + EtcdMember.jsonPath + #"{"\t"}"#
    + #"{.spec.unschedulable}{"\t"}{.metadata.annotations.\#(CordonAnnotation.path)}{"\t"}"#
    + #"{.metadata.labels.helix\.infra/pool}{"\t"}{.spec.providerID}{"\t"}"#
    + #"{.metadata.annotations.\#(HookAnnotation.node.path)}{"\t"}"#
    + #"{.metadata.annotations.\#(HookAnnotation.all.path)}{"\t"}"#
    + #"{.metadata.annotations.k3s\.io/encryption-config-hash}{"\t"}"#
    + #"{.status.addresses[?(@.type=="InternalIP")].address}{"\t"}"#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> NodeList? {
    var nodes: [String: LiveNode] = [:]
    var statusLine: Substring?
    for line in answer.output.split(separator: "\n") {
      let cells = line.split(separator: "\t", omittingEmptySubsequences: false)
      guard cells.count >= 6, cells[0] == "node" else {
        statusLine = line
        continue
      }
      nodes[String(cells[1])] = LiveNode(
        machineID: String(cells[2]), version: K3sVersion(cells[3]), isReady: cells[4] == "True",
        isReporting: cells[4] == "True" || cells[4] == "False",
        etcd: EtcdMember(cell: cells[5]),
        isCordoned: cells.count > 6 && cells[6] == "true", cordonReason: cellText(cells, 7),
        pool: cellText(cells, 8), providerID: cellText(cells, 9), pendingHooks: cellText(cells, 10),
        hasPendingAfterAll: cellText(cells, 11) != nil, encryptionConfigHash: cellText(cells, 12),
        addresses: words(of: cellText(cells, 13) ?? ""), arguments: cellText(cells, 14))
    }
    switch statusLine {
    case "answered": return NodeList(nodes: nodes)
    case "silent": return nil
    default:
      throw Diagnostic("cannot read the node list", reason: "the host's output is incomplete")
    }
  }

  /// Returns the text of a column, or nil if the column is empty or missing.
  ///
  /// Recorded output may have fewer columns.
  private static func cellText(_ cells: [Substring], _ index: Int) -> String? {
    cells.count > index && !cells[index].isEmpty ? String(cells[index]) : nil
  }

  // Omits agents, because an autoscaled pool adds and removes them all the time.
  private var summary: String {
    let members = nodes.filter { $0.value.etcd != nil }.sorted { $0.key < $1.key }
    let descriptions = members.map { name, node in
      "\(name) \(node.isVoter == true ? "voting member" : "learner") \(node.isReady ? "ready" : "not ready")"
        + (node.version.map { " \($0)" } ?? "")
    }
    let pending = nodes.sorted { $0.key < $1.key }.flatMap { name, node in
      [
        node.cordonReason.map { _ in "\(name) cordoned" },
        node.pendingHooks.map { "\(name) has pending \($0) hooks" },
        node.hasPendingAfterAll ? "\(name) has pending after-all hooks" : nil,
      ].compactMap(\.self)
    }
    return (["API responding"] + descriptions + pending).joined(separator: ", ")
  }
}
