import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A resource that belongs to a manifest phase.
protocol PhaseMember: Resource {
  /// The instructions that wait until the object is ready.
  var readinessInstructions: [Instruction] { get }
  /// Returns whether helix-infra has stopped managing the object and handed it over to another manager.
  ///
  /// An object in a `once` phase also counts as handed over if another manager has already installed it.
  func isHandedOver(_ facts: inout FactReader, on host: HostName) throws(Diagnostic) -> Bool
}

extension ClusterObject: PhaseMember {}

/// The barrier between a phase and the next one.
///
/// The gate waits until the whole phase is ready, and records the result. Once a phase is recorded as ready, the gate
/// only enforces the order of changes and no longer waits. If that phase later becomes unhealthy, a fix in a later
/// phase can still be applied.
///
/// Changing a workload clears the phase's ready mark until the rollout completes, so a failed change keeps blocking
/// later phases.
struct PhaseGate: Resource {
  static let kind = "phase"
  let api: ClusterAPI
  let phase: ManifestPhase
  let objects: [any PhaseMember]
  /// The gate of the previous phase.
  let after: [ResourceAddress]
  let location: SourceLocation?

  private var name: String { phase.name ?? "" }

  var address: ResourceAddress { Self.address(name) }
  var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(api.serverServices + objects.map(\.address), .selected)
  }
  var defersOnRefusal: Bool { true }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }

  static func address(_ name: String) -> ResourceAddress {
    ResourceAddress(.cluster, kind: kind, name: name)
  }

  var requiredFacts: [FactQuery] { api.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    api.queries([PhaseRecord.fact.request], &facts) + objects.flatMap { $0.followUpFacts(&facts) }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .starting(let host): return .change(readinessChange(objects, on: host))
    case .available(let host):
      var managed: [any PhaseMember] = []
      for object in objects where try !object.isHandedOver(&facts, on: host) {
        managed.append(object)
      }
      // Run the gate again if a ready `once` phase has new objects, because they must also be handed over to other
      // managers.
      guard try facts.read(PhaseRecord.fact, on: host).readyPhases.contains(name),
        !phase.isAppliedOnce || managed.isEmpty
      else { return .change(readinessChange(managed, on: host)) }
      for object in managed {
        if case .change = try object.compare(&facts) { return .change(orderingChange(on: host)) }
      }
      return .unchanged(reason: "phase has already completed")
    }
  }

  private func readinessChange(_ managed: [any PhaseMember], on host: HostName) -> ResourceChange {
    let handoverNote =
      phase.isAppliedOnce ? "; its objects are then handed over to other managers" : ""
    let leaving = phase.isAppliedOnce ? phase.objects : []
    var instructions = managed.flatMap(\.readinessInstructions)
    instructions += phase.checks.flatMap(waitInstructions)
    // Record the handover first, so that `FieldRelease` completes an interrupted release.
    instructions.append(PhaseRecord.markReady(name, leaving: leaving))
    instructions += FieldRelease.instructions(for: leaving)
    var change = ResourceChange(
      .update, reason: "later phases wait until this phase is ready\(handoverNote)",
      dependencies: api.writeDependencies + Dependency.on(objects.map(\.address)),
      steps: [
        step(
          "ready", "wait until phase \(name) is ready", on: host, instructions,
          timeout: FieldRelease.timeout(for: leaving))
      ])
    change.dependencies += Dependency.on(objects.map(\.address), .succeededIfDetached)
    let checks = managed.compactMap { $0 as? ClusterObject }.flatMap {
      ObjectBatch.checks(of: $0, replacing: $0.readinessInstructions)
    }
    change.batchableWork[change.steps[0].id] = BatchableWork(checks: checks)
    return change
  }

  private func orderingChange(on host: HostName) -> ResourceChange {
    var change = ResourceChange(
      .update, reason: "objects in this phase change; later phases are applied after them",
      dependencies: api.writeDependencies,
      steps: [
        Step(
          StepID(address, "changed"), title: "complete phase \(name)", host: host,
          instructions: [PhaseRecord.markReady(name)])
      ])
    change.dependencies += Dependency.on(objects.map(\.address), .succeededIfChanged)
    return change
  }

  private func waitInstructions(_ check: ReadyCheck) -> [Instruction] {
    switch check {
    case .object(let type, let namespace, let object):
      let title = "\(type) \(namespace.map { "\($0)/" } ?? "")\(object)"
      return ObjectRollout(type: type, namespace: namespace, name: object, phase: name)
        .instructions(title, within: phase.timeout)
    case .answer(let path, let text):
      return [
        .wait(
          Wait(
            "the response from \(path) contains \(text)",
            script: renderScript(
              """
              \(ScriptLibrary.kubectl)
              helix_answer=$(helix_kubectl get --raw \(shellQuoted(path))) || exit 1
              printf '%s\\n' "$helix_answer" | tail -n 5
              case $helix_answer in *\(shellQuoted(text))*) ;; *) exit 1 ;; esac
              """), timeout: phase.timeout, interval: 2))
      ]
    }
  }
}
