package import HelixModel
package import HelixPlan

/// A resource that a playbook asks for by a module's name.
package protocol ModuleKind: Resource {
  /// What a playbook may say to it; the first name is the one it is known by.
  static var module: ModuleSpec { get }
  /// Whether it is meant, where several kinds share a module.
  static func handles(_ call: TaskCall) -> Bool
  /// - Throws: every argument that makes no sense, at its place.
  init(_ call: TaskCall) throws(Diagnostics)
}

extension ModuleKind {
  package static func handles(_ call: TaskCall) -> Bool { true }
  package var standsAlone: Bool { true }
}

/// A native role: turns what the inventory declares into resources, in an order in which each
/// stands behind what it waits for.
package protocol RoleKind: Sendable {
  static var role: RoleSpec { get }
  /// - Throws: what is missing in the inventory.
  static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource]
}

/// Every kind there is; a new one adds its line here.
package enum Catalogue {
  /// Kinds of resources that come to differ though nobody has changed a file or a host.
  package static let changingByThemselves: Set<String> = [
    AfterAll.address.kind, AfterTurn.kind, AutoscalerService.kind, BeforeAll.address.kind,
    BeforeTurn.kind, LinodePool.kind, OSUpdate.kind, PackageLists.kind,
  ]

  static let modules: [any ModuleKind.Type] = [
    DaemonReloadKind.self,
    FileContentKind.self,
    FileStateKind.self,
    HostnameKind.self,
    KernelModuleKind.self,
    PackageKind.self,
    ServiceKind.self,
    SwapKind.self,
    SysctlKind.self,
    TemplateFileKind.self,
    TimezoneKind.self,
  ]

  static let roles: [any RoleKind.Type] = [
    K3sRole.self,
    NodeRemovalRole.self,
    EtcdRole.self,
    ClusterResetRole.self,
    ClusterPlaceRole.self,
    RolloutUpdateRole.self,
    SOPSAgeRole.self,
    ManifestsRole.self,
    SystemUpgradeRole.self,
    LinodePoolRole.self,
    AWSFailoverRole.self,
  ]

  /// Roles that inventories may already declare, and why they cannot be applied yet.
  static let unsupportedRoles: [RoleSpec] = [
    RoleSpec(
      name: "helix.infra.platform",
      unsupportedReason: "installing platform components is not supported yet")
  ]

  /// The names and arguments that playbooks are checked against.
  package static let specs = ModuleCatalogue(
    modules: modules.map { $0.module }, roles: roles.map { $0.role } + unsupportedRoles)

  /// Every diagnosis of a wait that timed out, by name.
  package static let diagnoses: [String: TimeoutDiagnosis] = [
    JoinDiagnosis.name: JoinDiagnosis.diagnosis,
    JoinDiagnosis.afterRestart.name: JoinDiagnosis.afterRestart,
    PodDiagnosis.name: PodDiagnosis.diagnosis,
    ChartRollout.diagnosis.name: ChartRollout.diagnosis,
    UpgradeDiagnosis.name: UpgradeDiagnosis.diagnosis,
    PoolSteps.diagnosis.name: PoolSteps.diagnosis,
    MachineGroup.diagnosis.name: MachineGroup.diagnosis,
  ]

  package static func resource(for call: TaskCall) throws(Diagnostics) -> any Resource {
    let meant = modules.first { $0.module.names.contains(call.module) && $0.handles(call) }
    guard let kind = meant else {
      throw Diagnostics(Diagnostic("no module \"\(call.module)\"", at: call.location))
    }
    return try kind.init(call)
  }

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let kind = roles.first(where: { $0.role.name == call.role }) else {
      throw Diagnostics(Diagnostic("no role \"\(call.role)\"", at: call.location))
    }
    return try kind.resources(for: call, inventory: inventory)
  }
}
