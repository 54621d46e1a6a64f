import HelixKubernetes
import HelixModel
import HelixPlan

/// Converts the drain timeout in the agents' UpgradePlan to the format of the current controller version.
///
/// The timeout is an integer before v0.16.3 and a string from then on. If the controller fails to decode one
/// UpgradePlan, it cannot list any (pkg/apis/upgrade.cattle.io/v1/types.go), so the server upgrade would never start.
/// The regular apply cannot fix this, because the agents' UpgradePlan is applied after the server upgrade.
struct DrainTimeoutRepair {
  private let liveTimeout: YAMLNode
  /// The desired timeout; nil if the agents are no longer drained.
  private let desiredTimeout: YAMLNode?

  /// Returns nil if the controller can decode the agents' UpgradePlan.
  init?(_ rollout: UpgradeRollout) {
    let plan = rollout.desiredPlan(.agent)
    guard let live = Self.timeout(in: rollout.liveObjects.plan(plan.name)?.spec) else { return nil }
    let isText = JSONText.write(live).hasPrefix("\"")
    guard isText != plan.usesDurationStrings else { return nil }
    self.liveTimeout = live
    desiredTimeout = Self.timeout(in: plan.object.body["spec"]?.mapping)
  }

  private static func timeout(in spec: Mapping?) -> YAMLNode? {
    spec?["drain"]?.mapping?["timeout"]
  }

  var field: FieldChange {
    FieldChange(
      "spec.drain.timeout of \(UpgradePlanObject.agentPlanName)",
      before: JSONText.write(liveTimeout),
      after: desiredTimeout.map { JSONText.write($0) })
  }

  var instruction: Instruction {
    let patch =
      #"{"spec":{"drain":{"timeout":\#(desiredTimeout.map { JSONText.write($0) } ?? "null")}}}"#
    return UpgradePlanSteps.mergePatch(patch, plan: UpgradePlanObject.agentPlanName)
  }
}
