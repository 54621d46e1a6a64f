package import HelixModel
package import HelixPlan
import HelixSpec

/// A resource that is part of one node of the cluster.
package protocol K3sResource: Resource {
  /// The kind's word in addresses.
  static var kind: String { get }
  var node: K3sNode { get }
  /// What it asks beside the state of its host and of the servers.
  var ownFacts: [FactQuery] { get }
  /// What `compare` gives; asked for once.
  func decide(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome
}

extension K3sResource {
  package var address: ResourceAddress { node.address(Self.kind) }
  package var location: SourceLocation? { node.location }

  /// Decided once: the service depends on what the files before it need, and the drain on both.
  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try facts.shared(ComparisonOutcome.self, for: address) { (facts) throws(Diagnostic) in
      try self.decide(&facts)
    }
  }

  package var dependencies: [Dependency] { dependencies(on: []) }

  /// Returns dependencies on the given resources, and selects the servers that roll out earlier.
  package func dependencies(on required: [ResourceAddress]) -> [Dependency] {
    let servers = node.cluster.managedServers.prefix { $0.host != node.host }
    return Dependency.on(required)
      + Dependency.on(servers.flatMap { node.cluster.rolloutEnd(of: $0.host, .server) }, .selected)
  }

  package var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(K3sHostState.fact, on: node.host)] + ownFacts
  }

  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(node.cluster, &facts).quorum
  }

  /// A silent server may hold the cluster's data, a silent agent only misses something.
  package func outcome(
    whenUnreachable silence: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    node.role == .server ? .refused(silence) : .deferred(silence)
  }

  /// A change of what k3s runs with: where it runs, its files lie beside the old ones until the restart in
  /// the node's turn takes them up, since a crash would do so at once.
  func inTurn(_ change: ResourceChange, _ context: NodeContext) -> ComparisonOutcome {
    let unit = context.state.unit(node.role)
    guard unit.isActive || unit.isStarting, change.needsRestart else { return .change(change) }
    var change = change
    change.dependencies += Dependency.on([ClusterState.service(node.host)], .planned)
    change.wait(for: context.clusterState.turn(of: node))
    for step in change.steps.indices {
      change.steps[step].instructions = change.steps[step].instructions.map(\.forNextRestart)
    }
    return .change(change)
  }
}

extension Instruction {
  /// The same, with its file beside the one that k3s runs with.
  fileprivate var forNextRestart: Instruction {
    switch self {
    case .write(var file):
      file.path = K3sPaths.next(file.path)
      return .write(file)
    case .install(var install):
      install.path = K3sPaths.next(install.path)
      return .install(install)
    default: return self
    }
  }

  /// The file that it lays beside the one that k3s runs with.
  func next(_ fingerprints: any Fingerprinter) throws(Diagnostic) -> NextFile? {
    switch self {
    case .write(let file):
      NextFile(
        file.path, content: try fingerprints.fingerprint(of: file.content) ?? file.content.shown)
    case .install(let install): NextFile(install.path, content: install.sha256)
    default: nil
    }
  }
}

/// A file that waits for the restart of a running k3s.
struct NextFile {
  /// Where it is to stand.
  let path: String
  /// Tells its content: a fingerprint or a checksum.
  let content: String

  /// Nil for the path of any other file.
  init?(_ path: String, content: String) {
    let suffix = K3sPaths.next("")
    guard path.hasSuffix(suffix) else { return nil }
    self.path = String(path.dropLast(suffix.count))
    self.content = content
  }
}

/// Sets owner and mode alone; the file's date stays, so that it does not look changed.
func keepToRoot(_ path: String) -> Instruction {
  .run(script: "chown root: \(path) && chmod 600 \(path)")
}

/// What a resource of a node compares against.
struct NodeContext {
  let clusterState: ClusterState
  let state: K3sHostState
  let membership: NodeMembership
  let round: UpgradeRound
  /// From which release to which the running k3s goes with this plan; nil when it stays.
  let release: ReleaseChange?
}

/// Another release for a member that runs.
struct ReleaseChange: Sendable, Hashable {
  var from: K3sVersion
  var to: K3sVersion
}

extension K3sNode {
  /// Compares with the cluster in context, and refuses a change that the cluster does not allow now.
  ///
  /// Most changes wait while somebody else brings another release to the node; what has nothing to
  /// do with k3s need not.
  func judge(
    _ facts: inout FactReader, waitsForUpgrade: Bool = true,
    _ difference: (inout FactReader, NodeContext) throws(Diagnostic) -> ComparisonOutcome
  ) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: host)
    if let layout = clusterState.unsupportedLayout(for: member, role, state) {
      return .refused(layout)
    }
    if clusterState.hasLostQuorum {
      return .deferred(K3sCluster.recoversFirst(name))
    }
    let membership: NodeMembership
    do throws(Obstacle) {
      membership = try clusterState.membership(of: self, state)
    } catch {
      return error.outcome
    }
    let round = try UpgradeRound.read(cluster, &facts)
    let context = NodeContext(
      clusterState: clusterState, state: state, membership: membership, round: round,
      release: round.changes[host].map { ReleaseChange(from: $0, to: round.target) })
    let outcome = try difference(&facts, context)
    guard case .change = outcome else { return outcome }
    // A rotation may need all servers running to go on.
    if cluster.rotation?.subject != .authorities, !clusterState.isStopped(host),
      let unfinished = clusterState.unfinishedRotation
    {
      return .refused(unfinished)
    }
    if waitsForUpgrade, let why = try ReleaseObstacles(node: self).waitsForUpgrade(&facts) {
      return .deferred(why)
    }
    return clusterState.objection(to: role).map { .refused($0) } ?? outcome
  }
}
