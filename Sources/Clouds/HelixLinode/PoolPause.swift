import HelixModel
import HelixPlan
import HelixSpec

/// The reason that pools are paused.
///
/// Pools are paused whenever the inventory does not describe the primary site.
enum PoolPause: Sendable, Hashable {
  case failover(target: String)
  case drill

  static let reason = "pool instances can only join the cluster at the primary site"

  /// Returns nil if the inventory describes the primary site.
  init?(_ inventory: Inventory) {
    if let target = inventory.target {
      self = .failover(target: target)
    } else if inventory.isAtTarget {
      self = .drill
    } else {
      return nil
    }
  }

  var summary: String {
    switch self {
    case .failover(let target): "Linode pools are paused while the cluster runs at \(target)"
    case .drill: "Linode pools are paused in a drill's copy of the cluster"
    }
  }

  var remedy: Remedy {
    switch self {
    case .failover(let target):
      "pools resume after the failback: \(.failback(from: "\(target)"))"
    case .drill: "use the inventory of the primary site to change the pools"
    }
  }
}

/// A placeholder resource that warns that pools are paused.
///
/// The role returns it instead of its usual resources.
struct PausedPools: Resource {
  let pause: PoolPause
  let roleLocation: SourceLocation

  var location: SourceLocation? { roleLocation }
  var address: ResourceAddress { ResourceAddress(.provider("linode"), kind: "pools") }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .unchanged(
      reason: "paused",
      warning: Diagnostic(
        pause.summary, reason: PoolPause.reason, remedy: pause.remedy, at: roleLocation,
        severity: .warning))
  }
}
