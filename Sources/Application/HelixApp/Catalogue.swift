package import HelixCluster
import HelixHost
import HelixK3s
import HelixManifests
package import HelixModel
import HelixOSUpdate
package import HelixPlan
import HelixPreflight
import HelixRollout
package import HelixSpec
import HelixUpgradeController

/// The registry of built-in roles and of extensions added by higher-level modules.
package struct Catalogue: Sendable {
  /// A preflight check that returns warnings, or throws an error to block changes to the hosts.
  ///
  /// The observation is nil when the check is repeated after approval.
  package typealias Preflight =
    @Sendable (Inventory, any SecretStore, Observation?) async throws -> [Diagnostic]

  /// Returns the facts that name the resources which a cloud has for a cluster name.
  package typealias CloudResources =
    @Sendable (Inventory, String) -> [(host: HostName, fact: Fact<[String]>)]

  package var roles: [any BuiltInRole.Type]
  /// The diagnoses that explain why a wait timed out.
  package var diagnoses: [TimeoutDiagnosis]
  /// The causes that scripts report.
  package var causes: [ReportedCause] = ReportedCause.k3s + [.missingSnapshot, .unverifiedSnapshot]
  package var nodeAddOns: [any NodeAddOn.Type] = []
  package var preflights: [Preflight] = []
  package var cloudResources: [CloudResources] = []
  package var cloudAPIs: [any CloudAPI.Type] = []
  package var pools: (any PoolProvider)?
  /// Reserved host names, such as `aws`, whose commands run on this machine instead of over SSH.
  package var localHosts: Set<HostName> = []

  /// The catalogue of features implemented below the application layer.
  package static let core = Catalogue(
    roles: [
      K3sRole.self, RolloutUpdateRole.self, SOPSAgeRole.self, ManifestsRole.self,
      SystemUpgradeRole.self, RaspberryPiRole.self,
    ],
    diagnoses: [
      JoinDiagnosis.diagnosis, JoinDiagnosis.afterRestart, PodDiagnosis.diagnosis,
      ChartRollout.diagnosis, UpgradeDiagnosis.diagnosis,
    ])

  /// Resource types that can drift without any user change to a file or host.
  var selfDriftingTypes: Set<String> {
    (pools?.selfDriftingTypes ?? []).union([
      AfterAllHook.address.kind, AfterHook.kind, BeforeAllHook.address.kind, BeforeHook.kind,
      ResourceAddress.kubeconfig.kind, OSUpdate.kind, PackageLists.kind,
    ])
  }

  /// The module and role specifications used to validate playbooks.
  package var specs: ModuleCatalogue {
    ModuleCatalogue(modules: NativeModules.specs, roles: roles.map { $0.role })
  }

  var diagnosesByName: [String: TimeoutDiagnosis] {
    Dictionary(uniqueKeysWithValues: diagnoses.map { ($0.name, $0) })
  }

  package func hasRole(_ name: String) -> Bool { roles.contains { $0.role.name == name } }

  func resources(for call: RoleCall, inventory: Inventory) throws(Diagnostics) -> [any Resource] {
    guard let role = roles.first(where: { $0.role.name == call.role }) else {
      throw Diagnostics(Diagnostic("unknown role \"\(call.role)\"", at: call.location))
    }
    var own = try role.resources(for: call, inventory: inventory)
    if let check = try pools?.upgradeCheck(after: call, in: inventory) { own.append(check) }
    return role.role == K3sRole.role ? own + (try addOns(for: call.hosts, inventory)) : own
  }

  func resources(
    for operation: any ClusterOperation, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let spec = inventory.cluster else {
      throw Diagnostics(
        Diagnostic(
          "the inventory does not define a cluster",
          reason: "the inventory directory has no cluster.yaml",
          remedy: "create cluster.yaml with the keys cluster and k3s"))
    }
    let own = try operation.resources(for: spec, in: inventory)
    // Key rotations apply the k3s role, so include the role's add-ons.
    return operation is any KeyRotation
      ? own + (try addOns(for: spec.k3s.servers + spec.k3s.agents, inventory)) : own
  }

  /// Returns a plan stage containing the operation's resources.
  func stage(
    _ title: String, of operation: any ClusterOperation, _ inventory: Inventory
  ) throws(Diagnostics) -> Stage {
    Stage(
      title: title,
      items: [Stage.Item(resources: try resources(for: operation, inventory: inventory))])
  }

  private func addOns(
    for hosts: [HostName], _ inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    var resources: [any Resource] = []
    for addOn in nodeAddOns { resources += try addOn.resources(on: hosts, in: inventory) }
    return resources
  }
}

/// A feature that adds resources to every host with the k3s role.
package protocol NodeAddOn: Sendable {
  static func resources(
    on hosts: [HostName], in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource]
}
