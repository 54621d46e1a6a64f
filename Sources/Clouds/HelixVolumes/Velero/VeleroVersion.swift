import HelixKubernetes
package import HelixModel

/// An operation that requires a minimum Velero version.
package enum VeleroOperation {
  case restore
  case drill

  /// The oldest supported Velero 1.x minor version, and the reason for that limit.
  fileprivate var minimumVersion: (minor: Int, reason: String) {
    switch self {
    // vmware-tanzu/velero internal/resourcemodifiers/resource_modifiers.go, `ApplyResourceModifierRules`
    case .restore: (14, "earlier versions apply resource modifiers in a different way")
    // vmware-tanzu/velero pkg/controller/backup_repository_controller.go
    case .drill:
      (16, "earlier versions prune the repositories of production even in a read-only location")
    }
  }
}

extension ClusterObjects {
  /// Returns an error if the Velero version in the image tag is too old for `use`.
  package func veleroProblem(in namespace: String, for use: VeleroOperation) -> Diagnostic? {
    // Helm names the Deployment after its release.
    let server = pausableObjects.first {
      $0.kind == .deployment && $0.name.namespace == namespace
        && ($0.name.name == "velero" || $0.usesImage(among: ["/velero:"]))
    }
    guard let image = server?.images.first,
      let tag = image.firstRange(of: ":v1."),
      let minor = Int(image[tag.upperBound...].prefix { $0 != "." }),
      minor < use.minimumVersion.minor
    else { return nil }
    return Diagnostic(
      "Velero 1.\(minor) is too old for a \(use)", reason: use.minimumVersion.reason,
      remedy: "upgrade Velero to 1.\(use.minimumVersion.minor) or later")
  }
}
