package import HelixModel
package import HelixSpec

/// The Kubernetes objects of the upstream cluster-autoscaler, for any of its cloud providers.
///
/// The RBAC rules follow the upstream examples for all cloud providers (kubernetes/autoscaler,
/// cluster-autoscaler/cloudprovider/*/examples).
package struct AutoscalerObjects: Sendable {
  package static let namespace = "kube-system"
  /// The user ID and group ID that the container runs as.
  package static let user = 65534
  private static let rbacGroup = "rbac.authorization.k8s.io"
  private static let readVerbs = ["get", "list", "watch"]

  /// The latest cluster-autoscaler version for each Kubernetes minor version; the minor versions must match.
  private static let releases = [
    29: "v1.29.5", 30: "v1.30.7", 31: "v1.31.5", 32: "v1.32.7", 33: "v1.33.6", 34: "v1.34.5",
    35: "v1.35.2", 36: "v1.36.1", 37: "v1.37.0",
  ]

  /// The name shared by all objects.
  ///
  /// `flags` must also use this name for the lease and the status ConfigMap.
  private let name: String
  /// The minor version of Kubernetes.
  private let minor: Int
  private let location: SourceLocation
  /// The command-line flags specific to the cloud provider.
  package var flags: [String] = []
  /// The health check port on the host network.
  package var port = 8085
  /// Additional pod spec fields, such as scheduling constraints.
  package var podFields: [(String, ManifestValue)] = []
  package var containerFields: [(String, ManifestValue)] = []
  package var volumes = ManifestValue.absent
  /// The objects that the pod mounts.
  package var configuration: [ManifestObject] = []

  package init(name: String, minor: Int, location: SourceLocation) {
    self.name = name
    self.minor = minor
    self.location = location
  }

  private var autoscalerVersion: String {
    let minors = Self.releases.keys.sorted()
    return Self.releases[minors.last { $0 <= minor } ?? minors[0]] ?? ""
  }

  /// All objects, in dependency order.
  package var all: [ManifestObject] {
    [
      ManifestValue.fields([]).object(
        "v1", "ServiceAccount", name, in: Self.namespace, at: location),
      roleObject("ClusterRole", nil, clusterRules),
      roleBinding("ClusterRoleBinding", "ClusterRole", nil),
      roleObject("Role", Self.namespace, namespaceRules),
      roleBinding("RoleBinding", "Role", Self.namespace),
    ] + configuration + [deployment]
  }

  private var deployment: ManifestObject {
    let labels: ManifestValue = ["app.kubernetes.io/name": .text(name)]
    let spec: ManifestValue = [
      "strategy": ["type": "Recreate"], "selector": ["matchLabels": labels],
      "template": ["metadata": ["labels": labels], "spec": podSpec],
    ]
    return ManifestValue.fields([("spec", spec)]).object(
      "apps/v1", "Deployment", name, in: Self.namespace, at: location)
  }

  private var podSpec: ManifestValue {
    let container: [(String, ManifestValue)] = [
      ("name", "cluster-autoscaler"),
      ("image", "registry.k8s.io/autoscaling/cluster-autoscaler:\(autoscalerVersion)"),
      ("command", .list(command.map { .text($0) })),
      ("resources", ["requests": ["cpu": "50m", "memory": "100Mi"]]),
      (
        "securityContext",
        [
          "runAsNonRoot": true, "runAsUser": .number(Self.user),
          "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
          "seccompProfile": ["type": "RuntimeDefault"], "capabilities": ["drop": ["ALL"]],
        ]
      ),
      (
        "livenessProbe",
        [
          "httpGet": ["host": "127.0.0.1", "port": .number(port), "path": "/health-check"],
          "initialDelaySeconds": 60, "failureThreshold": 5,
        ]
      ),
    ]
    let fields: [(String, ManifestValue)] = [
      ("serviceAccountName", .text(name)), ("priorityClassName", "system-cluster-critical"),
      ("hostNetwork", true), ("dnsPolicy", "ClusterFirstWithHostNet"),
    ]
    let contents: [(String, ManifestValue)] = [
      ("containers", [.fields(container + containerFields)]), ("volumes", volumes),
    ]
    return .fields(fields + podFields + contents)
  }

  /// The cluster-autoscaler command line.
  ///
  /// Because machines are billed hourly, the flags allow deleting any machine whose pods can run elsewhere.
  private var command: [String] {
    ["./cluster-autoscaler"] + flags + [
      "--enforce-node-group-min-size=true", "--skip-nodes-with-local-storage=false",
      "--skip-nodes-with-system-pods=false", "--v=1",
    ]
  }
}

extension ControlPlanePods {
  /// The pod spec fields that schedule a pod on a server.
  package static var placement: [(String, ManifestValue)] {
    [("affinity", affinity), ("tolerations", .list(tolerations))]
  }
}

// MARK: - RBAC

extension AutoscalerObjects {
  private var clusterRules: [ManifestValue] {
    [
      policyRule("", ["events", "endpoints"], ["create", "patch"]),
      policyRule("", ["endpoints"], ["get", "update"], names: [name]),
      policyRule("", ["pods/eviction"], ["create"]), policyRule("", ["pods/status"], ["update"]),
      policyRule("", ["nodes"], Self.readVerbs + ["update"]),
      policyRule(
        "",
        [
          "namespaces", "pods", "services", "replicationcontrollers", "persistentvolumeclaims",
          "persistentvolumes",
        ], Self.readVerbs),
      policyRule("policy", ["poddisruptionbudgets"], Self.readVerbs),
      policyRule("apps", ["statefulsets", "replicasets", "daemonsets"], Self.readVerbs),
      policyRule("batch", ["jobs"], Self.readVerbs + ["patch"]),
      policyRule(
        "storage.k8s.io",
        ["storageclasses", "csinodes", "csidrivers", "csistoragecapacities", "volumeattachments"],
        Self.readVerbs),
      policyRule(
        "resource.k8s.io", ["deviceclasses", "resourceclaims", "resourceslices"], Self.readVerbs),
      policyRule("coordination.k8s.io", ["leases"], ["create"]),
      policyRule("coordination.k8s.io", ["leases"], ["get", "update"], names: [name]),
    ]
  }

  private var namespaceRules: [ManifestValue] {
    [
      policyRule("", ["configmaps"], ["create", "list", "watch"]),
      policyRule(
        "", ["configmaps"], ["delete", "get", "update", "watch"],
        names: ["\(name)-status", "cluster-autoscaler-priority-expander"]),
    ]
  }

  private func policyRule(
    _ group: String, _ resources: [String], _ verbs: [String], names: [String] = []
  ) -> ManifestValue {
    let texts = { (texts: [String]) in ManifestValue.list(texts.map { .text($0) }) }
    return [
      "apiGroups": [.text(group)], "resources": texts(resources), "verbs": texts(verbs),
      "resourceNames": names.isEmpty ? .absent : texts(names),
    ]
  }

  private func roleObject(
    _ kind: String, _ namespace: String?, _ rules: [ManifestValue]
  ) -> ManifestObject {
    ManifestValue.fields([("rules", .list(rules))]).object(
      "\(Self.rbacGroup)/v1", kind, name, in: namespace, at: location)
  }

  private func roleBinding(_ kind: String, _ role: String, _ namespace: String?) -> ManifestObject {
    ManifestValue.fields([
      ("roleRef", ["apiGroup": .text(Self.rbacGroup), "kind": .text(role), "name": .text(name)]),
      (
        "subjects",
        [
          [
            "kind": "ServiceAccount", "name": .text(name),
            "namespace": .text(Self.namespace),
          ]
        ]
      ),
    ]).object("\(Self.rbacGroup)/v1", kind, name, in: namespace, at: location)
  }
}
