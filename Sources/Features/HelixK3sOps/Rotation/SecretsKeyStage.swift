import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The progress of an encryption key rotation, as the servers' Node objects report it.
struct SecretsKeyStage: Sendable {
  /// The state of the encryption keys on one server.
  struct Keys: Sendable, Hashable {
    /// The modification time of the keys, in seconds since 1970.
    ///
    /// k3s preserves this time when it loads keys from the datastore (pkg/bootstrap/bootstrap.go,
    /// `WriteToDiskFromStorage`).
    var modifiedAt: Int?
    /// Whether k3s fails to start because the keys are newer than those in the datastore.
    var failsToStart: Bool
  }

  private(set) var isEncrypted = false
  /// The name of the stage, as k3s reports it.
  private(set) var name = ""
  /// Servers that have not yet restarted with the latest keys.
  private(set) var outdatedServers: Set<HostName> = []
  /// Servers that cannot start.
  private(set) var serversFailingToStart: [HostName] = []
  /// A server that cannot start and may hold the only copy of a key.
  ///
  /// A server that is exactly one stage ahead of its peers does not count.
  private(set) var serverWithUnknownKey: HostName?

  static func requiredFacts(_ cluster: K3sCluster) -> [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(fact, on: $0.host) }
  }

  static let fact = Fact<Keys>(
    "k3s-secrets-key",
    command: """
      \(ScriptLibrary.dataDir)
      key=\(K3sDataDirectory.shellVariable.secretsKey)
      [ ! -f "$key" ] || stat -c 'changed %Y' "$key"
      systemctl is-active --quiet k3s.service ||
        ! journalctl -u k3s -n 100 -o cat | grep 'newer than datastore' | grep -q "$key" ||
        echo stuck
      echo end
      """,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("end") else {
        throw Diagnostic("cannot read the state of the Secrets encryption keys")
      }
      return Keys(modifiedAt: lines.number("changed"), failsToStart: lines.has("stuck"))
    },
    summary: { "changed \($0.modifiedAt ?? 0)\($0.failsToStart ? ", stuck" : "")" })

  static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> SecretsKeyStage {
    try facts.sharedView(SecretsKeyStage.self) { (facts) throws(Diagnostic) in
      try SecretsKeyStage(cluster, &facts)
    }
  }

  private init(_ cluster: K3sCluster, _ facts: inout FactReader) throws(Diagnostic) {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    var servers: [(host: HostName, keys: String, changed: Int, isRestarted: Bool)] = []
    for server in cluster.servers where facts.isReachable(server.host) {
      let keys = try facts.read(Self.fact, on: server.host)
      guard let changed = keys.modifiedAt else { continue }
      isEncrypted = true
      // Ignore a stuck server's keys, because the repair replaces them with the keys from the datastore.
      guard !keys.failsToStart else {
        serversFailingToStart.append(server.host)
        continue
      }
      servers.append(
        (
          server.host, clusterState.nodes[server.nodeName]?.encryptionConfigHash ?? "", changed,
          clusterState.states[server.host]?.startTime ?? 0 >= changed
        ))
    }
    guard let latest = servers.max(by: { $0.changed < $1.changed }) else { return }
    name = Self.stage(latest.keys)
    serverWithUnknownKey = serversFailingToStart.first { host in
      let hostKeys = clusterState.nodes[cluster.nodeName(of: host)]?.encryptionConfigHash ?? ""
      return hostKeys != latest.keys && Self.stage(hostKeys).hasPrefix("reencrypt")
        && name != "rotate"
    }
    // Restart any server interrupted during re-encryption. The restart returns it to the previous stage.
    let interrupted = servers.filter {
      ["reencrypt_request", "reencrypt_active"].contains(Self.stage($0.keys))
    }
    guard interrupted.isEmpty else {
      outdatedServers = Set(interrupted.map(\.host))
      return
    }
    // Ignore timestamps in the "start" stage, because a new cluster writes its keys after k3s has started.
    outdatedServers = Set(
      servers.filter { $0.keys != latest.keys || name != "start" && !$0.isRestarted }.map(\.host))
  }

  private static func stage(_ keys: String) -> String {
    keys.split(separator: "-").first.map(String.init) ?? ""
  }

  /// Returns the next subcommand; nil if servers still need a restart, or if no rotation is in progress or requested.
  func command(isNew: Bool) -> SecretsKeyRotation.Command? {
    switch name {
    case _ where !outdatedServers.isEmpty: nil
    case "prepare": .rotate
    case "rotate": .reencrypt
    default: isNew ? .prepare : nil
    }
  }

  func needsRestart(_ host: HostName, isNew: Bool) -> Bool {
    command(isNew: isNew) != nil || outdatedServers.contains(host)
  }
}
