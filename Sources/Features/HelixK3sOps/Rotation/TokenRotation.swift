import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Changes the token of a running cluster to the current value of its secret; `RotateToken` lists the phases.
///
/// k3s re-encrypts the cluster's keys in etcd for all servers at once. From then on, no server can start with the old
/// token. If the command is interrupted, rerunning it determines the current token from etcd and resumes.
struct TokenRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "token")
  static let rotateStep = StepID(address, "rotate")
  let cluster: K3sCluster
  var location: SourceLocation? { cluster.version.location }

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + cluster.servers.map { FactQuery(Self.recentlyRotatedFact, on: $0.host) }
  }

  /// Whether the server got a new token file from a rotation that started within the last hour.
  static let recentlyRotatedFact = Fact.recentlyWritten(
    K3sPaths.tokenHistory, id: "k3s-token-rotated", notAfter: K3sPaths.token)

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, for: .apply, &facts).quorum
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let token: TemplateText = "\(secret: try facts.fingerprints.trimmed(cluster.token))"
    let new = try facts.fingerprints.fingerprint(of: token)
    guard clusterState.server(withTokenOtherThan: new) != nil else {
      return .unchanged(
        reason: "the cluster token already matches the secret \(cluster.token.rawValue)")
    }
    let checks = RotationChecks(
      cluster: cluster, subject: .token, place: .source(cluster.version.location),
      remedySuffix: " with the secret set to the old token")
    if let diagnostic = try checks.refusal(&facts) { return .refused(diagnostic) }
    // Verify that every server's token file can be written. A server cannot restart without the new token.
    for file in cluster.serverTokens {
      switch try file.compare(&facts) {
      case .change, .unchanged: continue
      case .deferred(let diagnostic), .refused(let diagnostic):
        return .refused(checks.pendingUpgradeRefusal(diagnostic.summary))
      }
    }
    return .change(rotationChange(to: token, on: cluster.servers[0].host))
  }

  private func rotationChange(to token: TemplateText, on server: HostName) -> ResourceChange {
    ResourceChange(
      .replace,
      fields: [
        FieldChange("token", before: "‹another value›", after: "‹secret \(cluster.token.rawValue)›")
      ],
      reason: "requested",
      warnings: [
        Diagnostic(
          "existing snapshots can only be restored with the old token",
          reason: "k3s encrypts the cluster's keys in a snapshot with the token; this run saves"
            + " a new snapshot",
          remedy:
            "keep the old token for as long as you keep those snapshots; it is saved in"
            + " \(K3sPaths.tokenHistory) on every server", severity: .warning)
      ],
      steps: steps(to: token, on: server))
  }
}

extension K3sCluster {
  fileprivate var serverTokens: [K3sToken] {
    servers.map {
      K3sToken(node: node($0, .server, at: version.location, for: .rotate(RotateToken())))
    }
  }
}

/// Saves a snapshot after a token rotation, because a failover needs a snapshot that the new token can decrypt.
///
/// k3s must restart with the new token before it can save this snapshot.
struct NewTokenSnapshot: Resource {
  let cluster: K3sCluster

  private var snapshotSave: SnapshotSave { SnapshotSave(cluster: cluster, name: "new-token") }
  var address: ResourceAddress { snapshotSave.address }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { cluster.serverTokens.flatMap(\.requiredFacts) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    for token in cluster.serverTokens {
      if case .change = try token.compare(&facts) { return try snapshotSave.compare(&facts) }
    }
    return .unchanged(reason: "no server switches to a new token")
  }
}

// MARK: - Steps

extension TokenRotation {
  func saveBothTokens(_ token: TemplateText) -> [Step] {
    let script = renderScript(.rotateTokenKeep)
    return cluster.servers.map { member in
      step(
        "keep-\(member.nodeName)",
        "save the old and new tokens in a root-only file on \(member.host)", on: member.host,
        [.feed(StdinScript("save both tokens", script: script, input: token))])
    }
  }

  func changeTokenInEtcd(to token: TemplateText, on server: HostName) -> [Step] {
    let script = renderScript(.rotateToken)
    return [
      step(
        Self.rotateStep.name, "rotate the cluster token on \(server)", on: server,
        [.feed(StdinScript("rotate the token", script: script, input: token))],
        quorumCost: .membership)
    ]
  }
}
