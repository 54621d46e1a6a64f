import HelixKubernetes
import HelixModel
import HelixSpec

/// The system-upgrade-controller as Kubernetes objects, in the order in which they are needed.
struct ControllerObjects: Sendable {
  static let namespace = "system-upgrade"
  static let name = "system-upgrade-controller"
  static let account = "system-upgrade"
  static let environment = "default-controller-env"
  /// A job's longest time where its UpgradePlan says none: with the release's own 900 s a job that
  /// waits for slow servers would fail.
  static let jobDeadline = 3600

  let release: ControllerRelease
  /// In place of Docker Hub.
  let registry: String?
  let location: SourceLocation

  /// An image of the registry that images are to come from.
  static func image(_ name: String, from registry: String?) -> String {
    guard var registry else { return name }
    while registry.hasSuffix("/") { registry.removeLast() }
    return "\(registry)/\(name)"
  }

  var all: [ManifestObject] {
    ([namespaceObject, accountObject] + ControllerRBAC(release: release, location: location).all
      + [environmentObject, deployment]).map(takingOver)
  }

  /// Whoever installed the controller by hand before meant the same.
  private func takingOver(_ object: ManifestObject) -> ManifestObject {
    var object = object
    var metadata = object.body["metadata"]?.mapping ?? Mapping()
    let steering: ManifestValue = ["helix.infra/force-conflicts": "true"]
    metadata.set(
      .init(
        key: "annotations", keyLocation: location, value: steering.node(at: location)))
    object.body.set(
      .init(
        key: "metadata", keyLocation: location, value: YAMLNode(.mapping(metadata), at: location)))
    return object
  }

  /// Its jobs are privileged pods, which Kubernetes must let in.
  private var namespaceObject: ManifestObject {
    ManifestValue.fields([]).object(
      "v1", "Namespace", Self.namespace,
      labels: ["pod-security.kubernetes.io/enforce": "privileged"], at: location)
  }

  private var accountObject: ManifestObject {
    ManifestValue.fields([]).object(
      "v1", "ServiceAccount", Self.account, in: Self.namespace, at: location)
  }

  private var settings: ManifestValue {
    [
      "SYSTEM_UPGRADE_CONTROLLER_DEBUG": "false",
      "SYSTEM_UPGRADE_CONTROLLER_THREADS": "2",
      "SYSTEM_UPGRADE_CONTROLLER_LEADER_ELECT": release.electsLeader ? "true" : .absent,
      "SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS": "\(Self.jobDeadline)",
      "SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT": "99",
      // Tags of releases never move; Always would fail wherever the registry cannot be reached.
      "SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY": "IfNotPresent",
      "SYSTEM_UPGRADE_JOB_KUBECTL_IMAGE":
        .text(Self.image(release.kubectlImage, from: registry)),
      "SYSTEM_UPGRADE_JOB_PRIVILEGED": "true",
      "SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH": "900",
      "SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL": "15m",
    ]
  }

  private var environmentObject: ManifestObject {
    ManifestValue.fields([("data", settings)]).object(
      "v1", "ConfigMap", Self.environment, in: Self.namespace, at: location)
  }

  private var deployment: ManifestObject {
    let label = "upgrade.cattle.io/controller"
    var labels: [(String, ManifestValue)] = [(label, .text(Self.name))]
    if release.electsLeader {
      labels += [
        ("app.kubernetes.io/component", "controller"), ("app.kubernetes.io/name", .text(Self.name)),
      ]
    }
    let spec: ManifestValue = [
      // Two of a release that does not elect a leader would both make jobs.
      "strategy": ["type": "Recreate"],
      "selector": ["matchLabels": [label: .text(Self.name)]],
      "template": [
        "metadata": [
          "labels": .fields(labels),
          // It reads its environment when it starts and never again.
          "annotations": [
            "helix.infra/environment":
              .text(shortDigest(JSONText.write(settings.node(at: location))))
          ],
        ],
        "spec": pod,
      ],
    ]
    return ManifestValue.fields([("spec", spec)]).object(
      "apps/v1", "Deployment", Self.name, in: Self.namespace, at: location)
  }
}

// MARK: - Its pod

extension ControllerObjects {
  private var pod: ManifestValue {
    [
      "serviceAccountName": .text(Self.account),
      "affinity": ControlPlanePods.affinity,
      "tolerations": .list(ControlPlanePods.tolerations),
      "containers": [container],
      "volumes": .list(
        certificates.map { name, path in
          ["name": .text(name), "hostPath": ["path": .text(path), "type": "DirectoryOrCreate"]]
        } + [["name": "tmp", "emptyDir": .fields([])]]),
    ]
  }

  /// A release channel is asked over HTTPS with the node's certificates.
  private var certificates: [(String, String)] {
    [
      ("etc-ssl", "/etc/ssl"), ("etc-pki", "/etc/pki"),
      ("etc-ca-certificates", "/etc/ca-certificates"),
    ]
  }

  private var container: ManifestValue {
    let mounts = certificates.map { name, path -> ManifestValue in
      ["name": .text(name), "mountPath": .text(path), "readOnly": true]
    }
    return [
      "name": .text(Self.name),
      "image": .text(Self.image("rancher/\(Self.name):\(release.tag)", from: registry)),
      "imagePullPolicy": "IfNotPresent",
      "securityContext": [
        "runAsNonRoot": true, "runAsUser": 65534, "runAsGroup": 65534,
        "allowPrivilegeEscalation": false, "seccompProfile": ["type": "RuntimeDefault"],
        "capabilities": ["drop": ["ALL"]],
      ],
      "envFrom": [["configMapRef": ["name": .text(Self.environment)]]],
      "env": .list(environment),
      "volumeMounts": .list(mounts + [["name": "tmp", "mountPath": "/tmp"]]),
    ]
  }

  private var environment: [ManifestValue] {
    var fields = [
      ("NAME", "metadata.labels['upgrade.cattle.io/controller']"),
      ("NAMESPACE", "metadata.namespace"),
    ]
    if release.electsLeader { fields.append(("NODE_NAME", "spec.nodeName")) }
    return fields.map { name, path in
      [
        "name": "SYSTEM_UPGRADE_CONTROLLER_\(name)",
        "valueFrom": ["fieldRef": ["fieldPath": .text(path)]],
      ]
    }
  }
}

/// What the controller and its jobs may do.
///
/// The release's own rules for v0.13.4 do not let it look after its definition, which it insists on
/// at every start, nor delete pods; those of the next release do, and are given to all.
struct ControllerRBAC: Sendable {
  let release: ControllerRelease
  let location: SourceLocation

  private static let group = "rbac.authorization.k8s.io"
  private static let drainer = "system-upgrade-controller-drainer"
  private static let read = ["get", "list", "watch"]

  var all: [ManifestObject] {
    [
      rules("ClusterRole", ControllerObjects.name, cluster),
      rules("Role", ControllerObjects.name, own),
      rules("ClusterRole", Self.drainer, drain),
      binding("ClusterRoleBinding", "system-upgrade", to: "ClusterRole", ControllerObjects.name),
      binding("ClusterRoleBinding", "system-upgrade-drainer", to: "ClusterRole", Self.drainer),
      binding("RoleBinding", "system-upgrade", to: "Role", ControllerObjects.name),
    ]
  }

  private var cluster: [ManifestValue] {
    let leader: [ManifestValue] = [
      rule("", ["events"], ["get", "create", "patch", "update"]),
      rule("coordination.k8s.io", ["leases"], ["create"]),
      rule(
        "coordination.k8s.io", ["leases"], ["get", "update"], names: [ControllerObjects.name]),
    ]
    return [
      rule("batch", ["jobs"], Self.read),
      rule(
        "apiextensions.k8s.io", ["customresourcedefinitions"],
        Self.read + ["create", "patch", "update"]),
      rule("", ["namespaces", "nodes"], Self.read),
      rule("", ["nodes"], ["update"]),
    ] + (release.electsLeader ? leader : []) + [
      rule(
        "upgrade.cattle.io", ["plans", "plans/status"],
        Self.read + ["create", "patch", "update", "delete"])
    ]
  }

  private var own: [ManifestValue] {
    [
      rule(
        "batch", ["jobs"],
        ["create", "delete", "deletecollection", "patch", "update"] + Self.read),
      rule("", ["secrets"], Self.read),
    ]
  }

  private var drain: [ManifestValue] {
    [
      rule("", ["pods/eviction"], ["create"]),
      rule("", ["pods"], ["get", "list", "delete"]),
      rule("", ["nodes"], ["get", "patch"]),
      rule("apps", ["statefulsets", "daemonsets", "replicasets"], ["get", "list"]),
    ]
  }

  private func rule(
    _ group: String, _ resources: [String], _ verbs: [String], names: [String] = []
  ) -> ManifestValue {
    [
      "apiGroups": [.text(group)],
      "resources": .list(resources.map(ManifestValue.text)),
      "resourceNames": names.isEmpty ? .absent : .list(names.map(ManifestValue.text)),
      "verbs": .list(verbs.map(ManifestValue.text)),
    ]
  }

  private func rules(_ kind: String, _ name: String, _ rules: [ManifestValue]) -> ManifestObject {
    ManifestValue.fields([("rules", .list(rules))]).object(
      "\(Self.group)/v1", kind, name,
      in: kind == "Role" ? ControllerObjects.namespace : nil, at: location)
  }

  private func binding(
    _ kind: String, _ name: String, to role: String, _ roleName: String
  ) -> ManifestObject {
    let body: ManifestValue = [
      "roleRef": [
        "apiGroup": .text(Self.group), "kind": .text(role), "name": .text(roleName),
      ],
      "subjects": [
        [
          "kind": "ServiceAccount", "name": .text(ControllerObjects.account),
          "namespace": .text(ControllerObjects.namespace),
        ]
      ],
    ]
    return body.object(
      "\(Self.group)/v1", kind, name,
      in: kind == "RoleBinding" ? ControllerObjects.namespace : nil, at: location)
  }
}
