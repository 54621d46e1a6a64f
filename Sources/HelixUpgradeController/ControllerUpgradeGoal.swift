import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

extension RemainingControllerUpgrades {
  /// The goal of one hop of an upgrade through intermediate versions.
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    guard !spec.through.isEmpty, case .available(let host) = try api.availability(&facts),
      let rollout = try UpgradeRollout.read(api, spec, release, on: host, &facts),
      case .hop(let hop) = rollout.next
    else { return nil }
    let roles = K3sNodeRole.allCases
    var goal = hop.goal(resources: roles.map(UpgradePlanResource.address))
    // The UpgradePlans complete without the nodes that are excluded, blocked or unreachable.
    if roles.contains(where: { rollout.behind($0).count > rollout.pending($0).count }) {
      goal.isAttainable = false
    }
    return goal
  }
}
