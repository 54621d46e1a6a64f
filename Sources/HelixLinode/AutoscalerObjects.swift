import HelixCloud
import HelixKubernetes
import HelixModel
import HelixSpec

/// The Kubernetes objects of cluster-autoscaler, which calls the `helix-autoscaler` on the server that it runs on.
///
/// The RBAC rules follow the upstream examples for all cloud providers (kubernetes/autoscaler,
/// cluster-autoscaler/cloudprovider/*/examples).
struct AutoscalerObjects: Sendable {
  static let name = "cluster-autoscaler"
  static let configMap = "\(name)-externalgrpc"
  private static let namespace = "kube-system"
  private static let group = "rbac.authorization.k8s.io"
  private static let read = ["get", "list", "watch"]
  private static let configPath = "/etc/cluster-autoscaler"
  private static let user = 65534

  /// The latest cluster-autoscaler version for each Kubernetes minor version; the minor versions must match.
  private static let releases = [
    29: "v1.29.5", 30: "v1.30.7", 31: "v1.31.5", 32: "v1.32.7", 33: "v1.33.6", 34: "v1.34.5",
    35: "v1.35.2", 36: "v1.36.1", 37: "v1.37.0",
  ]

  let version: K3sVersion
  let location: SourceLocation

  private var release: String {
    let minors = Self.releases.keys.sorted()
    let minor = minors.last { $0 <= version.minor } ?? minors[0]
    return Self.releases[minor] ?? ""
  }

  /// All objects, in dependency order.
  var all: [ManifestObject] {
    [
      ManifestValue.fields([]).object(
        "v1", "ServiceAccount", Self.name, in: Self.namespace, at: location),
      rules("ClusterRole", nil, clusterRules), binding("ClusterRoleBinding", "ClusterRole", nil),
      rules("Role", Self.namespace, namespaceRules), binding("RoleBinding", "Role", Self.namespace),
      configuration, deployment,
    ]
  }

  /// The externalgrpc provider's configuration; the certificate is self-signed, so it is also the CA.
  private var configuration: ManifestObject {
    let text = """
      address: \(AutoscalerService.address)
      cert: \(Self.configPath)/tls.crt
      key: \(Self.configPath)/tls.key
      cacert: \(Self.configPath)/tls.crt
      grpc_timeout: 30s

      """
    return ManifestValue.fields([("data", ["cloud-config": .text(text)])]).object(
      "v1", "ConfigMap", Self.configMap, in: Self.namespace, at: location)
  }

  private var deployment: ManifestObject {
    let labels: ManifestValue = ["app.kubernetes.io/name": .text(Self.name)]
    let spec: ManifestValue = [
      "strategy": ["type": "Recreate"], "selector": ["matchLabels": labels],
      "template": ["metadata": ["labels": labels], "spec": pod],
    ]
    return ManifestValue.fields([("spec", spec)]).object(
      "apps/v1", "Deployment", Self.name, in: Self.namespace, at: location)
  }

  /// The pod spec, which uses the host network because `helix-autoscaler` listens only on loopback.
  private var pod: ManifestValue {
    [
      "serviceAccountName": .text(Self.name), "priorityClassName": "system-cluster-critical",
      "hostNetwork": true, "dnsPolicy": "ClusterFirstWithHostNet",
      "affinity": ControlPlanePods.affinity, "tolerations": .list(ControlPlanePods.tolerations),
      // This group owns the files in the volumes, which are not world-readable.
      "securityContext": ["fsGroup": .number(Self.user)],
      "containers": [
        [
          "name": .text(Self.name),
          "image": "registry.k8s.io/autoscaling/cluster-autoscaler:\(release)",
          "command": .list(command.map { .text($0) }),
          "resources": ["requests": ["cpu": "50m", "memory": "100Mi"]],
          "securityContext": [
            "runAsNonRoot": true, "runAsUser": .number(Self.user),
            "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
            "seccompProfile": ["type": "RuntimeDefault"], "capabilities": ["drop": ["ALL"]],
          ],
          "livenessProbe": [
            "httpGet": ["host": "127.0.0.1", "port": 8085, "path": "/health-check"],
            "initialDelaySeconds": 60, "failureThreshold": 5,
          ],
          "volumeMounts": [
            ["name": "config", "mountPath": .text(Self.configPath), "readOnly": true]
          ],
        ]
      ],
      "volumes": [
        [
          "name": "config",
          "projected": [
            "defaultMode": 0o440,
            "sources": [
              ["configMap": ["name": .text(Self.configMap)]],
              ["secret": ["name": .text(AutoscalerCertificate.name)]],
            ],
          ],
        ]
      ],
    ]
  }

  /// The command line, which lets cluster-autoscaler delete an hourly billed machine whose pods can run elsewhere.
  ///
  /// It grows the cheapest pool that fits, because `helix-autoscaler` saves the prices as priorities.
  private var command: [String] {
    [
      "./cluster-autoscaler", "--cloud-provider=externalgrpc",
      "--cloud-config=\(Self.configPath)/cloud-config", "--address=127.0.0.1:8085",
      "--expander=priority,least-waste",
      "--enforce-node-group-min-size=true", "--skip-nodes-with-local-storage=false",
      "--skip-nodes-with-system-pods=false", "--v=1",
    ]
  }
}

// MARK: - RBAC

extension AutoscalerObjects {
  private var clusterRules: [ManifestValue] {
    [
      rule("", ["events", "endpoints"], ["create", "patch"]),
      rule("", ["endpoints"], ["get", "update"], names: [Self.name]),
      rule("", ["pods/eviction"], ["create"]), rule("", ["pods/status"], ["update"]),
      rule("", ["nodes"], Self.read + ["update"]),
      rule(
        "",
        [
          "namespaces", "pods", "services", "replicationcontrollers", "persistentvolumeclaims",
          "persistentvolumes",
        ], Self.read),
      rule("policy", ["poddisruptionbudgets"], Self.read),
      rule("apps", ["statefulsets", "replicasets", "daemonsets"], Self.read),
      rule("batch", ["jobs"], Self.read + ["patch"]),
      rule(
        "storage.k8s.io",
        ["storageclasses", "csinodes", "csidrivers", "csistoragecapacities", "volumeattachments"],
        Self.read),
      rule("resource.k8s.io", ["deviceclasses", "resourceclaims", "resourceslices"], Self.read),
      rule("coordination.k8s.io", ["leases"], ["create"]),
      rule("coordination.k8s.io", ["leases"], ["get", "update"], names: [Self.name]),
    ]
  }

  private var namespaceRules: [ManifestValue] {
    [
      rule("", ["configmaps"], ["create", "list", "watch"]),
      rule(
        "", ["configmaps"], ["delete", "get", "update", "watch"],
        names: ["cluster-autoscaler-status", "cluster-autoscaler-priority-expander"]),
    ]
  }

  private func rule(
    _ group: String, _ resources: [String], _ verbs: [String], names: [String] = []
  ) -> ManifestValue {
    let texts = { (texts: [String]) in ManifestValue.list(texts.map { .text($0) }) }
    return [
      "apiGroups": [.text(group)], "resources": texts(resources), "verbs": texts(verbs),
      "resourceNames": names.isEmpty ? .absent : texts(names),
    ]
  }

  private func rules(
    _ kind: String, _ namespace: String?, _ rules: [ManifestValue]
  ) -> ManifestObject {
    ManifestValue.fields([("rules", .list(rules))]).object(
      "\(Self.group)/v1", kind, Self.name, in: namespace, at: location)
  }

  private func binding(_ kind: String, _ role: String, _ namespace: String?) -> ManifestObject {
    ManifestValue.fields([
      ("roleRef", ["apiGroup": .text(Self.group), "kind": .text(role), "name": .text(Self.name)]),
      (
        "subjects",
        [
          [
            "kind": "ServiceAccount", "name": .text(Self.name),
            "namespace": .text(Self.namespace),
          ]
        ]
      ),
    ]).object("\(Self.group)/v1", kind, Self.name, in: namespace, at: location)
  }
}
