import HelixKubernetes
import HelixModel
import HelixPlan

/// Rewrites a drain timeout of the agents' UpgradePlan that was written for another controller version.
///
/// The timeout is an integer before v0.16.3 and text from then on. A controller that cannot decode one
/// UpgradePlan lists none (pkg/apis/upgrade.cattle.io/v1/types.go). The servers' upgrade would therefore
/// never start, and the agents' UpgradePlan is applied only after it.
struct DrainTimeoutRepair {
  private let live: YAMLNode
  /// The desired timeout; nil if the agents are no longer drained.
  private let wanted: YAMLNode?

  /// Returns nil if the controller can decode the agents' UpgradePlan.
  init?(_ rollout: UpgradeRollout) {
    let plan = rollout.desiredPlan(.agent)
    guard let live = Self.timeout(in: rollout.view.plan(plan.name)?.spec) else { return nil }
    let isText = JSONText.write(live).hasPrefix("\"")
    guard isText != plan.takesDurationText else { return nil }
    self.live = live
    wanted = Self.timeout(in: plan.object.body["spec"]?.mapping)
  }

  private static func timeout(in spec: Mapping?) -> YAMLNode? {
    spec?["drain"]?.mapping?["timeout"]
  }

  var field: FieldChange {
    FieldChange(
      "spec.drain.timeout of \(UpgradePlanObject.agentsName)", before: JSONText.write(live),
      after: wanted.map { JSONText.write($0) })
  }

  var instruction: Instruction {
    let patch = #"{"spec":{"drain":{"timeout":\#(wanted.map { JSONText.write($0) } ?? "null")}}}"#
    return .run(
      script: """
        \(ScriptLibrary.kubectl)
        helix_kubectl -n \(ControllerObjects.namespace) patch \(UpgradePlanCRD.name) \(UpgradePlanObject.agentsName) \\
          --type=merge -p \(shellQuoted(patch)) >/dev/null
        """)
  }
}
