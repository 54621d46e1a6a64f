import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The steps that apply an object and wait for its rollout.
extension ClusterObject {
  var title: String { manifest.title }

  /// The rollout to wait for after an apply, or nil if the kind has no rollout or waiting is disabled.
  var rollout: ObjectRollout? {
    options.waitsUntilReady ? ObjectRollout(of: manifest) : nil
  }

  /// The instructions that wait until the object is ready; empty if it has no `rollout`.
  var readinessInstructions: [Instruction] {
    guard let rollout else { return [] }
    return expiringJob.map { [$0.requireCompletion] }
      ?? rollout.instructions(title, within: timeout)
  }

  /// The object as an `ExpiringJob`, if it is a Job with a TTL.
  ///
  /// This is always nil for objects that helix-infra generates, because they belong to no phase.
  var expiringJob: ExpiringJob? { phase == nil ? nil : ExpiringJob(manifest) }

  /// Whether the object may share kubectl calls with others.
  ///
  /// Charts and expiring Jobs need further calls, and generated objects are applied one after another.
  var isBatchable: Bool {
    phase != nil && expiringJob == nil && !HelmChartSpec.isHelmChart(manifest)
  }

  /// Whether the kind is built in or has its CRD in the manifests; a chart may install any other kind much later.
  private var hasKnownKind: Bool {
    definition != nil || KindScope.of(group: manifest.group, kind: manifest.kind) != .unknown
  }

  /// The readiness timeout in seconds, which defaults to the timeout of the object's phase.
  private var timeout: Int {
    if let timeout = options.timeout { return timeout }
    guard let phase, phase.name != nil else { return ManifestOptions.standardTimeout }
    return phase.timeout
  }

  func creationChange(
    _ missing: LiveObject.Missing, and more: String? = nil, on host: HostName
  ) -> ResourceChange {
    var fields = ObjectDifference.between(
      nil, ObjectDifference.withoutIdentity(in: Self.bodyToApply(manifest)))
    // List the images separately, because the short plan output cuts off the manifest before the containers.
    if phase != nil { fields += manifest.images.map { FieldChange("image", after: $0) } }
    let reason =
      switch missing {
      case .nothing: "\(title) does not exist" + (more.map { ", and \($0)" } ?? "")
      case .kind: "\(title) does not exist, and its kind is not registered yet"
      case .namespace: "\(title) and its namespace do not exist yet"
      case .cluster: "no server is running yet"
      }
    var change = change(
      .create, fields, reason: reason, waitsForKind: missing == .kind || missing == .cluster,
      isUnknown: missing == .cluster, on: host)
    change.bundle = bundle
    return change
  }

  func change(
    _ action: Action, _ fields: [FieldChange], reason: String, disruption: String? = nil,
    waitsForKind: Bool = false, waitsAgain: Bool = false, isUnknown: Bool = false,
    replacesJob: Bool = false, live: Mapping? = nil, strategy: StrategySwitch? = nil,
    on host: HostName
  ) -> ResourceChange {
    // If no server was running during the plan, check at apply time whether the object was handed over.
    let checksHandoverAtApply = phase != nil && isUnknown
    var instructions: [Instruction] = []
    if waitsForKind { instructions.append(.wait(waitForKindToBeServed)) }
    var setup: [Instruction] = []
    if let name = phase?.name, self.rollout != nil, !waitsAgain {
      setup = [PhaseRecord.markInProgress(name)]
    }
    instructions += setup
    // If the object already matches its manifest, skip the apply and only wait.
    let differs = action == .create || live != nil
    let first = expiringJob.map { JSONText.write(.mapping($0.manifestWithoutTTL)) } ?? json
    let preparation = preparation(for: live, isUnknown: isUnknown)
    if differs {
      instructions.append(
        applyInstruction(
          first, skippedIfHandedOver: checksHandoverAtApply, preparation,
          strategyPatch: strategy?.patch))
    }
    let applying = instructions
    let releasesFields = strategy != nil || live.map(LiveObject.hasManualFields) == true
    if releasesFields {
      instructions.append(ObjectAdoption.releaseManualFields(of: manifest))
    }
    let rollout =
      options.waitsUntilReady ? ObjectRollout(of: manifest, replacesJob: replacesJob) : nil
    if waitsAgain, HelmChartSpec.isHelmChart(manifest) {
      instructions.append(FailedRelease.restartJob(of: manifest))
    }
    let until = rollout.map { " and wait until it \($0.check.awaitedState)" } ?? ""
    let waiting = rollout?.instructions(title, within: timeout, resuming: waitsAgain) ?? []
    instructions += waiting
    if let expiringJob {
      let patch = expiringJob.completionPatch
      instructions.append(
        differs
          ? applyInstruction(
            json, skippedIfHandedOver: checksHandoverAtApply, .nothing, completionPatch: patch)
          : PhaseRecord.write(patch, titled: "record that \(title) has completed"))
      instructions = instructions.map(expiringJob.skippedIfExpired)
    }
    var change = ResourceChange(
      action, fields: fields, reason: reason, disruption: disruption,
      dependencies: api.writeDependencies,
      steps: [step("apply", "apply \(title)\(until)", on: host, instructions)])
    if phase != nil { change.declaration = manifest.location }
    if isBatchable, preparation.isBatchable, !releasesFields, !waitsForKind || hasKnownKind {
      change.batchableWork[change.steps[0].id] = BatchableWork(
        setup: setup,
        change: differs ? ObjectBatch.apply(self, isUnknown: isUnknown, replacing: applying) : nil,
        checks: ObjectBatch.checks(of: self, replacing: waiting))
    }
    return change
  }

  /// The action that apply-object.sh takes before the apply.
  ///
  /// The action ensures that the apply makes only the changes shown in the plan.
  private enum Preparation: String {
    case nothing, skipIfExists
    /// Removes the last-applied-configuration annotation left by a client-side apply.
    case removeAnnotation, removeAnnotationIfExists

    /// Whether apply-objects.sh can take the place of the action.
    var isBatchable: Bool { self == .nothing || self == .removeAnnotationIfExists }
  }

  private func preparation(for live: Mapping?, isUnknown: Bool) -> Preparation {
    if isCreateOnly { return .skipIfExists }
    if isUnknown { return .removeAnnotationIfExists }
    return live.flatMap(ObjectAdoption.lastAppliedRemoval) == nil ? .nothing : .removeAnnotation
  }

  func updateInstruction(from live: Mapping) -> Instruction {
    applyInstruction(json, skippedIfHandedOver: false, preparation(for: live, isUnknown: false))
  }

  private func applyInstruction(
    _ json: String, skippedIfHandedOver: Bool, _ preparation: Preparation,
    strategyPatch: String? = nil,
    completionPatch: String? = nil
  ) -> Instruction {
    let script = renderScript(
      .applyObject(
        force: options.forcesConflicts ? "--force-conflicts" : "",
        leftPath: skippedIfHandedOver ? PhaseRecord.handedOverPath(of: manifest) : "",
        preparation: preparation.rawValue, strategyPatch: strategyPatch ?? "",
        completionPatch: completionPatch ?? "", object: manifest.library))
    return .feed(StdinScript("apply \(title)", script: script, input: TemplateText(json + "\n")))
  }

  /// Waits until the API serves the object's kind.
  ///
  /// The kind's CRD may come from an earlier manifest or from a chart.
  private var waitForKindToBeServed: Wait {
    Wait(
      "the API serves kind \(manifest.kind) in \(manifest.apiVersion)",
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        \(manifest.library)
        helix_on_object get --ignore-not-found -o name >/dev/null
        """),
      timeout: timeout, interval: 2)
  }
}
