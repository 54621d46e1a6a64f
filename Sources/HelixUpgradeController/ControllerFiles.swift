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
        "the UpgradePlan \(plan.name) is among the controller's manifests",
        reason: "UpgradePlans of nodes are written from upgrade.plans",
        remedy: "take it out of the folder", at: plan.location)
    }
    guard
      let deployment = objects.first(where: {
        $0.kind == "Deployment" && $0.name == ControllerObjects.name
          && $0.namespace == ControllerObjects.namespace
      })
    else {
      throw Diagnostic(
        "there is no Deployment \(ControllerObjects.namespace)/\(ControllerObjects.name)",
        reason: "that is the controller, by the name it has in its own manifests",
        remedy: "put the release's system-upgrade-controller.yaml into the folder",
        at: upgrade.controller.manifests?.location ?? upgrade.location)
    }
    self.objects = objects
    release = try Self.release(of: deployment, upgrade)
  }

  /// Returns the version in the image tag, or that in cluster.yaml if the tag is not a version.
  private static func release(
    of deployment: ManifestObject, _ upgrade: UpgradeSpec
  ) throws(Diagnostic) -> ControllerRelease? {
    let containers = deployment.body["spec"]?.mapping?["template"]?.mapping?["spec"]?.mapping?[
      "containers"]?.list
    let image = containers?.first?.mapping?["image"]?.text ?? ""
    let named = image.split(separator: "@").first ?? ""
    let tag = named.lastIndex(of: ":").map { String(named[named.index(after: $0)...]) }
    let release = tag.flatMap { ControllerRelease($0) }
    // A defaulted version has the location of the whole `upgrade` section.
    let written = upgrade.controller.version
    guard written.location != upgrade.location else { return release }
    guard let release else { return ControllerRelease(written.value) }
    guard release.tag != written.value else { return release }
    throw Diagnostic(
      "the controller's manifests are of \(release.tag), and version says \(written.value)",
      reason: "UpgradePlans are written for one release, and the image is \(image)",
      remedy: "write version: \(release.tag), or leave version out: the manifests say it",
      at: written.location)
  }

  /// The objects in dependency order, and otherwise in the order of the files.
  var inOrder: [ManifestObject] {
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
