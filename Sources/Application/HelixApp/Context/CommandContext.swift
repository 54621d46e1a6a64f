import FoundationEssentials
import HelixArtifacts
import HelixCluster
import HelixHost
import HelixK3s
import HelixManifests
import HelixModel
package import HelixPlan
package import HelixRun
package import HelixSecrets
import HelixSpec
import HelixSystem

/// The external dependencies of one command: hosts, secrets and artifacts.
package struct CommandContext {
  package private(set) var project: Project
  package let fingerprints: KeyedFingerprinter
  let connections: HostConnections
  private let secretsContext: SecretsContext
  let secrets: CombinedSecretStore
  private let artifacts: ReleaseArtifactStore
  /// The clients of the clouds whose facts the project needs, by their reserved host names.
  private var clouds: [HostName: any CloudAPI] = [:]
  private var events: any EventSink
  private let warn: @Sendable (Diagnostic) -> Void

  /// - Throws: a `Diagnostic` if the fingerprint key cannot be read or created, or a password prompt fails.
  package init(
    _ project: Project, _ connection: ConnectionSettings, secretsDirectory: String,
    events: any EventSink
  ) async throws {
    try project.refuseHostNameConflicts()
    let environment = ProcessInfo.processInfo.environment
    self.project = project
    self.events = events
    warn = connection.warn
    secretsContext = SecretsContext(project.inventory)
    self.secrets = secretsContext.store(directory: secretsDirectory)
    fingerprints = KeyedFingerprinter(
      key: try FingerprintKeyFile(environment: environment).key(), secrets: self.secrets)
    let lockHosts = project.involvesCluster ? project.inventory.cluster?.k3s.servers : nil
    connections = try await HostConnections(
      project.inventory.hosts, connection, reaching: Set(project.contactedHosts),
      changing: project.affectedHosts,
      contacting: Set(project.requiredFacts.keys + (lockHosts ?? [])),
      ansible: try await project.ansibleEnvironment(), localHosts: project.catalogue.localHosts,
      secrets: self.secrets)
    artifacts = try ReleaseArtifactStore(
      origin: project.inventory.cluster?.k3s.artifacts ?? .releases,
      cache: ReleaseArtifactStore.defaultCache(environment: environment))
    clouds = try cloudClients(for: project.requiredFacts)
  }

  /// Returns `clouds`, and a new client for each other cloud that has requests.
  private func cloudClients(for requests: [HostName: [FactRequest]]) throws
    -> [HostName: any CloudAPI]
  {
    var clients = clouds
    for api in project.catalogue.cloudAPIs where requests[api.host] != nil {
      clients[api.host] = try clients[api.host] ?? api.init(project.inventory, secrets: secrets)
    }
    return clients
  }

  /// Returns the context for the next operation of the same command, with the same connections.
  func continuing(with operation: any ClusterOperation, events: any EventSink) throws
    -> CommandContext
  {
    var next: CommandContext = self
    (next.project, next.events) = (try project.continuing(with: operation), events)
    next.clouds = try next.cloudClients(for: next.project.requiredFacts)
    return next
  }

  /// Reads the facts of every host, and the checksums of the artifacts that the hosts need.
  func observe() async throws -> Observation {
    await connections.shells.checkSudoPasswords(on: project.ansibleHosts)
    var requests = project.requiredFacts
    for query in RootOnlyTasks(project.tasks).facts { requests[query.host]?.append(query.request) }
    for host in requests.keys where host != .ansible && clouds[host] == nil {
      requests[host]?.append(AppliedState.request)
    }
    var observation = try await observe(requests, events: events)
    if project.desired.needsIdentityCheck {
      observation.identities = try secretsContext.identityCheck(fingerprints)
    }
    try await addFollowUpFacts(to: &observation)
    withholdSecretFiles(from: &observation)
    let needed = project.desired.artifacts(observation, fingerprints: fingerprints)
    for artifact in needed.sorted(by: { ($0.release, $0.file) < ($1.release, $1.file) }) {
      do {
        observation.checksums[artifact] = try await artifacts.checksum(of: artifact)
      } catch var diagnostic as Diagnostic {
        diagnostic.place =
          diagnostic.place ?? project.inventory.cluster?.versionLocation(of: artifact.release)
        throw diagnostic
      }
    }
    try await lookUpOptionalArtifacts(for: &observation)
    return observation
  }

  /// Reads facts from hosts and from clouds; without a client, a host with a cloud's name is an ordinary inventory host.
  private func observe(_ requests: [HostName: [FactRequest]], events: any EventSink) async throws
    -> Observation
  {
    let clients: [HostName: any CloudAPI] = try cloudClients(for: requests)
    async let answers = Self.observe(requests, through: clients)
    var observation = try await Observer(
      shells: connections.shells, key: fingerprints.key, events: events
    )
    .observe(requests.filter { clients[$0.key] == nil })
    observation.hosts.merge(await answers) { $1 }
    return observation
  }

  private static func observe(
    _ requests: [HostName: [FactRequest]], through clients: [HostName: any CloudAPI]
  ) async -> [HostName: Observation.HostAnswers] {
    var answers: [HostName: Observation.HostAnswers] = [:]
    for (host, own) in requests { answers[host] = await clients[host]?.observe(own) }
    return answers
  }

  /// Reads further facts without events, because the progress display has already counted the hosts.
  func observeQuietly(_ requests: [HostName: [FactRequest]]) async throws -> Observation {
    try await observe(requests, events: MultiplexEventSink([]))
  }

  private func lookUpOptionalArtifacts(for observation: inout Observation) async throws {
    let optional = project.desired.optionalArtifacts(observation, fingerprints: fingerprints)
    for case .forChange(let artifact) in optional {
      do {
        observation.checksums[artifact] = try await artifacts.checksum(of: artifact)
      } catch let diagnostic as Diagnostic {
        observation.artifactErrors[artifact] = diagnostic
      }
    }
    await withTaskGroup(of: ArtifactReference?.self) { group in
      for case .forWarning(let artifact) in optional {
        group.addTask { [artifacts] in
          await artifacts.availability(of: artifact) == .missing ? artifact : nil
        }
      }
      for await case let artifact? in group { observation.missingArtifacts.insert(artifact) }
    }
  }

  /// Gathers the second round of facts; a host that does not respond keeps its earlier answers.
  private func addFollowUpFacts(to observation: inout Observation) async throws {
    let requests = project.desired.followUpFacts(observation, fingerprints: fingerprints)
    observation.addFollowUp(try await observeQuietly(requests), to: requests)
  }

  /// Removes the contents of files that contain secrets from the observation.
  ///
  /// The project's secrets are decrypted for this check only if a task removes a line from a file.
  private func withholdSecretFiles(from observation: inout Observation) {
    var records = AppliedState(observation).recordedDigests
    var cached: Redactor?
    SecretFiles.detect(
      in: observation, tasks: project.tasks, addingTo: &records,
      looksLikeCredential: CredentialPatterns.appear(inFile:)
    ) { text in
      let redactor = cached ?? declaredSecretsRedactor()
      cached = redactor
      return redactor.redacted(text) != text
    }
    SecretFiles.redact(records, from: &observation)
  }

  /// Returns a redactor for the project's secrets.
  ///
  /// Unlike `KnownSecrets`, this redactor ignores environment variables. A saved plan must not depend on the
  /// environment.
  private func declaredSecretsRedactor() -> Redactor {
    var values: [(name: String, value: SecretValue)] = []
    for name in project.declaredSecrets {
      // Encrypted files also contain Boolean settings; do not treat "false" as a secret.
      guard let value = try? secrets.value(of: name), value != SecretValue("false") else {
        continue
      }
      values.append((name.rawValue, value))
    }
    return Redactor(values: values)
  }

  /// Runs the registered preflight checks, and returns their warnings.
  @discardableResult
  func runPreflights(_ observation: Observation? = nil) async throws -> [Diagnostic] {
    guard project.involvesCluster else { return [] }
    var warnings: [Diagnostic] = []
    for check in project.catalogue.preflights {
      warnings += try await check(project.inventory, secrets, observation)
    }
    return warnings
  }

  /// Returns the current plan, the applied state stored on the hosts, and the facts of both.
  ///
  /// If `path` is set, the gathered facts are also saved to that file. By default, an outdated checkout is only a
  /// warning. A failover clears `checksIdentity`, because it replaces the data of a site, which may have any token.
  package func plan(
    savingFactsTo path: String? = nil, approval: Approval = .reviewed,
    overrides: Set<Override> = [.outdatedCheckout], checksIdentity: Bool = true
  ) async throws -> (
    plan: Plan, applied: AppliedState, observation: Observation, identity: IdentityVerdict
  ) {
    let observation = try await observe()
    let warnings = try await runPreflights(observation)
    if let path { try save(observation, to: path) }
    var plan = try Planner.plan(
      project.desired, observation: observation, fingerprints: fingerprints,
      warnings: warnings + project.warnings,
      refusals: RootOnlyTasks(project.tasks).refusals(of: project.desired.resources, observation),
      approval: approval)
    let identity =
      checksIdentity
      ? try await checkIdentity(for: plan, observation, overrides: overrides) : IdentityVerdict()
    try project.requireUpgradeStrategy(for: plan)
    plan.warnings =
      [identity.checkoutWarning].compactMap(\.self) + plan.warnings + identity.warnings
    plan.cluster = project.inventory.cluster?.name.value
    var applied = AppliedState(observation)
    guard project.operation == nil, project.request.lost == nil else {
      return (plan, applied, observation, identity)
    }
    let selected = Set(project.hosts)
    applied.missingRecordScripts = ServiceFiles.pendingRecordScripts(in: observation)
      .filter { selected.contains($0.key) }
    plan.warnings += project.managedFiles?.warnings(applied.recordedDigests) ?? []
    applied.assignOrigins(
      &plan, sources: project.digest, except: project.catalogue.selfDriftingTypes)
    return (plan, applied, observation, identity)
  }

  /// Redacts the facts and writes them to a file for a bug report.
  ///
  /// Redaction is needed because hosts return some files and objects unredacted.
  private func save(_ observation: Observation, to path: String) throws {
    var known = KnownSecrets(project.inventory, in: secrets)
    known.add(passwordsOf: connections.shells)
    let json = String(decoding: try JSONEncoder().encode(observation), as: UTF8.self)
    // Do not redact fact IDs such as `secret:default/db`, which the redactor would mistake for credentials.
    var ids: Set<String> = []
    for case .answered(let answers) in observation.hosts.values {
      ids.formUnion(answers.keys.map(\.rawValue).filter { $0.hasPrefix("secret:") })
    }
    try OwnerOnlyFile.write(known.redactor.redacted(json: json, except: ids).utf8, to: path)
  }

  /// Stores the applied state on the hosts, so that the next plan can distinguish drift from source changes.
  func storeAppliedState(
    _ plan: Plan, _ applied: AppliedState, _ summary: RunSummary?, fence: Fence?
  ) async {
    let done = summary?.stepResults.filter { $0.outcome == .done }.map(\.step) ?? []
    if project.operation?.leavesDrift == true {
      if !done.isEmpty {
        await applied.store(applied.intentionalDriftRecords, connections.shells, fence: fence)
      }
      return
    }
    let isWhole = plan.deferred.isEmpty && project.request.isUnfiltered && project.operation == nil
    let isDone = (summary?.verdict ?? .done) == .done
    var records = applied.records(
      after: plan, done: plan.effectiveSteps(among: Set(done)),
      sources: isWhole && isDone ? project.digest : nil,
      settledBy: K3sService.kind)
    SecretFiles.record(after: plan, done: Set(done), in: &records)
    project.managedFiles?.record(after: plan, done: Set(done), in: &records)
    await applied.store(records, connections.shells, fence: fence)
  }

  /// Returns a warning if the cluster's endpoint does not respond after the k3s role was applied.
  ///
  /// A plan without changes has probed the endpoint in `observation`. After changes, the probe is repeated for up to
  /// 30 seconds, because a program such as kube-vip may still be starting.
  func endpointWarning(after plan: Plan, from observation: Observation) async throws -> Diagnostic?
  {
    guard project.plays.contains(where: { $0.roles.contains(RoleSpec.k3s.name) }),
      let check = EndpointCheck(project.inventory)
    else { return nil }
    if plan.pendingChanges.isEmpty { return check.warning(observation) }
    let deadline = ContinuousClock.now + .seconds(30)
    while let warning = check.warning(try await observeQuietly(check.requests)) {
      guard ContinuousClock.now < deadline else { return warning }
      try await Task.sleep(for: .seconds(2))
    }
    return nil
  }

  /// Returns the cluster lock; nil if the project does not involve a cluster.
  func clusterLock(for run: RunIdentity) -> ClusterLock? {
    guard project.involvesCluster, let cluster = project.inventory.cluster else { return nil }
    return ClusterLock(
      cluster: cluster.name.value, servers: cluster.k3s.servers, agents: cluster.k3s.agents,
      others: project.hosts, lost: project.request.lost ?? [], shells: connections.shells, run: run,
      warn: warn)
  }

  /// Executes a plan, using `fence` to check that the run still holds the cluster lock.
  func apply(
    _ plan: Plan, _ overview: RunOverview?, as run: RunIdentity, fence: Fence?, parallelism: Int,
    stop: StopRequest, events: any EventSink, permit: (@Sendable () async throws -> Void)? = nil,
    commands: (any CommandRenderer)?, ask: @escaping @Sendable (Question) async -> SecretValue?
  ) async -> RunSummary {
    var context = RunContext(
      shells: connections.shells, secrets: secrets, artifacts: artifacts,
      providers: clouds.values.map(\.handler), merge: KubeconfigMerger().merge,
      diagnoses: project.catalogue.diagnosesByName, home: HomeDirectory.path,
      run: run, fence: fence, permit: permit, ask: ask)
    (context.commands, context.causes) = (commands, project.catalogue.causes)
    context.redaction = SettingsRedaction.standard
    // Redact all declared secrets. Even a step that writes no secret, such as a restart, may print one in an error.
    let confidential = project.declaredSecrets
    return await Executor(
      context: context, parallelism: parallelism, confidential: confidential, events: events
    ).run(plan, overview: overview, stop: stop)
  }

  package func close() async { await connections.close() }
}

extension ClusterSpec {
  /// Returns the source location that specifies a k3s version.
  func versionLocation(of release: String) -> Diagnostic.Place? {
    let written = [k3s.version] + (upgrade?.intermediateVersions ?? [])
    return written.first { $0.value.description == release }.map { .source($0.location) }
  }
}
