import HelixCluster
import HelixInventory
import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixSystem

/// The parts of `checkIdentity` that detect the hosts and the cloud resources of another cluster.
extension CommandContext {
  /// Returns whether a server with data has the cluster's token; nil if the secret or the servers' token is unknown.
  func tokenMatches(_ spec: ClusterSpec, _ observation: Observation) -> Bool? {
    let tokens: [String] = spec.k3s.servers.compactMap {
      observation.value(of: K3sHostState.fact, on: $0)
    }
    .filter { $0.datastore != nil }.compactMap(\.tokenPasswordFingerprint)
    guard !tokens.isEmpty, let secret = try? fingerprints.trimmed(spec.k3s.token.value) else {
      return nil
    }
    return (try? fingerprints.fingerprint(of: "\(secret: secret)")).map(tokens.contains)
  }

  /// Throws if a host belongs to another cluster, and otherwise returns any warnings.
  ///
  /// The token counts only if it is in `planned`, the facts of the plan, because a play may prepare hosts for a restore.
  func checkOwnership(
    _ evidence: IdentityEvidence, _ planned: Observation, _ overrides: Set<Override>
  ) throws
    -> [Diagnostic]
  {
    let needsProof: Bool = purpose == .removal && !overrides.contains(.token)
    // The plan's own refusals are more specific.
    let isPlanAllowed: Bool = evidence.plan.refusals.isEmpty
    if purpose != .recovery, isPlanAllowed,
      let error = evidence.foreignAgentError(needsProof: needsProof)
    {
      throw Failure(.refused, error)
    }
    let servers: [HostName] = evidence.spec.k3s.servers.filter {
      !evidence.observation.isUnreachable($0)
    }
    let holder: HostName? = servers.first { evidence.state(of: $0)?.datastore != nil }
    guard let server = holder ?? servers.first else { return [] }
    let matches: Bool? = tokenMatches(evidence.spec, planned)
    let layout = InventoryLayout(
      project.request.inventory, workingDirectory: LocalFile.workingFolder,
      reader: DiskSourceReader())
    let ownership = ClusterOwnership(
      name: evidence.name, server: server, hasOtherToken: matches == false,
      recordedNames: evidence.recordedNames,
      otherNames: evidence.otherClusters.others.map(\.name),
      alternativeFile: layout?.alternatives.first)
    let problem: Diagnostic? = ownership.problem
    if let problem, problem.severity == .error { throw Failure(.refused, problem) }
    if needsProof, holder != nil {
      let ownRuns = Set(RunHistory.list().map(\.started))
      let hasOwnRun: Bool = evidence.runs.contains {
        $0.start?.cluster == evidence.name && ownRuns.contains($0.started)
      }
      if let error = ownership.unprovenOwnerError(
        isTokenKnown: matches != nil, hasOwnRun: hasOwnRun)
      {
        throw Failure(.refused, error)
      }
    }
    guard var problem else { return [] }
    guard project.operation == nil, purpose == .change, isPlanAllowed else { return [problem] }
    problem.severity = .error
    problem.remedy =
      "check the hosts in the inventory; if you changed the secret, change it back or run: \(.rotateToken)"
    throw Failure(.refused, problem)
  }

  /// Returns a warning for each host on which the plan starts k3s, and that another cluster also declares.
  ///
  /// This is not an error, because the address may be another machine behind a different bastion or port.
  func claimedHostWarnings(_ evidence: IdentityEvidence) -> [Diagnostic] {
    let starts = evidence.plan.changes.filter {
      $0.address.kind == K3sService.kind && $0.action == .create
    }
    let started: Set<HostName> = Set(starts.compactMap { $0.address.host })
    guard !started.isEmpty else { return [] }
    var addresses: [HostName: String] = [:]
    for host in project.inventory.hosts
    where started.contains(host.name) && host.connection.secrets[.address] == nil {
      addresses[host.name] = host.connection.address
    }
    return ClusterOwnership.claimWarnings(
      for: addresses, of: evidence.name,
      others: evidence.otherClusters.others.map {
        (name: $0.name, addresses: $0.nodeAddresses(reader: DiskSourceReader()))
      })
  }

  /// Returns an error if the cluster was renamed, unless the clouds report no resources with the old name.
  func renameError(_ evidence: IdentityEvidence) async throws -> Diagnostic? {
    guard project.inventory.usesCloud, let old = evidence.recordedNames.last, old != evidence.name
    else { return nil }
    let queries = project.catalogue.cloudResources.flatMap { $0(project.inventory, old) }
    let requests = Dictionary(grouping: queries, by: \.host).mapValues { $0.map(\.fact.request) }
    let finding: String
    do {
      let observation: Observation = try await observeQuietly(requests)
      let names: [String] = try queries.flatMap { try $0.fact.value(in: observation, of: $0.host) }
      guard !names.isEmpty else { return nil }
      finding = "\(old) has \(shortList(names))"
    } catch let problem as Diagnostic {
      finding = "those of \(old) cannot be listed: \(problem.summary)"
    }
    return Diagnostic(
      "cannot rename cluster \(old) to \(evidence.name)",
      reason: "cloud resources are found by the cluster's name, and \(finding); they would stay"
        + " billed, and a failover would go unnoticed",
      remedy: "write \"cluster: \(old)\" in cluster.yaml; to rename it, first delete its Linode"
        + " instances, its Linode firewall and its AWS stacks", at: evidence.spec.name.location)
  }
}

extension IdentityEvidence {
  /// Returns an error if the plan changes an agent whose CA is not that of the servers.
  ///
  /// If no server has a CA, nothing shows whose agent it is, which is an error only if `needsProof` is true.
  fileprivate func foreignAgentError(needsProof: Bool) -> Diagnostic? {
    let own = Set(
      spec.k3s.servers.compactMap(state).flatMap { $0.caHistory + [$0.serverCA].compactMap(\.self) }
    )
    guard needsProof || !own.isEmpty else { return nil }
    for host in changedAgents {
      guard let ca = state(of: host)?.agentCA, !own.contains(ca) else { continue }
      guard !own.isEmpty else {
        return Diagnostic(
          "cannot verify that \(host) belongs to cluster \(name)",
          reason:
            "no server has a CA to compare with its own, and this command would delete its volumes",
          remedy:
            "if the servers were lost, restore a snapshot: \(.etcdRestore("SNAPSHOT")); otherwise "
            + ClusterOwnership.unprovenOwnerRemedy)
      }
      return Diagnostic(
        "\(host) belongs to another cluster",
        reason: "its CA hash is \(abbreviatedHash(ca)), which no server of cluster \(name) has",
        remedy:
          "correct the host's address in the inventory, or exclude it with --limit 'all,!\(host)'",
        at: .host(host, address: nil))
    }
    return nil
  }
}
