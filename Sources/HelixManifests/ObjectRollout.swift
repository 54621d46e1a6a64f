import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// How to tell that an object is rolled out; known for the usual kinds.
package struct ObjectRollout {
  /// How the wait ends, in words: `is rolled out`.
  let end: String
  /// The object that is looked at: for a chart, the Job that installs it.
  let subject: ManifestObject
  /// How it is asked for, where that is not by its manifest.
  var query: String?
  /// POSIX sh that finds out more, into variables of its own.
  var inquiry: String?
  /// Shell conditions on the variables of `states`.
  let isSo: String
  package let hasFailed: String?
  /// Whether it was left before its end: a condition that stays as it is when pods come and go later.
  let wasLeft: String?
  /// What the variables say, for whoever waits in vain.
  let story: String
  /// Whether what has failed may still come to a good end, once its cause is gone.
  var canRecover = false
  /// The diagnosis and its subject, if it is not that of the object's pods.
  var diagnosis: (TimeoutDiagnosis, subject: [String])?

  /// Waits for the end of a failure, too: it is then told at once.
  ///
  /// One that was known before is waited for
  /// again if it can recover.
  func instructions(
    _ title: String, within timeout: Int, again: Bool = false
  ) -> [Instruction] {
    let hasFailed = again && canRecover ? nil : hasFailed
    let over = hasFailed.map { "{ \($0); } || { \(isSo); }" } ?? isSo
    let diagnosis: (TimeoutDiagnosis, subject: [String])? =
      self.diagnosis ?? subject.namespace.map { (PodDiagnosis.diagnosis, [$0, subject.name]) }
    let wait = Wait(
      "\(title) \(end)", script: "\(reading)\necho \"\(story)\"\n\(over)", timeout: timeout,
      interval: 2, diagnosis: diagnosis?.0.name, of: diagnosis?.subject ?? [])
    guard let hasFailed else { return [.wait(wait)] }
    let evidence = diagnosis.map { "(\n\($0.0.script(of: $0.subject))\n) >&2 || true\n" } ?? ""
    let check = "\(reading)\nif \(hasFailed); then\n\(evidence)echo \"\(story)\" >&2\nexit 1\nfi"
    return [.wait(wait), .run(script: "# \(title) \(end)\n\(check)")]
  }

  /// A line of POSIX sh that tells with the variables of `states` what is known of a rollout that was left
  /// before its end, and fails for others.
  var unfinished: String? { wasLeft.map { "{ \($0); } && echo \"\(story)\"" } }

  /// The object that is looked at, as a line of `states` begins.
  var subjectKey: String { "\(subject.kind)/\(subject.namespace ?? "")/\(subject.name)" }
  var subjectStub: String { subject.stub }

  private var reading: String {
    """
    \(ScriptLibrary.kubectl)
    helix_states=$(printf '%s\\n' \(shellQuoted(subject.stub)) |
      helix_kubectl get \(query ?? "-f -") -o jsonpath=\(shellQuoted(Self.states))) || exit 1
    \(Self.split("$helix_states"))
    \(inquiry ?? "")
    """
  }
}

extension ObjectRollout {
  /// The jsonpath that prints a line about each object of a list.
  static let states =
    "{range .items[*]}{.kind}/{.metadata.namespace}/{.metadata.name}"
    + cells.map { "|\($0.path)" }.joined() + #"{"\n"}{end}"#

  /// POSIX sh that reads the variables from such a line.
  static func split(_ line: String) -> String {
    """
    IFS='|' read -r helix_object \(cells.map(\.name).joined(separator: " ")) <<HELIX_STATE
    \(line)
    HELIX_STATE
    """
  }

  /// Shell variables and what they are read from, the last one of free text.
  ///
  /// Of the paths that one name has, an object has one at most.
  static let cells: [(name: String, path: String)] = [
    ("generation", path: "{.metadata.generation}"),
    ("seen", "{.status.observedGeneration}"),
    ("created", "{.metadata.creationTimestamp}"), ("deleted", "{.metadata.deletionTimestamp}"),
    ("type", "{.spec.type}"),
    ("wanted", "{.spec.replicas}{.status.desiredNumberScheduled}"),
    ("updated", "{.status.updatedReplicas}{.status.updatedNumberScheduled}"),
    ("all", "{.status.replicas}"),
    ("available", "{.status.availableReplicas}{.status.numberAvailable}"),
    ("ready", "{.status.readyReplicas}"), ("now", "{.status.currentRevision}"),
    ("next", "{.status.updateRevision}"), ("phase", "{.status.phase}"),
    ("complete", condition("Complete", "status")), ("failed", condition("Failed", "status")),
    ("established", condition("Established", "status")),
    ("accepted", condition("NamesAccepted", "status")),
    ("condition", condition("Ready", "status")),
    ("judged", condition("Ready", "observedGeneration")),
    ("stalled", condition("Stalled", "status")),
    (
      "reason",
      ["Progressing", "Failed", "Ready"].map { condition($0, "reason") }.joined()
    ),
    (
      "message",
      ["Progressing", "Failed", "NamesAccepted", "Ready"].map { condition($0, "message") }.joined()
    ),
  ]

  /// The jsonpath of a field of a condition.
  package static func condition(_ type: String, _ field: String) -> String {
    #"{.status.conditions[?(@.type=="\#(type)")].\#(field)}"#
  }
}

extension ObjectRollout {
  /// Nil for a kind that is as it should be once it is stored.
  ///
  /// `replacesJob` is the result of `ChartRollout.replacesJob` for the change that is waited for.
  init?(of manifest: ManifestObject, replacesJob: Bool = false) {
    let spec = manifest.body["spec"]?.mapping
    switch (manifest.group, manifest.kind) {
    case ("apps", "Deployment"): self = Self.deployment(manifest)
    case ("apps", "DaemonSet") where !Self.isOnDelete(spec): self = Self.daemonSet(manifest)
    case ("apps", "StatefulSet") where !Self.isOnDelete(spec):
      self = Self.statefulSet(manifest, isStaged: Self.partition(spec) > 0)
    case ("batch", "Job") where spec?["suspend"]?.value != .bool(true):
      self.init(
        end: "is complete", subject: manifest,
        isSo: #"[ "$complete" = True ]"#, hasFailed: #"[ "$failed" = True ]"#,
        wasLeft: #"[ "$failed" = True ]"#,
        story: "the Job \(manifest.name): ${reason:-not complete} $message")
    case ("helm.cattle.io", "HelmChart"):
      self = ChartRollout.rollout(of: manifest, replacesJob: replacesJob)
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      self.init(
        end: "is established", subject: manifest,
        isSo: #"[ "$established" = True ]"#, hasFailed: #"[ "$accepted" = False ]"#,
        wasLeft: #"[ "$accepted" = False ]"#,
        story: "established: ${established:-not yet}; $message")
    case ("", "Namespace"):
      self.init(
        end: "is active", subject: manifest,
        isSo: #"[ "$phase" = Active ]"#, hasFailed: nil, wasLeft: nil,
        story: "${phase:-no phase yet}")
    default:
      guard Self.isFlux(manifest) else { return nil }
      self = Self.condition(manifest)
    }
  }

  /// Of an object that a phase waits for, by its type alone.
  init(type: String, namespace: String?, name: String, phase: String? = nil) {
    let parts = type.lowercased().split(separator: ".", maxSplits: 1).map(String.init)
    // kubectl takes a version before the group, or the first labels of the group.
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
    self =
      ObjectRollout(of: object) ?? (hasCondition ? Self.condition(object) : Self.existence(object))
    if object.kind == "Job" { inquiry = Self.resultOfDeletedJob(object, in: phase) }
    guard object.kind != "HelmChart" else { return }
    let place = namespace.map { " -n \(shellQuoted($0))" } ?? ""
    query = "\(shellQuoted(type))\(place) --field-selector \(shellQuoted("metadata.name=\(name)"))"
  }

  /// Kinds by the names that kubectl takes.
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

  /// Of a kind that is as it should be once it is there.
  private static func existence(_ object: ManifestObject) -> ObjectRollout {
    ObjectRollout(
      end: "is there", subject: object, isSo: #"[ -n "$helix_object" ]"#, hasFailed: nil,
      wasLeft: nil, story: "${helix_object:-not there yet}")
  }

  /// Whether a controller of Flux reports the object's state in conditions.
  private static func isFlux(_ object: ManifestObject) -> Bool {
    (object.group.hasSuffix(".toolkit.fluxcd.io") || object.group == "fluxcd.controlplane.io")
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

  /// Flux's kinds, and others with a condition `Ready`.
  ///
  /// What waits for others has not failed (fluxcd/pkg apis/meta/conditions.go, kustomize-controller's reasons).
  private static func condition(_ manifest: ManifestObject) -> ObjectRollout {
    let isRetried = ["Bucket", "GitRepository", "HelmRepository", "Kustomization", "OCIRepository"]
      .contains(manifest.kind)
    // The object's own counter stays behind until it is ready or stalled.
    let isJudged = #"[ "${judged:-$generation}" = "$generation" ]"#
    let failed =
      isRetried
      ? #" || { [ "$condition" = False ] && case $reason in *Progressing* | DependencyNotReady | "#
        + #"SourceNotReady | ArtifactFailed) false ;; esac; }"# : ""
    // A ready check has only the name of a repository, not its type.
    let isRegistry = manifest.kind == "HelmRepository" ? #" || [ "$type" = oci ]"# : ""
    return ObjectRollout(
      end: "is ready", subject: manifest,
      isSo: #"[ "${seen:-$generation}" = "$generation" ] && [ "$condition" = True ]"# + isRegistry,
      hasFailed:
        #"\#(isJudged) && { [ "$stalled" = True ]\#(failed); }"#,
      wasLeft: nil, story: "${reason:-no condition yet}: $message", canRecover: true)
  }

  /// POSIX sh that reads the result of a Job that is gone from the events of the last Job with its name.
  ///
  /// A ready check can name a Job of a chart or of Flux, which its `ttlSecondsAfterFinished` deletes whether it
  /// completed or failed. Reasons: kubernetes/kubernetes pkg/controller/job/job_controller.go.
  /// Events expire after an hour, so a Job without any counts as complete if its phase has been ready before.
  private static func resultOfDeletedJob(_ job: ManifestObject, in phase: String?) -> String {
    let earlier = phase.map {
      PhaseRecord.readWasReady($0) + #"; [ -z "$helix_recorded" ] || complete=True"#
    }
    let place = job.namespace.map { " -n \(shellQuoted($0))" } ?? ""
    let selector = "involvedObject.kind=Job,involvedObject.name=\(job.name)"
    return """
      if [ -z "$helix_object" ]; then
        helix_events=$(helix_kubectl get events\(place) --field-selector \(shellQuoted(selector)) \\
          --sort-by=.metadata.creationTimestamp \\
          -o jsonpath='{range .items[*]}{.involvedObject.uid}|{.reason}{"\\n"}{end}') || exit 1
        reason=$(printf '%s\\n' "$helix_events" | awk -F '|' '
          $2 ~ /^(Completed|PodFailurePolicy|FailedIndexes|.*Exceeded)$/ { result[$1] = $2 }
          { job = $1 }
          END { print result[job] }')
        case $reason in
        Completed) complete=True ;;
        "") reason='not found'
          \(earlier ?? "") ;;
        *) failed=True ;;
        esac
      fi
      """
  }

  /// Its pods are replaced when somebody deletes them, and not before.
  private static func isOnDelete(_ spec: Mapping?) -> Bool {
    spec?["updateStrategy"]?.mapping?["type"]?.text == "OnDelete"
  }

  private static func partition(_ spec: Mapping?) -> Int {
    let rolling = spec?["updateStrategy"]?.mapping?["rollingUpdate"]?.mapping
    guard case .integer(let number) = rolling?["partition"]?.value else { return 0 }
    return number
  }

  private static let seen = #"[ "${seen:-0}" -ge "${generation:-1}" ]"#

  private static func deployment(_ manifest: ManifestObject) -> ObjectRollout {
    ObjectRollout(
      end: "is rolled out", subject: manifest,
      isSo: #"\#(seen) && [ "${updated:-0}" -ge "${wanted:-1}" ] &&"#
        + #" [ "${all:-0}" -le "${updated:-0}" ] && [ "${available:-0}" -ge "${updated:-0}" ]"#,
      hasFailed: #"\#(seen) && [ "$reason" = ProgressDeadlineExceeded ]"#,
      // The controller keeps NewReplicaSetAvailable until the next rollout (kubernetes/kubernetes,
      // pkg/controller/deployment/progress.go).
      wasLeft: #"case $reason in "" | NewReplicaSetAvailable | DeploymentPaused) false ;; esac"#,
      story: "of ${wanted:-1} pods ${updated:-0} are up to date, ${available:-0} available;"
        + " $message",
      canRecover: true)
  }

  private static func daemonSet(_ manifest: ManifestObject) -> ObjectRollout {
    ObjectRollout(
      end: "is rolled out", subject: manifest,
      isSo: #"\#(seen) && [ "${updated:-0}" -ge "${wanted:-0}" ] &&"#
        + #" [ "${available:-0}" -ge "${wanted:-0}" ]"#,
      hasFailed: nil, wasLeft: #"[ "${updated:-0}" -lt "${wanted:-0}" ]"#,
      story: "of ${wanted:-0} pods ${updated:-0} are up to date, ${available:-0} available",
      canRecover: true)
  }

  private static func statefulSet(
    _ manifest: ManifestObject, isStaged: Bool
  ) -> ObjectRollout {
    let isUpdated =
      isStaged
      ? "" : #" && { [ "$now" = "$next" ] || [ "${updated:-0}" -ge "${wanted:-1}" ]; }"#
    return ObjectRollout(
      end: "is rolled out", subject: manifest,
      isSo: #"\#(seen) && [ "${ready:-0}" -ge "${wanted:-1}" ]\#(isUpdated)"#,
      hasFailed: nil,
      wasLeft: isStaged ? nil : #"[ "$now" != "$next" ] || [ "${all:-0}" -lt "${wanted:-1}" ]"#,
      story: "of ${wanted:-1} pods ${updated:-0} are up to date, ${ready:-0} ready",
      canRecover: true)
  }
}
