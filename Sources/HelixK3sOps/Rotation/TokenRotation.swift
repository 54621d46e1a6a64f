import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Gives a cluster that lives the token that the secret has now.
///
/// k3s locks the cluster's keys in etcd with it, at once and for all servers: one that starts with the old token
/// then ends. So both are kept on every server first, then k3s is told once, then every server gets the new file,
/// and only then they are restarted one by one, and the agents behind them. After an interruption the same command
/// finds out from etcd which of the tokens holds, and goes on.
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
    // Whoever did not get the new one could not start any more.
    for file in cluster.serverTokens {
      switch try file.compare(&facts) {
      case .change, .unchanged: continue
      case .deferred(let why), .refused(let why): return .refused(checks.duringUpgrade(why.summary))
      }
    }
    return .change(change(to: token, on: cluster.servers[0].host))
  }

  private func change(to token: TemplateText, on server: HostName) -> ResourceChange {
    let keep = cluster.servers.map { member in
      step(
        "keep-\(member.nodeName)",
        "keep the old and the new token on \(member.host), for root alone", on: member.host,
        [.feed(StdinScript("keep both tokens", script: Self.keeping, input: token))])
    }
    let rotate = step(
      "rotate", "change the token of the cluster, on \(server)", on: server, after: keep.map(\.id),
      [.feed(StdinScript("change the token", script: rotating, input: token))], spends: .membership)
    return ResourceChange(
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
      steps: keep + [rotate])
  }
}

extension K3sCluster {
  fileprivate var serverTokens: [K3sToken] {
    servers.map { K3sToken(node: node($0, .server, at: version.location)) }
  }
}

/// The first snapshot that the new token opens; a failover needs one.
///
/// k3s can only save it when it runs with that token.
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

// MARK: - On the servers

extension TokenRotation {
  /// Tokens stand in lines, the newest last; they are never an argument of a process.
  private static let keeping = """
    set -eu
    umask 077
    \(ScriptLibrary.token)
    new=$(cat)
    # Some releases take a token with which they cannot start (k3s issue 12982).
    if [ -z "$new" ] || printf '%s\\n' "$new" | grep -qE '^K10|::|^[a-z0-9]{6}\\.[a-z0-9]{16}$'; then
      echo 'the secret is no token for servers: one word is, such as: openssl rand -hex 32' >&2
      exit 1
    fi
    helix_read_token \(K3sPaths.serverToken)
    kept=\(K3sPaths.keptTokens)
    mkdir -p "${kept%/*}"
    touch "$kept"
    for token in "$helix_rest" "$new"; do
      while IFS= read -r line; do
        [ "$line" = "$token" ] || printf '%s\\n' "$line"
      done <"$kept" >"$kept.new"
      printf '%s\\n' "$token" >>"$kept.new"
      mv -f "$kept.new" "$kept"
    done
    """

  /// As `k3s token rotate` does, which would show the token to all who list processes (k3s
  /// pkg/cli/token/token.go, `Rotate`; pkg/server/token.go, `tokenRequestHandler`).
  private var rotating: String {
    """
    set -eu
    \(ScriptLibrary.token)
    \(ScriptLibrary.etcdAPI)
    \(ScriptLibrary.tokenKey)
    new=$(cat)
    key=$(printf '%s' "$new" | helix_snapshot_key)
    quoted() { printf '%s' "$1" | sed 's/[\\\\"]/\\\\&/g'; }
    # An interrupted run may have done it.
    if [ "$(helix_token_in_etcd)" != "$key" ]; then
      command -v curl >/dev/null || { echo 'there is no curl; install it' >&2; exit 1; }
      helix_read_token \(K3sPaths.serverToken)
      curl -fsS --noproxy '*' -m 60 --cacert \(K3sPaths.serverCA) -X PUT -K - \\
        https://127.0.0.1:\(cluster.apiPort)/v1-k3s/token <<END
    user = "server:$(quoted "$helix_rest")"
    data = "$(quoted "{\\"newToken\\":\\"$(quoted "$new")\\"}")"
    END
    fi
    # For when no etcd answers.
    echo "$key" >\(K3sPaths.keptTokens).key
    """
  }
}
