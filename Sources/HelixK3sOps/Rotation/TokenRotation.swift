import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Changes the token of a running cluster to the current value of its secret; `RotateToken` lists the phases.
///
/// k3s re-encrypts the cluster's keys in etcd for all servers at once, and a server that starts with the old token then
/// exits. After an interruption, the same command reads from etcd which token is current, and resumes.
struct TokenRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "token")
  let cluster: K3sCluster
  var location: SourceLocation? { cluster.version.location }

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, &facts).quorum
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    let token: TemplateText = "\(secret: try facts.fingerprints.trimmed(cluster.token))"
    let new = try facts.fingerprints.fingerprint(of: token)
    guard clusterState.holder(ofAnotherTokenThan: new) != nil else {
      return .unchanged(reason: "the cluster has the token of the secret \(cluster.token.rawValue)")
    }
    let checks = RotationChecks(
      cluster: cluster, subject: "the token", place: .source(cluster.version.location),
      condition: ", with the old token in the secret")
    if let why = try checks.obstacle(&facts) { return .refused(why) }
    // A server that did not receive the new token could not start again.
    for file in cluster.serverTokens {
      switch try file.compare(&facts) {
      case .change, .unchanged: continue
      case .deferred(let why), .refused(let why): return .refused(checks.duringUpgrade(why.summary))
      }
    }
    return .change(change(to: token, on: cluster.servers[0].host))
  }

  private func change(to token: TemplateText, on server: HostName) -> ResourceChange {
    ResourceChange(
      .replace,
      fields: [
        FieldChange("token", before: "‹another value›", after: "‹secret \(cluster.token.rawValue)›")
      ],
      reason: "as asked",
      warnings: [
        Diagnostic(
          "snapshots of before are opened by the old token alone",
          reason: "k3s locks the cluster's keys in them with it; a new one is saved in this run",
          remedy:
            "keep the old token as long as you keep them; it is in \(K3sPaths.keptTokens) on every"
            + " server", severity: .warning)
      ],
      steps: steps(to: token, on: server))
  }
}

extension K3sCluster {
  fileprivate var serverTokens: [K3sToken] {
    servers.map { K3sToken(node: node($0, .server, at: version.location)) }
  }
}

/// Saves the first snapshot that the new token decrypts, which a failover needs.
///
/// k3s can save it only after it has restarted with that token.
struct NewTokenSnapshot: Resource {
  let cluster: K3sCluster

  private var save: SnapshotSave { SnapshotSave(cluster: cluster, name: "new-token") }
  var address: ResourceAddress { save.address }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { cluster.serverTokens.flatMap(\.requiredFacts) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    for token in cluster.serverTokens {
      if case .change = try token.compare(&facts) { return try save.compare(&facts) }
    }
    return .unchanged(reason: "no server gets another token")
  }
}

// MARK: - Steps

extension TokenRotation {
  func keepBothTokens(_ token: TemplateText) -> [Step] {
    let script = renderScript(PackageResources.rotate_token_keep_sh, using: [.token])
    return cluster.servers.map { member in
      step(
        "keep-\(member.nodeName)",
        "keep the old and the new token on \(member.host), for root alone", on: member.host,
        [.feed(StdinScript("keep both tokens", script: script, input: token))])
    }
  }

  func changeTokenInEtcd(to token: TemplateText, on server: HostName) -> [Step] {
    let script = renderScript(
      PackageResources.rotate_token_sh, ["api_port": cluster.apiPort], using: [.etcdAPI, .tokenKey])
    return [
      step(
        "rotate", "change the token of the cluster, on \(server)", on: server,
        [.feed(StdinScript("change the token", script: script, input: token))], spends: .membership)
    ]
  }
}
