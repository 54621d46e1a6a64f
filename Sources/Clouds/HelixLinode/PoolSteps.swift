import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

extension LinodePool {
  func change(
    _ state: PoolState, _ type: LinodeType, _ clusterState: ClusterState,
    _ launch: MachineLaunch, volumes: ClusterVolumes?
  ) -> ResourceChange {
    let server = launch.server
    let steps = PoolSteps(
      pool: self, state: state, clusterState: clusterState, volumes: volumes, launch: launch)
    var change = ResourceChange(
      action(state), fields: fieldChanges(state, type), reason: changeReason(state),
      dependencies: Dependency.on(
        api.cluster.managedHosts.contains(server) && clusterState.runningServers.isEmpty
          ? [ClusterState.service(server)] : [])
        + Dependency.on(api.serverServices, .succeededIfChanged), steps: steps.allSteps)
    let drained = state.removals.filter { $0.reason != .withoutNode }.map(\.machine.name)
    if !drained.isEmpty { change.disruption = "drains \(drained.joined(separator: ", "))" }
    return change
  }

  /// Adds the PersistentVolumeClaims whose data is lost when the machines are removed.
  func addVolumeImpact(
    _ volumes: ClusterVolumes?, of state: PoolState, to change: inout ResourceChange
  ) {
    let nodes = state.removedNodes
    guard !nodes.isEmpty else { return }
    let impact = VolumeImpact(ofRemoving: nodes, disk: .deleted, from: volumes)
    change.fields += impact.fields
    change.disruption = impact.disruption(after: change.disruption)
    change.warnings += impact.warnings
    // The main stage removes no machine with a local volume.
    guard approvalStage == .machinesWithVolumes else { return }
    change.losses =
      impact.dataLosses
      + state.machinesWithUnknownVolumes.map {
        DataLoss(of: "the volumes of \($0), which a restored cluster does not list", .atRisk)
      }
  }

  private func action(_ state: PoolState) -> Action {
    if state.memberCount == 0, !state.namesToCreate.isEmpty { return .create }
    if state.size == 0 { return .delete }
    let isReplacement =
      state.removals.allSatisfy { $0.reason == .outdated } && !state.namesToCreate.isEmpty
    return isReplacement && !state.removals.isEmpty ? .replace : .update
  }

  private func fieldChanges(_ state: PoolState, _ type: LinodeType) -> [FieldChange] {
    let before = state.memberCount + state.removals.count { $0.reason == .withoutNode }
    let leaving = { (why: PoolState.RemovalReason) in
      state.removals.filter { $0.reason == why }.map(\.machine.name)
    }
    let machines: [(names: [String], before: String?, after: String?)] = [
      (state.namesToCreate, nil, "\(type.id) in \(pool.region.value)"),
      (leaving(.outdated), "instance with an outdated template", nil),
      (leaving(.surplus), "surplus instance", nil),
      (leaving(.withoutNode), "instance without a node", nil),
      (state.lostNodes, "node without an instance", nil),
    ]
    let cost = { (count: Int) in "\(formatDollars(count * type.price)) per hour" }
    let overlapNote =
      before == state.size && !leaving(.outdated).isEmpty
      ? ", doubled while both old and new instances are running" : ""
    return [
      before == state.size
        ? nil : FieldChange("machines", before: String(before), after: String(state.size)),
      FieldChange("cost", before: cost(before), after: cost(state.size) + overlapNote),
    ].compactMap(\.self)
      + machines.filter { !$0.names.isEmpty }.map { names, before, after in
        FieldChange(names.joined(separator: ", "), before: before, after: after)
      }
  }

  private func changeReason(_ state: PoolState) -> String {
    if state.removals.contains(where: { $0.reason == .outdated }) {
      return
        "instance template has changed; new instances are created before the old ones are drained"
    }
    if let size { return "\(formatMachineCount(size)) \(size == 1 ? "is" : "are") requested" }
    if !state.namesToCreate.isEmpty { return "pool minimum is \(pool.minimum)" }
    if state.removals.contains(where: { $0.reason == .surplus }) {
      return "pool maximum is \(pool.maximum)"
    }
    return "Linode instances do not match the cluster's nodes"
  }
}

/// The steps that bring a pool to its new size.
private struct PoolSteps {
  let pool: LinodePool
  let state: PoolState
  let clusterState: ClusterState
  let volumes: ClusterVolumes?
  let launch: MachineLaunch

  private var server: HostName { launch.server }
  private var name: String { pool.pool.name.value }
  private func stepID(_ step: String) -> StepID { StepID(pool.address, step) }

  var allSteps: [Step] {
    let launchSteps = [
      launch.creationStep(after: stepID("size")),
      launch.joinStep(resuming: name, undo: launch.unjoinedMachineRemoval),
    ]
    let new = state.namesToCreate.isEmpty ? [] : launchSteps
    let last = new.last?.id ?? stepID("size")
    return confirmationSteps + [saveDesiredSizeStep] + new
      + state.removals.map { removalStep($0, replacement: last) }
      + state.lostNodes.map { deleteNodeStep($0) }
  }

  private func removalStep(_ removal: PoolState.Removal, replacement: StepID) -> Step {
    // A machine that an interrupted run left unjoined runs nothing, and its replacement may fail too.
    let hasFailed = removal.reason == .withoutNode && pool.approvalStage == .main
    var step = MachineRemoval(removal.machine, in: clusterState, volumes: volumes)
      .step(of: pool.address, on: server, after: [hasFailed ? stepID("size") : replacement])
    if hasFailed {
      step.instructions.insert(launch.countFailedJoins(of: "\(removal.machine.name)"), at: 0)
    }
    return step
  }

  /// The step that waits until the unconfirmed nodes are unreachable; empty if there are none.
  ///
  /// The step fails if the nodes are still running. This prevents an API token for the wrong account from causing
  /// running nodes to be deleted or duplicated.
  private var confirmationSteps: [Step] {
    let nodes = state.unconfirmedNodes
    guard !nodes.isEmpty else { return [] }
    let wait = Wait(
      "\(nodes.joined(separator: ", ")) \(nodes.count == 1 ? "is" : "are") marked as unreachable",
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        for node in \(nodes.map(shellQuoted).joined(separator: " ")); do
          ready=$(helix_kubectl get node "$node" --ignore-not-found \\
            -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}') || exit 1
          case $ready in
          True | False)
            echo "$node is running, but Linode lists no instance for it; the API token may belong to another account"
            exit 1 ;;
          esac
        done
        """), timeout: 180, interval: 3)
    return [
      Step(
        stepID("confirm"), title: "wait until \(wait.condition), on \(server)", on: server,
        [.wait(wait)])
    ]
  }

  /// The step that saves the pool's desired size.
  ///
  /// It must run before any machine is created or deleted, or cluster-autoscaler would revert the change.
  private var saveDesiredSizeStep: Step {
    let save = Instruction.run(
      titled: "save the size \(state.size) of the pool \(name)",
      PoolRecord.script(setting: name, to: String(state.size)))
    return Step(
      stepID("size"), title: "save the desired size of pool \(name), on \(server)", on: server,
      after: confirmationSteps.map(\.id),
      [save] + (state.namesToCreate.isEmpty ? [] : launch.preparation))
  }

  private func deleteNodeStep(_ name: String) -> Step {
    Step(
      stepID("delete-\(name)"), title: "delete node \(name), whose instance no longer exists",
      on: server,
      after: [stepID("size")],
      NodeDeletion(name: name).instructions(machineID: clusterState.nodes[name]?.machineID ?? ""))
  }
}
