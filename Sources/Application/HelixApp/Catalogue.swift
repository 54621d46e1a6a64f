package import HelixCluster
import HelixHost
import HelixK3s
import HelixLinode
import HelixManifests
package import HelixModel
import HelixOSUpdate
package import HelixPlan
import HelixRollout
package import HelixSpec
import HelixUpgradeController

/// The built-in roles, and the extensions that modules above the application layer register.
package struct Catalogue: Sendable {
  /// Returns warnings, or throws if the inventory's hosts must not be changed now.
  ///
  /// The observation is nil when the check is repeated after approval.
  package typealias Preflight =
    @Sendable (Inventory, any SecretStore, Observation?) async throws -> [Diagnostic]

  package var roles: [any BuiltInRole.Type]
  /// The diagnoses of waits that time out.
  package var diagnoses: [TimeoutDiagnosis]
  package var nodeAddOns: [any NodeAddOn.Type] = []
  package var preflights: [Preflight] = []
  /// Pseudo-hosts whose commands run on this machine, such as a cloud's CLI.
  package var localHosts: Set<HostName> = []

  /// The features below the application layer.
  package static let core = Catalogue(
    roles: [
      K3sRole.self, RolloutUpdateRole.self, SOPSAgeRole.self, ManifestsRole.self,
      SystemUpgradeRole.self, LinodePoolRole.self,
    ],
    diagnoses: [
      JoinDiagnosis.diagnosis, JoinDiagnosis.afterRestart, PodDiagnosis.diagnosis,
      ChartRollout.diagnosis, UpgradeDiagnosis.diagnosis, PoolSteps.diagnosis,
    ])

  /// The types of provider instructions that a saved plan may contain.
  static let providerChanges: [any ProviderChange.Type] = [LinodeChange.self]

  /// Resource types that can drift although no user has changed a file or a host.
  static let selfDriftingTypes: Set<String> = [
    AfterAllHook.address.kind, AfterHook.kind, AutoscalerService.kind, BeforeAllHook.address.kind,
    BeforeHook.kind, ResourceAddress.kubeconfig.kind, LinodePool.kind, OSUpdate.kind,
    PackageLists.kind,
  ]

  /// The names and arguments that playbooks are checked against.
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
    let own = try role.resources(for: call, inventory: inventory)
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
    // A rotation applies the k3s role.
    return operation is any KeyRotation
      ? own + (try addOns(for: spec.k3s.servers + spec.k3s.agents, inventory)) : own
  }

  /// Returns an operation as one stage of a plan.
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

/// Resources that another feature adds to the hosts that get the k3s role.
package protocol NodeAddOn: Sendable {
  static func resources(
    on hosts: [HostName], in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource]
}
