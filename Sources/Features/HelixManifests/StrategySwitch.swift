import HelixKubernetes
import HelixModel
import HelixSpec

/// A switch of a workload's update strategy from `RollingUpdate` to `Recreate` or `OnDelete`.
///
/// The API fills in default `rollingUpdate` parameters, and rejects them if the strategy changes. Server-side apply
/// cannot remove them, because helix-infra does not own them. The plan therefore dry-runs the manifest with the old
/// strategy, and a patch changes the strategy before the apply. DaemonSets tolerate the leftover parameters.
struct StrategySwitch {
  private let manifest: ManifestObject
  private let key: String
  private let type: String

  /// Returns nil unless the manifest is a Deployment with `Recreate` or a StatefulSet with `OnDelete`.
  init?(for manifest: ManifestObject) {
    self.manifest = manifest
    switch (manifest.group, manifest.kind) {
    case ("apps", "Deployment"): (key, type) = ("strategy", "Recreate")
    case ("apps", "StatefulSet"): (key, type) = ("updateStrategy", "OnDelete")
    default: return nil
    }
    let strategy = manifest.body["spec"]?.mapping?[key]?.mapping
    guard strategy?["type"]?.text == type, strategy?["rollingUpdate"]?.mapping == nil else {
      return nil
    }
  }

  /// The manifest with its strategy set to `RollingUpdate`.
  ///
  /// If the API rejects the first dry run because of `rollingUpdate`, a second dry run uses this manifest.
  var rollingUpdateManifest: Mapping {
    settingStrategy("RollingUpdate", in: ClusterObject.bodyToApply(manifest))
  }

  /// Returns whether the patch is needed, which is the case if the dry run fell back to `RollingUpdate`.
  func isNeeded(after result: Mapping) -> Bool {
    result["spec"]?.mapping?[key]?.mapping?["type"]?.text == "RollingUpdate"
  }

  /// Returns the object as it will be after both the patch and the apply.
  func patchedObject(_ result: Mapping) -> Mapping { settingStrategy(type, in: result) }

  /// The merge patch that changes the strategy.
  var patch: String { #"{"spec":{"\#(key)":{"type":"\#(type)","rollingUpdate":null}}}"# }

  private func settingStrategy(_ type: String, in object: Mapping) -> Mapping {
    object.replacing(
      ["spec", key], with: ManifestValue.fields([("type", .text(type))]).node(at: manifest.location)
    )
  }
}
