import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Waits for a Kubernetes object to finish its rollout.
package struct ObjectRollout {
  /// The readiness rule for an object.
  ///
  /// rollout-state.sh implements each rule under the same name.
  enum Check: String {
    case deployment, daemonSet, statefulSet, job, chart, namespace
    /// A CustomResourceDefinition is established.
    case definition
    /// The object only has to exist, because its kind has no known status.
    case existence
    /// The `Ready` condition must be true.
    ///
    /// Only the `Stalled` condition counts as a failure.
    case condition
    /// Like `condition`, but `Ready=False` can also count as a failure.
    ///
    /// Flux retries these kinds without setting `Stalled`.
    case retriedCondition, helmRepository

    /// The awaited state as text, for example `is rolled out`.
    var awaitedState: String {
      switch self {
      case .deployment, .daemonSet, .statefulSet: "is rolled out"
      case .job: "is complete"
      case .chart: "is installed and ready"
      case .namespace: "is active"
      case .definition: "is established"
      case .existence: "exists"
      case .condition, .retriedCondition, .helmRepository: "is ready"
      }
    }

    /// Whether `helix_has_failed` can detect a failed rollout for this check.
    var detectsFailure: Bool {
      switch self {
      case .deployment, .job, .chart, .definition, .condition, .retriedCondition, .helmRepository:
        true
      case .daemonSet, .statefulSet, .namespace, .existence: false
      }
    }

    /// Whether `helix_is_unfinished` can detect an unfinished rollout for this check.
    var detectsUnfinished: Bool {
      [.deployment, .daemonSet, .statefulSet, .job, .chart, .definition].contains(self)
    }

    /// Whether a failed rollout can still complete once its cause is fixed.
    var canRecover: Bool { ![.job, .definition, .namespace, .existence].contains(self) }
  }

  let check: Check
  /// The object whose status is checked.
  ///
  /// For a HelmChart, this is the install Job.
  let subject: ManifestObject
  /// The arguments of `helix_chart`; empty unless the object is a chart.
  var chartArguments: [String] = []
  /// The resource type of a readiness check's subject.
  var resourceType: String?
  /// The phase that a readiness check belongs to.
  var phase: String?

  /// Returns the instructions that wait for the rollout and report a failure.
  ///
  /// A detected failure normally ends the wait early. If `resuming` is true, the rollout was started by an earlier run,
  /// and the wait continues after a recoverable failure.
  func instructions(
    _ title: String, within timeout: Int, resuming: Bool = false
  ) -> [Instruction] {
    let endsOnFailure = check.detectsFailure && !(resuming && check.canRecover)
    let reading = stateLibrary
    let wait = Wait(
      "\(title) \(check.awaitedState)",
      script: renderScript(
        .awaitObjectRollout(
          endsOnFailure: endsOnFailure, arguments: chartArguments, readRollout: reading)),
      timeout: timeout, interval: 2, diagnosis: diagnosis?.name, of: diagnosis?.subject ?? [])
    guard endsOnFailure else { return [.wait(wait)] }
    let verification = renderScript(
      .verifyObjectRollout(arguments: chartArguments, readRollout: reading))
    return [.wait(wait), .run(titled: wait.condition, verification)]
  }

  /// The prefix of the subject's line in the output of `helix_state_path`.
  var subjectKey: String { "\(subject.kind)/\(subject.namespace ?? "")/\(subject.name)" }

  private var diagnosis: (name: String, subject: [String])? {
    if check == .chart { return (ChartRollout.diagnosis.name, chartArguments) }
    return subject.namespace.map { (PodDiagnosis.diagnosis.name, [$0, subject.name]) }
  }

  private var stateLibrary: ScriptLibrary {
    ScriptLibrary(
      .readRollout(
        check: check.rawValue, stub: subject.identityJSON, namespace: subject.namespace ?? "",
        name: subject.name, resourceType: resourceType ?? "",
        wasReadyPath: phase.map(PhaseRecord.wasReadyPath) ?? ""))
  }
}

extension ObjectRollout {
  /// The name and jsonpath of each variable that `helix_read_state` reads after `WorkloadRollout.columns`, in order.
  ///
  /// The last variable is free text.
  static let appendedColumns: [(name: String, path: String)] = [
    ("created", "{.metadata.creationTimestamp}"), ("deleted", "{.metadata.deletionTimestamp}"),
    ("suspended", "{.spec.suspend}"), ("type", "{.spec.type}"), ("phase", "{.status.phase}"),
    ("complete", condition("Complete", "status")), ("failed", condition("Failed", "status")),
    ("established", condition("Established", "status")),
    ("accepted", condition("NamesAccepted", "status")),
    ("condition", condition("Ready", "status")),
    ("judged", condition("Ready", "observedGeneration")),
    ("stalled", condition("Stalled", "status")),
    ("reason", ["Failed", "Ready"].map { condition($0, "reason") }.joined()),
    (
      "message",
      ["Progressing", "Failed", "NamesAccepted", "Ready"].map { condition($0, "message") }.joined()
    ),
  ]

  /// Returns the jsonpath of a field in a status condition.
  package static func condition(_ type: String, _ field: String) -> String {
    #"{.status.conditions[?(@.type=="\#(type)")].\#(field)}"#
  }
}

extension ObjectRollout {
  /// Returns nil for a kind that is ready as soon as it is stored.
  ///
  /// Pass the result of `ChartRollout.replacesJob` as `replacesJob`.
  init?(of manifest: ManifestObject, replacesJob: Bool = false) {
    let spec = manifest.body["spec"]?.mapping
    switch (manifest.group, manifest.kind) {
    case ("apps", "Deployment"): self.init(check: .deployment, subject: manifest)
    case ("apps", "DaemonSet") where !Self.isOnDelete(spec):
      self.init(check: .daemonSet, subject: manifest)
    case ("apps", "StatefulSet") where !Self.isOnDelete(spec):
      self.init(check: .statefulSet, subject: manifest)
    case ("batch", "Job") where spec?["suspend"]?.value != .bool(true):
      self.init(check: .job, subject: manifest)
    case ("helm.cattle.io", "HelmChart"):
      self = ChartRollout.rollout(of: manifest, replacesJob: replacesJob)
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      self.init(check: .definition, subject: manifest)
    case ("", "Namespace"): self.init(check: .namespace, subject: manifest)
    default:
      guard Self.isFlux(manifest) else { return nil }
      self.init(check: Self.conditionCheck(for: manifest), subject: manifest)
    }
  }

  /// Creates the rollout for a phase's readiness check, from a resource type instead of a manifest.
  init(type: String, namespace: String?, name: String, phase: String? = nil) {
    let parts = type.lowercased().split(separator: ".", maxSplits: 1).map(String.init)
    // Like kubectl, accept `TYPE.VERSION.GROUP` and abbreviated group names.
    let known = Self.kinds.first {
      $0.names.contains(parts[0])
        && (parts.count == 1 || parts[1].hasSuffix($0.group) || $0.group.hasPrefix(parts[1]))
    }
    let group = known?.group ?? (parts.count > 1 ? parts[1] : "")
    let object = ManifestObject(
      apiVersion: group.isEmpty ? "v1" : "\(group)/v1", kind: known?.kind ?? parts[0],
      namespace: namespace, name: name, body: Mapping(),
      location: SourceLocation(file: "", line: 1, column: 1))
    let isBuiltIn = group.isEmpty || group.hasSuffix(".k8s.io")
    let hasCondition =
      isBuiltIn
      ? ["node", "nodes", "no", "pod", "pods", "po"].contains(parts[0])
      : !Self.hasNoStatus(object)
    let fallback = hasCondition ? Self.conditionCheck(for: object) : .existence
    self = ObjectRollout(of: object) ?? ObjectRollout(check: fallback, subject: object)
    self.phase = phase
    resourceType = check == .chart ? "jobs.batch" : type
  }

  /// The known kinds, with the names that kubectl accepts for them.
  private static let kinds: [(names: Set<String>, group: String, kind: String)] = [
    (["daemonset", "daemonsets", "ds"], "apps", "DaemonSet"),
    (["deployment", "deployments", "deploy"], "apps", "Deployment"),
    (["statefulset", "statefulsets", "sts"], "apps", "StatefulSet"),
    (["job", "jobs"], "batch", "Job"),
    (["helmchart", "helmcharts"], "helm.cattle.io", "HelmChart"),
    (["namespace", "namespaces", "ns"], "", "Namespace"),
    (
      ["customresourcedefinition", "customresourcedefinitions", "crd", "crds"],
      "apiextensions.k8s.io", "CustomResourceDefinition"
    ),
    (
      ["kustomization", "kustomizations", "ks"], "kustomize.toolkit.fluxcd.io", "Kustomization"
    ),
    (["helmrelease", "helmreleases", "hr"], "helm.toolkit.fluxcd.io", "HelmRelease"),
    (["gitrepository", "gitrepositories"], "source.toolkit.fluxcd.io", "GitRepository"),
    (["helmrepository", "helmrepositories"], "source.toolkit.fluxcd.io", "HelmRepository"),
    (["ocirepository", "ocirepositories"], "source.toolkit.fluxcd.io", "OCIRepository"),
  ]

  /// Returns whether a Flux controller reports status conditions for the object.
  private static func isFlux(_ object: ManifestObject) -> Bool {
    // flux-operator's kinds are suspended by an annotation (controlplaneio-fluxcd/flux-operator api/v1, `IsDisabled`).
    if object.group == "fluxcd.controlplane.io" {
      let annotations: Mapping? = object.body["metadata"]?.mapping?["annotations"]?.mapping
      return annotations?["fluxcd.controlplane.io/reconcile"]?.text?.lowercased() != "disabled"
    }
    return object.group.hasSuffix(".toolkit.fluxcd.io")
      && object.body["spec"]?.mapping?["suspend"]?.value != .bool(true) && !hasNoStatus(object)
  }

  /// Whether Flux only reads the object, and never writes a status.
  ///
  /// Sources: fluxcd/notification-controller api/v1beta3, fluxcd/source-controller helmrepository_controller.go.
  private static func hasNoStatus(_ object: ManifestObject) -> Bool {
    switch (object.group, object.kind.lowercased()) {
    case ("notification.toolkit.fluxcd.io", let kind):
      ["alert", "alerts", "provider", "providers"].contains(kind)
    case ("source.toolkit.fluxcd.io", "helmrepository"):
      object.body["spec"]?.mapping?["type"]?.text == "oci"
    default: false
    }
  }

  /// Returns the check for a kind that has a `Ready` condition, such as a Flux kind.
  private static func conditionCheck(for object: ManifestObject) -> Check {
    switch object.kind {
    case "HelmRepository": .helmRepository
    case "Bucket", "GitRepository", "Kustomization", "OCIRepository": .retriedCondition
    default: .condition
    }
  }

  /// Returns whether a workload's pods are replaced only when they are deleted.
  private static func isOnDelete(_ spec: Mapping?) -> Bool {
    spec?["updateStrategy"]?.mapping?["type"]?.text == "OnDelete"
  }
}
