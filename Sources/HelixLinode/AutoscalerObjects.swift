import HelixCloud
import HelixKubernetes
import HelixModel
import HelixSpec

/// cluster-autoscaler as Kubernetes objects; it asks the `helix-autoscaler` of the server that it runs on.
///
/// What it may do is what its own examples for all clouds let it do
/// (kubernetes/autoscaler, cluster-autoscaler/cloudprovider/*/examples).
struct AutoscalerObjects: Sendable {
  static let name = "cluster-autoscaler"
  static let configMap = "\(name)-externalgrpc"
  private static let namespace = "kube-system"
  private static let group = "rbac.authorization.k8s.io"
  private static let read = ["get", "list", "watch"]
  private static let configPath = "/etc/cluster-autoscaler"
  private static let user = 65534

  /// The last release for each minor of Kubernetes, which it has to match.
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

  /// In the order in which they are needed.
  var all: [ManifestObject] {
    [
      ManifestValue.fields([]).object(
        "v1", "ServiceAccount", Self.name, in: Self.namespace, at: location),
      rules("ClusterRole", nil, clusterRules), binding("ClusterRoleBinding", "ClusterRole", nil),
      rules("Role", Self.namespace, ownRules), binding("RoleBinding", "Role", Self.namespace),
      configuration, deployment,
    ]
  }

  /// The certificate is its own authority.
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

  /// On the host's network, since `helix-autoscaler` listens on loopback alone.
  private var pod: ManifestValue {
    [
      "serviceAccountName": .text(Self.name), "priorityClassName": "system-cluster-critical",
      "hostNetwork": true, "dnsPolicy": "ClusterFirstWithHostNet",
      "affinity": ControlPlanePods.affinity, "tolerations": .list(ControlPlanePods.tolerations),
      // The group of the files in its volumes, which others cannot read.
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

  /// A machine that is paid for by the hour is not kept for a pod that could run elsewhere, and the cheapest pool
  /// that fits grows: `helix-autoscaler` saves the prices as priorities.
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

// MARK: - What it may do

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

  private var ownRules: [ManifestValue] {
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
