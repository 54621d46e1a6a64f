import HelixModel
import HelixPlan
import HelixSpec

/// Gives charts `failurePolicy: abort`, because the default policy uninstalls a release, and its claims, after a
/// failed upgrade (k3s-io/klipper-helm `entry`, `helm_update`).
///
/// The policy of a HelmChartConfig overrides the chart's, and its CRD defaults it to `reinstall` (k3s-io/helm-controller
/// pkg/controllers/chart/chart.go, `getJobAndRelatedResources`; pkg/apis/helm.cattle.io/v1/types.go).
enum HelmFailurePolicy {
  private static let key = "failurePolicy"
  static let path: [String] = ["spec", key]
  /// The charts in k3s's manifests directory, which rely on their policy when k3s upgrades them.
  private static let packagedCharts: Set<String> = ["gateway-api-crd", "traefik", "traefik-crd"]

  static func policy(of object: Mapping) -> String? {
    object["spec"]?.mapping?[key]?.text.flatMap { $0.isEmpty ? nil : $0 }
  }

  /// Returns the object with the default policy, if it is a chart or a chart's config that sets none.
  static func addingDefault(to object: ManifestObject, among all: [ManifestObject])
    -> ManifestObject
  {
    guard object.group == "helm.cattle.io", policy(of: object.body) == nil else { return object }
    var value = "abort"
    if object.kind == "HelmChartConfig" {
      let chart = counterpart(of: object, among: all)
      let isPackaged = object.namespace == "kube-system" && packagedCharts.contains(object.name)
      if chart == nil, isPackaged { return object }
      value = chart.flatMap { policy(of: $0.body) } ?? value
    }
    var object = object
    object.body = object.body.replacing(path, with: YAMLNode(.text(value), at: object.location))
    object.hasDefaultFailurePolicy = true
    return object
  }

  /// Returns the HelmChartConfig of a HelmChart, or the reverse; both have the same name.
  static func counterpart(of object: ManifestObject, among all: [ManifestObject]) -> ManifestObject?
  {
    guard object.group == "helm.cattle.io" else { return nil }
    return all.first {
      $0.group == object.group && $0.kind != object.kind && $0.name == object.name
        && $0.namespace == object.namespace
    }
  }

  /// Returns whether a difference waits for the object's next change, because the policy alone would run a Helm Job.
  static func isPostponed(_ fields: [FieldChange], of object: ManifestObject, live: Mapping) -> Bool
  {
    guard object.hasDefaultFailurePolicy, fields.map(\.name) == [path.joined(separator: ".")] else {
      return false
    }
    // A policy that helix-infra has applied was removed from the manifest, which is a change by the user.
    return !LiveObject.managedFields(of: live).contains {
      $0["manager"]?.text == LiveObject.manager
        && $0["fieldsV1"]?.mapping?["f:spec"]?.mapping?["f:\(key)"] != nil
    }
  }
}

extension ClusterObject {
  /// Makes a chart's update start with its config, if the live config would override the chart's policy.
  func applyConfigFirst(
    in change: inout ResourceChange, _ facts: inout FactReader, on host: HostName
  )
    throws(Diagnostic)
  {
    guard let config = chartConfig,
      case .present(let live, let after, _) = try facts.read(LiveObject.fact(config), on: host),
      HelmFailurePolicy.policy(of: live) == "reinstall",
      HelmFailurePolicy.policy(of: after) != "reinstall"
    else { return }
    let fields = ObjectDifference.between(
      ObjectDifference.withoutServerFields(of: live),
      ObjectDifference.withoutServerFields(of: after))
    change.fields += fields.map { (field: FieldChange) -> FieldChange in
      var field = field
      field.name = "HelmChartConfig \(field.name)"
      return field
    }
    change.steps[0].instructions.insert(config.updateInstruction(from: live), at: 0)
  }
}
