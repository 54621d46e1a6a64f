package import HelixModel

/// The helix-infra options set in a manifest's annotations.
///
/// These annotations are not applied to the cluster.
package struct ManifestOptions: Hashable, Sendable {
  /// The names of all supported annotations.
  ///
  /// Other `helix.infra/` annotations are rejected, because they would silently have no effect.
  package static let annotations = [waitKey, timeoutKey, forceKey]
  /// The prefix of helix-infra's annotations.
  package static let prefix = "helix.infra/"

  private static let waitKey = "\(prefix)wait"
  private static let timeoutKey = "\(prefix)timeout"
  private static let forceKey = "\(prefix)force-conflicts"

  /// Whether to wait until the object is ready.
  package var waitsUntilReady: Bool
  /// The time limit of the wait, in seconds; nil if the manifest sets none.
  package var timeout: Int?
  /// Whether to take ownership of fields that other field managers own.
  package var forcesConflicts: Bool

  package static let standardTimeout = 300

  /// Reads the options from an object's annotations; an invalid value counts as unset.
  package init(of body: Mapping) {
    let annotations = body["metadata"]?.mapping?["annotations"]?.mapping
    let text = { (key: String) in annotations?[key]?.scalarText }
    waitsUntilReady = text(Self.waitKey) != "false"
    timeout = text(Self.timeoutKey).flatMap(secondsOfDuration)
    forcesConflicts = text(Self.forceKey) == "true"
  }

  /// Validates a `helix.infra/` annotation; returns nil if it is valid.
  package static func problem(_ entry: Mapping.Entry) -> Diagnostic? {
    let text = entry.value.scalarText ?? ""
    let wanted: String
    switch entry.key {
    case waitKey, forceKey:
      if text == "true" || text == "false" { return nil }
      wanted = "\"true\" or \"false\""
    case timeoutKey:
      if secondsOfDuration(text) != nil { return nil }
      wanted = "a duration such as 10m"
    default:
      return Diagnostic(
        "unknown helix-infra annotation \"\(entry.key)\"",
        remedy: correction(of: entry.key, among: annotations)
          ?? "use one of \(annotations.joined(separator: ", "))", at: entry.keyLocation)
    }
    return Diagnostic(
      "\"\(entry.key)\" must be \(wanted)", remedy: "correct the value, and put it in quotes",
      at: entry.value.location)
  }

  /// Returns the object without helix-infra's option annotations.
  package static func removingOptionAnnotations(_ body: Mapping) -> Mapping {
    guard var metadata = body.entry("metadata"), let inner = metadata.value.mapping,
      var own = inner.entry("annotations"), let all = own.value.mapping,
      all.keys.contains(where: annotations.contains)
    else { return body }
    let kept = Mapping(all.entries.filter { !annotations.contains($0.key) })
    own.value.value = .mapping(kept)
    var fields = Mapping(inner.entries.filter { $0.key != own.key || !kept.isEmpty })
    if !kept.isEmpty { fields.set(own) }
    metadata.value.value = .mapping(fields)
    var body = body
    body.set(metadata)
    return body
  }
}

/// A Kubernetes object from a manifest, to be applied to the cluster.
package struct ManifestObject: Hashable, Sendable {
  package var apiVersion: String
  package var kind: String
  /// The namespace; nil for a cluster-scoped object.
  package var namespace: String?
  package var name: String
  /// The whole object, including `apiVersion` and `kind`.
  package var body: Mapping
  /// The content of the object if it is a Secret.
  ///
  /// A Secret's values are stored here instead of in `body`.
  package var secret: SecretManifest?
  /// Whether the phase record may list the object as handed over, in which case a plan does not read it.
  package var mayBeHandedOver = false
  /// Whether helix-infra has added `spec.failurePolicy` to a HelmChart or a HelmChartConfig.
  package var hasDefaultFailurePolicy = false
  /// The location of the manifest, or of the setting that generated the object.
  package var location: SourceLocation

  package init(
    apiVersion: String, kind: String, namespace: String?, name: String, body: Mapping,
    location: SourceLocation
  ) {
    self.apiVersion = apiVersion
    self.kind = kind
    self.namespace = namespace
    self.name = name
    self.body = body
    self.location = location
  }

  /// The API group, such as `apps` in `apps/v1`; empty for the core group.
  package var group: String {
    let halves = apiVersion.split(separator: "/")
    return halves.count > 1 ? String(halves[0]) : ""
  }

  /// Whether the object is a core Secret, rather than a custom resource whose kind is also `Secret`.
  package var isSecret: Bool { group.isEmpty && kind == "Secret" }

  /// The kind that a CustomResourceDefinition defines; nil for any other object.
  package var definedKind: (group: String, kind: String)? {
    guard group == "apiextensions.k8s.io", kind == "CustomResourceDefinition",
      let spec = body["spec"]?.mapping, let group = spec["group"]?.text,
      let kind = spec["names"]?.mapping?["kind"]?.text
    else { return nil }
    return (group, kind)
  }
}

/// The `manifests:` section of cluster.yaml: Kubernetes objects to apply.
package struct ManifestsSpec: Sendable {
  package static let defaultPrune = true

  /// The phases, each of which is applied when the previous one is ready.
  package var phases: [ManifestPhase]
  /// Whether previously applied objects are deleted when they are removed from the files.
  package var prune: Bool
  package var location: SourceLocation

  package init(phases: [ManifestPhase], prune: Bool = Self.defaultPrune, location: SourceLocation) {
    self.phases = phases
    self.prune = prune
    self.location = location
  }

  /// The objects of all phases, in file order.
  package var objects: [ManifestObject] { phases.flatMap(\.objects) }

  /// The kustomizations of all phases whose objects are missing from `objects`.
  package var unbuilt: [UnbuiltKustomization] { phases.flatMap(\.unbuilt) }
}

/// A kustomization directory whose objects are unknown, because its build was skipped or has failed.
package struct UnbuiltKustomization: Sendable, Hashable {
  package var directory: String
  /// The error of the build; nil if the build was skipped.
  package var error: Diagnostic?
  /// The encrypted values in its local files, which must still be redacted.
  package var secrets: [SecretName]

  package init(directory: String, error: Diagnostic?, secrets: [SecretName]) {
    self.directory = directory
    self.error = error
    self.secrets = secrets
  }
}

/// Objects that are applied together.
package struct ManifestPhase: Sendable, Hashable {
  /// The name of the phase.
  ///
  /// The name is nil for the single implicit phase, which has no phase-level readiness wait.
  package var name: String?
  package var objects: [ManifestObject]
  /// The files and directories of the phase, relative to the working directory.
  package var paths: [Located<String>] = []
  package var unbuilt: [UnbuiltKustomization] = []
  /// Additional readiness checks.
  package var checks: [ReadyCheck] = []
  /// Whether to stop managing the objects once they are ready.
  package var isAppliedOnce = false
  /// Seconds until the phase counts as failed.
  package var timeout = 600

  package init(name: String? = nil, objects: [ManifestObject]) {
    self.name = name
    self.objects = objects
  }
}

/// An additional condition for a phase to be ready.
package enum ReadyCheck: Sendable, Hashable {
  /// An object that must be ready; `type` is a kubectl resource type such as `deployment.apps`.
  case object(type: String, namespace: String?, name: String)
  /// An API path whose response must contain the text.
  case answer(path: String, text: String)
}

/// Whether a kind is namespaced, as far as that is known without querying a cluster.
package enum KindScope: Sendable, Hashable {
  case cluster, namespaced, unknown

  private static let clusterScopedKinds: Set<String> = [
    "/Namespace", "/Node", "/PersistentVolume", "/ComponentStatus",
    "apiextensions.k8s.io/CustomResourceDefinition", "apiregistration.k8s.io/APIService",
    "rbac.authorization.k8s.io/ClusterRole", "rbac.authorization.k8s.io/ClusterRoleBinding",
    "storage.k8s.io/StorageClass", "storage.k8s.io/VolumeAttachment", "storage.k8s.io/CSIDriver",
    "storage.k8s.io/CSINode", "scheduling.k8s.io/PriorityClass", "node.k8s.io/RuntimeClass",
    "networking.k8s.io/IngressClass", "certificates.k8s.io/CertificateSigningRequest",
    "flowcontrol.apiserver.k8s.io/FlowSchema",
    "flowcontrol.apiserver.k8s.io/PriorityLevelConfiguration",
    "admissionregistration.k8s.io/MutatingWebhookConfiguration",
    "admissionregistration.k8s.io/ValidatingWebhookConfiguration",
    "admissionregistration.k8s.io/ValidatingAdmissionPolicy",
    "admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding",
  ]

  /// The API groups whose kinds are namespaced unless listed in `clusterScopedKinds`.
  private static let knownGroups: Set<String> = [
    "", "apps", "autoscaling", "batch", "coordination.k8s.io", "discovery.k8s.io",
    "events.k8s.io", "helm.cattle.io", "k3s.cattle.io", "networking.k8s.io", "policy",
    "rbac.authorization.k8s.io", "storage.k8s.io",
  ]

  /// Returns the scope of a kind that every k3s cluster has, and `unknown` for custom kinds.
  package static func of(group: String, kind: String) -> KindScope {
    if clusterScopedKinds.contains("\(group)/\(kind)") { return .cluster }
    return knownGroups.contains(group) ? .namespaced : .unknown
  }
}
