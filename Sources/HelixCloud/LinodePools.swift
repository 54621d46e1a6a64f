internal import Foundation
internal import HelixModel
internal import HelixSystem

/// The Linode pools of a cluster, for cluster-autoscaler.
///
/// It runs on every server, and only the one beside the leading cluster-autoscaler is asked to do
/// anything. The sizes wanted are kept in the cluster before a machine is created, and machines take the
/// lowest free numbers as names, which are unique at Linode: who takes over, or starts again, creates
/// none twice.
public actor LinodePools {
  /// After this a machine that could not be created is tried again.
  private static let retry: Duration = .seconds(600)

  private struct Failure {
    let instance: GroupInstance.Failure
    let time: ContinuousClock.Instant
  }

  private let folder: String
  private let configuration: PoolConfiguration
  private let caHash: String
  private let client: LinodeClient
  private let types: MachineTypes
  let cluster: PoolCluster
  private let log: @Sendable (String) -> Void

  /// Nil until both Linode and the cluster have answered.
  private var known: KnownMachines?
  /// The latest call that changes what is known; each waits for the one before it.
  private var latest: Task<Void, Never>?
  private var failures: [String: Failure] = [:]
  /// Silent nodes of pools, by name, which are deleted after a while.
  private var withoutMachine: Absences<String>
  /// Machines, by id, that are replaced after a while: cluster-autoscaler does not where the pool is at its minimum.
  private var withoutNode: Absences<Int>
  /// Provider ids of machines that were deleted here, whose nodes may be there yet.
  private var deletedIDs: Set<String> = []
  /// Machines that are being deleted from here.
  private var deleting: Set<Int> = []
  /// Pools for which machines are being created.
  private var creating: [String: Task<Void, Never>] = [:]
  private var counts = PoolCounts()

  /// - Parameters:
  ///   - folder: Where helix-infra has written what it needs.
  ///   - log: Takes a line for people; none holds a secret.
  /// - Throws: what is missing in the folder.
  public init(
    folder: String, log: @escaping @Sendable (String) -> Void
  ) throws(NodeGroupError) {
    try self.init(
      folder: folder, environment: ProcessInfo.processInfo.environment, grace: .seconds(300),
      joinLimit: .seconds(1200), log: log)
  }

  init(
    folder: String, environment: [String: String], grace: Duration, joinLimit: Duration,
    log: @escaping @Sendable (String) -> Void
  ) throws(NodeGroupError) {
    self.folder = folder
    withoutMachine = Absences(limit: grace)
    withoutNode = Absences(limit: joinLimit)
    self.log = log
    cluster = PoolCluster(environment: environment)
    configuration = try PoolConfiguration.read(from: folder)
    caHash = String(decoding: try PoolConfiguration.word(in: "\(folder)/cluster"), as: UTF8.self)
    let token = SecretValue(try PoolConfiguration.word(in: "\(folder)/token"))
    do throws(Diagnostic) {
      client = try LinodeClient(environment: environment, token: token)
    } catch {
      throw NodeGroupError(.unavailable, error.summary)
    }
    types = MachineTypes(client)
  }
}

// MARK: - What is there

extension LinodePools {
  private func pool(_ name: String) throws(NodeGroupError) -> PoolConfiguration.Pool {
    for pool in configuration.pools where pool.template.pool == name { return pool }
    throw NodeGroupError(.unknownGroup, "there is no pool \(name)")
  }

  /// Waits for the first reading after a start: cluster-autoscaler 1.29 ends where a node has no group.
  private func untilRead() async throws(NodeGroupError) {
    guard known == nil else { return }
    try await inTurn { (pools) throws(NodeGroupError) in
      if pools.known == nil { try await pools.read() }
    }
  }

  private func machines() throws(NodeGroupError) -> KnownMachines {
    guard let known else { throw NodeGroupError(.unavailable, "the machines are not read yet") }
    return known
  }

  /// Does work when all that came before has ended: cluster-autoscaler deletes several machines at once,
  /// with a call for each, and every call counts on from the size that the one before has left.
  private func inTurn<Value: Sendable>(
    _ work: @escaping @Sendable (isolated LinodePools) async throws(NodeGroupError) -> Value
  ) async throws(NodeGroupError) -> Value {
    let before = latest
    let task = Task { () async -> Result<Value, NodeGroupError> in
      await before?.value
      do throws(NodeGroupError) {
        return .success(try await work(self))
      } catch {
        return .failure(error)
      }
    }
    latest = Task { _ = await task.value }
    return try await task.value.get()
  }

  private func read() async throws(NodeGroupError) {
    let pools = configuration.pools
    guard let first = pools.first else { return }
    // First: the node of a machine that joins meanwhile would keep its name from that machine.
    let nodes = try await cluster.nodes()
    let found: (machines: [LinodeMachine], others: [String])
    do {
      found = try await client.machines(
        cluster: first.template.cluster, pools: pools.map(\.template.pool))
    } catch {
      throw unavailable(error)
    }
    let sizes = try await cluster.sizes()
    let mark = LinodeMachine.clusterMark(caHash)
    let ours = found.machines.filter { $0.cluster == mark }
    // A machine of another cluster of this name keeps its label, too.
    let others = found.others + found.machines.filter { $0.cluster != mark }.map(\.name)
    // Those that helix-infra is draining to delete them.
    let drained = nodes.filter(\.isBeingRemoved).compactMap(\.providerID)
    known = KnownMachines(
      machines: ours, takenNames: Set(others + nodes.map(\.name)), sizes: sizes,
      leaving: deleting.union(ours.filter { drained.contains($0.providerID) }.map(\.id)),
      nodes: nodes.compactMap { node in
        guard let pool = node.pool, let id = node.linodeID else { return nil }
        return KnownMachines.PoolNode(name: node.name, id: id, pool: pool)
      }, listed: Set(found.machines.map(\.providerID)).union(deletedIDs).union(drained))
    await deleteNodes(nodes, of: Set(found.machines.map(\.providerID)))
    await replaceSilentMachines(Set(nodes.compactMap(\.linodeID)))
  }

  /// Whether this is not the old site of a cluster that has moved, whose machines join elsewhere: the server's
  /// own check writes what it knows of that.
  private static var isCertainlyHome: Bool {
    let answer = try? LocalFile.read("/var/lib/helix-infra/place")
    return (answer ?? nil).map { String(decoding: $0, as: UTF8.self).hasPrefix("here") } ?? true
  }

  private func setLeaving(_ machine: LinodeMachine, _ isLeaving: Bool) {
    if isLeaving { deleting.insert(machine.id) } else { deleting.remove(machine.id) }
    known?.setLeaving(machine, isLeaving)
  }

  /// Deletes machines that have not become nodes; their pools get new ones.
  private func replaceSilentMachines(_ nodes: Set<String>) async {
    let silent = (known?.machines ?? []).filter { machine in
      known?.isLeaving(machine) == false && !nodes.contains(machine.providerID)
    }
    let overdue = withoutNode.overdue(silent.map(\.id))
    for machine in silent where overdue.contains(machine.id) {
      guard Self.isCertainlyHome, let nodes = try? await cluster.nodes(),
        !nodes.contains(where: { $0.linodeID == machine.providerID })
      else { continue }
      log("\(machine.name) has not become a node, and is replaced; its console says why")
      setLeaving(machine, true)
      do throws(NodeGroupError) {
        try await delete(Member(machine: machine, node: nil))
      } catch {
        log("could not delete \(machine.name): \(error.message)")
      }
    }
  }

  private func unavailable(_ error: any Error) -> NodeGroupError {
    let why = error as? Diagnostic ?? Diagnostic("\(error)")
    return NodeGroupError(
      .unavailable, [why.summary, why.reason].compactMap(\.self).joined(separator: ": "))
  }

  /// Deletes silent nodes whose machines are gone, once both lists have said so for a while.
  private func deleteNodes(_ nodes: [PoolCluster.Node], of machines: Set<String>) async {
    let lost = nodes.filter { node in
      guard node.pool != nil, !node.isReady, let id = node.linodeID else { return false }
      return !machines.contains(id)
    }
    for name in withoutMachine.overdue(lost.map(\.name)) {
      do throws(NodeGroupError) {
        try await cluster.deleteNode(name)
        log("deleted the node \(name), whose machine is gone")
      } catch {
        log("could not delete the node \(name): \(error.message)")
      }
    }
  }
}

// MARK: - Creating machines

extension LinodePools {
  /// Creates what is missing, unless that is being done.
  private func create(for pool: PoolConfiguration.Pool) {
    let name = pool.template.pool
    failures = failures.filter { ContinuousClock.now - $0.value.time < Self.retry }
    guard creating[name] == nil, next(of: pool) != nil else { return }
    creating[name] = Task {
      await createPending(of: pool)
      creating[name] = nil
    }
  }

  /// The next machine to create.
  ///
  /// None while there is a node whose machine Linode does not list: with a token of another account all
  /// would be created, and paid for, a second time.
  private func next(of pool: PoolConfiguration.Pool) -> String? {
    guard let known, known.lost.isEmpty else { return nil }
    return known.pending(pool).first { failures[$0] == nil }
  }

  private func createPending(of pool: PoolConfiguration.Pool) async {
    let name = pool.template.pool
    do throws(NodeGroupError) {
      let userData = try await userData(of: name)
      // What is wanted may change while machines are created.
      while let machine = next(of: pool) { await create(machine, userData, in: pool) }
    } catch {
      log("could not create machines of \(name): \(error.message)")
    }
  }

  private func userData(of pool: String) async throws(NodeGroupError) -> SecretValue {
    let text = String(
      decoding: try PoolConfiguration.bytes(of: "\(folder)/\(pool).user-data"), as: UTF8.self)
    let token = try await cluster.joinToken()
    return SecretValue(text.replacing(PoolSizes.joinTokenMark, with: token))
  }

  private func create(
    _ machine: String, _ userData: SecretValue, in pool: PoolConfiguration.Pool
  ) async {
    let name = pool.template.pool
    do {
      let id = try await client.create(
        machine, from: pool.template, cluster: caHash, userData: userData)
      known?.add(
        LinodeMachine(
          id: id, name: machine, pool: name, cluster: LinodeMachine.clusterMark(caHash),
          template: pool.template.digest, status: "provisioning", created: 0))
      counts.created[name, default: 0] += 1
      log("created \(machine)")
    } catch {
      let why = unavailable(error).message
      counts.failed[name, default: 0] += 1
      failures[machine] = Failure(
        instance: .init(code: "linode", message: why), time: ContinuousClock.now)
      log("could not create \(machine): \(why)")
    }
  }
}

// MARK: - What cluster-autoscaler asks

/// cluster-autoscaler calls pools node groups. What each call has to answer is told by its externalgrpc
/// provider (cloudprovider/externalgrpc in kubernetes/autoscaler).
extension LinodePools {
  /// Reads the pools' machines anew; called before every round of decisions.
  public func refresh() async throws(NodeGroupError) {
    try await inTurn { (pools) throws(NodeGroupError) in try await pools.read() }
    do throws(NodeGroupError) {
      try await savePriorities()
    } catch {
      log("could not save the pools' prices for cluster-autoscaler: \(error.message)")
    }
    for pool in configuration.pools { create(for: pool) }
  }

  public func groups() -> [NodeGroup] { configuration.pools.map(\.group) }

  /// The group of a node; nil for a node that is in none.
  public func group(of node: NodeReference) async -> NodeGroup? {
    try? await untilRead()
    let name =
      known?.pool(of: node.providerID)
      ?? configuration.pools.first { pool in
        known?.pending(pool).contains { Self.pendingID($0) == node.providerID } ?? false
      }?.template.pool
    return configuration.pools.first { $0.template.pool == name }?.group
  }

  public func instances(of group: String) async throws(NodeGroupError) -> [GroupInstance] {
    let pool = try pool(group)
    try await untilRead()
    let known = try machines()
    let there = known.machines.filter { $0.pool == group }.map { machine in
      GroupInstance(
        id: machine.providerID,
        state: known.isLeaving(machine)
          ? .deleting : machine.status == "running" ? .running : .creating)
    }
    return there
      + known.lost.filter { $0.pool == group }.map { GroupInstance(id: $0.id, state: .running) }
      + known.pending(pool).map { name in
        GroupInstance(
          id: Self.pendingID(name), state: .creating, failure: failures[name]?.instance)
      }
  }

  /// How many machines a group is to have, those that are still being created included.
  public func targetSize(of group: String) async throws(NodeGroupError) -> Int {
    let pool = try pool(group)
    try await untilRead()
    return try machines().target(pool)
  }

  /// Returns once the new size is kept; machines are created after that.
  public func increase(_ group: String, by count: Int) async throws(NodeGroupError) {
    let pool = try pool(group)
    try await untilRead()
    try await inTurn { (pools) throws(NodeGroupError) in
      if let node = try pools.machines().lost.first { throw Self.unlistedNode(node) }
      let size = try pools.machines().target(pool) + count
      guard count > 0, size <= pool.maximum else {
        throw NodeGroupError(
          .refused, "\(group) would have \(size) machines, and may have \(pool.maximum)")
      }
      try await pools.saveSize(size, of: pool)
    }
    create(for: pool)
  }

  /// Gives up machines that are not there yet.
  public func decreaseTarget(of group: String, by count: Int) async throws(NodeGroupError) {
    let pool = try pool(group)
    try await untilRead()
    try await inTurn { (pools) throws(NodeGroupError) in
      let known = try pools.machines()
      let size = known.target(pool) - count
      guard count > 0, size >= known.count(of: group) else {
        throw NodeGroupError(.refused, "\(group) would lose machines that are there")
      }
      try await pools.saveSize(size, of: pool)
    }
  }

  /// Deletes machines and their nodes.
  public func delete(_ nodes: [NodeReference], from group: String) async throws(NodeGroupError) {
    let pool = try pool(group)
    try await untilRead()
    let leaving = try await inTurn { (pools) throws(NodeGroupError) in
      try await pools.leave(nodes, pool)
    }
    var failure: NodeGroupError?
    for member in leaving {
      do throws(NodeGroupError) {
        try await delete(member)
      } catch {
        // The others have left the pool already, so nobody would ask for them again.
        failure = failure ?? error
      }
    }
    if let failure { throw failure }
  }

  /// Lowers the size by what leaves: were it to end here, nobody would create the machines again.
  ///
  /// - Returns: What to delete.
  /// - Throws: When one of the nodes is not in the pool, before anything is changed.
  private func leave(
    _ nodes: [NodeReference], _ pool: PoolConfiguration.Pool
  ) async throws(NodeGroupError) -> [Member] {
    let listed = try await cluster.nodes()
    let known = try machines()
    let pending = known.pending(pool)
    var leaving: [Member] = []
    var given: [String] = []
    for node in nodes {
      if let machine = pending.first(where: { node.isUnregistered(Self.pendingID($0)) }) {
        given.append(machine)
      } else {
        leaving.append(try member(node, of: pool.template.pool, in: known, listed))
      }
    }
    let machines = leaving.compactMap(\.machine)
    let lost = leaving.compactMap(\.lost)
    let counted = machines.count { !known.isLeaving($0) } + lost.count
    let size = max(0, known.target(pool) - counted - given.count)
    // First: a machine that left before would be missing until then, and be created again.
    try await saveSize(size, of: pool)
    for machine in machines { setLeaving(machine, true) }
    for id in lost { self.known?.remove(lost: id) }
    // Whoever asks for it again may have it tried again.
    for machine in given { failures[machine] = nil }
    return leaving
  }

  /// Finds what a caller names in the lists of Linode and of the cluster.
  private func member(
    _ reference: NodeReference, of pool: String, in known: KnownMachines,
    _ nodes: [PoolCluster.Node]
  ) throws(NodeGroupError) -> Member {
    let machine = known.machines.first { $0.providerID == reference.providerID }
    let node = nodes.first { $0.linodeID == reference.providerID && $0.pool == pool }
    let isNamed =
      reference.name == node?.name || reference.name == machine?.name
      || machine.map { reference.isUnregistered($0.providerID) } ?? false
    if machine == nil, let node, node.isReady, isNamed {
      let lost = KnownMachines.PoolNode(name: node.name, id: reference.providerID, pool: pool)
      throw Self.unlistedNode(lost)
    }
    guard isNamed, machine.map({ $0.pool == pool }) ?? true else {
      throw NodeGroupError(
        .refused, "\(reference.name) (\(reference.providerID)) is not in the pool \(pool)")
    }
    let isLost = machine == nil && known.lost.contains { $0.id == reference.providerID }
    return Member(
      machine: machine, node: node?.name, lost: isLost ? reference.providerID : nil)
  }

  /// A node as a new machine of the group would be.
  public func template(of group: String) async throws(NodeGroupError) -> NodeTemplate {
    let pool = try pool(group)
    do {
      return pool.node(try await types.type(of: pool.template))
    } catch {
      throw unavailable(error)
    }
  }

  /// The expander needs them when it starts: so they are there before the certificate without which it does not.
  func savePriorities() async throws(NodeGroupError) {
    try await cluster.savePriorities(
      await types.priorities(of: configuration.pools.map(\.template)))
  }

  private static func unlistedNode(_ node: KnownMachines.PoolNode) -> NodeGroupError {
    NodeGroupError(
      .unavailable,
      "no machine is created or deleted while Linode lists none for the node \(node.name): it was deleted there, or the"
        + " token is of another account")
  }

  /// What there is to measure, in the order to print it.
  public func metrics() -> [Metric] { counts.metrics(of: configuration.pools, known) }
}

extension LinodePools {
  /// The provider id of a machine that has none yet.
  private static func pendingID(_ name: String) -> String { "linode://\(name)" }

  private func saveSize(
    _ size: Int, of pool: PoolConfiguration.Pool
  ) async throws(NodeGroupError) {
    let name = pool.template.pool
    try await cluster.setSize(of: name, to: size)
    known?.sizes[name] = size
  }

  private func delete(_ member: Member) async throws(NodeGroupError) {
    if let machine = member.machine {
      do {
        try await client.deleteMachine(machine.id)
      } catch {
        setLeaving(machine, false)
        throw unavailable(error)
      }
      deletedIDs.insert(machine.providerID)
      counts.deleted[machine.pool, default: 0] += 1
      log("deleted \(machine.name)")
    }
    if let node = member.node {
      try await cluster.deleteNode(node)
    } else if let machine = member.machine {
      // k3s would refuse the next machine of this name.
      try await cluster.deletePassword(of: machine.name)
    }
  }
}

/// What leaves a pool: a machine, its node, or both.
private struct Member: Sendable {
  let machine: LinodeMachine?
  /// The node's name.
  let node: String?
  /// The provider id of a node whose machine Linode does not list.
  var lost: String?
}
