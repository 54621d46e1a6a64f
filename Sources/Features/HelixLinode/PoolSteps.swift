import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

extension LinodePool {
  func change(
    _ state: PoolState, _ type: LinodeType, _ clusterState: ClusterState,
    _ creation: MachineCreation, volumes: ClusterVolumes?, on server: HostName
  ) -> ResourceChange {
    let steps = PoolSteps(
      pool: self, state: state, clusterState: clusterState, volumes: volumes, server: server)
    var change = ResourceChange(
      action(state), fields: fieldChanges(state, type), reason: changeReason(state),
      dependencies: Dependency.on(
        api.cluster.managedHosts.contains(server) && clusterState.runningServers.isEmpty
          ? [ClusterState.service(server)] : [])
        + Dependency.on(api.serverServices, .succeededIfChanged), steps: steps.allSteps(creation))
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
    guard approvalStage == .machinesWithVolumes else { return }
    let unrecorded = state.machinesWithUnknownVolumes.joined(separator: ", ")
    let reasons = [
      impact.localClaimsDescription,
      unrecorded.isEmpty
        ? "" : "if a snapshot was restored, the cluster does not list the volumes of \(unrecorded)",
    ]
    let verb = volumes == nil || !unrecorded.isEmpty ? "can delete" : "deletes"
    change.confirmationReason = Diagnostic(
      "replacing \(nodes.joined(separator: ", ")) \(verb) local volumes",
      reason: reasons.filter { !$0.isEmpty }.joined(separator: "; "),
      remedy: "copy or back up the data, then approve the plan in a terminal or apply a saved plan",
      at: pool.name.location, severity: .warning)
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
package struct PoolSteps {
  let pool: LinodePool
  let state: PoolState
  let clusterState: ClusterState
  let volumes: ClusterVolumes?
  /// The server that runs kubectl.
  let server: HostName

  private var name: String { pool.pool.name.value }
  private func stepID(_ step: String) -> StepID { StepID(pool.address, step) }

  func allSteps(_ creation: MachineCreation) -> [Step] {
    let new = state.namesToCreate.isEmpty ? [] : [creationStep(creation), joinStep]
    let last = new.last?.id ?? stepID("size")
    return confirmationSteps + [saveDesiredSizeStep] + new
      + state.removals.map {
        MachineRemoval($0.machine, in: clusterState, volumes: volumes)
          .step(of: pool.address, on: server, after: [last])
      }
      + state.lostNodes.map { deleteNodeStep($0) }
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
      script: """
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
        """, timeout: 180, interval: 3)
    return [
      Step(
        stepID("confirm"), title: "wait until \(wait.condition), on \(server)", on: server,
        [.wait(wait)])
    ]
  }

  /// Deletes stale node passwords stored under the new machines' names.
  ///
  /// A stale password would make k3s reject the new machine. Passwords are left behind when machines are deleted while
  /// the cluster runs at another site.
  private var stalePasswordDeletion: Instruction {
    let secrets = state.namesToCreate.map { shellQuoted("\($0).node-password.k3s") }
    return .run(
      script: "NO_PROXY='*' timeout 100 \(K3sPaths.binary) kubectl -n kube-system delete secret "
        + "\(secrets.joined(separator: " ")) --ignore-not-found --wait=false")
  }

  /// The step that saves the pool's desired size.
  ///
  /// It must run before any machine is created or deleted, or cluster-autoscaler would revert the change.
  private var saveDesiredSizeStep: Step {
    let token = Instruction.learn(
      LinodePool.joinToken,
      script: "NO_PROXY='*' \(K3sPaths.binary) token create --ttl 1h"
        + " --description \(shellQuoted(name)) | tail -n 1")
    return Step(
      stepID("size"), title: "save the desired size of pool \(name), on \(server)", on: server,
      after: confirmationSteps.map(\.id),
      [.run(script: PoolSizes.script(pool: name, size: state.size))]
        + (state.namesToCreate.isEmpty ? [] : [stalePasswordDeletion, token]))
  }

  private func creationStep(_ creation: MachineCreation) -> Step {
    Step(
      stepID("create"), title: "create \(creation.names.joined(separator: ", "))", on: .controller,
      after: [stepID("size")], [.linode(.create(creation))],
      // Linode's rate limit is ten new machines in 30 seconds.
      timeout: 300 + 10 * creation.names.count)
  }

  private var joinStep: Step {
    let names = state.namesToCreate.map(shellQuoted).joined(separator: " ")
    let acceptedStatuses = pool.api.cluster.providesNetwork ? "True" : "True | False"
    let wait = Wait(
      "\(state.namesToCreate.joined(separator: ", ")) \(state.namesToCreate.count == 1 ? "is" : "are") ready",
      script: """
        \(ScriptLibrary.kubectl)
        for node in \(names); do
          case $(helix_kubectl get node "$node" \\
            -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}') in
          \(acceptedStatuses)) ;;
          False | Unknown) echo "$node is not ready"; exit 1 ;;
          *) echo "$node has not joined"; exit 1 ;;
          esac
        done
        """, timeout: PoolState.joinTimeout, interval: 3, diagnosis: Self.diagnosis.name,
      of: state.namesToCreate)
    return Step(
      stepID("join"), title: "wait until \(wait.condition), on \(server)", on: server,
      after: [stepID("create")], [.wait(wait)])
  }

  private func deleteNodeStep(_ name: String) -> Step {
    Step(
      stepID("delete-\(name)"), title: "delete node \(name), whose instance no longer exists",
      on: server,
      after: [stepID("size")],
      NodeDeletion(name: name).instructions(machineID: clusterState.nodes[name]?.machineID ?? ""))
  }

  /// The diagnosis for a machine that does not join in time.
  ///
  /// The remedy refers to the Linode console, because logging in to the machine is not possible.
  package static let diagnosis = TimeoutDiagnosis(
    name: "linode-join",
    script: """
      for node in "$@"; do
        NO_PROXY='*' \(K3sPaths.binary) kubectl get node "$node" -o name >/dev/null 2>&1 ||
          echo "no node $node"
      done
      """,
    knownErrors: [
      TimeoutDiagnosis.KnownError(
        "no node", cause: "a new instance has not joined the cluster",
        remedy: "check the instance's boot log in Linode Cloud Manager (Launch LISH Console);"
          + " if the cluster has no public endpoint, user-data in linode.yaml must set up a"
          + " route to it, such as a VPN")
    ])
}
