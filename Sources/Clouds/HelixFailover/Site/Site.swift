import FoundationEssentials
import HelixAWS
import HelixApp
import HelixCluster
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixStatus
import HelixVolumes

/// Queries the hosts of one inventory before a plan is built.
///
/// The queries must work even if the cluster is not running.
struct Site {
  /// The inventory's directory or hosts file.
  let path: String
  let inventory: Inventory
  let settings: RunSettings

  /// - Parameters:
  ///   - path: The inventory's directory or hosts file.
  ///   - settings: The command's settings.
  ///   - text: The content of the hosts file, or nil to read it from disk.
  /// - Throws: the errors in the inventory.
  init(_ path: String, _ settings: RunSettings, text: String? = nil) throws(Diagnostics) {
    self.path = path
    self.settings = settings
    let reader = DiskSourceReader(vault: settings.vault, unsaved: text.map { [path: $0] } ?? [:])
    inventory = try Project.inventory(path, reader: reader)
    if inventory.aws != nil, let conflict: Diagnostic = inventory.nameConflict(with: .aws) {
      throw Diagnostics(conflict)
    }
  }

  private var nodes: [HostName] { inventory.clusterMembers }

  var secrets: any SecretStore {
    SecretsContext(inventory).store(directory: settings.secretsDirectory)
  }

  private func observe(
    _ requests: [HostName: [FactRequest]],
    followUp: (Observation) -> [HostName: [FactRequest]] = { _ in [:] }
  ) async throws -> Observation {
    try await HostConnections(
      inventory.hosts, settings.connection, reaching: Set(nodes), contacting: Set(requests.keys),
      localHosts: [.aws],
      secrets: secrets
    ).observe(requests, followUp: followUp)
  }

  /// Returns the cluster's status, the highest record generation seen, the servers with data, and their CA hashes.
  ///
  /// Unreachable hosts count as down.
  func survey() async throws -> (
    status: StatusReport, generation: Int?, serversWithData: [HostName], caHashes: Set<String>
  ) {
    guard let cluster = inventory.cluster else { throw Diagnostics([]) }
    let query = try StatusQuery(
      cluster, inventory: inventory, shown: nodes, pools: settings.catalogue.pools)
    var requests = query.requiredFacts
    for server in cluster.k3s.servers {
      requests[server] = (requests[server, default: []] + [SeenGeneration.request]).uniqued()
    }
    let observation = try await observe(requests, followUp: query.followUp)
    let caHashes: [String] = servers.compactMap {
      observation.value(of: K3sHostState.fact, on: $0)?.clusterIdentity
    }
    return (
      query.report(observation, now: Int(Date().timeIntervalSince1970)),
      SeenGeneration.highest(in: observation),
      servers.filter { observation.value(of: K3sHostState.fact, on: $0)?.datastore != nil },
      Set(caHashes)
    )
  }

  /// Throws if the primary servers belong to another cluster; only those that answered the survey are contacted.
  func refuseOtherCluster(_ survey: SiteSurvey) async throws {
    let reachable: [HostName] = survey.primaryServersWithData
    try await inventory.refuseServersOfOtherCluster(reachable) {
      try await HostConnections(
        inventory.hosts, settings.connection, reaching: Set(reachable), contacting: [],
        secrets: secrets)
    }
  }

  var firstServer: HostName? { servers.first }

  var servers: [HostName] { inventory.cluster?.k3s.servers ?? [] }

  /// Stores the summary of a run on the reachable servers; the timeout includes the login.
  func storeSummary(of record: RunRecord) async throws {
    let connections = try await HostConnections(
      inventory.hosts, settings.connection, reaching: Set(servers), contacting: [], secrets: secrets
    )
    await connections.storeSummary(of: record, on: servers, timeout: .seconds(10))
    await connections.close()
  }

  /// Returns the `RestoreMark` of a pending volume restore; nil if there is none.
  ///
  /// - Throws: a `Diagnostic` when the first server is unreachable.
  func restoreMark() async throws -> RestoreMark? {
    guard let server = firstServer else { return nil }
    let observation = try await observe([server: [RestoreMark.fact.request]])
    return try RestoreMark.fact.value(in: observation, of: server)
  }

  /// Returns the reachable nodes that a drill has used.
  func drillMachines() async throws -> [HostName] {
    let fact = DrillFirewall.isInstalledFact
    let observation = try await observe(
      Dictionary(uniqueKeysWithValues: nodes.map { ($0, [fact.request]) }))
    return nodes.filter { observation.value(of: fact, on: $0) == true }
  }

  /// Returns the nodes on which k3s has never run, and the nodes for which that is unknown.
  func newMachines() async throws -> (reachable: [HostName], unreachable: [HostName]) {
    let fact = K3sHostState.fact
    let observation = try await observe(
      Dictionary(uniqueKeysWithValues: nodes.map { ($0, [fact.request]) }))
    let unused = nodes.filter { (host: HostName) -> Bool in
      guard let state = observation.value(of: fact, on: host) else { return false }
      return state.datastore == nil && state.agentCA == nil
    }
    return (unused, nodes.filter { observation.value(of: fact, on: $0) == nil })
  }

  /// Returns whether the API of any server is ready.
  func isAPIReady() async throws -> Bool {
    firstReadyServer(in: try await observe(apiReadinessRequests)) != nil
  }

  /// Lists the Kubernetes objects through the first server whose API is ready.
  func objects() async throws -> ClusterObjects {
    let observation = try await observe(apiReadinessRequests) { observation in
      guard let server = firstReadyServer(in: observation) else { return [:] }
      let request = ClusterObjects.fact(through: KubernetesAPI(server: server)).request
      return observation.answer(request.id, on: server) == nil ? [server: [request]] : [:]
    }
    guard let server = firstReadyServer(in: observation) else {
      throw Diagnostic(
        "no server at site \(inventory.site) is responding",
        reason: "volumes and workloads are listed through the Kubernetes API",
        remedy: "find the cause: \(.status.inventory(path))")
    }
    return try ClusterObjects.fact(through: KubernetesAPI(server: server)).value(
      in: observation, of: server)
  }

  private var apiReadinessRequests: [HostName: [FactRequest]] {
    Dictionary(uniqueKeysWithValues: servers.map { ($0, [ClusterObjects.apiReadyFact.request]) })
  }

  private func firstReadyServer(in observation: Observation) -> HostName? {
    servers.first { observation.value(of: ClusterObjects.apiReadyFact, on: $0) == true }
  }

  func read<Value>(_ fact: Fact<Value>, on host: HostName) async throws -> Value {
    try fact.value(in: await observe([host: [fact.request]]), of: host)
  }

  /// Reads facts with the aws CLI.
  func queryAWS(_ requests: [FactRequest]) async throws -> Observation {
    try await observe([.aws: requests])
  }

  /// Returns the hosts file of a failover target, which is next to this inventory.
  func hostsFile(of target: SiteName) -> TargetHostsFile {
    TargetHostsFile(target, beside: inventory)
  }

  /// Returns the command that saves a snapshot at a site; the receiver must be the primary site.
  func saveSnapshotCommand(at site: SiteName) -> FixCommand {
    let hasHostsFile = site != .home && platform(of: site).hasEtcd
    return hasHostsFile ? .etcdSave.inventory(hostsFile(of: site).path) : .etcdSave
  }

  /// Returns a target's site with these machines, without writing its hosts file.
  func site(of target: SiteName, with machines: [TargetMachine]) throws -> Site {
    let file = hostsFile(of: target)
    return try Site(file.path, settings, text: file.text(machines, for: .failover))
  }

  /// Reads a fact about a target, after verifying that the credentials belong to the configured AWS account.
  func read<Value>(_ fact: Fact<Value>, of target: FailoverTarget) async throws -> Value {
    try target.value(of: fact, in: await queryAWS([target.account.request, fact.request]))
  }
}

extension StatusReport {
  /// The state of the site.
  ///
  /// An empty site is detected with `hasNoData` instead of the cluster status. A failover also fences empty hosts, and
  /// a fenced host is not reported as part of a new cluster.
  var siteState: ClusterRecord.SiteState { mayServe ? .running : hasNoData ? .gone : .down }

  /// Whether k3s runs on a server, with or without quorum.
  var runsK3s: Bool {
    mayServe
      || nodes.contains {
        $0.role == .server && ["active", "activating"].contains($0.service?.state)
      }
  }

  /// The reasons why servers could not be reached.
  var unreachableServers: [Diagnostic] {
    nodes.filter { $0.role == .server }.compactMap(\.unreachable)
  }

  /// Whether the cluster may be serving: it is running, or its status is unclear and k3s is active on a server.
  var mayServe: Bool {
    status == .running
      || status == .unclear
        && nodes.contains { $0.role == .server && $0.service?.state == "active" }
  }
}
