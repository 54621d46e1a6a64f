import HelixModel
import HelixPlan

/// The declared cluster as the k3s kinds see it, with what only needs working out once.
struct K3sCluster: Sendable {
  struct Member: Sendable, Hashable {
    var host: HostName
    /// What the host is reached by: a name or an IP address.
    var address: String
    var nodeName: String { host.rawValue.lowercased() }
    var place: Diagnostic.Place { .host(host, address: address) }
  }

  var name: String
  var version: Located<K3sVersion>
  var token: SecretName
  /// The registration address, without a port.
  var endpoint: String?
  var apiPort: Int
  /// In inventory order.
  var servers: [Member]
  var agents: [Member]
  /// The hosts that this plan may change; the others are only looked at.
  var managed: Set<HostName>
  var serverSettings: K3sSettings
  var agentSettings: K3sSettings
  /// What the variable `k3s_config` says of single hosts.
  var hostSettings: [HostName: K3sSettings] = [:]
  /// How members come to another release; nil when cluster.yaml says nothing of it.
  var upgrade: UpgradeSpec?
  /// How a change goes from node to node.
  var turns = TurnsSpec()
  var kubeconfig: KubeconfigSpec?
  /// Image archives beside those of k3s itself; nil when nodes get none.
  var images: [String]?
  /// What every node's registries.yaml says; nil when the file is not ours.
  var registries: RegistriesFile?
  /// Every role that the run gives to anybody.
  var givenRoles: Set<String> = []
  /// What a command asks for: which of the cluster's keys change.
  var request: RoleRequest?
  /// Whether a snapshot of elsewhere is all that counts: what its servers have is set aside.
  var startsFromSnapshot = false
  /// Nodes whose machines never come back.
  var lost = LostNodes()
  var facts: Facts

  /// The facts whose commands depend on the cluster.
  struct Facts: Sendable {
    var served: Fact<[String: EndpointProbe]>
    var ports: [K3sNodeRole: Fact<[TakenPort]>]
    /// What every server is asked for the cluster's state.
    var clusterState: [FactQuery]
  }

  static func recoversFirst(_ node: String) -> Diagnostic {
    Diagnostic(
      "\(node) waits until etcd has its quorum again",
      reason: "no server answers for the cluster now",
      remedy: "apply this plan, then apply again")
  }

  func url(_ server: Member) -> String { "https://\(authority(server.address))" }

  var endpointURL: String? { endpoint.map { "https://\(authority($0))" } }

  func authority(_ address: String) -> String {
    let isBare = address.contains(":") && !address.hasPrefix("[")
    return "\(isBare ? "[\(address)]" : address):\(apiPort)"
  }

  /// Every `address:port` where the cluster may be served.
  var targets: [String] {
    ([endpoint].compactMap(\.self) + servers.map(\.address)).map(authority).uniqued()
  }

  /// Servers, then agents.
  var members: [Member] { servers + agents }

  func members(_ role: K3sNodeRole) -> [Member] { role == .server ? servers : agents }

  func node(_ member: Member, _ role: K3sNodeRole, at location: SourceLocation) -> K3sNode {
    K3sNode(cluster: self, member: member, role: role, location: location)
  }

  /// The members as nodes, servers first.
  func nodes(at location: SourceLocation) -> [K3sNode] {
    K3sNodeRole.allCases.flatMap { role in
      members(role).map { node($0, role, at: location) }
    }
  }

  /// The servers that the plan may change, in order.
  var managedServers: [Member] { servers.filter { managed.contains($0.host) } }

  /// What a node's config says, beside what depends on how it takes part in the cluster.
  func settings(of host: HostName, _ role: K3sNodeRole) -> K3sSettings {
    (role == .server ? serverSettings : agentSettings)
      .overlaid(by: hostSettings[host] ?? K3sSettings())
  }

  /// The secret that agents join with, if it is not the cluster's token.
  var agentToken: SecretName? {
    if case .secret(let name) = serverSettings["agent-token"]?.words.first { name } else { nil }
  }

  /// Without a network plugin of its own, k3s leaves nodes not ready until one is installed.
  var bringsNetwork: Bool { serverSettings["flannel-backend"]?.texts != ["none"] }

  /// How etcd's votes are counted just before a step that may cost one.
  var quorumCheck: QuorumCheck {
    QuorumCheck(
      seats: servers.map { QuorumCheck.Server(host: $0.host, node: $0.nodeName) },
      script: K3sQuorum.script)
  }
}

// MARK: - Upgrades

extension K3sCluster {
  /// Whether members are brought to another release from here; without an `upgrade` part they are,
  /// each restarted in place.
  var upgradesOverSSH: Bool { upgrade.map { $0.strategy == .ssh } ?? true }

  /// How nodes of a role are upgraded from here, when cluster.yaml says so.
  func upgradePlan(for role: K3sNodeRole) -> UpgradeSpec.PlanSpec? {
    upgrade.flatMap { $0.strategy == .ssh ? $0.plan(for: role) : nil }
  }

  var agentsAtOnce: Int { upgrade?.agents.concurrency ?? 10 }

  /// What stands last in the turn of a host.
  func endOfTurn(of host: HostName, _ role: K3sNodeRole) -> [ResourceAddress] {
    [ClusterState.service(host)]
      + (cordons(role) ? [ResourceAddress(host: host, kind: K3sUncordon.kind)] : [])
      + (turns.hasCommands ? [NodeTurn.after(host, .restart)] : [])
  }

  /// Whether nodes of a role take no new pods while they are upgraded.
  func cordons(_ role: K3sNodeRole) -> Bool {
    upgradePlan(for: role).map { $0.cordon || $0.drain != nil } ?? false
  }
}

extension UpgradeSpec {
  func plan(for role: K3sNodeRole) -> PlanSpec { role == .server ? servers : agents }
}

/// One node of the cluster; what every k3s kind is made from.
struct K3sNode: Sendable {
  var cluster: K3sCluster
  var member: K3sCluster.Member
  var role: K3sNodeRole
  var location: SourceLocation

  var host: HostName { member.host }
  var name: String { member.nodeName }
  var place: Diagnostic.Place { member.place }

  func address(_ kind: String) -> ResourceAddress { ResourceAddress(host: host, kind: kind) }

  /// What must be so before anything that k3s runs with is touched.
  var prerequisites: [ResourceAddress] {
    // What follows is for members, which a cluster that comes from a snapshot does not have yet.
    guard !cluster.startsFromSnapshot else { return [address(K3sPreflight.kind)] }
    var prerequisites = [address(K3sPreflight.kind)] + cluster.rotations
    if role == .server, cluster.upgradesOverSSH { prerequisites.append(ClusterSnapshot.address) }
    if cluster.turns.hasCommands { prerequisites.append(NodeTurn.before(host, .restart)) }
    if cluster.cordons(role) { prerequisites.append(address(K3sDrain.kind)) }
    return prerequisites
  }
}

/// Where k3s and its official installer keep things, so that either tool can take over from the other.
enum K3sPaths {
  /// Left by a failover: names the site that has the cluster now.
  static let moved = "/etc/rancher/helix-moved"
  static let binary = "/usr/local/bin/k3s"
  static let previousBinary = "/usr/local/bin/k3s.prev"
  /// Lists the files with which k3s was restarted, until it is healthy with them: see `K3sRestart`.
  static let trial = "/var/lib/helix-infra/k3s-trial"
  /// The latest change that was taken back, and why.
  static let takenBack = "/var/lib/helix-infra/k3s-taken-back"
  /// The tokens that the cluster has had since the first was changed, for the snapshots that they open.
  static let keptTokens = "/var/lib/helix-infra/k3s-tokens"
  /// The hashes of the certificate authorities that the cluster has had since the first were replaced, in order.
  static let authorities = "/var/lib/helix-infra/k3s-authorities"
  static let config = "/etc/rancher/k3s/config.yaml"
  /// Files laid over the config by name; they belong to the user.
  static let configFolder = "/etc/rancher/k3s/config.yaml.d"
  static let registries = "/etc/rancher/k3s/registries.yaml"
  static let token = "/etc/rancher/k3s/token"
  static let kubeconfig = "/etc/rancher/k3s/k3s.yaml"
  static let nodePassword = "/etc/rancher/node/password"

  static let data = "/var/lib/rancher/k3s"
  /// The cluster's identity, its datastore and its snapshots.
  static let server = "\(data)/server"
  /// The token a server lives with, in the full form, whatever form it was given.
  static let serverToken = "\(server)/token"
  /// A link to the server's token, unless agents have their own (k3s pkg/server/server.go, `printTokens`).
  static let agentToken = "\(server)/agent-token"
  static let serverCA = "\(server)/tls/server-ca.crt"
  /// With which keys a server encrypts Secrets.
  static let secretsKey = "\(server)/cred/encryption-config.json"
  static let secretsState = "\(server)/cred/encryption-state.json"
  static let images = "\(data)/agent/images"
  static let agentCA = "\(data)/agent/server-ca.crt"
  static let database = "\(server)/db"
  static let etcd = "\(database)/etcd"
  static let etcdMember = "\(etcd)/member"
  static let sqlite = "\(database)/state.db"

  /// With it an agent asks about its own node.
  static let kubeletConfig = "\(data)/agent/kubelet.kubeconfig"

  /// Keeps a server that leaves the cluster from starting again by itself.
  static let noRestart = "/run/systemd/system/k3s.service.d/helix-leaves.conf"
  static let killScript = "/usr/local/bin/k3s-killall.sh"

  /// Where a file of a running k3s waits for the restart that takes it up.
  static func next(_ path: String) -> String { "\(path).next" }

  static func unit(_ role: K3sNodeRole) -> String {
    "/etc/systemd/system/\(role.service).service"
  }

  static func environment(_ role: K3sNodeRole) -> String { "\(unit(role)).env" }

  static func uninstallScript(_ role: K3sNodeRole) -> String {
    "/usr/local/bin/\(role.service)-uninstall.sh"
  }
}

/// What a node is to its cluster, in k3s's words.
enum K3sNodeRole: String, Sendable, Hashable, CaseIterable {
  case server, agent

  /// The systemd service, as the official installer names it.
  var service: String { self == .server ? "k3s" : "k3s-agent" }

  init?(service: String) {
    guard let role = Self.allCases.first(where: { $0.service == service }) else { return nil }
    self = role
  }
}

extension ClusterState {
  /// The cluster's votes as the servers' answers tell them.
  var quorum: Quorum { Quorum(counting: cluster.quorumCheck, seen: tracker) }
}

/// What a server is asked about etcd's votes while a plan is carried out.
enum K3sQuorum {
  /// Prints what `EtcdStatus` reads, within the 40 s that a count of votes has, whatever hangs.
  static let script = """
    \(EtcdMember.script)
    \(upgradeJobs)
    helix_etcd
    if [ -x \(K3sPaths.binary) ] && systemctl is-active --quiet k3s.service; then
      helix_upgrades && timeout 8 \(K3sPaths.binary) kubectl get --raw /readyz >/dev/null 2>&1 &&
        echo ready
      helix_nodes=$(timeout 10 \(K3sPaths.binary) kubectl get nodes \\
        -o jsonpath=\(shellQuoted(template)) 2>/dev/null) && {
        echo voters
        printf '%s\\n' "$helix_nodes" | awk \(shellQuoted(EtcdMember.awk))
      }
    fi
    echo whole
    """

  /// POSIX sh with a function `helix_upgrades` that prints `upgrading NODE` for each node on which a
  /// job of system-upgrade-controller has not come to its end: it restarts k3s when its image is there.
  ///
  /// It fails where the API does not tell of jobs; a server whose API does not is unhealthy.
  static let upgradeJobs = """
    helix_upgrades() {
      helix_jobs=$(timeout 10 \(K3sPaths.binary) kubectl get jobs -A -l upgrade.cattle.io/node \\
        -o jsonpath=\(shellQuoted(jobs)) 2>/dev/null) || return 1
      printf '%s\\n' "$helix_jobs" |
        awk '$1 == "job" && !/ (Complete|Failed)/ { print "upgrading", $2 }' | sort -u
    }
    """

  private static let jobs =
    #"{range .items[*]}job {.metadata.labels.upgrade\.cattle\.io/node} "#
    + #"{.status.conditions[?(@.status=="True")].type}{"\n"}{end}"#

  private static let template =
    "{range .items[*]}\(EtcdMember.cell) "
    + #"{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}"#
}
