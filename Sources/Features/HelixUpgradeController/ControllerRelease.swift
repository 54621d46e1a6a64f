import HelixKubernetes
import HelixModel
import HelixSpec

/// A version of system-upgrade-controller, and the features that it supports.
struct ControllerRelease: Sendable, Hashable, Comparable {
  let minor: Int
  let patch: Int

  /// The supported versions, checked against the manifests and API types in
  /// github.com/rancher/system-upgrade-controller.
  static let knownReleases: [ControllerRelease] = [
    (13, 4), (14, 0), (14, 1), (14, 2), (15, 0), (15, 1), (15, 2), (15, 3), (16, 0), (16, 1),
    (16, 2), (16, 3), (17, 0), (18, 0), (19, 0), (19, 1), (19, 2), (20, 1),
  ].map { ControllerRelease(minor: $0.0, patch: $0.1) }

  init(minor: Int, patch: Int) {
    self.minor = minor
    self.patch = patch
  }

  /// Parses `v0.MINOR.PATCH`; returns nil for anything else, including release candidates.
  init?(_ tag: String) {
    let numbers = tag.dropFirst(1).split(separator: ".", omittingEmptySubsequences: false)
    guard tag.hasPrefix("v0."), numbers.count == 3, let minor = Int(numbers[1]),
      let patch = Int(numbers[2]), "v0.\(minor).\(patch)" == tag
    else { return nil }
    self.init(minor: minor, patch: patch)
  }

  var tag: String { "v0.\(minor).\(patch)" }

  static func < (left: ControllerRelease, right: ControllerRelease) -> Bool {
    (left.minor, left.patch) < (right.minor, right.patch)
  }

  private func isAtLeast(_ minor: Int, _ patch: Int = 0) -> Bool {
    self >= ControllerRelease(minor: minor, patch: patch)
  }

  var supportsMaintenanceWindow: Bool { isAtLeast(15) }
  /// Whether the controller uses leader election.
  ///
  /// Versions with leader election also write events.
  var electsLeader: Bool { isAtLeast(15) }
  /// Whether the controller expects the drain timeout as a duration string.
  ///
  /// Older versions accept only nanoseconds, and stop processing all UpgradePlans if they find a string
  /// (pkg/apis/upgrade.cattle.io/v1/types.go).
  var usesDurationStrings: Bool { isAtLeast(16, 3) }
  /// The kubectl image that the upstream manifests use to cordon and drain.
  var kubectlImage: String { isAtLeast(14) ? "rancher/kubectl:v1.30.3" : "rancher/kubectl:v1.25.4" }

  /// Returns the known version that matches `tag`.
  ///
  /// - Throws: A diagnostic if the version is unknown. It suggests the nearest known version.
  static func find(_ tag: Located<String>) throws(Diagnostic) -> ControllerRelease {
    let release = ControllerRelease(tag.value)
    if let release, knownReleases.contains(release) { return release }
    let nearest =
      release.flatMap { wanted in knownReleases.last { $0 < wanted } } ?? knownReleases.first
    throw Diagnostic(
      "no built-in manifests for system-upgrade-controller version \"\(tag.value)\"",
      reason: "the controller's permissions and settings differ between versions",
      remedy:
        "use \(nearest?.tag ?? "v0.13.4"), or set upgrade.controller.manifests to a directory"
        + " with the manifests of your version",
      at: tag.location)
  }
}

/// A placeholder CRD, so that UpgradePlans can be applied before the controller has started.
///
/// The placeholder accepts any Plan. Every controller version overwrites it with the real CRD at startup.
enum UpgradePlanCRD {
  static let group = "upgrade.cattle.io"
  static let name = "plans.upgrade.cattle.io"

  static func object(at location: SourceLocation) -> ManifestObject {
    let spec: ManifestValue = [
      "group": .text(group), "scope": "Namespaced",
      "names": ["kind": "Plan", "listKind": "PlanList", "plural": "plans", "singular": "plan"],
      "versions": [
        [
          "name": "v1", "served": true, "storage": true, "subresources": ["status": .fields([])],
          "schema": [
            "openAPIV3Schema": ["type": "object", "x-kubernetes-preserve-unknown-fields": true]
          ],
        ]
      ],
    ]
    return ManifestValue.fields([("spec", spec)]).object(
      "apiextensions.k8s.io/v1", "CustomResourceDefinition", name, at: location)
  }
}
