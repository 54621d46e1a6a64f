import HelixKubernetes
import HelixModel
import HelixSpec

/// The Kubernetes objects that install system-upgrade-controller, in dependency order.
struct ControllerObjects: Sendable {
  static let namespace = "system-upgrade"
  static let name = "system-upgrade-controller"
  static let serviceAccountName = "system-upgrade"
  static let configMapName = "default-controller-env"
  /// The default Job deadline in seconds.
  ///
  /// The upstream default of 900 is too short for a Job that waits for slow servers.
  static let jobDeadline = 3600

  let release: ControllerRelease
  /// The registry that replaces Docker Hub.
  let registry: String?
  let location: SourceLocation

  /// Returns the image name, prefixed with `registry` if a registry is set.
  static func image(_ name: String, from registry: String?) -> String {
    guard var registry else { return name }
    while registry.hasSuffix("/") { registry.removeLast() }
    return "\(registry)/\(name)"
  }

  var all: [ManifestObject] {
    ([namespaceObject, accountObject] + ControllerRBAC(release: release, location: location).all
      + [configMapObject, deployment]).map(forcingConflicts)
  }

  /// Adds the force-conflicts annotation, so that a manually installed controller is adopted.
  private func forcingConflicts(_ object: ManifestObject) -> ManifestObject {
    var object = object
    var metadata = object.body["metadata"]?.mapping ?? Mapping()
    let annotations: ManifestValue = ["helix.infra/force-conflicts": "true"]
    metadata.set(
      .init(
        key: "annotations", keyLocation: location, value: annotations.node(at: location)))
    object.body.set(
      .init(
        key: "metadata", keyLocation: location, value: YAMLNode(.mapping(metadata), at: location)))
    return object
  }

  /// The namespace, which must admit the privileged pods of the upgrade Jobs.
  private var namespaceObject: ManifestObject {
    ManifestValue.fields([]).object(
      "v1", "Namespace", Self.namespace,
      labels: ["pod-security.kubernetes.io/enforce": "privileged"], at: location)
  }

  private var accountObject: ManifestObject {
    ManifestValue.fields([]).object(
      "v1", "ServiceAccount", Self.serviceAccountName, in: Self.namespace, at: location)
  }

  private var configMapData: ManifestValue {
    [
      "SYSTEM_UPGRADE_CONTROLLER_DEBUG": "false",
      "SYSTEM_UPGRADE_CONTROLLER_THREADS": "2",
      "SYSTEM_UPGRADE_CONTROLLER_LEADER_ELECT": release.electsLeader ? "true" : .absent,
      "SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS": "\(Self.jobDeadline)",
      "SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT": "99",
      // Avoid the `Always` pull policy, which fails if the registry is unreachable. Release tags never change.
      "SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY": "IfNotPresent",
      "SYSTEM_UPGRADE_JOB_KUBECTL_IMAGE":
        .text(Self.image(release.kubectlImage, from: registry)),
      "SYSTEM_UPGRADE_JOB_PRIVILEGED": "true",
      "SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH": "900",
      "SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL": "15m",
    ]
  }

  private var configMapObject: ManifestObject {
    ManifestValue.fields([("data", configMapData)]).object(
      "v1", "ConfigMap", Self.configMapName, in: Self.namespace, at: location)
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
      // Use `Recreate` so that pods never overlap. Without leader election, both pods would create Jobs.
      "strategy": ["type": "Recreate"],
      "selector": ["matchLabels": [label: .text(Self.name)]],
      "template": [
        "metadata": [
          "labels": .fields(labels),
          // Add a digest of the settings to restart the controller when they change. It reads them only at startup.
          "annotations": [
            "helix.infra/environment":
              .text(shortDigest(JSONText.write(configMapData.node(at: location))))
          ],
        ],
        "spec": podSpec,
      ],
    ]
    return ManifestValue.fields([("spec", spec)]).object(
      "apps/v1", "Deployment", Self.name, in: Self.namespace, at: location)
  }
}

// MARK: - Pod

extension ControllerObjects {
  private var podSpec: ManifestValue {
    [
      "serviceAccountName": .text(Self.serviceAccountName),
      "affinity": ControlPlanePods.affinity,
      "tolerations": .list(ControlPlanePods.tolerations),
      "containers": [container],
      "volumes": .list(
        certificateDirectories.map { name, path in
          ["name": .text(name), "hostPath": ["path": .text(path), "type": "DirectoryOrCreate"]]
        } + [["name": "tmp", "emptyDir": .fields([])]]),
    ]
  }

  /// The node's CA certificate directories, which the controller needs to poll a release channel over HTTPS.
  private var certificateDirectories: [(String, String)] {
    [
      ("etc-ssl", "/etc/ssl"), ("etc-pki", "/etc/pki"),
      ("etc-ca-certificates", "/etc/ca-certificates"),
    ]
  }

  private var container: ManifestValue {
    let mounts = certificateDirectories.map { name, path -> ManifestValue in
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
      "envFrom": [["configMapRef": ["name": .text(Self.configMapName)]]],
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

/// The permissions of the controller and its Jobs.
///
/// The upstream rules of v0.13.4 do not allow deleting pods or updating the CRD, although the controller updates the
/// CRD at every startup. The next release added both permissions, so its rules are used for all versions.
struct ControllerRBAC: Sendable {
  let release: ControllerRelease
  let location: SourceLocation

  private static let group = "rbac.authorization.k8s.io"
  private static let drainerRoleName = "system-upgrade-controller-drainer"
  private static let readVerbs = ["get", "list", "watch"]

  var all: [ManifestObject] {
    [
      roleObject("ClusterRole", ControllerObjects.name, clusterRules),
      roleObject("Role", ControllerObjects.name, namespaceRules),
      roleObject("ClusterRole", Self.drainerRoleName, drainRules),
      binding("ClusterRoleBinding", "system-upgrade", to: "ClusterRole", ControllerObjects.name),
      binding(
        "ClusterRoleBinding", "system-upgrade-drainer", to: "ClusterRole", Self.drainerRoleName),
      binding("RoleBinding", "system-upgrade", to: "Role", ControllerObjects.name),
    ]
  }

  private var clusterRules: [ManifestValue] {
    let leader: [ManifestValue] = [
      rule("", ["events"], ["get", "create", "patch", "update"]),
      rule("coordination.k8s.io", ["leases"], ["create"]),
      rule(
        "coordination.k8s.io", ["leases"], ["get", "update"], names: [ControllerObjects.name]),
    ]
    return [
      rule("batch", ["jobs"], Self.readVerbs),
      rule(
        "apiextensions.k8s.io", ["customresourcedefinitions"],
        Self.readVerbs + ["create", "patch", "update"]),
      rule("", ["namespaces", "nodes"], Self.readVerbs),
      rule("", ["nodes"], ["update"]),
    ] + (release.electsLeader ? leader : []) + [
      rule(
        "upgrade.cattle.io", ["plans", "plans/status"],
        Self.readVerbs + ["create", "patch", "update", "delete"])
    ]
  }

  private var namespaceRules: [ManifestValue] {
    [
      rule(
        "batch", ["jobs"],
        ["create", "delete", "deletecollection", "patch", "update"] + Self.readVerbs),
      rule("", ["secrets"], Self.readVerbs),
    ]
  }

  private var drainRules: [ManifestValue] {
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

  private func roleObject(_ kind: String, _ name: String, _ rules: [ManifestValue])
    -> ManifestObject
  {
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
          "kind": "ServiceAccount", "name": .text(ControllerObjects.serviceAccountName),
          "namespace": .text(ControllerObjects.namespace),
        ]
      ],
    ]
    return body.object(
      "\(Self.group)/v1", kind, name,
      in: kind == "RoleBinding" ? ControllerObjects.namespace : nil, at: location)
  }
}
