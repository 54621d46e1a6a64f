package import HelixModel

/// What a target's machines are started for.
package enum TargetPurpose: Sendable {
  case failover
  case drill

  /// Returns the remedy for an unmet requirement, which only a move can override.
  package func remedy(_ fix: Remedy) -> Remedy {
    "\(fix), then run \(.resume)"
      + (self == .drill ? "" : "; to switch traffic regardless, add --skip-checks")
  }
}
