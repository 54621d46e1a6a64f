import HelixCluster
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `pool check`: proves with one temporary machine that the machines of a pool would work.
package struct CheckPool: ClusterOperation {
  /// What happens to the machine.
  package enum Mode: Sendable {
    case delete, keep
    /// Deletes the machines of earlier checks, and checks nothing.
    case cleanUp
  }

  let name: String
  let mode: Mode

  package init(name: String, mode: Mode) {
    self.name = name
    self.mode = mode
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let (firewall, pool) = try LinodePoolRole.pool(named: name, to: "check", spec, in: inventory)
    let leftovers = LeftoverMachines(
      api: pool.api, pools: pool.spec.pools.map(\.name.value),
      selection: mode == .cleanUp ? .checks(ofPool: name) : .expiredChecks)
    guard mode != .cleanUp else { return [leftovers] }
    return [leftovers, firewall, PoolCheck(pool: pool, keepsMachine: mode == .keep)]
  }
}

/// Creates a machine from the template of a pool, and tests its network.
struct PoolCheck: Resource {
  /// The seconds after which others may delete the machine: longer than a check, and within the first billed hour.
  private static let lifetime = 55 * 60

  let pool: LinodePool
  let keepsMachine: Bool

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: "pool-check", name: pool.name)
  }
  var location: SourceLocation? { pool.location }
  var dependencies: [Dependency] { pool.dependencies }
  var requiredFacts: [FactQuery] { pool.requiredFacts }

  func artifacts(_ facts: inout FactReader) -> [ArtifactReference] { pool.artifacts(&facts) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let launch = try launch(&facts)
    let problem = try pool.offeringProblem(createsMachines: true, &facts)
    if let problem { return .refused(problem) }
    let machine = launch.creation.names[0]
    let preparation = step(
      "token", "create a join token, on \(launch.server)", on: launch.server, launch.preparation)
    let join = launch.joinStep(resuming: pool.name, undo: [])
    let restart: Step = step(
      "autoscaler", "restart cluster-autoscaler, which ends its backoff", on: launch.server,
      after: [join.id], [.run(script: PoolAutoscaler.restartScript)])
    let tests = PodNetworkTest(
      machine: machine, in: try ClusterState.read(pool.cluster, for: .apply, &facts), at: address,
      on: launch.server)
    let cost = "\(try price(&facts)) " + (keepsMachine ? "per hour" : "for one started hour")
    return .change(
      ResourceChange(
        .create,
        fields: [
          FieldChange(machine, after: "\(pool.pool.type.value) in \(pool.pool.region.value)"),
          FieldChange("cost", after: cost),
        ], reason: "tests the join, pod traffic and cluster DNS with an instance outside the pool",
        warnings: try pool.joinWarnings(pool.template(&facts), on: launch.server, facts),
        steps: [preparation, launch.creationStep(after: preparation.id), join]
          + (pool.pool.isAutoscaled ? [restart] : []) + tests.steps(after: join.id)))
  }

  func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    guard !keepsMachine, case .change = try compare(&facts) else { return [] }
    return [PoolCheckRemoval(launch: try launch(&facts), pool: pool.name, check: address)]
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    guard case .change = outcome else { return nil }
    let passed = "Pool \(pool.name) works: the join, pod traffic and cluster DNS passed."
    let failed = "The check of pool \(pool.name) did not pass."
    guard keepsMachine else {
      return Goal(resources: [address], reached: passed, incomplete: failed)
    }
    let kept = "\(try launch(&facts).creation.names[0]) is kept, for \(try price(&facts)) per hour."
    let removal = FixCommand.checkPool(pool.name, options: ["--clean-up"])
    return Goal(
      resources: [address], reached: "\(passed) \(kept)", next: "To delete it, run \(removal)",
      incomplete: "\(failed) If it was created, \(kept) \"\(removal.line)\" deletes it.")
  }

  private func price(_ facts: inout FactReader) throws(Diagnostic) -> String {
    formatDollars(try facts.read(pool.typeFact, on: .linode).price)
  }

  /// Returns the launch of a machine that differs from those of the pool only in its name, tags, labels and taints.
  private func launch(_ facts: inout FactReader) throws(Diagnostic) -> MachineLaunch {
    guard case .available(let server) = try pool.api.availability(&facts) else {
      throw LinodePool.nodeListUnavailable(of: pool.cluster)
    }
    let clusterState = try ClusterState.read(pool.cluster, for: .apply, &facts)
    let listed = try facts.read(pool.machinesFact, on: .linode)
    let taken = Set(listed.otherNames + listed.machines.map(\.name)).union(clusterState.nodes.keys)
    var outsider = pool
    outsider.pool.name.value += LinodeMachine.checkSuffix
    outsider.pool.labels = [:]
    outsider.pool.taints = ["\(PodNetworkTest.key)=true:NoSchedule"]
    var template = try outsider.template(&facts)
    template.machine.lifetime = keepsMachine ? nil : Self.lifetime
    return MachineLaunch(
      MachineTemplate.names(1, pool: "\(pool.name)-check", taken: taken), from: template,
      of: outsider, in: clusterState, at: address, on: server)
  }
}

/// Deletes the machine of a check, whether or not the check has passed.
private struct PoolCheckRemoval: Resource {
  let launch: MachineLaunch
  let pool: String
  let check: ResourceAddress

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: "pool-check-removal", name: pool)
  }
  var requiredFacts: [FactQuery] { [] }
  private var machine: String { launch.creation.names[0] }

  func compare(_ facts: inout FactReader) -> ComparisonOutcome {
    // The node goes first, because no pool grows while a node has no machine.
    let node = step(
      "node", "delete node \(machine), on \(launch.server)", on: launch.server,
      run: renderScript(.deleteCheckNode(machine: machine)))
    let discard = LinodeChange.discard(launch.creation, only: TemplateText(machine))
    var instance = step(
      "instance", discard.summary, on: .controller, [.linode(discard)], timeout: 300)
    instance.follows = [node.id]
    return .change(
      ResourceChange(
        .delete, fields: [FieldChange(machine, before: "Linode instance")],
        reason: "the check is over", dependencies: Dependency.on([check], .finished),
        steps: [node, instance]))
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) -> Goal? {
    let removal = FixCommand.checkPool(pool, options: ["--clean-up"])
    return Goal(
      resources: [address], reached: "\(machine) was deleted.",
      incomplete: "\(machine) may still be billed; \"\(removal.line)\" deletes it.")
  }
}
