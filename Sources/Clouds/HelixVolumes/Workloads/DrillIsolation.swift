import HelixKubernetes
package import HelixModel
import HelixPlan
package import HelixSpec

/// Stops workloads with external side effects in a drill cluster, and subjects Cilium to the drill firewall.
package struct DrillIsolation {
  package let objects: ClusterObjects
  package let target: AWSSpec.Target

  package init(objects: ClusterObjects, target: AWSSpec.Target) {
    self.objects = objects
    self.target = target
  }

  /// Returns the image name substrings that identify workloads with external side effects.
  ///
  /// These workloads manage GitOps, DNS records, certificates, tunnels, machines, volumes, backups, upgrades and
  /// alerts. The controllers of `method` keep running, and `WorkloadPause` makes Velero's backup locations read-only.
  static func sideEffectImages(restoringWith method: AWSSpec.Restore.Method?) -> [String] {
    let backups: [String] =
      switch method {
      case .velero?: WorkloadPause.backupOperatorImages
      case .commands?: ["velero"]
      case nil: ["velero"] + WorkloadPause.backupOperatorImages
      }
    return WorkloadPause.controllerImages + backups + [
      "external-dns", "cert-manager", "cloudflared", "tailscale", "cluster-autoscaler", "karpenter",
      "cloud-controller-manager", "csi-provisioner", "csi-attacher", "system-upgrade-controller",
      "alertmanager", "prometheus-operator/",
    ]
  }

  /// The image name substrings of the network plugins and cluster DNS, without which no pod works.
  private static let networkImages: [String] = [
    "antrea", "calico", "cilium", "coredns", "flannel", "kube-ovn", "tigera",
  ]

  /// Whether the workloads that bypass the firewall of an EC2 target are stopped.
  private var stopsUnfiltered: Bool { target.platform == .ec2 && !target.acceptsUnisolatedDrills }

  /// The claims that a node may mount from a server outside the cluster.
  private var networkClaims: [ObjectName] {
    objects.storage.entries.filter { (entry: ClusterVolumes.Entry) -> Bool in
      switch entry.storage {
      case .nodeLocal: false
      // Unlike the others, Ceph can be external.
      case .replicated(let product): product == "Ceph"
      case .external, .unknown: !entry.volume.isHostPath
      }
    }.map(\.volume.claim)
  }

  /// The running workloads that bypass the firewall, and that the drill does not stop.
  package var openWorkloads: [PausableObject] {
    let stopped = Set(workloads.map { "\($0.kind) \($0.name)" })
    let claims: [ObjectName] = networkClaims
    return objects.pausableObjects.filter {
      $0.runsContinuously && $0.isActive && !stopped.contains("\($0.kind) \($0.name)")
        && ($0.usesHostNetwork || $0.hasInlineNetworkVolume || claims.contains(where: $0.mounts))
    }
  }

  /// The workloads with external side effects, preceded by the operators that would start them again.
  package var workloads: [PausableObject] {
    // EKS has its own Velero, so a restored one must not run.
    let images = Self.sideEffectImages(
      restoringWith: target.platform == .eks ? nil : target.restore?.method)
    let listed = target.deploymentsStoppedInDrills.map(\.value)
    let claims: [ObjectName] = stopsUnfiltered ? networkClaims : []
    func bypassesFirewall(_ workload: PausableObject) -> Bool {
      // Unless Velero restores the volumes, it is among `images`.
      guard !workload.usesImage(among: ["velero"]) else { return false }
      let servesNodes = workload.kind == .daemonSet || workload.usesImage(among: Self.networkImages)
      return workload.usesHostNetwork && !servesNodes || workload.hasInlineNetworkVolume
        || claims.contains(where: workload.mounts)
    }
    func hasSideEffects(_ workload: PausableObject) -> Bool {
      workload.usesImage(among: images) || listed.contains("\(workload.name)")
        || stopsUnfiltered && bypassesFirewall(workload)
    }
    let candidates = objects.pausableObjects.filter {
      $0.runsContinuously && !objects.isLocalProvisioner($0)
    }
    let stopped = candidates.filter(hasSideEffects)
    let owners = stopped.compactMap(\.customOwner) + claims.flatMap(objects.customOwners)
    return candidates.filter { !hasSideEffects($0) && objects.isOperator($0, of: owners) } + stopped
  }

  /// The phase that isolates the cluster while the scheduler is disabled.
  package var phase: PhaseChange {
    let jobs = objects.pausableObjects.filter {
      $0.kind == .cronJob || $0.kind == .job && !$0.isFinished
    }
    return stopPhase(workloads + jobs, then: [Self.routeThroughNetfilter])
  }

  /// The phase that stops the workloads that have started since the isolation, and a warning; nil if there are none.
  package var repetition: (phase: PhaseChange, warning: Diagnostic)? {
    let running = workloads.filter(\.isActive)
    guard !running.isEmpty else { return nil }
    let warning = Diagnostic(
      "a controller has started \(shortList(running.map { "\($0.name)" })) in the drill cluster",
      reason: "workloads that could affect production must stay stopped",
      remedy: "list that controller under quiet in aws.yaml", at: target.name.location,
      severity: .warning)
    return (stopPhase(running, then: []), warning)
  }

  private func stopPhase(_ stopped: [PausableObject], then others: [Instruction]) -> PhaseChange {
    PhaseChange(
      type: "quiet", title: "stop workloads that could affect production", host: objects.api.host,
      fields: stopped.map { FieldChange("\($0.kind.rawValue) \($0.name)", after: "stopped") },
      reason: "production cluster is still running",
      instructions: objects.api.patchInstructions(
        stopped.map(\.drillStop), titled: "stop workloads with external side effects") + others)
  }

  static var routeThroughNetfilter: Instruction {
    .run(
      titled: "make Cilium route through netfilter",
      renderScript(.drillCilium))
  }
}
