import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// A pool of Linode machines that join the cluster as agents.
///
/// cluster-autoscaler decides the number of machines, so the plan accepts any size between the minimum and the maximum.
package struct LinodePool: Resource {
  package static let kind = "pool"
  /// The resource type of `PoolState.ApprovalStage.machinesWithVolumes`.
  package static let kindWithVolumes = "pool-with-volumes"
  static let joinToken = LearnedName("join token")
  /// The number of seconds for which node statuses may be stale after a server starts.
  private static let staleStatusPeriod = 300

  let api: ClusterAPI
  let pool: LinodeSpec.Pool
  let spec: LinodeSpec
  /// The base URL of the k3s release files.
  let mirror: String
  /// The size requested by `pool scale`, or nil to keep the current size.
  var size: Int?
  let firewall: LinodeFirewall
  var after: [ResourceAddress]
  var approvalStage = PoolState.ApprovalStage.main

  private var name: String { pool.name.value }
  private var cluster: K3sCluster { api.cluster }

  package var address: ResourceAddress {
    ResourceAddress(
      .provider("linode"), kind: approvalStage == .main ? Self.kind : Self.kindWithVolumes,
      name: name)
  }
  package var location: SourceLocation? { pool.name.location }
  package var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(api.serverServices, .selected)
  }

  private var machinesFact: Fact<PoolMachines> {
    PoolMachines.fact(cluster: cluster.name, pools: spec.pools.map(\.name.value))
  }
  private var typeFact: Fact<LinodeType> {
    LinodeType.fact(pool.type.value, region: pool.region.value)
  }

  package var requiredFacts: [FactQuery] {
    let flannel: [FactQuery] = pool.userData == nil ? [] : FlannelNetwork.facts(of: cluster)
    let clocks = cluster.servers.map { FactQuery(ClockReading.fact, on: $0.host) }
    let network: [FactQuery] = flannel + ciliumQueries
    return api.requiredFacts + clocks + cluster.volumeQueries + network
      + [
        FactQuery(machinesFact, on: .linode), FactQuery(typeFact, on: .linode),
        FactQuery(imageFact, on: .linode),
      ]
  }

  package func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    // Linode offers only x86_64 machines.
    JoinScript.artifacts(of: cluster, machine: "x86_64", &facts)
  }

  /// Returns the replacement of the machines with local volumes, which needs its own approval.
  package func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    guard approvalStage == .main else { return [] }
    var replacement = self
    replacement.approvalStage = .machinesWithVolumes
    replacement.after.append(address)
    guard case .change = try replacement.compare(&facts) else { return [] }
    return [replacement]
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let host: HostName
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .available(let server), .starting(let server): host = server
    }
    let clusterState = try ClusterState.read(cluster, &facts)
    // Defer if no server can list the nodes. Otherwise every machine would look as if it had failed to join.
    guard clusterState.isNew || !clusterState.runningServers.isEmpty else {
      return .deferred(Self.nodeListUnavailable(of: cluster))
    }
    let all = try facts.read(machinesFact, on: .linode)
    let type = try facts.read(typeFact, on: .linode)
    let template = try template(&facts)
    let clusterTag = clusterState.identity.map(LinodeMachine.caHashPrefix)
    let clusterMachines = all.machines.filter { $0.cluster == clusterTag }.map(template.normalized)
    let others = all.machines.filter { $0.cluster != clusterTag && $0.pool == name }
    let now = try facts.read(ClockReading.fact, on: host).hostTime
    var state = PoolState(
      pool, machines: clusterMachines, nodes: clusterState.nodes,
      taken: Set(all.otherNames + others.map(\.name)), digest: template.digest, size: size,
      now: now)
    // If a server has just started, assume that nodes without a machine are lost. When a site resumes from its own etcd
    // data, the nodes of deleted machines stay Ready until kube-controller-manager's --node-monitor-grace-period has
    // elapsed.
    let starts = clusterState.states.values.compactMap { $0.startTime }
    if let latest = starts.max(), now - latest < Self.staleStatusPeriod {
      state.presumeUnknownNodesLost()
    }
    guard state.unknownNodes.isEmpty else {
      return .deferred(wrongAccountError(state.unknownNodes))
    }
    let problem = imageProblem(try facts.read(imageFact, on: .linode), state)
    if let problem, problem.severity == .error { return .refused(problem) }
    let volumes = state.removedNodes.isEmpty ? nil : try clusterState.volumes(&facts)
    state.preferKeeping(volumes?.nodesWithData ?? [])
    state.findUnknownVolumes(
      serverStarts: clusterState.runningServers.compactMap {
        clusterState.states[$0.host]?.startTime
      })
    // If listing the volumes fails, an unattended run must not delete the machines that earlier runs deferred.
    state.restrictToStage(
      approvalStage, withVolumes: volumes?.nodesNamedByVolumes ?? Set(state.removedNodes))
    let warnings = [
      problem, poweredOffWarning(clusterMachines),
      others.isEmpty ? nil : otherClusterWarning(others),
      nativeRoutingWarning(facts.observation, on: host),
      commaInLabelWarning(template, clusterMachines), secretFilesWarning, template.warning,
    ].compactMap { $0 }
    guard !state.namesToCreate.isEmpty || !state.removals.isEmpty || !state.lostNodes.isEmpty else {
      return .unchanged(reason: poolSummary(state, type), warning: warnings.first)
    }
    var change = change(
      state, type, clusterState,
      MachineCreation(
        names: state.namesToCreate, template: template.machine,
        cluster: clusterState.identity.map { TemplateText($0) }
          ?? "\(learned: JoinPoint.Identity.name)",
        userData: template.script.userData(of: pool)), volumes: volumes, on: host)
    change.warnings = warnings
    addVolumeImpact(volumes, of: state, to: &change)
    return .change(change)
  }

  private func poolSummary(_ state: PoolState, _ type: LinodeType) -> String {
    let joining =
      state.joiningMachines.isEmpty ? "" : ", \(state.joiningMachines.count) still joining"
    return "\(formatMachineCount(state.memberCount))\(joining); minimum \(pool.minimum), maximum"
      + " \(pool.maximum); \(formatDollars(state.memberCount * type.price)) per hour"
  }
}

func formatMachineCount(_ count: Int) -> String { count == 1 ? "1 instance" : "\(count) instances" }

/// Formats millionths of a dollar for display, for example `0.0225 USD`.
package func formatDollars(_ millionths: Int) -> String {
  var digits = String(millionths % 1_000_000 + 1_000_000).dropFirst()
  while digits.utf8.count > 2, digits.hasSuffix("0") { digits.removeLast() }
  return "\(millionths / 1_000_000).\(digits) USD"
}

// MARK: - The template

/// The template from which the machines of a pool are created.
struct PoolTemplate {
  var script: JoinScript
  let machine: MachineTemplate
  /// The digest that includes the k3s version; it differs from `digest` only if another tool manages upgrades.
  let versionedDigest: String
  let warning: Diagnostic?
  var digest: String { machine.digest }

  /// Treats a machine that was current before a switch to the external strategy as still current.
  func normalized(_ existing: LinodeMachine) -> LinodeMachine {
    var existing = existing
    if existing.template == versionedDigest { existing.template = digest }
    return existing
  }
}

extension LinodePool {
  /// Returns the pool's template, or throws if a checksum is unknown or the user data is too large.
  func template(_ facts: inout FactReader) throws(Diagnostic) -> PoolTemplate {
    let artifacts = artifacts(&facts)
    let installs = try JoinScript.installs(of: artifacts, in: cluster, group: name, facts)
    var script = JoinScript(
      cluster: cluster, pool: pool, mirror: mirror, installs: installs,
      token: "\(learned: Self.joinToken)")
    // Only user data can connect a machine to another network.
    if pool.userData != nil {
      script.flannelPeer = try FlannelNetwork.peerOfPools(in: cluster, &facts)
    }
    let warning = omitFlannelPeerIfTooLarge(in: &script)
    do throws(Diagnostic) {
      try MachineTemplate.check(
        userDataSize: script.userData(of: pool).displayText.utf8.count, of: name)
    } catch {
      let hint: Remedy = script.declaredFiles.isEmpty ? "" : "; the agents' k3s.files also count"
      throw Diagnostic(
        error.summary, reason: error.reason, remedy: error.remedy.map { $0 + hint },
        at: pool.userData?.location ?? pool.name.location)
    }
    // Hash the settings instead of the generated script, so that upgrading helix-infra does not replace machines.
    var parts = [
      pool.type.value, pool.region.value, pool.image.value, script.unsplitSettings.displayText,
      pool.userData?.value.displayText ?? "", cluster.registries?.content.displayText ?? "",
    ]
    parts += script.declaredFiles.flatMap { [$0.path, $0.content.displayText] }
    let versioned = shortDigest((parts + installs.map(\.sha256)).joined(separator: "\0"))
    // Another tool upgrades the machines in place, so a new version must not replace them.
    let unversioned = shortDigest((parts + installs.map(\.path)).joined(separator: "\0"))
    let digest = cluster.isUpgradedExternally ? unversioned : versioned
    return PoolTemplate(
      script: script,
      machine: MachineTemplate(
        pool: name, cluster: cluster.name, region: pool.region.value, type: pool.type.value,
        image: pool.image.value, firewall: firewall.label, authorizedKeys: spec.authorizedKeys,
        digest: digest),
      versionedDigest: versioned, warning: warning)
  }

  /// Keeps user data that is close to Linode's limit valid, and returns a warning if the script has changed.
  private func omitFlannelPeerIfTooLarge(in script: inout JoinScript) -> Diagnostic? {
    guard script.flannelPeer != nil else { return nil }
    // The join token is longer than its placeholder.
    let size = script.userData(of: pool).displayText.utf8.count + 128
    guard (try? MachineTemplate.check(userDataSize: size, of: name)) == nil else { return nil }
    script.flannelPeer = nil
    return Diagnostic(
      "the user data of pool \(name) has no room to select flannel's interface",
      reason: "flannel on new machines uses the default route, even if a VPN leads to the servers",
      remedy: "shorten the user-data file, or set flannel-iface in k3s.agent-config",
      at: pool.userData?.location ?? pool.name.location, severity: .warning)
  }
}

// MARK: - Diagnostics

extension LinodePool {
  static func nodeListUnavailable(of cluster: K3sCluster) -> Diagnostic {
    Diagnostic(
      "no server of cluster \(cluster.name) is responding",
      reason: "without the node list, helix-infra cannot determine which instances have joined",
      remedy: "start the servers, then run \(.resume)"
    )
  }

  private func wrongAccountError(_ nodes: [String]) -> Diagnostic {
    Diagnostic(
      "Linode lists no instances for these nodes: \(nodes.joined(separator: ", "))",
      reason: "the nodes are running, so the API token probably belongs to another account",
      remedy:
        "set secret \"\(spec.token.value.rawValue)\" to a token of the account that owns the instances",
      at: spec.token.location)
  }

  /// Returns a warning if a `node-label` item contains a comma and the pool already has machines.
  ///
  /// Those machines may have been created without splitting the item into separate labels. The template digest does not
  /// show this, and a machine's config cannot be read or corrected.
  private func commaInLabelWarning(_ template: PoolTemplate, _ machines: [LinodeMachine])
    -> Diagnostic?
  {
    let labels = template.script.unsplitSettings["node-label"]?.texts ?? []
    guard labels.contains(where: { $0.contains(",") }),
      machines.contains(where: { $0.template == template.digest })
    else { return nil }
    return Diagnostic(
      "a node-label of pool \(name) has a comma",
      reason: "a machine that an earlier version created starts no pod network after a reboot",
      remedy: "write one label per item in cluster.yaml; the next apply then replaces the machines,"
        + " which deletes their local volumes, so move that data first",
      at: pool.name.location, severity: .warning)
  }

  private var secretFilesWarning: Diagnostic? {
    let paths = cluster.files(of: .agent).filter(\.isSecret).map(\.path)
    guard !paths.isEmpty else { return nil }
    return Diagnostic(
      "the machines of pool \(name) do not get secret files: \(paths.joined(separator: ", "))",
      reason:
        "a machine receives its files in user data, which its unprivileged processes can read",
      remedy: "if the machines need these files, fetch them in the pool's user-data script",
      at: pool.name.location, severity: .warning)
  }

  private func poweredOffWarning(_ machines: [LinodeMachine]) -> Diagnostic? {
    let names = machines.filter { $0.pool == name && $0.isPoweredOff }.map(\.name).sorted()
    guard !names.isEmpty else { return nil }
    return Diagnostic(
      "instances of pool \(name) are powered off, and still billed: \(names.joined(separator: ", "))",
      reason: "the autoscaler keeps them, because their disks may have the only copy of a volume",
      remedy:
        "in Linode Cloud Manager, power on those that have a node; copy the data of the others, then delete them",
      at: pool.name.location, severity: .warning)
  }

  private func otherClusterWarning(_ machines: [LinodeMachine]) -> Diagnostic {
    Diagnostic(
      "Linode instances belong to another cluster that is also named \(cluster.name): "
        + machines.map(\.name).joined(separator: ", "),
      reason: "they were created with a different cluster CA, and are still billed",
      remedy: "if that cluster no longer exists, delete them in Linode Cloud Manager",
      at: pool.name.location,
      severity: .warning)
  }
}

// MARK: - Facts

/// The machines of all pools of a cluster, read from Linode with one query.
struct PoolMachines: Sendable, Hashable {
  var machines: [LinodeMachine]
  /// The names of unrelated Linode machines, which new pool machines must not reuse.
  var otherNames: [String]

  /// Returns the machines that have the CA of these servers, or nil if no server has reported a CA.
  func machines(ofClusterOn servers: [HostName], _ observation: Observation) -> [LinodeMachine]? {
    let tags = servers.compactMap {
      observation.value(of: K3sHostState.fact, on: $0)?.clusterIdentity
    }
    .map(LinodeMachine.caHashPrefix)
    return tags.isEmpty ? nil : machines.filter { tags.contains($0.cluster) }
  }

  static func fact(cluster: String, pools: [String]) -> Fact<PoolMachines> {
    Fact<PoolMachines>(
      "linode-machines",
      command: LinodeQuery.machines(cluster: cluster, pools: pools).description, parse: parse,
      summary: { all in
        all.machines.map { "\($0.name) \($0.status)" }.joined(separator: ", ")
      })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> PoolMachines {
    let found = try JSONReader.read(answer.output).mapping
    let listed = found?["machines"]?.list
    let machines = (listed ?? []).compactMap { LinodeMachine($0) }
    guard let listed, machines.count == listed.count else {
      throw Diagnostic("cannot parse the list of Linode instances")
    }
    return PoolMachines(
      machines: machines, otherNames: (found?["otherNames"]?.list ?? []).compactMap(\.text))
  }
}

extension LinodeType {
  static func fact(_ type: String, region: String) -> Fact<LinodeType> {
    Fact<LinodeType>(
      "linode-type:\(type):\(region)",
      command: LinodeQuery.type(type, region: region).description,
      parse: { (answer) throws(Diagnostic) in
        guard let found = LinodeType(try JSONReader.read(answer.output)) else {
          throw Diagnostic("cannot parse the details of Linode type \(type)")
        }
        return found
      }, summary: \.description)
  }
}
