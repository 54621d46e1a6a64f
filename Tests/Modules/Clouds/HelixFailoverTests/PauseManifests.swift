/// The manifests of workloads, operators and webhooks for the tests of the pause; `NS` is the namespace.
enum PauseManifests {
  static func workload(
    _ name: String, kind: String = "Deployment", images: [String] = ["app"], volume: String? = nil,
    ownerKind: String? = nil
  ) -> String {
    // The garbage collector keeps an object whose owner has an unknown type.
    let owner =
      ownerKind.map { "{ apiVersion: example.org/v1, kind: \($0), name: a, uid: a }" } ?? ""
    let containers = images.enumerated().map { "{ name: c\($0.offset), image: '\($0.element)' }" }
    let volumes = volume.map { "{ name: data, \($0) }" } ?? ""
    return """
      { apiVersion: apps/v1, kind: \(kind), metadata: { name: \(name), ownerReferences: [\(owner)] },
        spec: { selector: { matchLabels: { app: \(name) } }, template: { metadata: { labels: { app: \(name) } },
          spec: { serviceAccountName: \(name), containers: [\(containers.joined(separator: ", "))],
            volumes: [\(volumes)] } } } }
      """
  }

  static func mount(_ claim: String) -> String { "persistentVolumeClaim: { claimName: \(claim) }" }

  /// Returns a Deployment with a role for a custom resource.
  static func controller(_ name: String, of resource: String, verb: String = "update") -> String {
    """
    \(workload(name))
    ---
    { apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: { name: NS-\(name) },
      rules: [{ apiGroups: [example.org], resources: [\(resource)], verbs: [\(verb)] }] }
    ---
    { apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: { name: \(name) },
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: NS-\(name) },
      subjects: [{ kind: ServiceAccount, name: \(name) }] }
    """
  }

  /// Returns a Service for the workload `name`, and a fail-closed webhook for new objects in one namespace.
  ///
  /// The Service is headless, so each call fails without a connection.
  static func webhook(
    _ name: String, kind: String = "Validating", on resource: String = "secrets",
    in namespace: String = "NS", url: String? = nil
  ) -> String {
    let client = url.map { "url: '\($0)'" } ?? "service: { namespace: NS, name: \(name) }"
    let common = "sideEffects: None, admissionReviewVersions: [v1], clientConfig: { \(client) }"
    return """
      { apiVersion: v1, kind: Service, metadata: { name: \(name) }, spec: { clusterIP: None, selector: { app: \(name) } } }
      ---
      { apiVersion: admissionregistration.k8s.io/v1, kind: \(kind)WebhookConfiguration, metadata: { name: NS-\(name) },
        webhooks: [{ name: open.example.org, failurePolicy: Ignore, \(common) },
          { name: \(name).example.org, timeoutSeconds: 7, \(common),
            namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: \(namespace) } },
            objectSelector: { matchExpressions: [{ key: app, operator: NotIn, values: [exempt] }] },
            rules: [{ apiGroups: [""], apiVersions: [v1], resources: [\(resource)], operations: [CREATE] }] }] }
      """
  }

  static func readyEndpoint(of service: String) -> String {
    """
    { apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4,
      metadata: { name: \(service), labels: { kubernetes.io/service-name: \(service) } },
      endpoints: [{ addresses: [192.0.2.1], conditions: { ready: true } }] }
    """
  }
}
