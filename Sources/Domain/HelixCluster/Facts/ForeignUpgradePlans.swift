import HelixModel
package import HelixPlan

/// Finds the UpgradePlans that upgrade k3s and that helix-infra did not create.
///
/// Only an annotation identifies the Plans of helix-infra, because docs.k3s.io/upgrades/automated uses the same names.
package enum ForeignUpgradePlans {
  /// The template for `kubectl get plans.upgrade.cattle.io`.
  package static let jsonPath =
    #"{range .items[*]}upgrade-plan {.metadata.namespace}/{.metadata.name} {.spec.upgrade.image} "#
    + #"{.metadata.annotations.helix\.infra/cordons-noted}{"\n"}{end}"#

  /// Returns each Plan as `NAMESPACE/NAME`.
  package static func names(in lines: FactLines) -> [String] {
    lines.all("upgrade-plan").map { words(of: $0) }
      .filter { $0.count == 2 && upgradesK3s(image: $0[1]) }.map { $0[0] }
  }

  /// Returns whether an image is rancher/k3s-upgrade or a copy of it.
  package static func upgradesK3s(image: String) -> Bool { image.contains("k3s-upgrade") }
}
