import Foundation
import HelixArtifacts
import HelixCloud
import HelixInventory
import HelixKinds
package import HelixModel
import HelixPlan
import HelixRun
import HelixSecrets
import HelixSystem

/// The outside world of one command: hosts, secrets, artifacts.
struct CommandContext {
  let project: Project
  let fingerprints: KeyedFingerprinter
  private let connections: HostConnections
  private let secretsContext: SecretsContext
  private let secrets: CombinedSecretStore
  private let artifacts: ReleaseArtifactStore
  /// Nil where the project has nothing to do with Linode.
  private let linode: LinodeClient?
  private let events: any EventSink
  /// Whether it is part of what the cluster's record is changed for.
  private let movesCluster: Bool

  /// - Throws: a `Diagnostic` when the fingerprint key cannot be read or made, or a password cannot
  ///   be asked for.
  init(
    _ project: Project, _ connection: ConnectionOptions, _ secrets: SecretsOptions,
    events: any EventSink, movesCluster: Bool = false
  ) async throws {
    let environment = ProcessInfo.processInfo.environment
    self.project = project
    self.events = events
    self.movesCluster = movesCluster
    secretsContext = SecretsContext(project.inventory)
    self.secrets = secretsContext.store(folder: secrets.secrets)
    fingerprints = KeyedFingerprinter(
      key: try FingerprintKeyFile(environment: environment).key(), secrets: self.secrets)
    connections = try await HostConnections(
      project.inventory.hosts, connection, changing: project.changed,
      ansible: try await project.ansibleEnvironment(),
      secrets: self.secrets)
    artifacts = try ReleaseArtifactStore(
      origin: project.inventory.cluster?.k3s.artifacts ?? .releases,
      cache: ReleaseArtifactStore.defaultCache(environment: environment))
    if project.desired.requiredFacts[.linode] != nil, let spec = project.inventory.linode {
      linode = try LinodeClient(spec, secrets: self.secrets)
    } else {
      linode = nil
    }
  }

  /// Asks every host, and the release lists for what the hosts' machines need.
  func observe() async throws -> Observation {
    let observer = Observer(shells: connections.shells, key: fingerprints.key, events: events)
    var requests = project.desired.requiredFacts
    let fromLinode = requests.removeValue(forKey: .linode)
    async let linode = linode?.observe(fromLinode ?? [])
    var observation = try await observer.observe(
      Dictionary(
        uniqueKeysWithValues: requests.map { host, facts in
          (host, host == .ansible ? facts : facts + [AppliedState.request])
        }))
    observation.hosts[.linode] = await linode
    let needed = project.desired.artifacts(observation, fingerprints: fingerprints)
    for artifact in needed.sorted(by: { ($0.release, $0.file) < ($1.release, $1.file) }) {
      do {
        observation.checksums[artifact] = try await artifacts.checksum(of: artifact)
      } catch var why as Diagnostic {
        why.place = why.place ?? project.inventory.cluster?.place(of: artifact.release)
        throw why
      }
    }
    if project.desired.needsIdentityCheck {
      observation.identities = try secretsContext.identityCheck(fingerprints)
    }
    return observation
  }

  /// Refuses what would start the cluster at a second place; what is worth knowing is returned.
  ///
  /// `seen` is the highest generation of the cluster record that a server has seen.
  @discardableResult
  func refuseElsewhere(seen: Int? = nil) async throws -> [Diagnostic] {
    guard !movesCluster, project.isAboutCluster,
      let file = try ClusterRecordFile(project.inventory, secrets)
    else { return [] }
    return try await file.checkActiveSite(project.inventory.place, seen: seen)
  }

  /// The plan of the project as things are now, and what hosts remember of earlier ones; the answers are
  /// kept in a file if one is named.
  func plan(
    keepingAnswersAt path: String? = nil, isUnattended: Bool = false
  ) async throws -> (plan: Plan, applied: AppliedState) {
    let observation = try await observe()
    let warnings = try await refuseElsewhere(seen: SeenGeneration.highest(in: observation))
    if let path { try OwnerOnlyFile.write(try JSONEncoder().encode(observation), to: path) }
    var plan = try Planner.plan(
      project.desired, observation: observation, fingerprints: fingerprints,
      warnings: warnings + project.warnings, isUnattended: isUnattended)
    let applied = AppliedState(observation)
    guard project.request.command == nil, project.request.lost == nil else {
      return (plan, applied)
    }
    let steps = Dictionary(
      plan.graph.steps.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    var changedInFiles: Set<ResourceAddress> = []
    for place in plan.changes.indices
    where plan.changes[place].action != .none
      && !Catalogue.changingByThemselves.contains(plan.changes[place].address.kind)
    {
      let change = plan.changes[place]
      let origin = applied.origin(of: change, in: steps, sources: project.digest)
      if origin == .files { changedInFiles.insert(change.address) }
      // What comes behind a change of the files, such as a restart, may be its consequence.
      let isConsequence = change.steps.contains { id in
        steps[id]?.after.contains { changedInFiles.contains($0.address) } ?? false
      }
      plan.changes[place].origin = origin == .host && isConsequence ? nil : origin
    }
    return (plan, applied)
  }

  /// Lets the hosts remember what was applied, so that the next plan can tell who has changed what.
  func remember(
    _ plan: Plan, _ applied: AppliedState, _ summary: RunSummary?, fence: Fence?
  ) async {
    let done = summary?.ends.filter { $0.outcome == .done }.map(\.step) ?? []
    if project.request.command?.leavesHostsDifferent == true {
      if !done.isEmpty { await applied.forget(connections.shells, fence: fence) }
      return
    }
    let isWhole = plan.deferred.isEmpty && project.request.isWhole
    await applied.remember(
      plan, done: Set(done),
      sources: isWhole && (summary?.verdict ?? .done) == .done ? project.digest : nil,
      connections.shells, fence: fence)
  }

  /// The lock of the cluster that the project is about; nil when it is about none.
  func clusterLock(for run: RunIdentity) -> ClusterLock? {
    guard project.isAboutCluster, let cluster = project.inventory.cluster else { return nil }
    return ClusterLock(
      cluster: cluster.name.value, servers: cluster.k3s.servers, agents: cluster.k3s.agents,
      others: project.hosts, lost: project.request.lost ?? [], shells: connections.shells, run: run)
  }

  /// Carries a plan out, behind the fence that came with the cluster's lock.
  func apply(
    _ plan: Plan, as run: RunIdentity, fence: Fence?, parallelism: Int, stop: StopRequest,
    events: any EventSink, permit: (@Sendable () async throws -> Void)? = nil,
    ask: @escaping @Sendable (Question) async -> SecretValue?
  ) async -> RunSummary {
    let context = RunContext(
      shells: connections.shells, secrets: secrets, artifacts: artifacts, linode: linode,
      kubeconfigs: KubeconfigMerger(),
      diagnoses: Catalogue.diagnoses, home: HomeDirectory.path,
      run: run, fence: fence, permit: permit, ask: ask)
    // A restart writes no secret, and what a host says when it fails may hold one all the same.
    let confidential = project.confidential
    return await Executor(
      context: context, parallelism: parallelism, confidential: confidential, events: events
    ).run(plan, stop: stop)
  }

  func close() async { await connections.close() }
}

extension ClusterSpec {
  /// Where a release is written down.
  func place(of release: String) -> Diagnostic.Place? {
    let written = [k3s.version] + (upgrade?.through ?? [])
    return written.first { $0.value.description == release }.map { .source($0.location) }
  }
}

/// What to plan; stored in a saved plan, so that it can be planned again.
package struct PlanRequest: Codable, Sendable, Equatable {
  var inventory: String
  var playbooks: [String]
  var limit: String?
  /// Address globs; empty means all.
  var targets: [String]
  var tags: [String]
  var skipTags: [String]
  /// `key=value`, as given.
  var extraVariables: [String]
  /// Nodes whose machines never come back; nil for none.
  var lost: [String]?
  /// What a command asks; nil for playbooks.
  var command: RoleRequest?

  /// Whether it leaves out no part of what playbooks say.
  var isWhole: Bool {
    limit == nil && targets.isEmpty && tags.isEmpty && skipTags.isEmpty && command == nil
  }

  package init(
    inventory: String, playbooks: [String], limit: String? = nil, targets: [String] = [],
    tags: [String] = [], skipTags: [String] = [], extraVariables: [String] = [],
    lost: [String]? = nil, command: RoleRequest? = nil
  ) {
    self.inventory = inventory
    self.playbooks = playbooks
    self.limit = limit
    self.targets = targets
    self.tags = tags
    self.skipTags = skipTags
    self.extraVariables = extraVariables
    self.lost = lost
    self.command = command
  }
}

/// An inventory, and which of its hosts a command is about.
struct HostSelection {
  let inventory: Inventory
  /// In Ansible's order, never none.
  let names: [HostName]

  /// Finds the hosts that a pattern names.
  ///
  /// - Throws: what is wrong with the pattern, or with how to reach them.
  static func read(
    _ pattern: String, in inventory: Inventory
  ) throws(Diagnostics) -> HostSelection {
    var inventory = inventory
    let selected: [HostName]
    do {
      // The pattern stands in no file; the words alone say what is meant.
      let place = SourceLocation(file: "", line: 1, column: 1)
      selected = try HostPattern(Located(pattern, at: place)).select(from: inventory)
    } catch {
      var placeless = error
      placeless.place = nil
      throw Diagnostics(placeless)
    }
    inventory.warnings += try Project.checkConnections(of: inventory, about: selected)
    guard selected.isEmpty else { return HostSelection(inventory: inventory, names: selected) }
    throw Diagnostics(
      Diagnostic(
        "\"\(pattern)\" matches no host",
        remedy: "list the hosts with: helix-infra inventory --graph"))
  }
}
