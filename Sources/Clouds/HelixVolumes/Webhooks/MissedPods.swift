import HelixKubernetes
package import HelixModel
package import HelixPlan

/// The pods that a webhook matches and that were created while it failed open.
package struct MissedPods: Sendable {
  private enum Column: String, ObjectColumn {
    static let table = "missed"
    static let kinds = ["Pod"]

    case deleted = ".metadata.deletionTimestamp"
    case phase = ".status.phase"
    case controller = ".metadata.ownerReferences[?(@.controller==true)].kind"
    case hostNetwork = ".spec.hostNetwork"
    case hostPaths = ".spec.volumes[*].hostPath.path"
    case claims = ".spec.volumes[*].persistentVolumeClaim.claimName"
    case ephemeralClaims = ".spec.volumes[*].ephemeral.volumeClaimTemplate.spec.accessModes"
    case exports = ".spec.volumes[*].nfs.path"
    case emptyDirs = ".spec.volumes[*].emptyDir"
    case created = ".metadata.creationTimestamp"
  }

  /// The reason why a pod cannot be recreated safely.
  enum Obstacle: String, CaseIterable, Sendable {
    case infrastructure = "webhooks or other pods may depend on them"
    case controller = "no Deployment, StatefulSet or DaemonSet would replace them"
    case data = "they may have data"
    case unavailableWebhook = "an unavailable webhook could reject their replacements"
    case traffic = "the site may be serving traffic"
  }

  private let api: KubernetesAPI
  private let pods: [(name: ObjectName, obstacle: Obstacle?)]

  /// Returns the fact that lists the pods; nil if there is no pause, or if no webhook checks new pods.
  package static func fact(of pause: WebhookPause, mayServeTraffic: Bool) -> Fact<MissedPods>? {
    let (api, webhooks) = (pause.objects.api, pause.objects.webhooks)
    let checking = pause.resumable.filter { $0.checkedPods != nil }
    guard let since = webhooks.pausedSince, !checking.isEmpty else { return nil }
    let selectors: [String] = checking.compactMap(\.checkedPods).map {
      "\($0.namespaces)|\($0.pods)"
    }
    let system: [String] = ["kube-system"] + webhooks.all.compactMap { $0.service?.namespace }
    let outage: Obstacle? = checking.allSatisfy(webhooks.isServing) ? nil : .unavailableWebhook
    let common: Obstacle? = mayServeTraffic ? .traffic : outage
    let lines: String = selectors.uniqued().joined(separator: "\n")
    return Fact<MissedPods>(
      "failover-missed-pods",
      command: .webhookPodsFact(selectors: lines, template: ObjectRow<Column>.template),
      parse: { (answer) throws(Diagnostic) in
        guard answer.status == 0 else { throw Diagnostic("cannot list the pods of the cluster") }
        var pods: [(name: ObjectName, obstacle: Obstacle?)] = []
        for row in try ObjectRow<Column>.all(in: answer.output) where row[.created] >= since {
          guard row[.deleted].isEmpty, !["Succeeded", "Failed"].contains(row[.phase]) else {
            continue
          }
          pods.append((row.name, Self.obstacle(of: row, systemNamespaces: system) ?? common))
        }
        return MissedPods(api: api, pods: pods)
      }, summary: { "\($0.pods.count) pods" })
  }

  private static func obstacle(of pod: ObjectRow<Column>, systemNamespaces: [String]) -> Obstacle? {
    let usesHost = pod[.hostNetwork] == "true" || !pod[.hostPaths].isEmpty
    if usesHost || systemNamespaces.contains(pod.name.namespace) { return .infrastructure }
    guard ["ReplicaSet", "StatefulSet", "DaemonSet"].contains(pod[.controller]) else {
      return .controller
    }
    var volumes: [Column] = [.claims, .ephemeralClaims, .exports]
    // A member of a StatefulSet may be unable to rejoin its peers without its files.
    if pod[.controller] == "StatefulSet" { volumes.append(.emptyDirs) }
    return volumes.allSatisfy { pod[$0].isEmpty } ? nil : .data
  }

  private func names(with obstacle: Obstacle?) -> [ObjectName] {
    pods.filter { $0.obstacle == obstacle }.map { $0.name }.uniqued()
  }

  /// The phase that deletes the stateless pods, so that the webhooks check their replacements; nil if there are none.
  package var recreationPhase: PhaseChange? {
    let stateless = names(with: nil)
    guard !stateless.isEmpty else { return nil }
    let deletions = stateless.map(\.namespace).uniqued().map { namespace -> Instruction in
      let listed: [String] = stateless.filter { $0.namespace == namespace }.map(\.name)
      return api.run(
        ["-n", namespace, "delete", "pod", "--ignore-not-found", "--wait=false"] + listed,
        titled: "delete the pods in \(namespace)")
    }
    return PhaseChange(
      type: "pause", title: "recreate the pods that admission webhooks may have missed",
      host: api.host, fields: stateless.map { FieldChange("Pod \($0)", after: "recreated") },
      reason: "they were created during the pause", instructions: deletions)
  }

  /// The warnings that name every pod that is not recreated.
  package var warnings: [Diagnostic] {
    Obstacle.allCases.compactMap { obstacle -> Diagnostic? in
      let kept: String = names(with: obstacle).map(\.description).joined(separator: ", ")
      guard !kept.isEmpty else { return nil }
      return Diagnostic(
        "admission webhooks may have missed these pods: \(kept)",
        reason: "they were created during the pause, and are kept because \(obstacle.rawValue)",
        remedy:
          "if a pod needs a webhook's changes or checks, restart its workload while the webhook serves;"
          + " that deletes its emptyDir and ephemeral volumes",
        severity: .warning)
    }
  }
}
