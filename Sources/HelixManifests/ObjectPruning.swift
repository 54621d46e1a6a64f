import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Finds what was applied earlier and is no longer in any file.
struct ObjectPruning: Resource {
  static let address = ResourceAddress(.cluster, kind: "pruning")
  let record: AppliedObjectsConfigMap

  var address: ResourceAddress { Self.address }
  var location: SourceLocation? { record.location }
  /// All objects in the files, so that nothing is deleted before its replacement exists.
  var dependencies: [Dependency] {
    Dependency.on([record.address] + record.objects.map(ClusterObject.address))
      + record.dependencies
  }
  var requiredFacts: [FactQuery] { record.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let stale = try stale(&facts).objects
    guard !stale.isEmpty else {
      return .unchanged(reason: "no object was removed from the manifests")
    }
    let names = stale.map { ClusterObject.address(of: $0).name }.joined(separator: ", ")
    return .unchanged(
      reason: record.prune
        ? "objects removed from the manifests: \(stale.count)"
        : "removed from the manifests, but kept because prune is disabled: \(names)")
  }

  func discovered(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    let (objects, host) = try stale(&facts)
    guard record.prune, let host else { return [] }
    var later: [ApplyPhase: [ResourceAddress]] = [:]
    var found: [any Resource] = []
    for object in objects {
      let phase = ApplyPhase(of: object)
      // Objects are deleted in the reverse of the apply order.
      let before = later.filter { $0.key > phase }.flatMap(\.value).sorted()
      let removal = ObjectRemoval(
        record: record, object: object, host: host, after: [address] + before)
      later[phase, default: []].append(removal.address)
      found.append(removal)
    }
    return found
  }

  private func stale(
    _ facts: inout FactReader
  ) throws(Diagnostic) -> (objects: [ManifestObject], host: HostName?) {
    guard let (applied, host) = try record.applied(&facts) else { return ([], nil) }
    let keys = applied.stale.filter { $0.value == .ours }.keys.sorted()
    let objects = keys.compactMap { applied.entries[$0].flatMap(AppliedObjects.object) }
    return (objects.sorted { ApplyPhase(of: $0) > ApplyPhase(of: $1) }, host)
  }
}

/// The deletion of an object that was applied earlier and is no longer in the files.
struct ObjectRemoval: Resource {
  let record: AppliedObjectsConfigMap
  let object: ManifestObject
  let host: HostName
  let after: [ResourceAddress]

  var address: ResourceAddress { ClusterObject.address(of: object) }
  var location: SourceLocation? { record.location }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] { record.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    _ = try record.applied(&facts)
    var change = ResourceChange(
      .delete, reason: "object was removed from the manifests",
      disruption: disruption, dependencies: record.api.writeDependencies, steps: steps)
    // The rollout of its replacement may still be in progress.
    change.dependencies += Dependency.on(
      record.objects.map(ClusterObject.address), .succeededIfDetached)
    return .change(change)
  }

  var steps: [Step] {
    [
      step(
        "delete", "delete \(title)", on: host,
        [.run(script: deletion), .wait(untilGone), .run(script: recordRemoval)])
    ]
  }

  private var title: String { object.title }

  private var disruption: String? {
    switch (object.group, object.kind) {
    case ("", "Namespace"): "also deletes everything in namespace \(object.name)"
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      "also deletes all custom resources of type \(object.name)"
    case ("", "PersistentVolumeClaim"):
      "also deletes the volume's data, unless its reclaim policy is Retain"
    case ("apps", _), ("batch", _): "deletes the pods of \(title)"
    case ("helm.cattle.io", "HelmChart"): "uninstalls the chart \(object.name)"
    default: nil
    }
  }

  /// Defines `helix_ownership`, and sets the positional parameters to its arguments.
  private var preparation: String {
    let words = AppliedObjects.value(of: object).split(separator: " ").map {
      shellQuoted(String($0))
    }
    return """
      \(ScriptLibrary.kubectl)
      \(ScriptLibrary.objectOwnership)
      set -- \(words.joined(separator: " "))
      """
  }

  /// The script that deletes the object, unless another manager has adopted it since the plan.
  private var deletion: String {
    """
    # delete \(title)
    \(preparation)
    case $(helix_ownership "$@") in
    ours) helix_stub "$@" | helix_kubectl delete --ignore-not-found --wait=false -f - ;;
    others|gone) ;;
    *) echo "cannot read the object from the API server" >&2; exit 1 ;;
    esac
    """
  }

  private var untilGone: Wait {
    Wait(
      "\(title) is deleted",
      script: """
        \(preparation)
        helix_now=$(helix_ownership "$@")
        echo "$helix_now"
        [ "$helix_now" = gone ] || [ "$helix_now" = others ]
        """,
      timeout: 300, interval: 2)
  }

  private var recordRemoval: String {
    let key = JSONText.write(.text(AppliedObjects.key(of: object)))
    return """
      # stop tracking \(title)
      \(ScriptLibrary.kubectl)
      helix_kubectl -n \(AppliedObjects.namespace) patch configmap \(AppliedObjects.name) \\
        --type=merge --field-manager=\(LiveObject.manager) -p \(shellQuoted(#"{"data":{\#(key):null}}"#))
      """
  }
}
