package import HelixModel

/// The purpose of a run, such as a rotation, with the sentence that reports each result in the last line.
package struct Goal: Sendable {
  /// The resources whose changes reach the goal; nil for all resources of the plan.
  package var resources: [ResourceAddress]?
  /// The sentence if all those changes were made; nil if there is nothing to report.
  package var reached: String?
  /// What the user does next, once the goal is reached.
  package var next: String?
  /// The sentence if some of the changes remain.
  package var incomplete: String?
  /// The sentence that replaces `incomplete` if the run did not attempt the goal.
  package var notStarted: NotStarted?
  /// Whether the changes of this plan are sufficient to reach the goal.
  package var isAttainable = true
  /// Whether the command could not do what was requested, even if no step fails.
  package var isFailure = false

  /// The result of a run that attempted none of the steps that begin the work.
  package struct NotStarted: Sendable {
    package let sentence: String
    package let isFirstStep: @Sendable (StepID) -> Bool

    package init(_ sentence: String, before isFirstStep: @escaping @Sendable (StepID) -> Bool) {
      self.sentence = sentence
      self.isFirstStep = isFirstStep
    }
  }

  package init(
    resources: [ResourceAddress]? = nil, reached: String?, next: String? = nil,
    incomplete: String?, notStarted: NotStarted? = nil
  ) {
    self.resources = resources
    self.reached = reached
    self.next = next
    self.incomplete = incomplete
    self.notStarted = notStarted
  }

  /// Returns the goal of a command that finds nothing to do, whatever else the run changes.
  package static func unneeded(_ sentence: String, next: String? = nil) -> Goal {
    Goal(resources: [], reached: sentence, next: next, incomplete: nil)
  }
}
