import HelixKubernetes
import HelixModel
import HelixSpec

/// A change of a workload from rolling updates to a strategy that has no parameters.
///
/// The API defaults the `rollingUpdate` parameters and rejects them next to another strategy. Server-side apply
/// cannot remove them, because helix-infra does not own them. So the plan dry-runs the manifest with the old
/// strategy, and a patch changes the strategy before the apply. DaemonSets tolerate the leftover parameters.
struct StrategySwitch {
  private let manifest: ManifestObject
  private let key: String
  private let type: String

  /// Returns nil unless the manifest asks for such a strategy.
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

  /// The manifest for a second dry run, if the API has rejected the first because of `rollingUpdate`.
  var substitute: Mapping { setting("RollingUpdate", in: ClusterObject.applied(manifest)) }

  /// Whether a dry run's result is that of the substitute.
  func isNeeded(after result: Mapping) -> Bool {
    result["spec"]?.mapping?[key]?.mapping?["type"]?.text == "RollingUpdate"
  }

  /// The object after both the patch and the apply.
  func patched(_ result: Mapping) -> Mapping { setting(type, in: result) }

  /// The merge patch that changes the strategy.
  var patch: String { #"{"spec":{"\#(key)":{"type":"\#(type)","rollingUpdate":null}}}"# }

  private func setting(_ type: String, in object: Mapping) -> Mapping {
    object.replacing(
      ["spec", key], with: ManifestValue.fields([("type", .text(type))]).node(at: manifest.location)
    )
  }
}
