import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixPreflight
import HelixRollout
import HelixRun
import HelixSpec

/// The result of `checkIdentity`.
package struct IdentityVerdict: Sendable {
  /// The warning about an outdated checkout, which precedes all others.
  var checkoutWarning: Diagnostic?
  var warnings: [Diagnostic] = []
  /// Whether the run may store the cluster's name on the servers, which would hide a rename from later runs.
  var confirmsName: Bool = true
  /// The comparison of the source files; nil without Git, or if no server's source history could be read.
  var checkout: CheckoutComparison?
}

/// The state that `checkIdentity` decides on; whatever cannot be read is no evidence.
struct IdentityEvidence {
  let spec: ClusterSpec
  let plan: Plan
  /// The facts of the plan, with the state of each node that the plan changes.
  var observation: Observation
  /// The runs in the servers' history, oldest first.
  var runs: [RunExcerpt] = []
  let otherClusters: RepositoryClusters
  let git: GitCheckout?

  var name: String { spec.name.value }
  var recordedNames: [String] { runs.compactMap { $0.start?.cluster } }

  func state(of host: HostName) -> K3sHostState? {
    observation.value(of: K3sHostState.fact, on: host)
  }
}

extension CommandContext {
  /// Checks, before any change, that the hosts are this project's cluster and that the checkout is current.
  ///
  /// - Throws: a `Failure` if they are not, and no override applies.
  func checkIdentity(for plan: Plan, _ observation: Observation, overrides: Set<Override>)
    async throws
    -> IdentityVerdict
  {
    guard let spec = project.inventory.cluster, project.involvesCluster,
      plan.changes.contains(where: \.isDifference)
    else { return IdentityVerdict() }
    let evidence: IdentityEvidence = try await readEvidence(spec, plan, observation)
    var verdict = IdentityVerdict()
    try refuseUnsafeInstallation(evidence)
    verdict.warnings =
      try checkOwnership(evidence, observation, overrides) + claimedHostWarnings(evidence)
    try await compareCheckout(evidence, overrides, &verdict)
    if let rename = try await renameError(evidence) {
      guard purpose == .recovery else { throw Failure(.refused, rename) }
      verdict.warnings.append(rename.asWarning)
      verdict.confirmsName = false
    }
    return verdict
  }

  var purpose: OperationPurpose {
    project.operation?.purpose ?? (project.request.lost == nil ? .change : .recovery)
  }

  func gitCheckout() async -> GitCheckout? {
    guard let shell = try? await connections.shells.shell(to: .thisMachine) else { return nil }
    return await GitCheckout(containing: project.request.inventory, shell: shell)
  }

  private func readEvidence(_ spec: ClusterSpec, _ plan: Plan, _ observation: Observation)
    async throws
    -> IdentityEvidence
  {
    var evidence = IdentityEvidence(
      spec: spec, plan: plan, observation: observation,
      otherClusters: RepositoryClusters(selecting: project.inventory.directory),
      git: await gitCheckout())
    let requests: [HostName: [FactRequest]] = missingFacts(evidence)
    // A server without data may have the history of the cluster that it ran earlier.
    let servers: [HostName] = spec.k3s.servers.filter { host in
      !observation.isUnreachable(host)
        && evidence.state(of: host).map { $0.datastore != nil } ?? true
    }
    let needsHistory: Bool =
      evidence.git != nil || !evidence.otherClusters.others.isEmpty || project.inventory.usesCloud
      || purpose == .removal || tokenMatches(spec, observation) == false
    let history = ClusterHistory(servers: servers, shells: connections.shells)
    async let runs: [RunExcerpt]? = needsHistory && !servers.isEmpty ? history.read().runs : nil
    for host in requests.keys where observation.hosts[host] == nil {
      evidence.observation.hosts[host] = .answered([:])
    }
    evidence.observation.addFollowUp(try await observeQuietly(requests), to: requests)
    evidence.runs = await runs ?? []
    return evidence
  }

  private func missingFacts(_ evidence: IdentityEvidence) -> [HostName: [FactRequest]] {
    let k3s: K3sSpec = evidence.spec.k3s
    var requests = LostCluster.followUpFacts(evidence.spec, evidence.observation)
    // Any agent may have survived a lost cluster, even one that --limit excludes.
    let agents: [HostName] = requests.isEmpty ? evidence.changedAgents : k3s.agents
    for host in agents + (agents.isEmpty ? [] : k3s.servers) where evidence.state(of: host) == nil {
      requests[host, default: []].append(K3sHostState.requestWithoutUpgradingNodes)
    }
    for host in k3s.servers where evidence.git != nil {
      requests[host, default: []].append(SourceHistory.fact.request)
    }
    // A play may run without root.
    return requests.filter { !evidence.observation.isUnreachable($0.key) }
      .mapValues { $0.map { $0.optional(as: .root) } }
  }

  /// Refuses an empty cluster in place of a lost one, another cluster's snapshot location, and an exposed pod network.
  private func refuseUnsafeInstallation(_ evidence: IdentityEvidence) throws {
    guard project.operation == nil,
      evidence.plan.changes.contains(where: {
        $0.address.kind == K3sService.kind && $0.isDifference
      })
    else { return }
    let cluster = try K3sCluster(evidence.spec, inventory: project.inventory, managed: [])
    var facts = FactReader(observation: evidence.observation, fingerprints: fingerprints)
    guard let state = try? ClusterState.read(cluster, for: .apply, &facts) else { return }
    let lost: LostCluster? =
      state.isNew && project.request.newCluster != true
      ? LostCluster(project.inventory, evidence.observation) : nil
    // The snapshots in a shared location are the other cluster's, so that error precedes the bucket's.
    let error: Diagnostic? =
      lost?.error() ?? evidence.otherClusters.sharedSnapshotLocationError(
        state, evidence.observation)
      ?? lost?.errorFromBucket(secrets)
    if let error { throw Failure(.refused, error) }
    // A lost cluster is restored with the backend that it had, so this error comes last.
    if state.isNew, let exposed = PublicPodNetwork(of: cluster, evidence.observation).error {
      throw Failure(.refused, exposed)
    }
  }

  private func compareCheckout(
    _ evidence: IdentityEvidence, _ overrides: Set<Override>, _ verdict: inout IdentityVerdict
  ) async throws {
    let copies: [SourceHistory] = evidence.spec.k3s.servers.compactMap { host in
      evidence.observation.value(of: SourceHistory.fact, on: host).map { $0 ?? SourceHistory() }
    }
    guard let git = evidence.git,
      let history = copies.max(by: { $0.newestNumber < $1.newestNumber })
    else { return }
    let checkout = await CheckoutComparison(
      git, sources: project.sources, history: history,
      ownRecords: Set(RunHistory.list().map(\.path.baseName)))
    verdict.checkout = checkout
    // An operation applies no playbook, so there are no resources to compare.
    let appliesPlaybooks: Bool = project.operation == nil
    let appliesFiles: Bool = appliesPlaybooks ? purpose != .recovery : purpose == .convergence
    let override: FixCommand? =
      appliesPlaybooks
      ? .applyOutdated : appliesFiles ? .resumeWith(["--allow-outdated-checkout"]) : nil
    guard
      let error = checkout.error(
        changing: appliesPlaybooks ? evidence.plan.clusterDifferences : nil, override: override)
    else {
      verdict.checkoutWarning = await checkout.warning(about: evidence.runs)
      return
    }
    if appliesFiles, !overrides.contains(.outdatedCheckout) {
      throw Failure(.refused, error)
    }
    // An older version in an outdated checkout is no request for a rollback.
    if evidence.plan.refusals.contains(where: { $0.kind is UpgradePath.Downgrade }) {
      throw Failure(.refused, checkout.error(changing: nil) ?? error)
    }
    verdict.checkoutWarning = error.asWarning
  }
}

extension IdentityEvidence {
  var changedAgents: [HostName] {
    let changed = Set(plan.pendingChanges.compactMap(\.address.host))
    return spec.k3s.agents.filter(changed.contains)
  }
}

extension Plan {
  /// The changes of any status, apart from that of the kubeconfig, which is local.
  var clusterDifferences: [Change] {
    changes.filter { $0.isDifference && $0.address != .kubeconfig }
  }
}
