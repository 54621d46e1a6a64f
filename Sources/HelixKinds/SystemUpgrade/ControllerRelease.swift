import HelixModel

/// A release of the system-upgrade-controller, and what it knows.
struct ControllerRelease: Sendable, Hashable, Comparable {
  let minor: Int
  let patch: Int

  /// Those whose manifests and types were read (github.com/rancher/system-upgrade-controller).
  static let known: [ControllerRelease] = [
    (13, 4), (14, 0), (14, 1), (14, 2), (15, 0), (15, 1), (15, 2), (15, 3), (16, 0), (16, 1),
    (16, 2), (16, 3), (17, 0), (18, 0), (19, 0), (19, 1), (19, 2), (20, 1),
  ].map { ControllerRelease(minor: $0.0, patch: $0.1) }

  init(minor: Int, patch: Int) {
    self.minor = minor
    self.patch = patch
  }

  /// Reads `v0.MINOR.PATCH`; nil for anything else, candidates included.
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

  var hasWindow: Bool { isAtLeast(15) }
  /// Whether several copies agree on one that works; it then writes events too.
  var electsLeader: Bool { isAtLeast(15) }
  /// Before, a drain's timeout is a count of nanoseconds and nothing else can be read: a text would
  /// stop the controller for every UpgradePlan (pkg/apis/upgrade.cattle.io/v1/types.go).
  var takesDurationText: Bool { isAtLeast(16, 3) }
  /// The kubectl that cordons and drains, as the release names it.
  var kubectlImage: String { isAtLeast(14) ? "rancher/kubectl:v1.30.3" : "rancher/kubectl:v1.25.4" }

  /// The release that a tag names.
  ///
  /// - Throws: the nearest known, when this one is not.
  static func find(_ tag: Located<String>) throws(Diagnostic) -> ControllerRelease {
    let release = ControllerRelease(tag.value)
    if let release, known.contains(release) { return release }
    let nearest = release.flatMap { wanted in known.last { $0 < wanted } } ?? known.first
    throw Diagnostic(
      "no manifests are known of system-upgrade-controller \"\(tag.value)\"",
      reason: "its permissions and settings differ between releases",
      remedy: "write \(nearest?.tag ?? "v0.13.4"), or name a folder of its manifests:"
        + " upgrade.controller.manifests", at: tag.location)
  }
}

/// Where pods run that look after the cluster itself: on servers.
enum ControlPlanePods {
  static let affinity: ManifestValue = [
    "nodeAffinity": [
      "requiredDuringSchedulingIgnoredDuringExecution": [
        "nodeSelectorTerms": [
          ["matchExpressions": [["key": .text(NodeLabels.controlPlane), "operator": "Exists"]]]
        ]
      ]
    ]
  ]

  /// They must run while every server is cordoned, tainted or loaded.
  static let tolerations: [ManifestValue] = {
    let wholes: [ManifestValue] = [
      ["key": "CriticalAddonsOnly", "operator": "Exists"],
      ["key": "node-role.kubernetes.io/etcd", "operator": "Exists", "effect": "NoExecute"],
    ]
    let roles = ["master", "controlplane", "control-plane"].map { role -> ManifestValue in
      [
        "key": "node-role.kubernetes.io/\(role)", "operator": "Exists", "effect": "NoSchedule",
      ]
    }
    return wholes + roles
  }()
}

/// Labels and annotations of nodes that upgrades go by.
enum NodeLabels {
  /// Every server of k3s carries it with the value `true`.
  static let controlPlane = "node-role.kubernetes.io/control-plane"
  /// What Kubernetes called it before; new releases do not set it any more.
  static let legacyControlPlane = "node-role.kubernetes.io/master"
  static let hostname = "kubernetes.io/hostname"
  /// Notes on a node which UpgradePlan we keep from it for now.
  static let hold = "helix.infra/holds-plan"
  /// Notes on a node how it stood before the upgrade's job: see `Before`.
  static let before = "helix.infra/before-upgrade"
  /// Notes on an UpgradePlan for which target the cordons of its nodes were noted.
  static let noted = "helix.infra/cordons-noted"
  /// Notes on an UpgradePlan that what its status says of a release is not the channel's answer yet.
  static let unasked = "helix.infra/channel-unasked"
  /// The value with which a node is left out.
  static let disabled = "disabled"
  /// The value with which a node waits for its job: any but `disabled` and the hash would do.
  static let due = "due"

  /// How a node stood before the controller had it; it uncordons nodes whoever cordoned them.
  enum Before: String, Sendable {
    /// Somebody had cordoned it, and it is cordoned again afterwards.
    case cordoned
    /// It took pods; a cordon is that of a job.
    case open
  }

  /// The label that tells how far a node is with an UpgradePlan.
  static func plan(_ name: String) -> String { "plan.upgrade.cattle.io/\(name)" }
}

/// The definition of UpgradePlans, so that they can be written before the controller has started.
///
/// Every release of the controller brings its own and insists on it at each start. This one is only
/// there until then, and takes any Plan.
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
