import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Finds the objects that were applied earlier and are no longer in any manifest.
struct ObjectPruning: Resource {
  static let address = ResourceAddress(.cluster, kind: "pruning")
  let record: AppliedObjectsConfigMap

  var address: ResourceAddress { Self.address }
  var location: SourceLocation? { record.location }
  /// Pruning depends on all objects in the manifests, so nothing is deleted before its replacement exists.
  var dependencies: [Dependency] {
    Dependency.on([record.address] + record.objects.map(ClusterObject.address))
      + record.dependencies
  }
  var requiredFacts: [FactQuery] { record.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] { record.followUpFacts(&facts) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if record.isPartial {
      return .unchanged(reason: "skipped because a kustomization is not built")
    }
    let stale = try staleObjects(&facts).objects
    guard !stale.isEmpty else {
      return .unchanged(reason: "no object was removed from the manifests")
    }
    let names = stale.map { ClusterObject.address(of: $0).name }.joined(separator: ", ")
    let kept = try keptObjects(among: stale, &facts)
    return .unchanged(
      reason: record.prune
        ? "objects removed from the manifests: \(stale.count)"
        : "removed from the manifests, but kept because prune is disabled: \(names)",
      warning: record.prune ? warning(about: kept) : nil)
  }

  func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    let (objects, host) = try staleObjects(&facts)
    guard record.prune, let host else { return [] }
    let kept = try keptObjects(among: objects, &facts).map(\.object)
    let phases = Dictionary(grouping: objects.filter { !kept.contains($0) }, by: ApplyPhase.init)
    // An object's replacement may still be rolling out, so wait for every rollout, even those marked `isDetached`.
    let rollouts: [Dependency] = Dependency.on(
      record.objects.map(ClusterObject.address), .succeededIfDetached)
    var found: [any Resource] = []
    // Objects are deleted in the reverse of the apply order.
    for (_, members) in phases.sorted(by: { $0.key > $1.key }) {
      let after: [ResourceAddress] = [address] + found.map(\.address).sorted()
      found += members.map {
        ObjectRemoval(record: record, object: $0, host: host, after: after, rollouts: rollouts)
      }
    }
    return found
  }

  /// A namespace or CRD that was removed from the manifests, and an object that its deletion would also delete.
  private typealias KeptObject = (object: ManifestObject, user: String)

  private func keptObjects(
    among stale: [ManifestObject], _ facts: inout FactReader
  ) throws(Diagnostic) -> [KeptObject] {
    guard let (applied, host) = try record.readAppliedObjects(&facts) else { return [] }
    let handedOver = try facts.read(PhaseRecord.fact, on: host).handedOverKeys.sorted().compactMap {
      applied.entries[$0].flatMap(AppliedObjects.object)
    }
    let objects = record.objects + handedOver
    let definitions = stale.filter { ApplyPhase(of: $0) == .definitions }.compactMap {
      definition -> KeptObject? in
      let kind = applied.definedKinds[AppliedObjects.key(of: definition)]
      let user = objects.first { $0.mayBeInstance(ofCRD: definition.name, defining: kind) }
      return user.map { (definition, $0.title) }
    }
    let namespaces = stale.filter { ApplyPhase(of: $0) == .namespaces }.compactMap {
      namespace -> KeptObject? in
      let name = namespace.name
      if let secret = record.bootstrap.first(where: { $0.namespace == name }) {
        return (namespace, "Secret \(name)/\(secret.name)")
      }
      let user = objects.first { $0.namespace == name || $0.targetNamespace == name }
      return user.map { (namespace, $0.title) }
    }
    return namespaces + definitions
  }

  private func warning(about kept: [KeptObject]) -> Diagnostic? {
    guard !kept.isEmpty else { return nil }
    let titles = kept.map {
      "\($0.object.kind == "Namespace" ? "namespace" : "CRD") \($0.object.name)"
    }
    let kinds = kept.map(\.object.kind).uniqued().joined(separator: " and the ")
    return Diagnostic(
      "\(titles.joined(separator: ", ")) \(kept.count == 1 ? "is" : "are") not pruned",
      reason: zip(kept, titles).map { "\($0.user) needs \($1)" }.joined(separator: "; "),
      remedy:
        "restore the \(kinds) in the manifests; otherwise it is deleted, with all its objects,"
        + " once no manifest needs it", at: .resource(address), severity: .warning)
  }

  private func staleObjects(
    _ facts: inout FactReader
  ) throws(Diagnostic) -> (objects: [ManifestObject], host: HostName?) {
    guard let (applied, host) = try record.readAppliedObjects(&facts) else { return ([], nil) }
    let keys = applied.stale.filter { $0.value == .ours }.keys.sorted()
    let objects = keys.compactMap { applied.entries[$0].flatMap(AppliedObjects.object) }
    return (objects.sorted { ApplyPhase(of: $0) > ApplyPhase(of: $1) }, host)
  }
}

extension ManifestObject {
  /// Returns whether the object has a CRD's group and kind; if the kind is unknown, the group alone decides.
  ///
  /// A CRD's name is a plural, a dot and the group. The plural is arbitrary, so it does not identify the kind.
  fileprivate func mayBeInstance(ofCRD name: String, defining definedKind: String?) -> Bool {
    name.drop { $0 != "." } == ".\(group)" && (definedKind ?? kind) == kind
  }
}

/// The deletion of an object that was removed from the manifests.
struct ObjectRemoval: Resource {
  let record: AppliedObjectsConfigMap
  let object: ManifestObject
  let host: HostName
  let after: [ResourceAddress]
  let rollouts: [Dependency]

  var address: ResourceAddress { ClusterObject.address(of: object) }
  var location: SourceLocation? { record.location }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] { record.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let losses = try record.readAppliedObjects(&facts)?.objects.losses[
      AppliedObjects.key(of: object)]
    var change = ResourceChange(
      .delete, reason: "object was removed from the manifests",
      disruption: disruption(losses ?? PruningLosses()), dependencies: record.api.writeDependencies,
      steps: steps)
    change.losses = losses?.dataLosses ?? []
    change.dependencies += rollouts
    // The errors about a Secret are filtered, which a shared command cannot do.
    if !object.isSecret, let step = change.steps.first {
      change.batchableWork[step.id] = ObjectBatch.removal(
        of: object, deletion: step.instructions[0], wait: step.instructions[1],
        untracking: step.instructions[2])
    }
    return .change(change)
  }

  var steps: [Step] {
    [
      step(
        "delete", "delete \(title)", on: host,
        [.run(script: deletionScript), .wait(waitForDeletion), .feed(untracking)])
    ]
  }

  private var title: String { object.title }

  private func disruption(_ losses: PruningLosses) -> String? {
    let effects = [deletionEffect(losses)].compactMap(\.self) + losses.volumeEffects
    return effects.isEmpty ? nil : effects.joined(separator: "; ")
  }

  private func deletionEffect(_ losses: PruningLosses) -> String? {
    switch (object.group, object.kind) {
    case ("", "Namespace"): losses.description(ofNamespace: object.name)
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      "also deletes all custom resources of type \(object.name)"
    case ("", "PersistentVolumeClaim"):
      losses.volumes.isEmpty ? "deletes \(title), which has no volume yet" : nil
    case ("apps", _), ("batch", _): "deletes the pods of \(title)"
    case ("helm.cattle.io", "HelmChart"): "uninstalls the chart \(object.name)"
    // Flux skips this for a suspended object, or a Kustomization without `prune` (fluxcd/helm-controller,
    // `reconcileDelete`; fluxcd/kustomize-controller, `finalize`; controlplaneio-fluxcd/flux-operator, `uninstall`).
    case ("helm.toolkit.fluxcd.io", "HelmRelease"): "can uninstall the release of \(title)"
    case ("kustomize.toolkit.fluxcd.io", "Kustomization"),
      ("fluxcd.controlplane.io", "ResourceSet"):
      "can delete every object that \(title) applied"
    case ("fluxcd.controlplane.io", "FluxInstance"):
      "can uninstall Flux, with its CRDs and all objects of those types"
    default: nil
    }
  }

  /// The script prelude that defines `helix_ownership` and sets `"$@"` to the object's identity.
  private var scriptPrelude: String {
    let words = AppliedObjects.value(of: object).split(separator: " ").map {
      shellQuoted(String($0))
    }
    return renderScript(
      """
      \(object.kubectl)
      \(ScriptLibrary.objectOwnership)
      set -- \(words.joined(separator: " "))
      """)
  }

  /// The script that deletes the object, unless another manager has adopted it since the plan.
  private var deletionScript: String {
    """
    # delete \(title)
    \(scriptPrelude)
    case $(helix_ownership "$@") in
    ours) helix_stub "$@" | helix_kubectl delete --ignore-not-found --wait=false -f - ;;
    others|gone) ;;
    *) echo "cannot read the object from the API server" >&2; exit 1 ;;
    esac
    """
  }

  private var waitForDeletion: Wait {
    Wait(
      "\(title) is deleted",
      script: """
        \(scriptPrelude)
        helix_now=$(helix_ownership "$@")
        echo "$helix_now"
        [ "$helix_now" = gone ] || [ "$helix_now" = others ]
        """,
      timeout: 300, interval: 2)
  }

  private var untracking: StdinScript {
    StdinScript(
      "stop tracking \(title)", script: ObjectBatch.untrackingScript,
      input: TemplateText(ObjectBatch.untrackingInput(of: object) + "\n"))
  }
}
