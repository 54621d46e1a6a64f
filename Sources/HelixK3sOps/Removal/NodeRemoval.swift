import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// One node that leaves: drained, stopped, deleted from the cluster and uninstalled, in this order.
///
/// A server that is taken out of etcd while it runs rejoins by itself, and one that starts with its old
/// data can begin a second cluster (k3s issues 4023 and 13623).
struct NodeRemoval: Resource {
  static let kind = "k3s-removal"
  let cluster: K3sCluster
  let leaving: LeavingNode
  /// Nodes that this run removes first.
  let ahead: [String]
  /// All that it removes.
  let with: [String]
  /// Whether its machine never comes back.
  let isLost: Bool
  /// Where others are pointed at another server.
  let rewritten: [ResourceAddress]
  let after: [ResourceAddress]

  private var name: String { leaving.name }
  var address: ResourceAddress { ResourceAddress(host: leaving.host, kind: Self.kind) }
  var location: SourceLocation? { leaving.declared?.location }

  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + cluster.servers.map { FactQuery(DisruptionBudgets.fact, on: $0.host) }
      + (leaving.declared.map { [FactQuery(K3sHostState.fact, on: $0.host)] } ?? [])
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, &facts).quorum
  }

  func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    try outcome(nil, leaving.declared.map { _ in silence }, &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try leaving.declared.map { node throws(Diagnostic) in
      try facts.read(K3sHostState.fact, on: node.host)
    }
    return try outcome(state, nil, &facts)
  }

  // The state is that of its machine; nil when it does not answer, or nobody can log in to it.
  private func outcome(
    _ state: K3sHostState?, _ silence: Diagnostic?, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    if let layout = clusterState.layoutRefusal(forRemovalOf: leaving, state) {
      return .refused(layout)
    }
    if case .unclear(let why) = clusterState.status { return .refused(why) }
    guard let server = clusterState.runningServers.first(where: { !with.contains($0.nodeName) })
    else { return isLost ? .deferred(K3sCluster.recoversFirst(name)) : .refused(noServerStays) }
    let live = clusterState.nodes[name]
    if live == nil, state.map({ !$0.hasK3s }) ?? true, !clusterState.orphans.contains(name) {
      let lost = cluster.lost.servers + cluster.lost.agents
      guard leaving.declared != nil || lost.contains(where: { $0.rawValue.lowercased() == name })
      else {
        // An earlier run may have deleted it already.
        return isLost ? .deferred(alreadyGone) : .refused(unknown(clusterState))
      }
      return .unchanged(reason: "it is not in the cluster")
    }
    if let refusal = refusal(live, state, silence, clusterState) { return .refused(refusal) }
    let isDrained = live?.isHeard == true && !isLost
    if isDrained, let held = drain.obstacle(try facts.read(DisruptionBudgets.fact, on: server.host))
    {
      return .refused(held)
    }
    return .change(
      change(
        live, state, server, clusterState, drain: isDrained ? drain : nil))
  }

  private var drain: NodeDrain {
    let node =
      leaving.declared
      ?? K3sNode(
        cluster: cluster, member: .init(host: leaving.host, address: name), role: .agent,
        location: SourceLocation(file: name, line: 1, column: 1))
    return NodeDrain(
      node: node, purpose: "removal",
      drain: cluster.upgrade?.plan(for: node.role).drain ?? UpgradeSpec.Drain())
  }
}

extension K3sHostState {
  /// Whether anything of k3s is on the host that runs, would run, or has run.
  var hasK3s: Bool {
    datastore != nil || serverCA != nil || agentCA != nil
      || units.values.contains { $0.isActive || $0.isStarting || $0.isEnabled }
  }
}

extension ClusterState {
  /// Why nothing may be deleted on a host: it is part of another cluster.
  func foreignCluster(of host: HostName, _ state: K3sHostState) -> Diagnostic? {
    guard ca != nil, let other = state.serverCA ?? state.agentCA, !isOurs(other) else { return nil }
    return Diagnostic(
      "\(host) belongs to another cluster",
      reason: "its CA hash is \(short(other)), and its data would be deleted",
      remedy: "check the inventory", at: .host(host, address: address(of: host)))
  }
}

// MARK: - Refusals

extension NodeRemoval {
  private func refusal(
    _ live: LiveNode?, _ state: K3sHostState?, _ silence: Diagnostic?, _ clusterState: ClusterState
  ) -> Diagnostic? {
    if let state, let foreign = clusterState.foreignCluster(of: leaving.host, state) {
      return foreign
    }
    if state == nil, live?.isHeard == true, !isLost {
      return Diagnostic(
        "k3s still runs on \(name), and nobody can stop it from here",
        reason: silence?.summary ?? "it is in no inventory",
        remedy: "stop k3s there and wait until the node is not ready, or "
          + (silence == nil ? "add it to the inventory" : "bring the host back"), at: place)
    }
    guard isOneOfTwo(clusterState), !clusterState.tracker.votes.unwell.isEmpty || state == nil
    else {
      return nil
    }
    return Diagnostic(
      "etcd has no quorum to remove \(name)",
      reason: "with two voters it needs both, and they are not both healthy",
      remedy: "bring both back; or switch \(name) off for good, then run: helix-infra apply"
        + " --lost \(name)", at: place)
  }

  /// Whether etcd could not go on without it when its turn comes: it then leaves while it runs.
  private func isOneOfTwo(_ clusterState: ClusterState) -> Bool {
    let left = clusterState.tracker.votes.voters.filter { !ahead.contains($0) }
    return left.count == 2 && left.contains(name)
  }

  private var place: Diagnostic.Place {
    .host(leaving.host, address: leaving.declared?.member.address)
  }

  private var noServerStays: Diagnostic {
    Diagnostic(
      "no server of \(cluster.name) that stays answers",
      reason: "a node is deleted through the cluster's API, and etcd needs a quorum for it",
      remedy: "bring the other servers back first", at: place)
  }

  private var alreadyGone: Diagnostic {
    Diagnostic(
      "\(cluster.name) has no node \"\(name)\"",
      reason: "it is deleted already, or its name is misspelt",
      remedy: "leave out --lost \(name); see the nodes with: helix-infra status")
  }

  private func unknown(_ clusterState: ClusterState) -> Diagnostic {
    let known = cluster.members.map(\.nodeName) + clusterState.nodes.keys.sorted()
    return Diagnostic(
      "\(cluster.name) has no node \"\(name)\"",
      remedy: suggestion(for: name, among: known) ?? "see its nodes with: helix-infra status")
  }
}

// MARK: - The change

extension NodeRemoval {
  private func change(
    _ live: LiveNode?, _ machine: K3sHostState?, _ server: K3sCluster.Member,
    _ clusterState: ClusterState, drain: NodeDrain?
  ) -> ResourceChange {
    // Of a reinstalled one etcd may have kept the member alone.
    let state = live != nil || machine?.hasK3s == true ? machine : nil
    let isMember = live?.etcd != nil || clusterState.tracker.votes.members?.contains(name) == true
    let node = leaving.declared
    var steps: [Step] = []
    func add(
      _ id: String, _ title: String, on host: HostName, _ instructions: [Instruction],
      undo: [Instruction] = [], spends: QuorumCost? = nil
    ) {
      steps.append(
        step(
          id, title, on: host, after: steps.suffix(1).map(\.id), instructions, undo: undo,
          spends: spends, timeout: 300))
    }
    if let drain {
      add(
        "drain", "drain \(name), on \(server.host)", on: server.host, drain.away, undo: [drain.back]
      )
    }
    let addStop = { (node: K3sNode, spends: QuorumCost?) in
      add(
        "stop", "stop k3s on \(node.host) for good", on: node.host,
        (spends == nil ? [] : [.run(script: EtcdLeadership.handOver)])
          + [.run(script: self.stop(node.role))],
        spends: spends)
    }
    let staysUntilRemoved = isMember && live != nil && isOneOfTwo(clusterState) && !isLost
    if let node, state != nil, staysUntilRemoved {
      let save = BackgroundScript(
        "save a snapshot of etcd",
        script: SnapshotList.saving("before-removal", of: cluster, on: server.host), timeout: 600)
      add("save", "save a snapshot of etcd on \(server.host)", on: server.host, [.launch(save)])
      add(
        "end", "let k3s on \(node.host) not start again once it has ended", on: node.host,
        [.run(script: EtcdLeadership.handOver), .run(script: Self.noRestart)])
    } else if let node, state != nil {
      addStop(node, isMember ? .voter(node.host) : nil)
    }
    if let live {
      add(
        "delete", "delete the node \(name), on \(server.host)", on: server.host,
        (isLost ? [.wait(isSilent)] : [])
          + NodeDeletion(name: name).deletion(machineID: live.machineID),
        spends: isMember ? (isLost || !live.isHeard ? .removal : .membership) : nil)
    } else if isMember {
      add(
        "delete", "remove the etcd member of \(name), on \(server.host)", on: server.host,
        [.run(script: EtcdAPI.removal(ofMember: name))], spends: .removal)
    }
    if let node, state != nil {
      if staysUntilRemoved { addStop(node, nil) }
      add(
        "uninstall", "uninstall k3s on \(node.host)", on: node.host,
        [NodeScripts.uninstallation(node.role)])
    }
    return ResourceChange(
      .delete, fields: fields(live, state, isMember: isMember), reason: "it leaves \(cluster.name)",
      disruption: disruption(drain, state, clusterState, isMember: isMember),
      dependencies: Dependency.on(rewritten, .succeededIfChanged), warnings: warnings(machine),
      steps: steps)
  }

  /// The cluster takes a while to notice, and one that goes on reporting is not lost.
  private var isSilent: Wait {
    Wait(
      "the cluster hears nothing of \(name)",
      script: """
        ready=$(timeout 20 \(K3sPaths.binary) kubectl get node \(shellQuoted(name)) --ignore-not-found \\
          -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}' 2>&1) || ready="not known: $ready"
        echo "ready: $ready"
        case $ready in True | "not known"*) exit 1 ;; esac
        """, timeout: 180, interval: 2)
  }

  private func fields(
    _ live: LiveNode?, _ state: K3sHostState?, isMember: Bool
  ) -> [FieldChange] {
    [
      live.map { FieldChange("node", before: $0.isReady ? "ready" : "not ready") },
      isMember
        ? FieldChange(
          "etcd",
          before: (live?.isVoter == false ? "learner" : "voter")
            + (live == nil ? " without a node" : ""))
        : nil,
      state.map { _ in FieldChange("k3s", before: "installed") },
    ].compactMap(\.self)
  }

  private func disruption(
    _ drain: NodeDrain?, _ state: K3sHostState?, _ clusterState: ClusterState, isMember: Bool
  ) -> String? {
    let data = leaving.declared?.role == .server ? "k3s, its snapshots" : "k3s"
    let left = clusterState.tracker.votes.voters.filter { !ahead.contains($0) && $0 != name }.count
    let parts = [
      drain?.disruption,
      isMember ? "leaves etcd with \(left) voter\(left == 1 ? "" : "s")" : nil,
      state.map { _ in "deletes \(data) and the local volumes on \(leaving.host)" },
    ].compactMap(\.self)
    return parts.isEmpty ? nil : parts.joined(separator: ", ")
  }

  private func warnings(_ state: K3sHostState?) -> [Diagnostic] {
    var warnings: [Diagnostic] = []
    if state == nil, !isLost {
      warnings.append(
        Diagnostic(
          "k3s stays installed on \(name)", reason: "its machine cannot be reached",
          remedy: "before it is started again, "
            + NodeScripts.uninstalling(leaving.declared?.role ?? .agent), severity: .warning))
    }
    guard let node = leaving.declared else { return warnings }
    if cluster.turns.hasCommands {
      warnings.append(
        Diagnostic(
          "the commands of turns do not run around the removal of \(name)",
          reason: "it does not come back, so nothing would undo what they do before",
          remedy: "take it out of load balancers and storage yourself", severity: .warning))
    }
    warnings.append(
      Diagnostic(
        "\(node.host) is still in the inventory", reason: "the next apply would let it join again",
        remedy: "take it out of the inventory when it is removed", severity: .warning))
    if cluster.endpoint == node.member.address {
      warnings.append(
        Diagnostic(
          "k3s.endpoint is the address of \(node.host)",
          reason: "nodes and kubeconfig would go on using it",
          remedy: "name the address of a server that stays, or of a load balancer",
          severity: .warning))
    }
    return warnings
  }

  /// A server that was taken out of etcd ends, and would join again when systemd starts it anew.
  ///
  /// What is in /run is gone after the next boot, and the service is not enabled any more.
  private static let noRestart = """
    mkdir -p "$(dirname \(K3sPaths.noRestart))"
    printf '[Service]\\nRestart=no\\n' >\(K3sPaths.noRestart)
    systemctl disable --quiet k3s.service
    systemctl daemon-reload
    """

  private func stop(_ role: K3sNodeRole) -> String {
    """
    if systemctl cat \(role.service).service >/dev/null 2>&1; then
      systemctl disable --quiet --now \(role.service).service
    fi
    # Containers outlive k3s, and the cluster starts others in their place.
    \(NodeScripts.killing)
    rm -f \(K3sPaths.noRestart)
    """
  }
}

extension ClusterState {
  /// The refusal for the removal of a node; an agent can leave whatever the servers' layout is.
  func layoutRefusal(forRemovalOf leaving: LeavingNode, _ state: K3sHostState?) -> Diagnostic? {
    guard let node = leaving.declared else {
      let isInEtcd = nodes[leaving.name]?.etcd != nil || orphans.contains(leaving.name)
      return isInEtcd ? unsupportedLayout : nil
    }
    return node.role == .server
      ? unsupportedLayout : state?.unsupportedLayout(of: node.member, .agent)
  }
}
