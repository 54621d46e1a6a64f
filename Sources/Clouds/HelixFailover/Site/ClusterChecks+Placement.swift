import HelixAWS
import HelixKubernetes
import HelixModel
import HelixSpec
import HelixVolumes

/// Finds the workloads that depend on the nodes of the active site.
extension ClusterChecks {
  private typealias Requirement = WorkloadPlacement.Requirement

  /// The directories that belong to a node's system, and have no data of applications.
  private static let systemDirectories = [
    "/dev", "/etc", "/lib", "/proc", "/run", "/sys", "/tmp", "/usr", "/var/lib/kubelet",
    "/var/lib/rancher", "/var/log", "/var/run",
  ]

  private var movingWorkloads: [WorkloadPlacement] {
    let namespaces = target.target.restore?.namespaces ?? []
    return objects.placements.filter {
      namespaces.isEmpty || namespaces.contains($0.name.namespace)
    }
  }

  var hostPathWarnings: [Diagnostic] {
    movingWorkloads.filter { $0.kind != "DaemonSet" }.compactMap { workload -> Diagnostic? in
      let paths = workload.hostPaths.filter { path in
        path != "/" && !Self.systemDirectories.contains { "\(path)/".hasPrefix("\($0)/") }
      }
      guard !paths.isEmpty else { return nil }
      return Diagnostic(
        "the hostPath data of \(workload.kind) \(workload.name) does not move to or from \(target.name)",
        reason:
          "it mounts \(paths.joined(separator: ", ")) from its node, and only claims are restored",
        remedy: "if the data must move, copy it to a PersistentVolumeClaim, and mount that instead",
        at: target.target.name.location, severity: .warning)
    }
  }

  var placementFindings: [Diagnostic] {
    let restored = Set(restoredFiles.compactMap(\.claim))
    return movingWorkloads.compactMap { workload -> Diagnostic? in
      let claims = workload.claims.filter { restored.contains($0) }
      // A DaemonSet that matches no node has no pods, which matters only if a volume is restored through one.
      guard workload.kind != "DaemonSet" || !claims.isEmpty else { return nil }
      let candidates: [[Requirement]] = nodeLabels.flatMap { labels in
        workload.alternatives.map { all in all.filter { !mayBeMet($0, by: labels) } }
      }
      guard let unmet = candidates.min(by: { $0.count < $1.count }), !unmet.isEmpty else {
        return nil
      }
      let isCertain = candidates.allSatisfy { $0.contains(where: \.preventsRestore) }
      let needs = unmet.map(\.description).joined(separator: " and ")
      let names = claims.map(\.description).joined(separator: ", ")
      let effect = claims.isEmpty ? "" : ", and the restore of \(names) can wait for it for hours"
      return Diagnostic(
        "\(workload.kind) \(workload.name) matches no node of \(target.name)",
        reason: "it requires a node with \(needs)\(effect)",
        remedy: placementRemedy(workload, unmet, hasClaims: !claims.isEmpty),
        at: target.target.name.location, severity: isCertain && !claims.isEmpty ? .error : .warning)
    }
  }

  private func mayBeMet(_ requirement: Requirement, by labels: [String: String]) -> Bool {
    if requirement.isAboutName {
      // See `TargetMachines.assignNames`.
      return requirement.operation != "In"
        || requirement.values.contains { $0.hasPrefix("\(target.name)-") }
    }
    if target.target.platform == .eks, requirement.key.hasPrefix("eks.amazonaws.com/") {
      return true
    }
    return requirement.matches(labels[requirement.key])
  }

  private func placementRemedy(
    _ workload: WorkloadPlacement, _ unmet: [Requirement], hasClaims: Bool
  ) -> Remedy {
    var text = ""
    if unmet.allSatisfy(\.isAboutArchitecture) {
      text =
        "set instance-type to a type such as \(target.template.isARM ? "t3" : "t4g").large, and"
        + " apply a playbook with the role \(AWSFailoverRole.role.name); or, if its images run on both architectures, "
    } else if target.target.platform == .ec2,
      unmet.allSatisfy({ !$0.isAboutName && !$0.isAboutArchitecture && $0.operation == "In" })
    {
      let labels = unmet.map { "\($0.key)=\($0.values.first ?? "")" }.joined(separator: ", ")
      text = "add \(labels) to node-label in the k3s settings of the target; or "
    }
    text += "remove the requirement from its manifest"
    // A failover from a lost site restores the workload as it was saved; see `VeleroRestore.placementRules`.
    if target.target.platform == .eks {
      text += ", then take a new backup"
    } else {
      text += ", then save a snapshot"
      if workload.kind == "Pod", hasClaims { text += " and take a new backup" }
    }
    guard workload.kind != "Pod" else { return "\(text)" }
    let context: String = shellQuoted(target.template.cluster)
    let command: String =
      "kubectl --context \(context) -n \(shellQuoted(workload.name.namespace)) patch \(workload.kind.lowercased())"
      + " \(shellQuoted(workload.name.name)) --type json -p \(shellQuoted(Self.patch(removing: unmet)))"
    return
      "\(text); this command removes it from the cluster, and restarts the pods: \(.shell(command))"
  }

  private static func patch(removing requirements: [Requirement]) -> String {
    let paths = requirements.map { requirement -> String in
      switch requirement.source {
      case .nodeName: "nodeName"
      case .nodeSelector: "nodeSelector/\(requirement.key.replacing("/", with: "~1"))"
      case .affinity: "affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution"
      }
    }
    let operations = paths.uniqued().map { path -> ManifestValue in
      ["op": "remove", "path": .text("/spec/template/spec/\(path)")]
    }
    return ManifestValue.list(operations).json
  }
}

extension WorkloadPlacement.Requirement {
  fileprivate var isAboutName: Bool { key == "kubernetes.io/hostname" || key == "metadata.name" }
  fileprivate var isAboutArchitecture: Bool {
    key == "kubernetes.io/arch" || key == "beta.kubernetes.io/arch"
  }

  /// Whether Velero's restore pod is certain to stay pending if the requirement is not met.
  ///
  /// A controller or a hook may add any other label. Velero clears `nodeName` (pkg/restore/actions/pod_action.go).
  fileprivate var preventsRestore: Bool {
    source != .nodeName && (isAboutName || isAboutArchitecture)
  }
}
