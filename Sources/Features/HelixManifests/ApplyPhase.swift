import HelixModel
import HelixSpec

/// The stage in which an object is applied.
///
/// The stages are ordered so that an object's prerequisites are applied first.
enum ApplyPhase: Comparable {
  case namespaces, definitions, configuration, secrets, workloads
  /// Webhooks and API services.
  ///
  /// They intercept requests for other objects, so they are applied after the workloads that serve them.
  case interceptors

  private static let configurationKinds: Set<String> = [
    "/ServiceAccount", "/ConfigMap", "/LimitRange", "/ResourceQuota", "/PersistentVolume",
    "/PersistentVolumeClaim", "rbac.authorization.k8s.io/Role",
    "rbac.authorization.k8s.io/RoleBinding", "policy/PodDisruptionBudget",
    "networking.k8s.io/NetworkPolicy", "helm.cattle.io/HelmChartConfig",
  ]
  private static let interceptorKinds: Set<String> = [
    "admissionregistration.k8s.io/MutatingWebhookConfiguration",
    "admissionregistration.k8s.io/ValidatingWebhookConfiguration",
    "apiregistration.k8s.io/APIService",
  ]

  init(of object: ManifestObject) {
    let kind = "\(object.group)/\(object.kind)"
    if kind == "/Namespace" {
      self = .namespaces
    } else if object.definedKind != nil || kind == "apiextensions.k8s.io/CustomResourceDefinition" {
      self = .definitions
    } else if object.isSecret {
      self = .secrets
    } else if Self.interceptorKinds.contains(kind) {
      self = .interceptors
    } else if Self.configurationKinds.contains(kind)
      || KindScope.of(group: object.group, kind: object.kind) == .cluster
    {
      self = .configuration
    } else {
      self = .workloads
    }
  }
}

/// The order in which objects are applied, and the dependencies between them.
struct ApplyOrder {
  let objects: [ManifestObject]
  private let fluxPrerequisites: [ResourceAddress: [ResourceAddress]]
  private var namespaces: [String: ResourceAddress] = [:]
  private var definitions: [String: ManifestObject] = [:]
  /// The configuration objects by namespace, with cluster-scoped objects under the empty string.
  private var configurationByNamespace: [String: [ResourceAddress]] = [:]
  private var secrets: [String: [ResourceAddress]] = [:]
  private var chartConfigs: [String: ResourceAddress] = [:]
  private var workloadsByNamespace: [String: [ResourceAddress]] = [:]

  init(_ objects: [ManifestObject]) {
    let flux = FluxOrder(objects)
    fluxPrerequisites = flux.prerequisites
    self.objects = flux.objects.sorted { ApplyPhase(of: $0) < ApplyPhase(of: $1) }
    for object in objects {
      let address = ClusterObject.address(of: object)
      let namespace = object.namespace ?? ""
      switch ApplyPhase(of: object) {
      case .namespaces: namespaces[object.name] = address
      case .definitions:
        if let kind = object.definedKind { definitions["\(kind.group)/\(kind.kind)"] = object }
      case .configuration where object.kind == "HelmChartConfig":
        chartConfigs["\(namespace)/\(object.name)"] = address
      case .configuration: configurationByNamespace[namespace, default: []].append(address)
      case .secrets: secrets[namespace, default: []].append(address)
      case .workloads:
        if ObjectRollout(of: object) != nil {
          workloadsByNamespace[namespace, default: []].append(address)
        }
      case .interceptors: break
      }
    }
  }

  /// Returns the CRD that defines an object's kind, or nil if that CRD is not in the manifests.
  func definition(of object: ManifestObject) -> ManifestObject? {
    definitions["\(object.group)/\(object.kind)"]
  }

  /// Returns the objects that must be applied before an object.
  func prerequisites(of object: ManifestObject) -> [ResourceAddress] {
    var waits = [
      object.namespace.flatMap { namespaces[$0] },
      definition(of: object).map(ClusterObject.address),
    ].compactMap(\.self)
    switch ApplyPhase(of: object) {
    case .namespaces, .definitions, .configuration: break
    case .secrets:
      // Apply a token Secret after the ServiceAccounts. Kubernetes deletes the token if its ServiceAccount is missing
      // (kubernetes/kubernetes pkg/controller/serviceaccount/tokens_controller.go, `syncSecret`).
      if object.secret?.type == "kubernetes.io/service-account-token" {
        waits += configurationByNamespace[object.namespace ?? ""] ?? []
      }
    case .workloads:
      waits += configurationByNamespace[""] ?? []
      for namespace in [object.namespace, object.targetNamespace].compactMap(\.self).uniqued() {
        waits += secrets[namespace] ?? []
      }
      if let namespace = object.namespace, !namespace.isEmpty {
        waits += configurationByNamespace[namespace] ?? []
      }
      waits += fluxPrerequisites[ClusterObject.address(of: object)] ?? []
      if HelmChartSpec.isHelmChart(object) {
        waits += [chartConfigs["\(object.namespace ?? "")/\(object.name)"]].compactMap(\.self)
      }
    case .interceptors:
      waits += configurationByNamespace[""] ?? []
      waits += Self.servingNamespaces(of: object).sorted().flatMap {
        workloadsByNamespace[$0] ?? []
      }
    }
    return waits
  }

  /// Returns the namespaces of the Services that back a webhook configuration or an APIService.
  private static func servingNamespaces(of object: ManifestObject) -> Set<String> {
    let hooks = object.body["webhooks"]?.list ?? []
    let clients = hooks.map { $0.mapping?["clientConfig"] } + [object.body["spec"]]
    return Set(
      clients.compactMap { $0?.mapping?["service"]?.mapping?["namespace"]?.text })
  }
}
