package import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// A Kubernetes object, managed by server-side apply of its manifest.
///
/// The plan compares the live object with the result of a server-side dry run. Default values and other managers'
/// fields therefore do not appear as changes. A field deleted from the manifest appears as removed.
package struct ClusterObject: Resource {
  static let kind = "object"
  let api: ClusterAPI
  let manifest: ManifestObject
  let after: [ResourceAddress]
  /// The CRD that defines the object's kind, or nil if that CRD is not in the project's manifests.
  let definition: ManifestObject?
  let options: ManifestOptions
  /// The name of the multi-object component that this object belongs to, if any.
  let bundle: String?
  /// The object's phase in the project's manifests; nil for objects that helix-infra generates.
  let phase: ManifestPhase?
  /// The manifest as it is sent to the API, without the annotations that configure helix-infra.
  let json: String
  /// Whether the object is created but never updated, because its controller overwrites it.
  let isCreateOnly: Bool
  /// The HelmChartConfig of a HelmChart, if it is in the project's manifests.
  var configManifest: ManifestObject?

  package init(
    api: ClusterAPI, manifest: ManifestObject, after: [ResourceAddress] = [],
    definition: ManifestObject? = nil, bundle: String? = nil, phase: ManifestPhase? = nil,
    isCreateOnly: Bool = false
  ) {
    self.isCreateOnly = isCreateOnly
    self.bundle = bundle
    self.phase = phase
    self.api = api
    self.manifest = manifest
    self.after = after
    self.definition = definition
    var parsed = ManifestOptions(of: manifest.body)
    // Force conflicts in the dry run, because a conflict would cause extra kubectl calls for the whole batch. The real
    // apply is unaffected, because it skips existing create-only objects.
    if isCreateOnly { parsed.forcesConflicts = true }
    options = parsed
    json = JSONText.write(.mapping(Self.bodyToApply(manifest)))
  }

  package var address: ResourceAddress { Self.address(of: manifest) }
  package var location: SourceLocation? { manifest.location }
  package var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(api.serverServices, .selected)
  }
  package var defersOnRefusal: Bool { true }

  /// Returns an address such as `cluster/object:deployment.apps/NAMESPACE/NAME` or `cluster/object:namespace/NAME`.
  package static func address(of manifest: ManifestObject) -> ResourceAddress {
    // Use the same address as `ClusterSecret`, so that a Secret can move into or out of `secrets.bootstrap`.
    if manifest.isSecret, let namespace = manifest.namespace {
      return ResourceAddress(
        .cluster, kind: ClusterSecret.kind, name: "\(namespace)/\(manifest.name)")
    }
    let group = manifest.group.isEmpty ? "" : ".\(manifest.group)"
    let words = [manifest.kind.lowercased() + group, manifest.namespace, manifest.name]
    return ResourceAddress(
      .cluster, kind: kind, name: words.compactMap(\.self).joined(separator: "/"))
  }

  /// Returns the manifest to apply, with an explicit namespace.
  ///
  /// If the object has no fields, an annotation is added. A field manager must own at least one field to manage an
  /// object.
  static func bodyToApply(_ manifest: ManifestObject) -> Mapping {
    var body = ManifestOptions.removingOptionAnnotations(manifest.body)
      .replacing(["metadata", "annotations", LiveSecret.lastAppliedAnnotation], with: nil)
    if HelmChartSpec.isHelmChart(manifest) { body = HelmChartSpec.normalized(body) }
    // Omit an empty `rules` list, which would conflict with the rules set by the aggregation controller.
    if manifest.kind == "ClusterRole", body["aggregationRule"]?.mapping != nil,
      body["rules"]?.list?.isEmpty ?? true
    {
      body = body.replacing(["rules"], with: nil)
    }
    let node = { (value: Value) in YAMLNode(value, at: manifest.location) }
    func entry(_ key: String, _ value: Value) -> Mapping.Entry {
      .init(key: key, keyLocation: manifest.location, value: node(value))
    }
    var metadata = body["metadata"]?.mapping ?? Mapping()
    if let namespace = manifest.namespace { metadata.set(entry("namespace", .text(namespace))) }
    if !ObjectDifference.containsValue(ObjectDifference.withoutIdentity(in: body)) {
      metadata.set(
        entry(
          "annotations", .mapping(Mapping([entry(LiveObject.appliedAnnotation, .text("true"))]))))
    }
    body.set(entry("metadata", .mapping(metadata)))
    return body
  }

  private var fact: Fact<LiveObject> { LiveObject.fact(self) }

  private var definitionFact: Fact<LiveObject>? {
    definition.map { LiveObject.fact(ClusterObject(api: api, manifest: $0)) }
  }

  var chartConfig: ClusterObject? {
    configManifest.map { ClusterObject(api: api, manifest: $0, phase: phase) }
  }

  package var requiredFacts: [FactQuery] { api.requiredFacts }

  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    let record = phase == nil ? nil : PhaseRecord.fact.request
    let volumes =
      HelmReleaseTarget(of: manifest) == nil ? nil : HelmReleaseTarget.volumesFact.request
    let releases = HelmChartSpec.isHelmChart(manifest) ? HelmReleases.fact.request : nil
    let config = chartConfig.map { LiveObject.fact($0).request }
    return api.queries(
      [fact.request, definitionFact?.request, record, volumes, releases, config].compactMap(\.self),
      &facts)
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let diagnostic = HelmChartSpec.invalidTimeoutError(in: manifest) {
      return .refused(diagnostic)
    }
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .starting(let host):
      return try api.unreadObjectChange(creationChange(.cluster, on: host), &facts)
    case .available(let host):
      if try isHandedOver(&facts, on: host) {
        return .unchanged(reason: "object was handed over to another manager")
      }
      if phase?.isAppliedOnce == true, try facts.read(fact, on: host).isAppliedByFlux {
        return .unchanged(reason: "object was handed over to Flux")
      }
      let outcome = try compare(&facts, on: host)
      guard case .change(var change) = outcome, !change.fields.isEmpty || change.action == .create
      else { return outcome }
      if case .present(let live, let after, _) = try facts.read(fact, on: host) {
        change.losses = StatefulSetScaleDown.losses(of: manifest, from: live, to: after)
        try HelmReleaseTarget(of: manifest)?
          .addReinstallation(to: &change, from: live, to: after, &facts, on: host)
      }
      // A change that only waits for the Job writes nothing.
      if change.fields.contains(where: { $0.name.hasPrefix("spec.") }) {
        try applyConfigFirst(in: &change, &facts, on: host)
      }
      if change.action == .update, try releaseStatus(&facts, on: host) == "failed" {
        FailedRelease.addRetry(of: manifest, to: &change)
      }
      change.warnings += warnings(facts.observation.answer(fact.request.id, on: host))
      return .change(change)
    }
  }

  private func compare(
    _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(fact, on: host)
    if let expiringJob, let outcome = try compare(expiringJob, state, &facts, on: host) {
      return outcome
    }
    let release: String? = try releaseStatus(&facts, on: host).map { "the Helm release is \($0)" }
    switch state {
    case .absent(let missing): return .change(creationChange(missing, on: host))
    case .same(let unfinished): return planUnchangedObject(unfinished ?? release, on: host)
    case .present(let live, _, _) where isCreateOnly, .refused(let live?, _) where isCreateOnly:
      return LiveObject.isTerminating(live)
        ? .deferred(terminatingDiagnostic)
        : .unchanged(reason: "object already exists and is managed by its controller")
    case .present(let live, let after, let unfinished):
      return compareWithDryRun(live, after, unfinished ?? release, on: host)
    case .refused(let live, let message):
      let refusal = ApplyFailure(object: self, live: live, message: message, server: host)
      guard case .refused = refusal.outcome, refusal.conflicts.isEmpty,
        try isCRDChanging(&facts, on: host)
      else { return refusal.outcome }
      // Do not refuse the object, because the dry run used the old CRD and this run updates the CRD.
      return live == nil
        ? .change(creationChange(.nothing, and: "its CRD is updated first", on: host))
        : .deferred(refusal.pendingCRDDiagnostic)
    }
  }

  /// Returns the status of a HelmChart's release, unless it is deployed.
  private func releaseStatus(_ facts: inout FactReader, on host: HostName) throws(Diagnostic)
    -> String?
  {
    guard HelmChartSpec.isHelmChart(manifest) else { return nil }
    let releases: HelmReleases = try facts.read(HelmReleases.fact, on: host)
    return releases.undeployedStatus(of: manifest)
  }

  /// Compares a Job that has a TTL; returns nil if the regular comparison applies.
  private func compare(
    _ job: ExpiringJob, _ state: LiveObject, _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> ComparisonOutcome? {
    let isDone = try facts.read(PhaseRecord.fact, on: host).completedJobs.contains(job.completion)
    let expired = ComparisonOutcome.unchanged(reason: "the Job completed and its TTL has expired")
    switch state {
    case .absent(.nothing) where isDone: return expired
    case .present(let live, _, _) where isDone && LiveObject.isTerminating(live): return expired
    case .same(unfinished: nil) where !isDone:
      let field = FieldChange("recorded as complete", after: title)
      return .change(
        change(
          .update, [field], reason: "the Job must not run again after its TTL expires", on: host))
    case .present(let live, let after, let failure?):
      // Exclude the TTL from the comparison, because it is never applied to a failed Job.
      return compareWithDryRun(
        live, after.replacing(ExpiringJob.ttlPath, with: nil), failure, on: host)
    case .absent, .same, .present, .refused: return nil
    }
  }

  private func warnings(_ answer: FactAnswer?) -> [Diagnostic] {
    (answer.map { LiveObject.warnings(in: $0) } ?? []).map { warning in
      Diagnostic(
        "the API server returned a warning for \(title)", reason: warning,
        remedy: "check the manifest; the warning does not block the apply", at: manifest.location,
        severity: .warning)
    }
  }

  /// Returns whether helix-infra has stopped managing the object and handed it over to another manager.
  ///
  /// An object in a `once` phase also counts as handed over if another manager has already installed it.
  func isHandedOver(_ facts: inout FactReader, on host: HostName) throws(Diagnostic) -> Bool {
    guard let phase else { return false }
    if try facts.read(PhaseRecord.fact, on: host).isHandedOver(manifest) { return true }
    guard phase.isAppliedOnce else { return false }
    switch try facts.read(fact, on: host) {
    case .absent:
      guard HelmChartSpec.isHelmChart(manifest) else { return false }
      return try facts.read(HelmReleases.fact, on: host).isInstalled(manifest)
    case .present(let live, _, _), .refused(let live?, _): return !LiveObject.isManaged(live)
    case .same, .refused(nil, _): return false
    }
  }

  private func isCRDChanging(
    _ facts: inout FactReader, on host: HostName
  ) throws(Diagnostic) -> Bool {
    guard let definitionFact,
      case .present(let live, let after, _) = try facts.read(definitionFact, on: host)
    else { return false }
    return !ObjectDifference.between(
      ObjectDifference.withoutServerFields(of: live),
      ObjectDifference.withoutServerFields(of: after)
    ).isEmpty
  }

  /// Plans an object that already matches its manifest.
  ///
  /// If an earlier apply left the rollout unfinished, the plan waits for the rollout again.
  private func planUnchangedObject(_ unfinished: String?, on host: HostName) -> ComparisonOutcome {
    guard let unfinished, let rollout else {
      return .unchanged(reason: "object matches the manifest")
    }
    guard rollout.check.canRecover else {
      return .unchanged(reason: "object matches the manifest but has failed: \(unfinished)")
    }
    var change = change(
      .update, [FieldChange("rollout", before: unfinished, after: rollout.check.awaitedState)],
      reason: "object matches the manifest but its rollout has not finished", waitsAgain: true,
      on: host)
    // Let later objects proceed without this wait, because the rollout may depend on those objects. Pruning still waits
    // for the rollout.
    change.isDetached = true
    return .change(change)
  }

  private func compareWithDryRun(
    _ live: Mapping, _ after: Mapping, _ unfinished: String?, on host: HostName
  ) -> ComparisonOutcome {
    if LiveObject.isTerminating(live) { return .deferred(terminatingDiagnostic) }
    let strategy = StrategySwitch(for: manifest).flatMap { $0.isNeeded(after: after) ? $0 : nil }
    var fields = ServiceAllocations.maskingPlaceholders(
      ObjectDifference.between(
        ObjectDifference.withoutServerFields(of: live),
        ObjectDifference.withoutServerFields(of: strategy?.patchedObject(after) ?? after)),
      of: manifest,
      live: live)
    // Also treat the object as managed if an apply would not make helix-infra a field manager. Some objects have no
    // fields that can be owned.
    let isOurs = LiveObject.isManaged(live) || !LiveObject.isManaged(after)
    if let obstacle = ObjectAdoption.blockedFieldRemovalError(
      in: manifest, live: live, after: after)
    {
      return .deferred(obstacle)
    }
    let isAdopted = isOurs && ObjectAdoption.sharedFields(of: live).isEmpty
    let differs =
      !fields.isEmpty && !HelmFailurePolicy.isPostponed(fields, of: manifest, live: live)
    guard differs || !isAdopted else { return planUnchangedObject(unfinished, on: host) }
    // Do not report the kubectl command that created the object as a manual change.
    let creators = ["kubectl-create"] + (isOurs ? [] : ["kubectl-client-side-apply"])
    let commands = LiveObject.revertedKubectlCommands(on: live, after: after).filter {
      !creators.contains($0)
    }
    .joined(separator: " and ")
    let cause =
      commands.isEmpty ? "object differs from the manifest" : "object was changed with \(commands)"
    let reason =
      !fields.isEmpty
      ? cause
      : isOurs
        ? "kubectl still owns some of its fields" : "object is not managed by helix-infra yet"
    fields += [ObjectAdoption.lastAppliedRemoval(from: live)].compactMap(\.self)
    if !isAdopted {
      let others = LiveObject.managers(of: live).joined(separator: ", ")
      fields.append(
        FieldChange(
          "managed by", before: others.isEmpty ? nil : others, after: LiveObject.manager))
    }
    let replacesPods =
      manifest.group == "apps" && fields.contains { $0.name.hasPrefix("spec.template") }
    let replacesJob = ChartRollout.replacesJob(of: manifest, from: live, to: after)
    return .change(
      change(
        .update, fields, reason: reason,
        disruption: replacesPods && ObjectRollout(of: manifest) != nil
          ? "replaces the pods of \(title)" : nil,
        waitsAgain: unfinished != nil && !replacesPods && !replacesJob, replacesJob: replacesJob,
        live: live, strategy: strategy, on: host))
  }

  private var terminatingDiagnostic: Diagnostic {
    Diagnostic(
      "\(title) is being deleted",
      reason: "changes made now would be lost",
      remedy:
        "after the deletion finishes, run \(.resume); if it is stuck, check the object's finalizers",
      at: .resource(address))
  }
}
