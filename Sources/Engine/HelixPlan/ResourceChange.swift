package import HelixModel

/// A proposed change to a resource, with the steps that apply it.
package struct ResourceChange: Sendable {
  /// The type of a rollout hook, which determines when the hook runs.
  package enum Hook: Sendable, Hashable {
    /// The hook is skipped unless the plan changes a resource of this type.
    case around(resourceType: String)
    /// The hook completes an interrupted rollout, so it runs before any healthy host is changed.
    case resumed
  }

  package var action: Action
  package var fields: [FieldChange]
  package var reason: String
  package var disruption: String?
  /// The group name for displaying related changes as a single entry, such as `system-upgrade-controller`.
  package var bundle: String?
  /// Dependencies derived from the facts, in addition to the resource's declared dependencies.
  package var dependencies: [Dependency]
  /// The host's position in a rollout; nil if all hosts change at once.
  package var rollout: RolloutPosition?
  /// Whether `rollout.concurrency` applies to this change.
  package var hasAdjustableConcurrency = false
  /// Builds the steps that replace `steps`; it is called only if the host is the canary of the rollout.
  package var canarySteps: (@Sendable () -> [Step])?
  /// Additional fields to show if the host is the canary.
  package var canaryFields: [FieldChange] = []
  /// Whether the planner has replaced `steps` with `canarySteps`.
  var isCanary = false
  /// The change's part in a `CanaryOverlap`; nil if it must not run beside a change of another rollout group.
  package var overlap: CanaryOverlap.Role?
  /// The type of rollout hook; nil if the change is not a hook.
  package var hook: Hook?
  /// Whether dependents may start without waiting for this change's steps.
  ///
  /// Dependents that use `succeededIfDetached` still wait.
  package var isDetached = false
  /// The reason this change needs interactive approval.
  package var confirmationReason: Diagnostic?
  /// The data that the change destroys; `Approval` asks for consent to it.
  package var losses: [DataLoss] = []
  /// Whether the current state is unknown, so that the change is no evidence of drift.
  package var isUncompared: Bool = false
  /// Whether the user's command names this change, as `node remove` does, so that any approval is consent to `losses`.
  package var isLossRequested = false
  package var warnings: [Diagnostic]
  /// Whether the change takes effect only after its service restarts.
  package var needsRestart: Bool
  /// The steps that apply the change.
  ///
  /// Steps refer to each other by ID.
  package var steps: [Step]
  /// The work that each step can share with the steps of other changes.
  package var batchableWork: [StepID: BatchableWork] = [:]
  /// The declaration to name if a step fails; nil if the step's host is enough to find the cause.
  package var declaration: SourceLocation?
  /// Returns the other contents that the same source files may have produced in an earlier run.
  ///
  /// A difference between them and the content of this change does not mean that the files were edited.
  package var equivalentContents: (@Sendable () -> [TemplateText])?

  package init(
    _ action: Action, fields: [FieldChange] = [], reason: String, disruption: String? = nil,
    dependencies: [Dependency] = [], warnings: [Diagnostic] = [], needsRestart: Bool = true,
    steps: [Step]
  ) {
    self.action = action
    self.fields = fields
    self.reason = reason
    self.disruption = disruption
    self.dependencies = dependencies
    self.warnings = warnings
    self.needsRestart = needsRestart
    self.steps = steps
  }
}
