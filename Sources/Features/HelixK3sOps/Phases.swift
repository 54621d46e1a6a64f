import HelixPlan

/// Flattens phases into a list of steps, adding dependencies so that the phases run in order.
///
/// The steps of one phase can run in parallel, and wait for all steps of the previous phase. Empty phases are skipped.
func inOrder(_ phases: [[Step]]) -> [Step] {
  var steps: [Step] = []
  var previous: [StepID] = []
  for phase in phases where !phase.isEmpty {
    for var step in phase {
      step.after += previous
      steps.append(step)
    }
    previous = phase.map(\.id)
  }
  return steps
}
