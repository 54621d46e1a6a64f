import FoundationEssentials
import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixVolumes

/// The site platform for an EKS target.
///
/// EKS restores selected namespaces from a Velero backup instead of restoring an etcd snapshot.
struct EKSSite: SitePlatform {
  let target: FailoverTarget
  let home: Site
  let hasEtcd = false

  var access: FailoverNotice.Access { .kubeconfig(target.kubeconfig) }
  var readinessChecks: [() async throws -> Void] { [{ try await requireAPIAccess() }] }

  /// Throws if this machine cannot use the Kubernetes API; the check of the stack reports a missing cluster.
  private func requireAPIAccess() async throws {
    guard try await state().arn != nil else { return }
    _ = try await loadBalancers(.all)
  }

  /// Returns the primary site, because the phases run on this machine and contact no host.
  func hosts() -> Site { home }

  func state() async throws -> EKSState { try await home.read(target.eksState, of: target) }

  func cloudState() async throws -> (machines: TargetMachines, cluster: ManagedClusterState?) {
    let state = try await state()
    let isServing = state.usage == .restored && state.nodes > 0
    return (state.machines, ManagedClusterState(siteState: state.siteState, isServing: isServing))
  }

  func addState(_ observation: Observation, to status: inout TargetStatus) async throws {
    status.machines = try await addresses().count
    // Ignore errors from the version check, so that an older CLI or a missing permission does not fail the status.
    if let warning = try? await home.read(target.template.eksVersionSupportFact, of: target) {
      status.problems.append(warning)
    }
  }

  func addresses() async throws -> [String] { try await state().addresses }

  func awaitsRestore() async throws -> Bool { try await state().usage != .restored }

  func objects() async throws -> ClusterObjects {
    try await read(ClusterObjects.fact(through: target.api))
  }

  /// Writes the target's kubeconfig, and reads a fact that uses it.
  func read<Value>(_ fact: Fact<Value>) async throws -> Value {
    let writing = Fact<Bool>(
      "aws-eks-kubeconfig", command: Script(EKSCommands(target: target).kubeconfigScript),
      parse: { (answer) throws(Diagnostic) in
        try AWSCommand.parseResponses(answer, count: 1).isEmpty
      },
      summary: { _ in "" })
    _ = try await home.read(writing, of: target)
    return try await fact.value(in: home.queryAWS([fact.request]), of: .aws)
  }

  func connect(to cluster: String, _ survey: SiteSurvey, _ ui: any FailoverInterface) async throws {
    _ = try await objects()
    ui.show(.connectedToEKS(cluster: cluster, site: target.name, kubeconfig: target.kubeconfig))
  }

  // MARK: - Phases

  private func phases(_ move: FailoverSites) -> EKSPhases {
    EKSPhases(site: self, runner: move.runner)
  }

  func prepare(in move: FailoverSites) async throws {
    let record = await move.heldRecord.record
    let hasOwnData = [record.place, record.restore?.source].contains(target.name)
    try await phases(move).start(for: .failover, resuming: hasOwnData)
  }

  func install(in move: FailoverSites) async throws { try await phases(move).install() }

  func stop(movedTo destination: SiteName, in move: FailoverSites) async throws {
    try await phases(move).stop()
  }

  func restoreVolumes(from backup: String, in move: FailoverSites) async throws {
    try await restoreNamespaces(backup, stopping: nil, in: move)
  }

  func startAutoscaling(_ group: ElasticGroup, in move: FailoverSites) async throws {
    try await phases(move).startAutoscaling(group)
  }

  func terminateMachines(in move: FailoverSites) async throws { try await phases(move).cleanUp() }

  func startDrill(_ snapshot: ClusterRecord.Snapshot, in move: FailoverSites) async throws {
    // Query the primary site for the workloads to stop. They must be known before the restore, because the EKS
    // scheduler cannot be disabled.
    let production = try await home.objects()
    try await move.recordWorkloads(unreadyAt: .distantFuture, at: home)
    try await phases(move).start(for: .drill, resuming: false)
    try await install(in: move)
    let namespace = target.target.restore?.veleroSchedule?.namespace ?? ""
    if let problem = try await objects().veleroProblem(in: namespace, for: .drill) { throw problem }
    let backup = try await move.selectBackup(at: target.name, recorded: move.choices.backup)
    try await restoreNamespaces(
      backup, stopping: target.workloadsWithSideEffects(among: production), in: move)
  }

  private func restoreNamespaces(
    _ backup: String, stopping workloads: [PausableObject]?, in move: FailoverSites
  ) async throws {
    // Start the elastic group first, because some pods may need an elastic node. Velero waits until every restored pod
    // with a volume is scheduled (pkg/podvolume/restorer.go).
    try await move.startElasticGroup(at: target.name)
    try await phases(move).restore(backup, stopping: workloads)
  }
}

extension FailoverTarget {
  var missingManifestErrors: [Diagnostic] {
    target.manifests.filter { !FileManager.default.fileExists(atPath: $0) }.map {
      Diagnostic(
        "the manifest \"\($0)\" does not exist",
        reason: "paths are relative to the working directory",
        remedy: "correct manifests in aws.yaml", at: target.name.location)
    }
  }

  var api: KubernetesAPI { KubernetesAPI(kubeconfig: URL(filePath: kubeconfig).absoluteURL.path) }
}

extension FailoverTarget {
  /// Returns the workloads in the restored namespaces that have external side effects.
  func workloadsWithSideEffects(among objects: ClusterObjects) -> [PausableObject] {
    DrillIsolation(objects: objects, target: target).workloads.filter {
      target.restore?.namespaces.contains($0.name.namespace) == true
    }
  }
}
