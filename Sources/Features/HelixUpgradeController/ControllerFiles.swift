import HelixModel
import HelixSpec

/// The controller's manifests from a directory that the user provides, for air-gapped clusters.
struct ControllerFiles: Sendable {
  private let objects: [ManifestObject]
  /// The controller's version, from the Deployment's image tag or else cluster.yaml; nil if it is unknown.
  let release: ControllerRelease?

  /// Throws if the manifests contain an UpgradePlan, lack the controller's Deployment, or contradict `version`.
  init(objects: [ManifestObject], upgrade: UpgradeSpec) throws(Diagnostic) {
    if let plan = objects.first(where: { $0.group == UpgradePlanCRD.group && $0.kind == "Plan" }) {
      throw Diagnostic(
        "the controller's manifests must not contain UpgradePlan \(plan.name)",
        reason: "helix-infra generates UpgradePlans from upgrade.plans in cluster.yaml",
        remedy: "remove the UpgradePlan from the manifests directory", at: plan.location)
    }
    guard
      let deployment = objects.first(where: {
        $0.kind == "Deployment" && $0.name == ControllerObjects.name
          && $0.namespace == ControllerObjects.namespace
      })
    else {
      throw Diagnostic(
        "the controller's manifests do not contain Deployment"
          + " \(ControllerObjects.namespace)/\(ControllerObjects.name)",
        reason: "helix-infra identifies the controller by this upstream name",
        remedy:
          "add system-upgrade-controller.yaml from the upstream release to the manifests directory",
        at: upgrade.controller.manifests?.location ?? upgrade.location)
    }
    self.objects = objects
    release = try Self.release(of: deployment, upgrade)
  }

  /// Returns the controller version from the image tag.
  ///
  /// If the tag is not a version, the version in cluster.yaml is used.
  private static func release(
    of deployment: ManifestObject, _ upgrade: UpgradeSpec
  ) throws(Diagnostic) -> ControllerRelease? {
    let containers = deployment.body["spec"]?.mapping?["template"]?.mapping?["spec"]?.mapping?[
      "containers"]?.list
    let image = containers?.first?.mapping?["image"]?.text ?? ""
    let named = image.split(separator: "@").first ?? ""
    let tag = named.lastIndex(of: ":").map { String(named[named.index(after: $0)...]) }
    let release = tag.flatMap { ControllerRelease($0) }
    // Use the image tag if cluster.yaml sets no version. The default version is recognized by its source location,
    // which is the whole `upgrade` section.
    let written = upgrade.controller.version
    guard written.location != upgrade.location else { return release }
    guard let release else { return ControllerRelease(written.value) }
    guard release.tag != written.value else { return release }
    throw Diagnostic(
      "the controller's manifests are for \(release.tag), but upgrade.controller.version"
        + " is \(written.value)",
      reason:
        "UpgradePlans are generated for a specific controller version, and the manifests"
        + " use the image \(image)",
      remedy: "set version: \(release.tag), or remove version to use the one in the manifests",
      at: written.location)
  }

  /// The objects in dependency order, with ties kept in file order.
  var orderedObjects: [ManifestObject] {
    let rank = { (object: ManifestObject) in
      switch object.kind {
      case "Namespace": 0
      case "CustomResourceDefinition": 1
      case "Deployment": 3
      default: 2
      }
    }
    return objects.enumerated().sorted {
      (rank($0.element), $0.offset) < (rank($1.element), $1.offset)
    }
    .map(\.element)
  }
}
