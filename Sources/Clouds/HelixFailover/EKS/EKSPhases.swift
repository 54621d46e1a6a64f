import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The phases of a failover, failback or drill for an EKS target.
///
/// All phases run on the local machine.
struct EKSPhases {
  let site: EKSSite
  let runner: PhaseRunner

  private var target: FailoverTarget { site.target }
  private var home: Site { site.home }
  private var name: SiteName { target.name }
  private var commands: EKSCommands { EKSCommands(target: target) }

  private func apply(_ title: String, reason: String, _ instructions: [Instruction]) async throws {
    guard !instructions.isEmpty else { return }
    try await runner.apply(
      PhaseChange(
        type: "eks", title: title, host: .aws, reason: reason, instructions: instructions), at: home
    )
  }

  /// Updates the stack, starts the fixed nodes and installs the add-ons.
  ///
  /// - Throws: a `Failure` if `resuming` is false and one of the namespaces to be restored already exists.
  func start(for purpose: TargetPurpose, resuming: Bool) async throws {
    if try await needsStackUpdate(for: purpose) {
      try await runner.apply(
        "update the stack of \(name)", UpdateStack(target: target, purpose: purpose), at: home)
    }
    if purpose == .drill { try await home.drillDeadline(of: target).set(with: runner) }
    // Verify access to the API before starting nodes, which are billed.
    let objects = try await site.objects()
    let leftovers = (target.target.restore?.namespaces ?? []).filter(objects.namespaces.contains)
    guard resuming || leftovers.isEmpty else {
      throw Failure(.refused, existingNamespacesError(leftovers))
    }
    let state = try await site.state()
    // If nodes are already running, wait for no more nodes than currently exist. The stack update was skipped, so a
    // change to `agents` in aws.yaml has not taken effect.
    let count = target.template.fixedNodeCount
    let size = state.nodes == 0 ? count : max(1, min(count, state.fixedNodes))
    // Pause backups before Velero starts on the nodes. An overdue schedule would back up the empty cluster.
    var instructions = resuming ? [] : WorkloadPause(objects: objects).backupPauseInstructions
    if state.usage == nil { instructions.append(commands.setUsageTag(.restoring, state)) }
    try await apply(
      "start the nodes of \(name)", reason: "nodes are needed to run the workloads",
      instructions + commands.startNodes(awaiting: size) + commands.addons)
  }

  /// Returns whether no nodes are running, or the ports must be restricted or opened.
  ///
  /// Other changes wait, because an update of a running node group would be deferred.
  private func needsStackUpdate(for purpose: TargetPurpose) async throws -> Bool {
    guard try await site.state().nodes > 0 else { return true }
    let fact = StackState.fact(
      target.template.variant(for: purpose), region: target.target.region.value)
    guard case .changed(let changes) = try await home.read(fact, of: target) else { return false }
    return changes.contains { $0.resource.hasPrefix(TargetTemplate.drillRulePrefix) }
  }

  /// Applies the target's manifests, and then prevents Velero from writing to its backup locations.
  func install() async throws {
    try await apply(
      "apply the manifests of \(name)", reason: "they install Velero",
      commands.storageClasses + commands.manifests(inventory: home.path))
    let objects = try await site.objects()
    let created = (target.target.restore?.namespaces ?? []).filter(objects.namespaces.contains)
    guard created.isEmpty else { throw Failure(.refused, existingNamespacesError(created)) }
    if let problem = objects.nodeAgentProblem(for: target.target) {
      throw Failure(.refused, problem)
    }
    try await apply(
      "pause the backups of \(name)", reason: "the namespaces are not restored yet",
      WorkloadPause(objects: objects).backupPauseInstructions)
  }

  private func existingNamespacesError(_ namespaces: [String]) -> Diagnostic {
    Diagnostic(
      "target \(name) already has the namespace \(namespaces.joined(separator: ", "))",
      reason: "Velero skips existing objects and volumes, so the restore would keep their old data",
      remedy:
        "remove the namespace from the target's manifests; if it is left from an earlier restore,"
        + " save what you need and delete it, using the kubeconfig \(target.kubeconfig)",
      at: target.target.name.location)
  }

  /// Restores and verifies the namespaces.
  ///
  /// In a drill, `workloads` lists the workloads that must not run.
  func restore(_ backup: String, stopping workloads: [PausableObject]?) async throws {
    func restore(_ objects: ClusterObjects) -> NamespaceRestore? {
      target.target.restore.flatMap {
        NamespaceRestore(objects, $0, backup: backup, excludedWorkloads: workloads)
      }
    }
    guard var current = restore(try await site.objects()) else {
      throw target.missingRestoreSettingsError
    }
    // Delete the namespaces from an earlier attempt. The outline that the operator approved includes this step.
    if !current.canContinue, !current.objects.velero.restores.isEmpty {
      try await deleteRestoredNamespaces(current.objects)
      // Apply the manifests again, in case the operator has corrected them.
      try await install()
      current = restore(try await site.objects()) ?? current
    }
    if let phase = current.daemonSetsPhase(at: Int(Date().timeIntervalSince1970)) {
      try await runner.apply(phase, at: home)
      current = restore(try await site.objects()) ?? current
    }
    try await runner.apply(current.change(at: Int(Date().timeIntervalSince1970)), at: home)
    if let failure = (restore(try await site.objects()) ?? current).failure { throw failure }
    let deletion = NamespaceRestore.waitingPodDeletionScript(
      in: current.settings.namespaces, target.api)
    try await apply(
      "replace the pods that still wait for Velero", reason: "their files are restored",
      [.run(titled: "delete the pods in restore-wait", deletion)])
    try await apply(
      "mark \(name) as restored", reason: "the restore is verified",
      [commands.setUsageTag(.restored, site.state())])
  }

  /// Deletes only the namespaces restored by helix-infra, and waits until their EBS volumes are deleted.
  private func deleteRestoredNamespaces(_ objects: ClusterObjects) async throws {
    let namespaces = objects.velero.restores.flatMap(\.namespaces).uniqued()
    guard !namespaces.isEmpty else { return }
    let api = objects.api
    let deleted = Wait(
      "the restored namespaces and their volumes are deleted",
      script: renderScript(
        .eksNamespacesDeleted(namespaces: namespaces.joined(separator: " "), kubectl: api.kubectl)),
      timeout: 1800, interval: 3)
    // The EBS driver needs a node to delete volumes. Delete the namespaces before starting that node, so that their
    // pods do not start.
    let deletion = api.run(
      ["delete", "namespaces", "--ignore-not-found", "--wait=false"] + namespaces,
      titled: "delete \(namespaces.joined(separator: ", "))")
    // Reset the usage tag first, so that the emptied cluster does not count as restored after a cluster record repair.
    var instructions = [commands.setUsageTag(.restoring, try await site.state())]
    instructions += WorkloadPause(objects: objects).backupPauseInstructions + [deletion]
    instructions += commands.startNodes(awaiting: 1) + [.wait(deleted)]
    instructions += api.patchInstructions(
      objects.velero.staleRestorePatches, titled: "forget the restore")
    try await apply(
      "delete the restored namespaces at \(name)", reason: "the next restore must not find them",
      instructions)
  }

  func startAutoscaling(_ group: ElasticGroup) async throws {
    // The elastic group's taint keeps the autoscaler on a fixed node.
    let minor = target.target.version?.value.split(separator: ".").last.flatMap { Int($0) } ?? 0
    try await apply(
      "start the elastic group", reason: "aws.yaml sets autoscale",
      [
        target.api.apply(
          group.autoscalerObjects(minor: minor, onServers: false),
          titled: "apply cluster-autoscaler"),
        commands.scale(ElasticGroup.name, to: .atLeast(group.minimum)),
      ])
  }

  /// Terminates all nodes; the objects and the EBS volumes remain.
  func stop() async throws {
    try await apply(
      "stop the nodes of \(name)", reason: "cluster must not run at this site", commands.stopNodes
    )
  }

  private func deleteLoadBalancers() async throws {
    try await runner.runBestEffort(
      "the load balancers of \(name) were not deleted, and are still billed",
      remedy: "list them: \(.failoverStatus(of: "\(name)"))"
    ) {
      guard try await !site.loadBalancers(.fromManifests).isEmpty else { return }
      // A load balancer controller from the manifests needs a node.
      try await apply(
        "delete the load balancers of \(name)", reason: "they are billed while the target is idle",
        commands.startNodes(awaiting: 1) + EKSLoadBalancers(api: target.api).deletionInstructions)
    }
  }

  /// Deletes the namespaces and load balancers of a failover or drill, and terminates the nodes.
  func cleanUp() async throws {
    let state = try await site.state()
    guard state.usage != nil else { return }
    do {
      try await deleteRestoredNamespaces(site.objects())
      try await deleteLoadBalancers()
    } catch {
      // Stop the nodes but keep the usage tag, so that the next run retries the deletion.
      try await stop()
      throw error
    }
    try await stop()
    try await apply(
      "mark \(name) as unused", reason: "it has no restored namespaces",
      [commands.setUsageTag(nil, state)])
  }
}
