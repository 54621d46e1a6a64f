import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that applies the project's manifests to the cluster.
package enum ManifestsRole: BuiltInRole {
  package static let role = RoleSpec(name: "helix.infra.manifests")
  /// The types of the resources that only track objects, or wait for them.
  package static let bookkeepingKinds: Set<String> = [AppliedObjectsConfigMap.kind, PhaseGate.kind]

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let spec = try call.clusterSpec(in: inventory, for: role)
    guard let manifests = spec.manifests else { throw Diagnostics(noManifestsError(call)) }
    let cluster = try K3sCluster(
      spec, inventory: inventory, managed: Set(call.earlierHostsByRole[RoleSpec.k3s.name] ?? []))
    let api = ClusterAPI(cluster: cluster, operation: .apply)
    let overallOrder = ApplyOrder(manifests.phases.flatMap(applicableObjects))
    let charts = overallOrder.objects.filter { $0.group == "helm.cattle.io" }
    let record = AppliedObjectsConfigMap(
      api: api, objects: overallOrder.objects, prune: manifests.prune, location: manifests.location,
      bootstrap: spec.secrets?.bootstrap?.allSecrets ?? [], isPartial: !manifests.unbuilt.isEmpty)
    var resources: [any Resource] = [record]
    var earlier: [ResourceAddress] = []
    for phase in manifests.phases {
      let order = ApplyOrder(applicableObjects(of: phase))
      var objects = order.objects.map { object -> any PhaseMember in
        let after = [record.address] + order.prerequisites(of: object) + earlier
        if let secret = ManifestSecret(api: api, object: object, after: after, phase: phase) {
          return secret
        }
        var resource = ClusterObject(
          api: api, manifest: HelmFailurePolicy.addingDefault(to: object, among: charts),
          after: after, definition: overallOrder.definition(of: object), phase: phase)
        if HelmChartSpec.isHelmChart(object) {
          resource.configManifest = HelmFailurePolicy.counterpart(of: object, among: charts).map {
            HelmFailurePolicy.addingDefault(to: $0, among: charts)
          }
        }
        return resource
      }
      for kustomization in phase.unbuilt {
        objects.append(FailedKustomization(api: api, kustomization: kustomization, phase: phase))
      }
      for object in objects { resources.append(object) }
      guard phase.name != nil else { continue }
      let gate = PhaseGate(
        api: api, phase: phase, objects: objects, after: earlier, location: manifests.location)
      resources.append(gate)
      earlier = [gate.address]
    }
    return resources + [ObjectPruning(record: record)]
  }

  /// Returns the phase's objects; none if some are unknown, because the others may depend on them.
  static func applicableObjects(of phase: ManifestPhase) -> [ManifestObject] {
    guard phase.unbuilt.isEmpty else { return [] }
    return phase.objects.map { object in
      var object = object
      // This does not depend on `once`, because removing that setting does not undo a handover.
      object.mayBeHandedOver = true
      return object
    }
  }

  private static func noManifestsError(_ call: RoleCall) -> Diagnostic {
    Diagnostic(
      "role \(role.name) has nothing to apply",
      reason: "manifests is not set in cluster.yaml",
      remedy: "set manifests: { files: [manifests] } in cluster.yaml", at: call.location)
  }
}
