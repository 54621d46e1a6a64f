import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Detects changes to settings that are immutable once a node has joined.
struct ImmutableKeys {
  private let node: K3sNode
  private let machine: MachineFacts

  /// The node's Node object; nil if the node is not registered.
  private let liveNode: LiveNode?

  private let state: K3sHostState
  /// The fingerprint of the token in the declared `agent-token-file`.
  private var agentTokenFileFingerprint: String?

  /// Whether the datastore shows that this first server never served.
  private let isUnused: Bool
  private let isRunning: Bool

  private static let flags: [K3sFlag] = K3sFlags.all.filter { $0.procedure != nil }

  init(
    _ node: K3sNode, _ state: K3sHostState, _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) {
    self.node = node
    machine = try facts.read(MachineFacts.fact, on: node.host)
    liveNode = clusterState.nodes[node.name]
    self.state = state
    isRunning = !clusterState.runningServers.isEmpty
    isUnused =
      Self.unusedDatastoreFact(of: node, &facts).flatMap { try? facts.read($0, on: node.host) }
      ?? false
    if let fact = Self.agentTokenFileFact(of: node) {
      agentTokenFileFingerprint = try facts.read(fact, on: node.host)
    }
  }

  /// Returns the fact for the token in `agent-token-file`; nil if the node does not declare one.
  static func agentTokenFileFact(of node: K3sNode) -> Fact<String?>? {
    node.cluster.settings(of: node.host, node.role)["agent-token-file"]?.texts.last.map { path in
      Fact<String?>(
        "k3s-agent-token-file",
        command: "\(ScriptLibrary.tokenFingerprint)\nhelix_token \(shellQuoted(path))",
        parse: { FactLines($0.output)["token-password"] },
        summary: { $0.map(abbreviatedHash) ?? "absent" })
    }
  }

  /// Returns the fact that examines the datastore, if a fixed setting changes on the only server with data.
  ///
  /// An unavailable API only triggers the check; it does not prove that the server is unused.
  static func unusedDatastoreFact(of node: K3sNode, _ facts: inout FactReader) -> Fact<Bool>? {
    guard let cluster = try? ClusterState.read(node, &facts), cluster.unreachableServers.isEmpty,
      cluster.serversWithData.map(\.host) == [node.host],
      cluster.runningServers.isEmpty || cluster.states[node.host]?.unit(.server).crashLoop != nil,
      let installed = try? EffectiveSettings.read(node, &facts)?.all,
      case let declared = node.cluster.settings(of: node.host, .server),
      flags.contains(where: { installed[$0.name]?.joinedText != declared[$0.name]?.joinedText })
    else { return nil }
    return Fact(
      "k3s-unused-datastore",
      command: .unusedDatastoreFact(database: node.dataDirectory.database),
      parse: { FactLines($0.output).has("unused") }, summary: { $0 ? "unused" : "used" })
  }

  /// Returns the reason to refuse the change, or nil if it is allowed.
  func changeRefusal(
    from installed: K3sSettings, to wanted: K3sSettings, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> Diagnostic? {
    if let renamed = nameChangeRefusal(from: installed) { return renamed }
    guard node.role == .server else { return nil }
    if let readdressed = addressChangeRefusal(from: installed, to: wanted) { return readdressed }
    var changes: [(summary: String, remedy: Remedy)] = []
    for flag in Self.flags {
      let before = installed[flag.name] ?? .text(flag.defaultValue)
      let after = wanted[flag.name] ?? .text(flag.defaultValue)
      guard let procedure = flag.procedure, try valuesDiffer(before, after, fingerprints),
        procedure != .outage || node.cluster.servers.count > 1
      else { continue }
      if procedure == .tokenRotation, try keepsAgentToken(wanted, fingerprints) { continue }
      changes.append(
        ("\(flag.name) from \(displayText(before)) to \(displayText(after))", procedure.remedy))
    }
    if node.cluster.servers.count > 1, isServiceLBEnabled(installed) != isServiceLBEnabled(wanted) {
      changes.append(
        (
          "whether \(SharedSetting.clusterWideComponent) is disabled",
          K3sFlag.ChangeProcedure.outage.remedy
        ))
    }
    guard !changes.isEmpty else { return nil }
    let summary = changes.map(\.summary).joined(separator: ", ")
    guard !isUnused else { return unusedServerRefusal(summary) }
    return Diagnostic(
      "cannot change \(summary) on the \(isRunning ? "running" : "existing") cluster \(node.cluster.name)",
      reason:
        "servers fail to start with values that differ from those the cluster was created with",
      remedy: "restore the old value in k3s.server-config; to change it anyway, "
        + changes.map(\.remedy).uniqued().joined(separator: "; and "),
      at: node.location)
  }

  /// The `server` directory is moved rather than the whole data directory, which may be a mount point.
  private func unusedServerRefusal(_ changes: String) -> Diagnostic {
    let directory = shellQuoted(node.dataDirectory.server)
    let script =
      "systemctl stop \(shellQuoted(state.unit(.server).name))"
      + " && mv \(directory) \(directory).unused-$(date +%s)"
    return Diagnostic(
      "cannot change \(changes) while \(node.host) has the data of a failed first start",
      reason: "the server has never run a workload, but its data records the old value",
      remedy: "move that data aside, which deletes nothing: \(.asRoot(script, on: node.host));"
        + " then run \(.apply)", at: node.location)
  }

  /// Returns an error if the server's etcd member address would change.
  ///
  /// The member address is the first address in `node-ip`. Without `node-ip`, k3s chooses the address (k3s
  /// pkg/cli/server/server.go, `PrivateIP`).
  private func addressChangeRefusal(
    from installed: K3sSettings, to wanted: K3sSettings
  ) -> Diagnostic? {
    let chosen = liveNode?.etcd == nil ? nil : liveNode?.addresses.first
    guard state.datastore == .etcd, let before = installed["node-ip"]?.items.first ?? chosen,
      let after = wanted["node-ip"]?.items.first, before != after
    else { return nil }
    return Diagnostic(
      "the etcd member address of \(node.host) cannot be changed from \(before) to \(after)",
      reason: "etcd rejects a member that restarts with a different address",
      remedy: node.cluster.addressChangeRemedy(of: node.member, from: before), at: node.place)
  }

  /// Returns whether the desired settings keep the current agent token.
  private func keepsAgentToken(_ wanted: K3sSettings, _ fingerprints: any Fingerprinter)
    throws(Diagnostic) -> Bool
  {
    guard let current = state.agentPasswordFingerprint else { return false }
    // `agent-token-file` takes precedence over `agent-token` (k3s pkg/cli/server/server.go).
    if let agentTokenFileFingerprint { return agentTokenFileFingerprint == current }
    return try fingerprints.areSame([.hidden(current)], wanted["agent-token"]?.words ?? [])
  }

  private func isServiceLBEnabled(_ settings: K3sSettings) -> Bool {
    SharedSetting.comparableValue(settings["disable"], of: "disable") == nil
  }

  private func valuesDiffer(
    _ before: K3sConfigValue, _ after: K3sConfigValue, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> Bool {
    guard before.joinedText != after.joinedText else { return false }
    return try !fingerprints.areSame(before.words, after.words)
  }

  private func displayText(_ value: K3sConfigValue) -> String {
    value.joinedText.isEmpty ? "none" : value.joinedText
  }

  /// Returns an error if the node name would change.
  ///
  /// A renamed host would register as a new node and leave its old Node object behind.
  private func nameChangeRefusal(from installed: K3sSettings) -> Diagnostic? {
    // If the config has no node name, or k3s appends an ID to the name, identify the node by its machine ID.
    let isDerived = installed["node-name"] == nil || installed["with-node-id"]?.texts == ["true"]
    if isDerived, let liveNode, liveNode.machineID == machine.machineID { return nil }
    let old = (installed["node-name"]?.texts.first ?? machine.hostname).lowercased()
    guard old != node.name, !old.isEmpty else { return nil }
    return node.cluster.nameMismatch(of: node.member, registeredAs: old)
  }
}

extension K3sFlag.ChangeProcedure {
  var remedy: Remedy {
    switch self {
    case .rebuild:
      "build a new cluster, because existing addresses and certificates depend on the old value"
    case .networkMigration: "plan an outage and migrate the pod network node by node"
    case .reencryption:
      "follow https://docs.k3s.io/cli/secrets-encrypt, then set the new value in cluster.yaml"
    case .newPort: "plan an outage and change the server address on every node"
    case .outage: "plan an outage, then stop, reconfigure and start all servers together"
    // A server writes a new agent token to cred/passwd but not to its datastore. The next start then fails because the
    // file is newer than the datastore (k3s issue 8066; pkg/cluster/bootstrap.go). Rotating the server token saves the
    // file to the datastore (pkg/server/token.go, `tokenRotate`).
    case .tokenRotation:
      "edit agent-token in \(K3sPaths.config) on every server and restart each exactly once,"
        + " one at a time; then update cluster.yaml and its secrets, set k3s.token to a new value"
        + " and run \(.rotateToken), or the servers will fail at their next start"
    }
  }
}
