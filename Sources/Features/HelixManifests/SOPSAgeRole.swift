import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that installs the age identities and bootstrap Secrets in the cluster.
///
/// Flux needs them to decrypt the repository.
package enum SOPSAgeRole: BuiltInRole {
  package static let role = RoleSpec(name: "helix.infra.sops_age")

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    try resources(for: call, inventory: inventory, policy: .keep)
  }

  fileprivate static func resources(
    for call: RoleCall, inventory: Inventory, policy: ClusterAgeSecret.Policy
  ) throws(Diagnostics) -> [any Resource] {
    guard let spec = inventory.cluster else {
      throw Diagnostics(missingSettingError("cluster", call))
    }
    guard let secrets = spec.secrets, let bootstrap = secrets.bootstrap else {
      throw Diagnostics(missingSettingError("secrets.bootstrap", call))
    }
    let cluster = try K3sCluster(
      spec, inventory: inventory, managed: Set(call.earlierHostsByRole[RoleSpec.k3s.name] ?? []))
    let api = ClusterAPI(cluster: cluster, operation: .apply)
    let keys = identitiesSecret(bootstrap)
    var resources = namespaces(of: [keys] + bootstrap.manifests, api)
    resources.append(ClusterAgeSecret(api: api, manifest: keys, policy: policy))
    for manifest in bootstrap.manifests {
      resources.append(ClusterSecret(api: api, manifest: manifest, holdsIdentities: false))
    }
    return resources
  }

  /// Returns the manifest of the Secret that holds the age identities.
  ///
  /// Flux reads only entries whose names end in `.agekey`.
  private static func identitiesSecret(_ bootstrap: BootstrapSpec) -> SecretManifest {
    SecretManifest(
      namespace: bootstrap.namespace.value, name: bootstrap.name.value,
      data: [.init(key: ClusterAgeSecret.dataKey, value: "\(secret: .ageIdentities)")],
      location: bootstrap.name.location)
  }

  private static func namespaces(
    of manifests: [SecretManifest], _ api: ClusterAPI
  ) -> [any Resource] {
    var seen: Set<String> = []
    return manifests.filter { seen.insert($0.namespace).inserted }.map {
      ClusterNamespace(api: api, name: $0.namespace, location: $0.location)
    }
  }

  private static func missingSettingError(_ part: String, _ call: RoleCall) -> Diagnostic {
    Diagnostic(
      "role \(role.name) has no Secret to create",
      reason: "\(part) is not set in cluster.yaml",
      remedy:
        "set secrets: { bootstrap: { namespace: flux-system, name: sops-age } } in cluster.yaml",
      at: call.location)
  }
}

/// The operation behind `secrets bootstrap`.
///
/// It runs `SOPSAgeRole`, and requires the project's key.
package struct SecretsBootstrap: ClusterOperation {
  package init() {}

  package func resources(
    for spec: ClusterSpec, in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let call = RoleCall(role: SOPSAgeRole.role.name, hosts: [], location: spec.location)
    return try SOPSAgeRole.resources(for: call, inventory: inventory, policy: .refuse)
  }
}
