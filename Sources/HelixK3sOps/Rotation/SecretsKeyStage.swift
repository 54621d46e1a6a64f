import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// How far a rotation has come, as the servers' nodes tell.
struct SecretsKeyStage: Sendable {
  /// What a server says.
  struct Keys: Sendable, Hashable {
    /// When its keys were changed, in seconds since 1970; k3s keeps the time of those that it takes over (k3s
    /// pkg/bootstrap/bootstrap.go, `WriteToDiskFromStorage`).
    var changed: Int?
    /// Whether k3s does not start because of them.
    var isStuck: Bool
  }

  private(set) var isEncrypted = false
  /// In k3s's words.
  private(set) var name = ""
  /// Servers that have yet to be restarted with the latest keys.
  private(set) var outdated: Set<HostName> = []
  /// Servers that cannot start.
  private(set) var stuck: [HostName] = []
  /// One of those whose keys are not only a stage ahead.
  private(set) var holdsUnknownKey: HostName?

  static func requiredFacts(_ cluster: K3sCluster) -> [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(fact, on: $0.host) }
  }

  static let fact = Fact<Keys>(
    "k3s-secrets-key",
    command: """
      [ ! -f \(K3sPaths.secretsKey) ] || stat -c 'changed %Y' \(K3sPaths.secretsKey)
      systemctl is-active --quiet k3s.service ||
        ! journalctl -u k3s -n 100 -o cat | grep 'newer than datastore' | grep -q \(K3sPaths.secretsKey) ||
        echo stuck
      echo end
      """,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("end") else { throw Diagnostic("the keys of Secrets cannot be compared") }
      return Keys(changed: lines.number("changed"), isStuck: lines.has("stuck"))
    },
    summary: { "changed \($0.changed ?? 0)\($0.isStuck ? ", stuck" : "")" })

  static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> SecretsKeyStage {
    try facts.shared(SecretsKeyStage.self) { (facts) throws(Diagnostic) in
      try SecretsKeyStage(cluster, &facts)
    }
  }

  private init(_ cluster: K3sCluster, _ facts: inout FactReader) throws(Diagnostic) {
    let clusterState = try ClusterState.read(cluster, &facts)
    var servers: [(host: HostName, keys: String, changed: Int, isRestarted: Bool)] = []
    for server in cluster.servers where facts.isReachable(server.host) {
      let keys = try facts.read(Self.fact, on: server.host)
      guard let changed = keys.changed else { continue }
      isEncrypted = true
      // It gets those that the others have.
      guard !keys.isStuck else {
        stuck.append(server.host)
        continue
      }
      servers.append(
        (
          server.host, clusterState.nodes[server.nodeName]?.secretsKeys ?? "", changed,
          clusterState.states[server.host]?.started ?? 0 >= changed
        ))
    }
    guard let latest = servers.max(by: { $0.changed < $1.changed }) else { return }
    name = Self.stage(latest.keys)
    holdsUnknownKey = stuck.first { host in
      let own = clusterState.nodes[host.rawValue.lowercased()]?.secretsKeys ?? ""
      return own != latest.keys && Self.stage(own).hasPrefix("reencrypt") && name != "rotate"
    }
    // Whoever was cut short there is back at the stage before when it restarts.
    let interrupted = servers.filter {
      ["reencrypt_request", "reencrypt_active"].contains(Self.stage($0.keys))
    }
    guard interrupted.isEmpty else {
      outdated = Set(interrupted.map(\.host))
      return
    }
    // A cluster begins with keys that are younger than the first process.
    outdated = Set(
      servers.filter { $0.keys != latest.keys || name != "start" && !$0.isRestarted }.map(\.host))
  }

  private static func stage(_ keys: String) -> String {
    keys.split(separator: "-").first.map(String.init) ?? ""
  }

  /// What k3s is told next; nil while servers have yet to be restarted, and where nothing is under way.
  func command(isNew: Bool) -> SecretsKeyRotation.Command? {
    switch name {
    case _ where !outdated.isEmpty: nil
    case "prepare": .rotate
    case "rotate": .reencrypt
    default: isNew ? .prepare : nil
    }
  }

  func restarts(_ host: HostName, isNew: Bool) -> Bool {
    command(isNew: isNew) != nil || outdated.contains(host)
  }
}
