import HelixCluster
import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec

/// The phases of an upgrade by system-upgrade-controller, in order.
struct ControllerUpgrade {
  let api: ClusterAPI
  let spec: UpgradeSpec
  /// The objects that install the controller.
  let objects: [ManifestObject]
  /// The controller's version; nil if it is unknown.
  let release: ControllerRelease?

  /// Installs the controller, upgrades servers, then agents, and reports what remains for a later run.
  var resources: [any Resource] {
    let controller = installController
    let servers = upgrade(.server, after: controller.last?.address)
    let agents = upgrade(.agent, after: servers.address)
    let remainder = RemainingControllerUpgrades(api: api, spec: spec, release: release)
    return controller + [servers, agents, remainder]
  }

  /// Returns the steps that upgrade the nodes of one role; a phase with nothing to do has no step.
  static func steps(_ plan: UpgradePlanSteps) -> [Step] {
    let phases: [Step?] = [
      plan.role == .server ? plan.saveSnapshot : nil, plan.markNodes, plan.applyPlan,
      plan.cancelObsoleteJobs,
    ]
    let preparation = phases.compactMap(\.self).inSequence()
    return preparation + NodeUpgrades(plan).steps(after: preparation.suffix(1).map(\.id))
  }

  /// The controller's objects, each depending on the previous one; the CRD comes first unless the user supplies one.
  private var installController: [any Resource] {
    guard let first = objects.first else { return [] }
    let hasDefinition = objects.contains { $0.name == UpgradePlanCRD.name }
    var resources: [any Resource] = []
    for object in (hasDefinition ? [] : [UpgradePlanCRD.object(at: first.location)]) + objects {
      resources.append(
        ClusterObject(
          api: api, manifest: object, after: resources.suffix(1).map(\.address),
          bundle: ControllerObjects.name, isCreateOnly: object.name == UpgradePlanCRD.name))
    }
    return resources
  }

  private func upgrade(_ role: K3sNodeRole, after: ResourceAddress?) -> any Resource {
    UpgradePlanResource(
      api: api, spec: spec, role: role, release: release, after: [after].compactMap(\.self))
  }
}
